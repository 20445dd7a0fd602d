//! What an outbox needs from its medium.

/// A medium that is divided into sectors of equal size, and keeps its bytes without power. [`adapters`](crate::adapters) has
/// `Flash`, `BlockingFlash` and `FileStorage`.
///
/// Each access stays within one sector, its offset and length are multiples of [`Geometry::unit_len`], and its buffer is aligned
/// to 4 bytes. A power cut may leave arbitrary bytes in the units that were written since the last sync, or in the sector that
/// was being erased. It must not change any other bytes.
///
/// After a canceled or failed write or erase, flash may stay busy for a while. Busy flash may read as all `0xff` or all zeros,
/// and may ignore one erase. The ignored `erase` call must not return before the flash is idle.
#[allow(async_fn_in_trait, reason = "embedded futures are not Send; those of a concrete storage can be")]
pub trait Storage {
    /// Why an operation failed.
    type Error;

    /// The shape of the storage. It never changes.
    fn geometry(&self) -> Geometry;

    /// Reads bytes. A unit that a power cut has torn may read as anything, but must not be an error.
    ///
    /// # Errors
    ///
    /// The medium cannot be read now. The outbox skips nothing, and tries again in its next call.
    async fn read(&mut self, sector: u32, offset: u32, bytes: &mut [u8]) -> Result<(), Self::Error>;

    /// Writes bytes. On [`Medium::Flash`], each unit is written once between two erases.
    ///
    /// # Errors
    ///
    /// The medium may lack some of the bytes.
    async fn write(&mut self, sector: u32, offset: u32, bytes: &[u8]) -> Result<(), Self::Error>;

    /// Erases a sector. It is called only on [`Medium::Flash`].
    ///
    /// # Errors
    ///
    /// The sector may not be erased.
    async fn erase(&mut self, sector: u32) -> Result<(), Self::Error>;

    /// Returns once all writes would survive a power cut.
    ///
    /// After a failed write or sync, a cache may still return bytes that never reached the medium, even to another process. So
    /// the first sync, and the first sync after a failure, must also make sure that reads return only what is on the medium.
    ///
    /// # Errors
    ///
    /// The medium may lack some of the writes since the last sync.
    async fn sync(&mut self) -> Result<(), Self::Error>;
}

/// The shape of a [`Storage`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
#[non_exhaustive]
pub struct Geometry {
    /// How the storage behaves.
    pub medium: Medium,
    /// The number of sectors: at least 4. Two of them are reserved, and hold no records.
    pub sectors: u32,
    /// The size of a sector in bytes: from 1 KiB to 16 MiB. A record has to fit into one sector.
    pub sector_len: u32,
    /// The size of the smallest read or write in bytes: a power of two, up to an eighth of a sector.
    pub unit_len: u32,
}

/// How a [`Storage`] behaves.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
#[non_exhaustive]
pub enum Medium {
    /// A sector has to be erased before it is written, and then reads as all `0xff` or all zeros. Each write is
    /// complete before the next one starts.
    Flash = 1,
    /// Bytes can be overwritten. Until a sync, writes reach the medium in any order.
    Disk = 2,
}

impl Geometry {
    /// Creates a geometry. The outbox validates it when it starts.
    #[must_use]
    pub const fn new(medium: Medium, sectors: u32, sector_len: u32, unit_len: u32) -> Self {
        Geometry { medium, sectors, sector_len, unit_len }
    }

    pub(crate) fn is_valid(&self) -> bool {
        (4..1 << 24).contains(&self.sectors)
            && (1 << 10..=1 << 24).contains(&self.sector_len)
            && self.unit_len.is_power_of_two()
            && self.unit_len <= self.sector_len / 8
            && self.align_down(self.sector_len) == self.sector_len
    }

    /// The start of the unit that contains `offset`.
    pub(super) fn align_down(&self, offset: u32) -> u32 {
        offset & !(self.unit_len - 1)
    }

    /// The first unit boundary at or after `offset`.
    pub(super) fn align_up(&self, offset: u32) -> u32 {
        self.align_down(offset + (self.unit_len - 1))
    }
}

/// Lends a storage to an outbox.
impl<S: Storage> Storage for &mut S {
    type Error = S::Error;

    fn geometry(&self) -> Geometry {
        S::geometry(self)
    }

    fn read(&mut self, sector: u32, offset: u32, bytes: &mut [u8]) -> impl Future<Output = Result<(), S::Error>> {
        S::read(self, sector, offset, bytes)
    }

    fn write(&mut self, sector: u32, offset: u32, bytes: &[u8]) -> impl Future<Output = Result<(), S::Error>> {
        S::write(self, sector, offset, bytes)
    }

    fn erase(&mut self, sector: u32) -> impl Future<Output = Result<(), S::Error>> {
        S::erase(self, sector)
    }

    fn sync(&mut self) -> impl Future<Output = Result<(), S::Error>> {
        S::sync(self)
    }
}
