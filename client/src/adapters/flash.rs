//! NOR flash as the storage of an outbox, through `embedded-storage`.

use super::network::Blocking;
use crate::outbox::{Geometry, Medium, Storage};
use core::fmt;
use core::ops::Range;
use embedded_storage::nor_flash as blocking;
use embedded_storage_async::nor_flash as asynchronous;

/// Smaller pages are grouped into sectors of at least this length.
const MIN_SECTOR_LEN: u32 = 1024;

/// Each write is read back in pieces of this length.
const VERIFY_LEN: usize = 32;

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

/// The sectors of an outbox within a flash.
#[derive(Clone, Copy, Debug)]
struct Region {
    start: u32,
    sectors: u32,
    sector_len: u32,
}

impl Region {
    /// A range that does not consist of whole sectors within the flash has none, which the outbox refuses.
    fn new(range: Range<u32>, capacity: usize, [read_len, write_len, page_len]: [usize; 3], min_len: u32) -> Self {
        let (unit_len, page_len) = (unit_len(read_len, write_len), u32::try_from(page_len).unwrap_or(0));
        let sector_len = min_len.max(unit_len.saturating_mul(8)).checked_next_multiple_of(page_len).unwrap_or(0);
        let len = range.end.saturating_sub(range.start);
        let is_valid = range.start.checked_rem(page_len) == Some(0)
            && len.checked_rem(sector_len) == Some(0)
            && range.end as usize <= capacity
            && VERIFY_LEN.checked_rem(read_len) == Some(0);
        let sectors = len.checked_div(sector_len).filter(|_| is_valid).unwrap_or(0);
        Region { start: range.start, sectors, sector_len }
    }

    fn address(&self, sector: u32, offset: u32) -> u32 {
        self.start + sector * self.sector_len + offset
    }
}

/// The bytes of the smallest read or write. The outbox refuses 0.
#[allow(clippy::cast_possible_truncation, reason = "it is checked")]
const fn unit_len(read_len: usize, write_len: usize) -> u32 {
    let len = if read_len > write_len { read_len } else { write_len };
    if len as u64 > u32::MAX as u64 { 0 } else { len as u32 }
}

#[repr(align(4))]
struct Aligned([u8; VERIFY_LEN]);

macro_rules! flash {
    ($(#[$doc:meta])* $name:ident, $traits:ident $(, $await:ident)?) => {
        $(#[$doc])*
        ///
        /// It writes each word once between two erases, which suits flash with ECC, and reads each write back. A word that a
        /// power cut has torn has to read as some bytes: the driver must not turn an ECC fault into an error or a reset.
        #[derive(Debug)]
        pub struct $name<F> {
            flash: F,
            region: Region,
        }

        impl<F: $traits::NorFlash> $name<F> {
            /// Uses a range of addresses, which starts at a page and has at least four whole sectors. A sector is a page, or
            /// as many as make 1 KiB.
            pub fn new(flash: F, range: Range<u32>) -> Self {
                Self::with_sector_len(flash, range, MIN_SECTOR_LEN)
            }

            /// Like [`new`](Self::new), with sectors of at least `min_len` bytes for larger records. It cannot change later.
            pub fn with_sector_len(flash: F, range: Range<u32>, min_len: u32) -> Self {
                let region = Region::new(range, flash.capacity(), [F::READ_SIZE, F::WRITE_SIZE, F::ERASE_SIZE], min_len);
                $name { flash, region }
            }
        }

        impl<F: $traits::NorFlash> Storage for $name<F> {
            type Error = FlashError<F::Error>;

            fn geometry(&self) -> Geometry {
                // What is constant here costs no code in the outbox.
                let unit_len = const { unit_len(F::READ_SIZE, F::WRITE_SIZE) };
                Geometry::new(Medium::Flash, self.region.sectors, self.region.sector_len, unit_len)
            }

            async fn read(&mut self, sector: u32, offset: u32, bytes: &mut [u8]) -> Result<(), Self::Error> {
                self.flash.read(self.region.address(sector, offset), bytes)$(.$await)?.map_err(FlashError::Driver)
            }

            async fn write(&mut self, sector: u32, offset: u32, bytes: &[u8]) -> Result<(), Self::Error> {
                let (start, mut copy) = (self.region.address(sector, offset), Aligned([0; VERIFY_LEN]));
                self.flash.write(start, bytes)$(.$await)?.map_err(FlashError::Driver)?;
                for (written, address) in bytes.chunks(VERIFY_LEN).zip((start..=u32::MAX).step_by(VERIFY_LEN)) {
                    let copy = copy.0.get_mut(..written.len()).unwrap_or_default();
                    self.flash.read(address, copy)$(.$await)?.map_err(FlashError::Driver)?;
                    if copy != written {
                        return Err(FlashError::Mismatch(address));
                    }
                }
                Ok(())
            }

            async fn erase(&mut self, sector: u32) -> Result<(), Self::Error> {
                let (from, to) = (self.region.address(sector, 0), self.region.address(sector + 1, 0));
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
    use blocking::{ErrorType, NorFlashErrorKind};

    /// Its byte at `WORN` stays erased.
    struct Chip([u8; 8192]);

    const WORN: usize = 5000;

    impl ErrorType for Chip {
        type Error = NorFlashErrorKind;
    }

    macro_rules! driver {
        ($traits:ident $(, $async:ident)?) => {
            impl $traits::ReadNorFlash for Chip {
                const READ_SIZE: usize = 1;

                $($async)? fn read(&mut self, at: u32, bytes: &mut [u8]) -> Result<(), Self::Error> {
                    blocking::check_read(self, at, bytes.len())?;
                    bytes.copy_from_slice(&self.0[at as usize..][..bytes.len()]);
                    Ok(())
                }

                fn capacity(&self) -> usize {
                    self.0.len()
                }
            }

            impl $traits::NorFlash for Chip {
                const WRITE_SIZE: usize = 8;
                const ERASE_SIZE: usize = 512;

                $($async)? fn erase(&mut self, from: u32, to: u32) -> Result<(), Self::Error> {
                    blocking::check_erase(self, from, to)?;
                    self.0[from as usize..to as usize].fill(0xff);
                    Ok(())
                }

                $($async)? fn write(&mut self, at: u32, bytes: &[u8]) -> Result<(), Self::Error> {
                    blocking::check_write(self, at, bytes.len())?;
                    self.0[at as usize..].iter_mut().zip(bytes).for_each(|(cell, byte)| *cell &= byte);
                    self.0[WORN] = 0xff;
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
        let mut first = Flash::new(Chip([0; 8192]), 2048..6144);
        let mut second = BlockingFlash::new(Chip([0; 8192]), 2048..6144);
        block_on(write_twice(&mut first));
        block_on(write_twice(&mut second));
        assert_eq!(first.flash.0, second.flash.0);
        assert!((0..8192).all(|at| (first.flash.0[at] != 0) == (4096..5120).contains(&at)));
    }

    fn sectors(range: Range<u32>, sizes: [usize; 3]) -> (u32, u32, u32) {
        let Region { sectors, sector_len, .. } = Region::new(range, 1 << 20, sizes, MIN_SECTOR_LEN);
        (sectors, sector_len, unit_len(sizes[0], sizes[1]))
    }

    #[test]
    fn pages_are_grouped_and_a_crooked_range_has_no_sectors() {
        assert_eq!(sectors(4096..65_536, [1, 4, 4096]), (15, 4096, 4));
        assert_eq!(sectors(128..8320, [4, 1, 128]), (8, 1024, 4));
        assert_eq!(sectors(0..16_384, [1, 256, 256]), (8, 2048, 256));
        for range in [1..16_385, 0..16_385, 0..2 << 20] {
            assert_eq!(sectors(range, [1, 4, 4096]).0, 0);
        }
    }
}
