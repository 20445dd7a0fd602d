//! NOR flash as the storage of an outbox, through `embedded-storage`.
//!
//! One macro generates [`Flash`] and [`BlockingFlash`], which differ only in whether they await their driver.

use super::network::Blocking;
use crate::error::{Error, Invalid};
use crate::outbox::{Geometry, Medium, Storage};
use core::fmt;
use core::ops::Range;
use embedded_storage::nor_flash as blocking;
use embedded_storage_async::nor_flash as asynchronous;

/// Smaller pages are grouped into sectors of at least this length.
const MIN_SECTOR_LEN: u32 = 1024;

/// The size of the stack buffer through which a write is read back for verification, and through which unaligned reads go.
const READ_BUFFER_LEN: usize = 32;

/// Why an operation on flash failed. `E` is the driver's error.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
#[non_exhaustive]
pub enum FlashError<E> {
    /// The driver failed.
    Driver(E),
    /// The bytes at this address read differently than they were written, as worn cells do.
    Mismatch(u32),
}

impl<E: fmt::Debug> fmt::Display for FlashError<E> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            FlashError::Driver(error) => write!(f, "{error:?}"),
            FlashError::Mismatch(address) => write!(f, "the flash did not keep what was written at {address:#x}"),
        }
    }
}

impl<E: fmt::Debug> core::error::Error for FlashError<E> {}

/// The range of flash addresses that an outbox uses, divided into sectors.
#[derive(Clone, Copy, Debug)]
struct Region {
    start: u32,
    /// The number of sectors, or what is wrong with the range.
    sectors: Result<u32, Invalid>,
    sector_len: u32,
}

/// The smallest read, write and erase of a flash driver, in bytes.
#[derive(Clone, Copy)]
struct FlashDriverSizes {
    read_len: usize,
    write_len: usize,
    page_len: usize,
}

impl Region {
    /// Divides a range into sectors of whole pages, each with at least `min_len` bytes and eight write units.
    fn new(range: Range<u32>, capacity: usize, sizes: FlashDriverSizes, min_len: u32) -> Self {
        let FlashDriverSizes { read_len, write_len, page_len } = sizes;
        let page_len = u32::try_from(page_len).unwrap_or(0);
        let min_len = min_len.max(unit_len(write_len).saturating_mul(8));
        let sector_len = min_len.checked_next_multiple_of(page_len).unwrap_or(0);
        let len = range.end.saturating_sub(range.start);
        let sectors = match len.checked_div(sector_len) {
            None => Err(Invalid::Geometry),
            Some(_) if READ_BUFFER_LEN.checked_rem(read_len) != Some(0) => Err(Invalid::FlashReadSize),
            Some(_) if range.end as usize > capacity => Err(Invalid::FlashCapacity),
            Some(_) if range.start.checked_rem(page_len) != Some(0) => Err(Invalid::FlashStart),
            Some(..4) => Err(Invalid::FlashTooShort),
            Some(sectors) if sectors * sector_len != len => Err(Invalid::FlashEnd),
            Some(sectors) => Ok(sectors),
        };
        if let Err(mistake) = sectors {
            warn!("the flash does not suit an outbox: {}", mistake);
        }
        Region { start: range.start, sectors, sector_len }
    }

    fn address(&self, sector: u32, offset: u32) -> u32 {
        self.start + sector * self.sector_len + offset
    }
}

/// Converts a driver's write or read size to `u32`. A size that does not fit becomes 0, which the outbox refuses as a write unit.
#[allow(clippy::cast_possible_truncation, reason = "it is checked")]
const fn unit_len(write_len: usize) -> u32 {
    if write_len as u64 > u32::MAX as u64 { 0 } else { write_len as u32 }
}

/// A buffer for one read. Some drivers need it to be aligned to a word.
#[repr(align(4))]
struct AlignedReadBuffer([u8; READ_BUFFER_LEN]);

macro_rules! flash {
    ($(#[$doc:meta])* $name:ident, $traits:ident $(, $await:ident)?) => {
        $(#[$doc])*
        ///
        /// It writes each word only once between two erases, which suits flash with ECC, and it reads each write back. If a power
        /// cut has torn a word, reading that word must still succeed, with any contents: the driver must not turn an ECC fault
        /// into an error or a reset.
        #[derive(Debug)]
        pub struct $name<F> {
            flash: F,
            region: Region,
        }

        impl<F: $traits::NorFlash> $name<F> {
            /// Uses a range of addresses, which must start at a page boundary and consist of at least four whole sectors. A
            /// sector is one page, or as many pages as it takes to reach 1 KiB.
            pub fn new(flash: F, range: Range<u32>) -> Self {
                Self::with_sector_len(flash, range, MIN_SECTOR_LEN)
            }

            /// Like [`new`](Self::new), with sectors of at least `min_len` bytes for larger records. The sector length cannot
            /// change later.
            pub fn with_sector_len(flash: F, range: Range<u32>, min_len: u32) -> Self {
                let sizes =
                    FlashDriverSizes { read_len: F::READ_SIZE, write_len: F::WRITE_SIZE, page_len: F::ERASE_SIZE };
                let region = Region::new(range, flash.capacity(), sizes, min_len);
                $name { flash, region }
            }

            /// Checks the range. Without this check, the outbox reports every mistake in the range as [`Invalid::Geometry`].
            ///
            /// # Errors
            ///
            /// An [`Invalid`] that names the mistake, such as [`Invalid::FlashStart`].
            pub fn checked(self) -> Result<Self, Error> {
                self.region.sectors?;
                if self.geometry().is_valid() { Ok(self) } else { Err(Invalid::Geometry.into()) }
            }

            /// Reads up to `len` bytes at any address, even if the driver reads only whole words.
            async fn read_piece<'p>(
                &mut self,
                address: u32,
                len: usize,
                piece: &'p mut AlignedReadBuffer,
            ) -> Result<&'p [u8], FlashError<F::Error>> {
                // The read size is a power of two, so the mask rounds to whole words.
                let mask = const { unit_len(F::READ_SIZE).saturating_sub(1) };
                let start = (address & mask) as usize;
                let end = READ_BUFFER_LEN.min(start + len);
                let aligned_end = (end + mask as usize) & !(mask as usize);
                let words = piece.0.get_mut(..aligned_end).unwrap_or_default();
                self.flash.read(address & !mask, words)$(.$await)?.map_err(FlashError::Driver)?;
                Ok(piece.0.get(start..end).unwrap_or_default())
            }
        }

        #[allow(clippy::cast_possible_truncation, reason = "a read or write is no longer than a sector")]
        impl<F: $traits::NorFlash> Storage for $name<F> {
            type Error = FlashError<F::Error>;

            fn geometry(&self) -> Geometry {
                // A constant unit length lets the compiler remove the outbox's code for other lengths.
                let unit_len = const { unit_len(F::WRITE_SIZE) };
                Geometry::new(Medium::Flash, self.region.sectors.unwrap_or(0), self.region.sector_len, unit_len)
            }

            async fn read(&mut self, sector: u32, offset: u32, mut bytes: &mut [u8]) -> Result<(), Self::Error> {
                let mut address = self.region.address(sector, offset);
                // The outbox reads whole write units, so only a larger read size can leave a read unaligned.
                let is_aligned =
                    F::READ_SIZE <= F::WRITE_SIZE || (address as usize | bytes.len()) & (F::READ_SIZE - 1) == 0;
                if is_aligned {
                    return self.flash.read(address, bytes)$(.$await)?.map_err(FlashError::Driver);
                }
                let mut piece = AlignedReadBuffer([0; READ_BUFFER_LEN]);
                while !bytes.is_empty() {
                    let read = self.read_piece(address, bytes.len(), &mut piece).await?;
                    crate::bytes::copy(bytes, read);
                    address += read.len() as u32;
                    bytes = bytes.get_mut(read.len()..).unwrap_or_default();
                }
                Ok(())
            }

            async fn write(&mut self, sector: u32, offset: u32, mut bytes: &[u8]) -> Result<(), Self::Error> {
                let mut address = self.region.address(sector, offset);
                self.flash.write(address, bytes)$(.$await)?.map_err(FlashError::Driver)?;
                let mut piece = AlignedReadBuffer([0; READ_BUFFER_LEN]);
                // A piece that differs is read once more, because the read may have been wrong.
                let mut is_second_read = false;
                while !bytes.is_empty() {
                    let read = self.read_piece(address, bytes.len(), &mut piece).await?;
                    match bytes.strip_prefix(read) {
                        Some(rest) => {
                            address += read.len() as u32;
                            bytes = rest;
                            is_second_read = false;
                        }
                        None if is_second_read => return Err(FlashError::Mismatch(address)),
                        None => is_second_read = true,
                    }
                }
                Ok(())
            }

            async fn erase(&mut self, sector: u32) -> Result<(), Self::Error> {
                let from = self.region.address(sector, 0);
                let to = self.region.address(sector + 1, 0);
                self.flash.erase(from, to)$(.$await)?.map_err(FlashError::Driver)
            }

            async fn sync(&mut self) -> Result<(), Self::Error> {
                Ok(())
            }
        }
    };
}

flash! {
    /// A range of NOR flash with an async driver, as the storage of an outbox.
    ///
    /// Canceling a call of the outbox drops the driver's future, which not every driver supports. Do not cancel calls
    /// if you use the driver of `nrf-softdevice`, which panics, or the async driver of `embassy-stm32`.
    Flash, asynchronous, await
}

flash! {
    /// A range of NOR flash with a blocking driver, as the storage of an async or a blocking outbox.
    BlockingFlash, blocking
}

impl<F> Blocking for BlockingFlash<F> {}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::adapters::block_on;
    use crate::outbox::Contents;
    use blocking::{ErrorType, NorFlashErrorKind};

    /// A flash whose byte at `WORN` stays erased.
    struct FakeNorFlash<const READ: usize = 1, const WRITE: usize = 8> {
        cells: [u8; 8192],
        corrupts_next_read: bool,
    }

    impl<const READ: usize, const WRITE: usize> FakeNorFlash<READ, WRITE> {
        fn filled_with(byte: u8) -> Self {
            FakeNorFlash { cells: [byte; 8192], corrupts_next_read: false }
        }
    }

    const WORN: usize = 5000;

    impl<const READ: usize, const WRITE: usize> ErrorType for FakeNorFlash<READ, WRITE> {
        type Error = NorFlashErrorKind;
    }

    macro_rules! driver {
        ($traits:ident $(, $async:ident)?) => {
            impl<const READ: usize, const WRITE: usize> $traits::ReadNorFlash for FakeNorFlash<READ, WRITE> {
                const READ_SIZE: usize = READ;

                $($async)? fn read(&mut self, at: u32, bytes: &mut [u8]) -> Result<(), Self::Error> {
                    blocking::check_read(self, at, bytes.len())?;
                    bytes.copy_from_slice(&self.cells[at as usize..][..bytes.len()]);
                    if self.corrupts_next_read {
                        self.corrupts_next_read = false;
                        bytes[0] ^= 1;
                    }
                    Ok(())
                }

                fn capacity(&self) -> usize {
                    self.cells.len()
                }
            }

            impl<const READ: usize, const WRITE: usize> $traits::NorFlash for FakeNorFlash<READ, WRITE> {
                const WRITE_SIZE: usize = WRITE;
                const ERASE_SIZE: usize = 512;

                $($async)? fn erase(&mut self, from: u32, to: u32) -> Result<(), Self::Error> {
                    blocking::check_erase(self, from, to)?;
                    self.cells[from as usize..to as usize].fill(0xff);
                    Ok(())
                }

                $($async)? fn write(&mut self, at: u32, bytes: &[u8]) -> Result<(), Self::Error> {
                    blocking::check_write(self, at, bytes.len())?;
                    for (cell, byte) in self.cells[at as usize..].iter_mut().zip(bytes) {
                        *cell &= byte;
                    }
                    self.cells[WORN] = 0xff;
                    Ok(())
                }
            }
        };
    }

    driver!(blocking);
    driver!(asynchronous, async);

    async fn write_twice(storage: &mut impl Storage<Error = FlashError<NorFlashErrorKind>>) {
        let mut bytes = [0; 16];
        storage.erase(2).await.unwrap();
        storage.write(2, 8, &[7; 8]).await.unwrap();
        storage.read(2, 0, &mut bytes).await.unwrap();
        assert_eq!(bytes.split_at(8), (&[0xff; 8][..], &[7; 8][..]));
        assert_eq!(storage.write(2, 864, &[7; 80]).await, Err(FlashError::Mismatch(4992)));
        assert_eq!(storage.write(2, 1, &[7; 8]).await, Err(FlashError::Driver(NorFlashErrorKind::NotAligned)));
    }

    #[test]
    fn both_kinds_of_driver_stay_in_their_sector_and_notice_a_worn_cell() {
        let mut first = Flash::new(FakeNorFlash::<1, 8>::filled_with(0), 2048..6144);
        let mut second = BlockingFlash::new(FakeNorFlash::<1, 8>::filled_with(0), 2048..6144);
        block_on(write_twice(&mut first));
        block_on(write_twice(&mut second));
        assert_eq!(first.flash.cells, second.flash.cells);
        assert!((0..8192).all(|at| (first.flash.cells[at] != 0) == (4096..5120).contains(&at)));
    }

    #[test]
    fn one_wrong_read_does_not_fail_a_write() {
        let mut flash = Flash::new(FakeNorFlash::<1, 8>::filled_with(0xff), 0..4096);
        flash.flash.corrupts_next_read = true;
        assert_eq!(block_on(flash.write(0, 0, &[7; 80])), Ok(()));
    }

    #[test]
    fn the_read_size_of_a_driver_shows_neither_in_the_geometry_nor_in_the_bytes() {
        let mut words = Flash::new(FakeNorFlash::<4, 1>::filled_with(0xff), 0..4096);
        assert_eq!(words.geometry(), Flash::new(FakeNorFlash::<1, 1>::filled_with(0xff), 0..4096).geometry());
        let written: [u8; 101] = core::array::from_fn(|index| u8::try_from(index).unwrap());
        block_on(words.write(3, 923, &written)).unwrap();
        for start in 0..written.len() {
            for end in start + 1..=written.len() {
                let bytes = &mut [0; 101][start..end];
                block_on(words.read(3, 923 + u32::try_from(start).unwrap(), bytes)).unwrap();
                assert_eq!(bytes, &written[start..end]);
            }
        }
    }

    fn sectors(range: Range<u32>, read_len: usize, write_len: usize, page_len: usize) -> Result<(u32, u32), Invalid> {
        let sizes = FlashDriverSizes { read_len, write_len, page_len };
        let Region { sectors, sector_len, .. } = Region::new(range, 1 << 20, sizes, MIN_SECTOR_LEN);
        Ok((sectors?, sector_len))
    }

    #[test]
    fn pages_are_grouped_into_sectors() {
        assert_eq!(sectors(4096..65_536, 1, 4, 4096), Ok((15, 4096)));
        assert_eq!(sectors(128..8320, 4, 1, 128), Ok((8, 1024)));
        assert_eq!(sectors(0..16_384, 1, 256, 256), Ok((8, 2048)));
        assert_eq!(sectors(0..16_384, 64, 4, 4096), Err(Invalid::FlashReadSize));
    }

    #[test]
    fn checked_names_each_mistake_in_a_range_that_an_outbox_refuses() {
        for (range, mistake) in [
            (1..4097, Invalid::FlashStart),
            (0..4608, Invalid::FlashEnd),
            (4096..9216, Invalid::FlashCapacity),
            (0..3072, Invalid::FlashTooShort),
        ] {
            let flash = || BlockingFlash::new(FakeNorFlash::<1, 8>::filled_with(0xff), range.clone());
            assert_eq!(flash().checked().err(), Some(mistake.into()));
            let unchecked = block_on(Contents::open(flash(), &mut [0; 1028])).err();
            assert_eq!(unchecked, Some(Error::from(Invalid::Geometry).into()));
        }
        let with_sectors_of =
            |len| Flash::with_sector_len(FakeNorFlash::<1, 8>::filled_with(0xff), 0..4096, len).checked();
        assert_eq!(with_sectors_of(512).err(), Some(Invalid::Geometry.into()));
        assert!(with_sectors_of(1024).is_ok());
    }
}
