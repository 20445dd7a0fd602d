//! Flash and disks that lose their power. They panic on an access that no correct outbox makes.

use crate::choose::Choose;
use kafka_view_client::adapters::Blocking;
use kafka_view_client::outbox::{Geometry, Medium, Storage};
use std::cell::{RefCell, RefMut};
use std::ops::Range;
use std::rc::Rc;
use test_support::rng::Rng;

/// A disk writes its unsynced blocks in any order.
const BLOCK_LEN: usize = 48;

/// A handle to a medium, which outlives the outboxes that use it.
#[derive(Clone)]
pub struct Drive(Rc<RefCell<Chip>>);

pub struct Chip {
    pub geometry: Geometry,
    /// What a read returns, or its complement if the flash erases to zero.
    pub bytes: Vec<u8>,
    pub has_power: bool,
    /// What happens to the operation after this many others.
    pub plan: Option<(usize, Mishap)>,
    /// Whether a torn write on flash affects all of its units, as in a page program, and may leave some of them weak.
    pub tears_badly: bool,
    /// Whether erased flash reads as zeros, as on an STM32L0.
    pub erases_to_zero: bool,
    /// For how many reads flash stays busy after a write or an erase that has failed or was canceled.
    pub stays_busy_for: usize,
    /// For how many more reads it is busy. Like an SPI chip, it then reads as `0xff`, and ignores a write or an erase.
    pub busy_for: usize,
    /// What is wrong with the read after this many others.
    pub misread: Option<(usize, Misread)>,
    /// How often each sector has been erased.
    pub erases: Vec<usize>,
    pub bytes_read: usize,
    pub bytes_written: usize,
    pub syncs: usize,
    /// Flash: the state of each unit.
    cells: Vec<Cell>,
    /// Flash: the position of a torn byte, and its other value.
    weak: Vec<(usize, u8)>,
    /// Disk: what a power cut leaves, and the writes that it may take.
    durable: Vec<u8>,
    unsynced: Vec<(usize, Vec<u8>)>,
    /// Disk: whether `bytes` may show writes that a failed sync has dropped.
    is_cache_stale: bool,
    /// The sector whose header was written last.
    opened: u32,
    rng: Rng,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Mishap {
    PowerCut,
    /// The operation is done in part, and fails.
    Failure,
    /// The operation is done in part, and its future never completes.
    Hang,
}

/// A read that succeeds with wrong bytes, and leaves the medium unchanged.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Misread {
    /// One bit is wrong, in the byte at this index modulo the read's length.
    Bit(usize),
    /// All bytes have this value.
    Fill(u8),
}

#[derive(Clone, Copy, PartialEq)]
enum Cell {
    Erased,
    /// A torn write has touched it, but it reads as erased. ECC makes another write fail.
    Touched,
    Written,
}

impl Drive {
    pub fn new(geometry: Geometry, seed: u64) -> Self {
        let blank = if geometry.medium == Medium::Flash { 0xff } else { 0 };
        Self::with_image(geometry, vec![blank; (geometry.sectors * geometry.sector_len) as usize], seed)
    }

    pub fn with_image(geometry: Geometry, bytes: Vec<u8>, seed: u64) -> Self {
        let erased = vec![0xff; geometry.unit_len as usize];
        let cell = |unit: &[u8]| if *unit == erased[..unit.len()] { Cell::Erased } else { Cell::Written };
        let is_flash = geometry.medium == Medium::Flash;
        let cells = if is_flash { bytes.chunks(geometry.unit_len as usize).map(cell).collect() } else { Vec::new() };
        Drive(Rc::new(RefCell::new(Chip {
            geometry,
            has_power: true,
            plan: None,
            tears_badly: false,
            erases_to_zero: false,
            stays_busy_for: 0,
            busy_for: 0,
            misread: None,
            erases: vec![0; geometry.sectors as usize],
            bytes_read: 0,
            bytes_written: 0,
            syncs: 0,
            cells,
            weak: Vec::new(),
            durable: bytes.clone(),
            unsynced: Vec::new(),
            is_cache_stale: false,
            opened: 0,
            rng: Rng::new(seed),
            bytes,
        })))
    }

    pub fn chip(&self) -> RefMut<'_, Chip> {
        self.0.borrow_mut()
    }

    /// Another medium with the bytes that this one reads now.
    pub fn copy(&self) -> Self {
        let chip = self.chip();
        let copy = Self::with_image(chip.geometry, chip.bytes.clone(), 0);
        copy.chip().erases_to_zero = chip.erases_to_zero;
        copy
    }

    /// Performs an operation, which gets to know whether it ends early.
    async fn operate(&self, name: &'static str, operation: impl FnOnce(&mut Chip, bool)) -> Result<(), Mishap> {
        let mishap = {
            let mut chip = self.chip();
            if !chip.has_power {
                return Err(Mishap::PowerCut);
            }
            let mishap = chip.plan.take_if(|(left, _)| *left == 0).map(|(_, mishap)| mishap);
            chip.plan.iter_mut().for_each(|(left, _)| *left -= 1);
            operation(&mut chip, mishap.is_some());
            if mishap == Some(Mishap::PowerCut) {
                event!(name, "");
                chip.cut();
            }
            mishap
        };
        match mishap {
            Some(Mishap::Hang) => std::future::pending().await,
            Some(mishap) => Err(mishap),
            None => Ok(()),
        }
    }
}

impl Chip {
    fn is_flash(&self) -> bool {
        self.geometry.medium == Medium::Flash
    }

    /// Cuts the power between two operations.
    pub fn cut(&mut self) {
        event!("power cut", "{} writes are not synced", self.unsynced.len());
        (self.has_power, self.plan) = (false, None);
        if !self.is_flash() {
            self.write_back(false);
            self.bytes.clone_from(&self.durable);
        }
    }

    /// Restores the power. A weak byte may read differently from now on.
    pub fn power_on(&mut self) {
        self.has_power = true;
        self.busy_for = 0;
        for (at, other) in self.weak.iter_mut().filter(|_| self.rng.one_in(2)) {
            std::mem::swap(&mut self.bytes[*at], other);
        }
    }

    /// Inverts some bits of these bytes for good. What a disk has cached is written first.
    pub fn damage(&mut self, range: Range<usize>) {
        event!("damage", "{range:?}");
        self.write_back(true);
        for at in range {
            self.bytes[at] ^= self.rng.byte() | 1;
            self.durable[at] = self.bytes[at];
        }
    }

    /// Changes the medium's bytes behind the outbox's back.
    pub fn replace(&mut self, image: &[u8]) {
        self.unsynced.clear();
        self.bytes.copy_from_slice(image);
        self.durable.copy_from_slice(image);
    }

    /// Ends the wait of the unsynced writes. Unless `is_complete`, each block is written, lost or torn.
    fn write_back(&mut self, is_complete: bool) {
        let odds = self.rng.choose(&[1, 2, 2, 8]);
        for (start, bytes) in std::mem::take(&mut self.unsynced) {
            if is_complete {
                self.durable[start..start + bytes.len()].copy_from_slice(&bytes);
                continue;
            }
            for (block, at) in bytes.chunks(BLOCK_LEN).zip((start..).step_by(BLOCK_LEN)) {
                let durable = &mut self.durable[at..at + block.len()];
                if !self.rng.one_in(odds) {
                    durable.copy_from_slice(block);
                } else if self.rng.one_in(3) {
                    durable.copy_from_slice(&self.rng.bytes(block.len()));
                }
            }
        }
    }

    /// Converts between `bytes` and what the driver sees.
    fn convert(&self, bytes: &mut [u8]) {
        if self.erases_to_zero {
            for byte in bytes {
                *byte = !*byte;
            }
        }
    }

    fn read(&mut self, sector: u32, offset: u32, bytes: &mut [u8]) {
        self.bytes_read += bytes.len();
        bytes.copy_from_slice(&self.bytes[self.range(sector, offset, bytes)]);
        self.convert(bytes);
        if self.busy_for > 0 {
            event!("read while busy", "");
            self.busy_for -= 1;
            bytes.fill(0xff);
            return;
        }
        match &mut self.misread {
            Some((0, misread)) => {
                event!("misread", "{misread:?} in {} bytes at {sector}:{offset}", bytes.len());
                match *misread {
                    Misread::Bit(index) => bytes[index % bytes.len()] ^= 1 << self.rng.below(8),
                    Misread::Fill(byte) => bytes.fill(byte),
                }
                self.misread = None;
            }
            Some((left, _)) => *left -= 1,
            None => {}
        }
    }

    /// Returns whether a write or an erase is carried out. If not, the driver has waited until the flash is idle.
    fn take_command(&mut self, ends_early: bool) -> bool {
        let is_idle = self.busy_for == 0;
        self.busy_for = if ends_early && self.is_flash() { self.stays_busy_for } else { 0 };
        is_idle
    }

    fn range(&self, sector: u32, offset: u32, bytes: &[u8]) -> Range<usize> {
        let Geometry { sectors, sector_len, unit_len, .. } = self.geometry;
        let len = bytes.len() as u32;
        assert!(sector < sectors && len > 0 && offset + len <= sector_len, "{len} bytes at {sector}:{offset}");
        assert!(
            (offset | len).is_multiple_of(unit_len) && bytes.as_ptr().addr().is_multiple_of(4),
            "an unaligned access"
        );
        let start = (sector * sector_len + offset) as usize;
        start..start + bytes.len()
    }

    /// Returns whether ECC has let the write pass.
    fn program(&mut self, start: usize, bytes: &[u8], is_torn: bool) -> bool {
        let unit_len = self.geometry.unit_len as usize;
        let (units, is_parallel) = (bytes.len() / unit_len, self.tears_badly && self.rng.one_in(2));
        let torn = if is_torn { self.rng.below(units + 1) } else { units };
        for (index, (unit, at)) in bytes.chunks(unit_len).zip((start..).step_by(unit_len)).enumerate() {
            let cell = &mut self.cells[at / unit_len];
            assert!(*cell != Cell::Written, "the unit at {at} is written twice, or without a complete erase");
            if *cell == Cell::Touched {
                return false;
            }
            let place = &mut self.bytes[at..at + unit_len];
            *cell = Cell::Written;
            place.copy_from_slice(unit);
            if index == torn || is_torn && is_parallel && self.rng.one_in(8) {
                let byte = self.rng.below(unit_len);
                match self.rng.below(3) {
                    0 if self.tears_badly => {
                        event!("weak unit", "{at}");
                        self.weak.push((at + byte, place[byte] | 1 << self.rng.below(8)));
                    }
                    1 => place.fill(0xff),
                    _ => place.iter_mut().for_each(|byte| *byte |= self.rng.byte()),
                }
                if !is_parallel {
                    break;
                }
            }
        }
        if !is_torn {
            return true;
        }
        // Padding does not show that a torn write has come this far.
        for at in (start..start + bytes.len()).step_by(unit_len) {
            let cell = &mut self.cells[at / unit_len];
            let may_read_erased = |at| self.bytes[at] == 0xff || self.weak.contains(&(at, 0xff));
            if *cell == Cell::Written && (at..at + unit_len).all(may_read_erased) {
                *cell = Cell::Touched;
            }
        }
        true
    }

    fn erase(&mut self, sector: u32, is_torn: bool) {
        assert!(self.is_flash(), "a disk is erased");
        let (len, unit_len) = (self.geometry.sector_len as usize, self.geometry.unit_len as usize);
        let range = sector as usize * len..(sector as usize + 1) * len;
        self.erases[sector as usize] += 1;
        self.weak.retain(|(at, _)| !range.contains(at));
        self.cells[range.start / unit_len..range.end / unit_len].fill(if is_torn {
            Cell::Written
        } else {
            Cell::Erased
        });
        if !is_torn {
            self.bytes[range].fill(0xff);
            return;
        }
        let odds = self.rng.choose(&[1, 2, 30, 1000]);
        for byte in &mut self.bytes[range] {
            if self.rng.one_in(odds) {
                *byte = if odds == 1 { 0xff } else { self.rng.choose(&[0, 0xff, *byte | 0x21]) };
            }
        }
    }
}

impl Storage for Drive {
    type Error = Mishap;

    fn geometry(&self) -> Geometry {
        self.chip().geometry
    }

    async fn read(&mut self, sector: u32, offset: u32, bytes: &mut [u8]) -> Result<(), Mishap> {
        let read = |chip: &mut Chip, ends_early| {
            chip.read(sector, offset, bytes);
            if ends_early {
                bytes.fill(0x55);
            }
        };
        self.operate("cut in a read", read).await
    }

    async fn write(&mut self, sector: u32, offset: u32, bytes: &[u8]) -> Result<(), Mishap> {
        let mut has_passed = true;
        let write = |chip: &mut Chip, ends_early| {
            trace!("  write {} bytes at {sector}:{offset}", bytes.len());
            let start = chip.range(sector, offset, bytes).start;
            if !chip.take_command(ends_early) {
                return;
            }
            chip.bytes_written += bytes.len();
            if offset == 0 && std::mem::replace(&mut chip.opened, sector) == (sector + 1) % chip.geometry.sectors {
                event!("stepped back", "to sector {sector}");
            }
            if chip.is_flash() {
                let mut cells = bytes.to_vec();
                chip.convert(&mut cells);
                has_passed = chip.program(start, &cells, ends_early);
            } else {
                let bytes = &bytes[..if ends_early { chip.rng.below(bytes.len() + 1) } else { bytes.len() }];
                chip.bytes[start..start + bytes.len()].copy_from_slice(bytes);
                chip.unsynced.push((start, bytes.into()));
            }
        };
        self.operate("cut in a write", write).await?;
        if has_passed { Ok(()) } else { Err(Mishap::Failure) }
    }

    async fn erase(&mut self, sector: u32) -> Result<(), Mishap> {
        let erase = |chip: &mut Chip, ends_early| {
            if chip.take_command(ends_early) {
                chip.erase(sector, ends_early);
            }
        };
        self.operate("cut in an erase", erase).await
    }

    /// As on Linux, a failed sync drops writes, and the cache goes on showing them. The next one drops the cache.
    async fn sync(&mut self) -> Result<(), Mishap> {
        let sync = |chip: &mut Chip, ends_early: bool| {
            chip.syncs += 1;
            if !chip.is_flash() {
                chip.write_back(!ends_early);
                if chip.is_cache_stale && !ends_early {
                    chip.bytes.clone_from(&chip.durable);
                }
                chip.is_cache_stale = ends_early;
            }
        };
        self.operate("cut in a sync", sync).await
    }
}

impl Blocking for Drive {}
