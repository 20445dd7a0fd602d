//! NOR flash in a file of the computer that runs QEMU, which cannot program the board's own.
//!
//! It panics when a rule of flash with ECC is broken. It writes and erases in slow steps, so killing QEMU leaves what a power
//! cut would: words with only some of their bits, and pages that are half erased.

use crate::clock;
use core::ffi::CStr;
use embedded_storage::nor_flash::{self, ErrorType, NorFlash, NorFlashErrorKind, ReadNorFlash};
use emulator::entropy;
use semihosting::fs::File;
use semihosting::io::{ErrorKind, Read, Seek, SeekFrom, Write};

/// The bytes of the flash. The file starts with them, so it is also a dump.
pub const LEN: u32 = 16 << 10;
const PAGE_LEN: u32 = 1024;
const WORD_LEN: u32 = 4;

/// What follows them: a byte for each word that says whether it may be written, the number of erases of each page, and the
/// operation that is under way.
const MARKS: u32 = LEN;
const ERASES: u32 = MARKS + LEN / WORD_LEN;
const OPERATION: u32 = ERASES + LEN / PAGE_LEN * 4;
const FILE_LEN: u32 = OPERATION + 1;

const ERASED: u8 = 0xff;
const WRITABLE: u8 = 0;
const USED: u8 = 1;

/// The bytes that change in one step, which takes a millisecond.
const WRITE_STEP: usize = 16;
const ERASE_STEP: usize = 128;

/// The flash.
pub struct FileFlash(File);

#[derive(Clone, Copy)]
enum Operation {
    None,
    Write,
    Erase,
}

impl FileFlash {
    /// Opens the file, or creates one that is erased. The clock has to run.
    pub fn open(path: &CStr) -> Self {
        let mut options = File::options();
        match options.read(true).write(true).open(path) {
            Ok(file) => {
                let len = file.metadata().map(|metadata| metadata.len());
                assert!(len.is_ok_and(|len| len == FILE_LEN.into()), "flash: the file holds something else");
                FileFlash(file)
            }
            Err(error) => {
                assert!(error.kind() == ErrorKind::NotFound, "flash: the file cannot be opened");
                let file = options.create(true).truncate(true).open(path).ok();
                let flash = FileFlash(file.expect("flash: the file cannot be created"));
                for at in (0..LEN).step_by(ERASE_STEP) {
                    flash.put(at, &[ERASED; ERASE_STEP]);
                }
                // The gap reads as zeros: all words are writable, and no page was ever erased.
                flash.note(Operation::None);
                flash
            }
        }
    }

    /// Takes the name of the operation that the last power cut has interrupted.
    pub fn take_interrupted(&mut self) -> &'static str {
        let [operation] = self.get(OPERATION);
        self.note(Operation::None);
        ["nothing", "a write", "an erase"][usize::from(operation)]
    }

    /// The fewest and the most erases of a page.
    pub fn wear(&self) -> (u32, u32) {
        let erases = (0..LEN / PAGE_LEN).map(|page| u32::from_le_bytes(self.get(ERASES + 4 * page)));
        erases.fold((u32::MAX, 0), |(fewest, most), count| (fewest.min(count), most.max(count)))
    }

    fn erase_page(&self, start: u32) {
        let marks = MARKS + start / WORD_LEN;
        let counter = ERASES + start / PAGE_LEN * 4;
        // Until the erase is complete, not even a word that reads as erased can be trusted.
        self.put(marks, &[USED; (PAGE_LEN / WORD_LEN) as usize]);
        self.put(counter, &(u32::from_le_bytes(self.get(counter)) + 1).to_le_bytes());
        let [first] = entropy();
        for is_complete in [false, true] {
            for offset in (0..PAGE_LEN).step_by(ERASE_STEP) {
                let at = start + (offset + u32::from(first) * ERASE_STEP as u32) % PAGE_LEN;
                let bytes = if is_complete { [ERASED; ERASE_STEP] } else { weaken(&self.get::<ERASE_STEP>(at)) };
                self.put(at, &bytes);
                clock::idle();
            }
        }
        self.put(marks, &[WRITABLE; (PAGE_LEN / WORD_LEN) as usize]);
    }

    fn note(&self, operation: Operation) {
        self.put(OPERATION, &[operation as u8]);
    }

    fn get<const N: usize>(&self, at: u32) -> [u8; N] {
        let mut bytes = [0; N];
        self.fill(at, &mut bytes);
        bytes
    }

    fn fill(&self, at: u32, bytes: &mut [u8]) {
        let result = (&self.0).seek(SeekFrom::Start(at.into())).and_then(|_| (&self.0).read_exact(bytes));
        assert!(result.is_ok(), "flash: the file cannot be read");
    }

    fn put(&self, at: u32, bytes: &[u8]) {
        let result = (&self.0).seek(SeekFrom::Start(at.into())).and_then(|_| (&self.0).write_all(bytes));
        assert!(result.is_ok(), "flash: the file cannot be written");
    }
}

impl ErrorType for FileFlash {
    type Error = NorFlashErrorKind;
}

impl ReadNorFlash for FileFlash {
    const READ_SIZE: usize = 1;

    fn read(&mut self, address: u32, bytes: &mut [u8]) -> Result<(), NorFlashErrorKind> {
        obey(nor_flash::check_read(self, address, bytes.len()), "a read", address);
        self.fill(address, bytes);
        Ok(())
    }

    fn capacity(&self) -> usize {
        LEN as usize
    }
}

impl NorFlash for FileFlash {
    const WRITE_SIZE: usize = WORD_LEN as usize;
    const ERASE_SIZE: usize = PAGE_LEN as usize;

    fn erase(&mut self, from: u32, to: u32) -> Result<(), NorFlashErrorKind> {
        obey(nor_flash::check_erase(self, from, to), "an erase", from);
        self.note(Operation::Erase);
        for start in (from..to).step_by(Self::ERASE_SIZE) {
            self.erase_page(start);
        }
        self.note(Operation::None);
        Ok(())
    }

    fn write(&mut self, address: u32, bytes: &[u8]) -> Result<(), NorFlashErrorKind> {
        obey(nor_flash::check_write(self, address, bytes.len()), "a write", address);
        for at in (address..).step_by(Self::WRITE_SIZE).take(bytes.len() / Self::WRITE_SIZE) {
            // The mark shows a word that was written with all ones, and the bits show one that was torn.
            let is_erased = self.get(MARKS + at / WORD_LEN) == [WRITABLE] && self.get(at) == [ERASED; Self::WRITE_SIZE];
            assert!(is_erased, "flash: the word at {at:#x} is written without an erase");
        }
        self.note(Operation::Write);
        for (bytes, at) in bytes.chunks(WRITE_STEP).zip((address..).step_by(WRITE_STEP)) {
            self.put(at, &weaken::<WRITE_STEP>(bytes)[..bytes.len()]);
            clock::idle();
            self.put(at, bytes);
            self.put(MARKS + at / WORD_LEN, &[USED; WRITE_STEP][..bytes.len() / Self::WRITE_SIZE]);
        }
        self.note(Operation::None);
        Ok(())
    }
}

/// An error would only make the caller try again.
fn obey(check: Result<(), NorFlashErrorKind>, operation: &str, address: u32) {
    if let Err(error) = check {
        panic!("flash: {operation} at {address:#x}: {error}");
    }
}

/// Bytes on their way from or to the erased state, with about half of their zeros.
fn weaken<const N: usize>(bytes: &[u8]) -> [u8; N] {
    let mut weak = entropy();
    for (weak, byte) in weak.iter_mut().zip(bytes) {
        *weak |= byte;
    }
    weak
}
