//! Computes the CRC-32C of inputs from one small record to a large batch, and the CRC-32 of the legacy formats.
//!
//! The floor is the `crc` crate with 16 tables, the usual choice in portable Rust.

use crate::workload::Workload;
use crc::{CRC_32_ISCSI, CRC_32_ISO_HDLC, Crc, Table};

static SIXTEEN_TABLES: Crc<u32, Table<16>> = Crc::<u32, Table<16>>::new(&CRC_32_ISCSI);
static LEGACY_TABLES: Crc<u32, Table<16>> = Crc::<u32, Table<16>>::new(&CRC_32_ISO_HDLC);

pub fn workloads() -> Vec<Workload> {
    let mut all = of_each_size("hardware", kafka_view::records::crc32c);
    all.extend(of_each_size("tables", kafka_view::records::crc32c_portable));
    all.extend(of_each_size("floor", by_sixteen_tables));
    let bytes = input(11_000);
    all.extend([
        Workload::read("legacy checksum, 11 kB", "crc32", &bytes, |bytes| kafka_view::records::crc32(bytes).into()),
        Workload::read("legacy checksum, 11 kB", "floor", &bytes, |bytes| LEGACY_TABLES.checksum(bytes).into()),
    ]);
    all
}

pub fn input(len: usize) -> Vec<u8> {
    (0..=u8::MAX).cycle().take(len).collect()
}

fn by_sixteen_tables(bytes: &[u8]) -> u32 {
    SIXTEEN_TABLES.checksum(bytes)
}

/// The workloads for one implementation. The portable CRC starts folding at 1,024 bytes.
pub fn of_each_size(way: &'static str, crc32c: impl Fn(&[u8]) -> u32 + Copy + 'static) -> Vec<Workload> {
    let sizes =
        [("50 B", 50), ("300 B", 300), ("1 KiB", 1 << 10), ("4 KiB", 4 << 10), ("11 kB", 11_000), ("1 MiB", 1 << 20)];
    let workload =
        |(size, len)| Workload::read(format!("checksum, {size}"), way, &input(len), move |bytes| crc32c(bytes).into());
    sizes.map(workload).into()
}
