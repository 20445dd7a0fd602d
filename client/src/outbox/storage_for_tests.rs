//! A storage in memory, for unit tests.

use super::buffer::BufferedStorage;
use super::entry::{EntryScanner, LogEntry};
use super::header::SectorHeader;
use super::reader::{loaded_body, next_entry, read_header};
use super::storage::{Geometry, Medium, Storage};
use crate::adapters::block_on;
use core::cell::Cell;
use std::vec::Vec;

const SECTORS: u32 = 6;
const SECTOR_LEN: u32 = 1024;

pub(super) struct TestStorage {
    medium: Medium,
    sectors: [[u8; SECTOR_LEN as usize]; SECTORS as usize],
    pub fails_next_write: Cell<bool>,
}

impl TestStorage {
    pub fn new(medium: Medium) -> Self {
        let sectors = [[0xff; SECTOR_LEN as usize]; SECTORS as usize];
        TestStorage { medium, sectors, fails_next_write: Cell::new(false) }
    }

    /// Every entry with its sector's header and its body. The random salts are left out.
    pub fn entries(&mut self) -> Vec<(SectorHeader, LogEntry, Vec<u8>)> {
        let range = self.geometry().entry_area();
        let mut bytes = [0; SECTOR_LEN as usize];
        let mut buffer = BufferedStorage::new(self, &mut bytes);
        let mut entries = Vec::new();
        for index in 0..SECTORS {
            let Some(header) = block_on(read_header(&mut buffer, index)).unwrap() else { continue };
            let mut scanner = EntryScanner::at(range.start);
            while let Some(entry) = block_on(next_entry(&mut buffer, &header, range.end, &mut scanner)).unwrap() {
                entries.push((SectorHeader { salt: 0, ..header }, entry, loaded_body(&buffer, index, &entry).to_vec()));
            }
        }
        entries
    }
}

impl Storage for TestStorage {
    type Error = ();

    fn geometry(&self) -> Geometry {
        Geometry::new(self.medium, SECTORS, SECTOR_LEN, 4)
    }

    async fn read(&mut self, sector: u32, offset: u32, bytes: &mut [u8]) -> Result<(), ()> {
        bytes.copy_from_slice(&self.sectors[sector as usize][offset as usize..][..bytes.len()]);
        Ok(())
    }

    async fn write(&mut self, sector: u32, offset: u32, bytes: &[u8]) -> Result<(), ()> {
        if self.fails_next_write.take() {
            return Err(());
        }
        self.sectors[sector as usize][offset as usize..][..bytes.len()].copy_from_slice(bytes);
        Ok(())
    }

    async fn erase(&mut self, sector: u32) -> Result<(), ()> {
        self.sectors[sector as usize].fill(0xff);
        Ok(())
    }

    async fn sync(&mut self) -> Result<(), ()> {
        Ok(())
    }
}
