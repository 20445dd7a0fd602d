//! The tables, in Markdown.

use crate::results::{LARGE_SHARE_FETCH, OFFSET_FETCH, Results, Row, SMALL_SHARE_FETCH};
use anyhow::Result;

/// The speed targets. Each is an upper limit.
pub fn targets(results: &Results) -> Result<String> {
    let time = |workload, way, baseline| results.time_ratio(workload, way, baseline);
    let beside_krabka = |workload| time(workload, "view", "krabka");
    let beside_floor = |workload| time(workload, "view", "floor");
    let in_chunks = |workload| time(workload, "ChunkedEvents", "view, 16 tables");
    let hardware = |workload| time(workload, "native", "crc32c");
    let mut checksums = results.rows.iter().filter(|row| row.workload.starts_with("checksum"));
    let worst_checksum =
        checksums.try_fold(0.0, |worst, row| beside_floor(&row.workload).map(|ratio| ratio.max(worst)))?;
    let [decompress, compress, size] = results.codec_ratios("zstd", "native", "libzstd")?;
    let record = |how| results.device(&format!("a record: {how}"));

    #[rustfmt::skip]
    let rows = [
        ("ShareFetch of 11 kB, CRC checked", "× krabka", beside_krabka(SMALL_SHARE_FETCH)?, 0.9),
        ("ShareFetch of 1.1 MB, CRC checked", "× krabka", beside_krabka(LARGE_SHARE_FETCH)?, 0.9),
        ("one batch of 1.6 MB, CRC checked", "× krabka", beside_krabka("read records")?, 0.9),
        ("CRC-32C of 11 kB", "× 16 tables", beside_floor("checksum, 11 kB")?, 0.4),
        ("CRC-32C, the worst of six sizes from 50 B to 1 MiB", "× 16 tables", worst_checksum, 1.0),
        ("CRC-32C of 11 kB, with `crc-fast`", "× the `crc32c` crate", hardware("checksum, 11 kB")?, 1.05),
        ("CRC-32C of 1 MiB, with `crc-fast`", "× the `crc32c` crate", hardware("checksum, 1 MiB")?, 1.05),
        ("ShareFetch of 11 kB by `ChunkedEvents`", "× views with 16 tables", in_chunks(SMALL_SHARE_FETCH)?, 1.43),
        ("ShareFetch of 1.1 MB by `ChunkedEvents`", "× views with 16 tables", in_chunks(LARGE_SHARE_FETCH)?, 1.43),
        ("OffsetFetch by views", "× floor", beside_floor(OFFSET_FETCH)?, 1.6),
        ("Metadata by views", "× floor", beside_floor("read Metadata")?, 2.0),
        ("Cortex-M3: a record in a `for` loop", "instructions", record("for loop, without checksum")?, 250.0),
        ("Cortex-M3: a record in chunks, with CRC", "instructions", record("in chunks through 512 bytes, with checksum")?, 1400.0),
        ("Cortex-M3: a record written, with CRC", "instructions", record("written into a batch, with checksum")?, 1400.0),
        ("Cortex-M3: a byte of CRC-32C", "instructions", results.device("a byte: CRC-32C")?, 4.5),
        ("`zstd-native`: decompress", "× libzstd", decompress, 1.1),
        ("`zstd-native`: compress", "× libzstd", compress, 1.1),
        ("`zstd-native`: output size", "× libzstd", size, 1.1),
    ];
    let mut table = String::from("| work | measured | unit | target | met |\n|---|--:|---|--:|---|\n");
    for (work, unit, measured, target) in rows {
        let digits = if unit == "instructions" { 1 } else { 2 };
        let met = if measured <= target { "yes" } else { "**no**" };
        table += &format!("| {work} | {measured:.digits$} | {unit} | ≤ {target} | {met} |\n");
    }
    Ok(table)
}

pub fn codecs(results: &Results) -> Result<String> {
    let mut table =
        String::from("| features | relative to | decompress | compress | output size |\n|---|---|--:|--:|--:|\n");
    for (features, codec, way, peer) in [
        ("`gzip`", "gzip", "view", "libdeflate"),
        ("`gzip`, `crc-fast`", "gzip", "native", "libdeflate"),
        ("`gzip`, `crc-fast`", "gzip", "native", "zlib-rs"),
        ("`snappy`", "snappy", "view", "snap"),
        ("`lz4`", "lz4", "view", "liblz4"),
        ("`zstd`", "zstd", "view", "libzstd"),
    ] {
        let [decompress, compress, size] = results.codec_ratios(codec, way, peer)?;
        table += &format!("| {features} | {peer} | {decompress:.2} | {compress:.2} | {size:.2} |\n");
    }
    Ok(table)
}

/// Every measurement on the host.
pub fn all(results: &Results) -> String {
    /// The ways whose instructions `benches/count-instructions` records, for workloads with a floor.
    const COUNTED: [&str; 7] = ["view", "Events", "ChunkedEvents", "Schema", "Rewriter", "value", "floor"];
    let mut table = String::from(
        "| workload | way | time, µs | × floor | instructions | allocations |\n|---|---|--:|--:|--:|--:|\n",
    );
    for Row { workload, way, micros, instructions, allocations, .. } in &results.rows {
        let ratio = results.time_ratio(workload, way, "floor").ok();
        let instructions = if ratio.is_some() && COUNTED.contains(&way.as_str()) { "" } else { instructions };
        let ratio = ratio.map(|ratio| format!("{ratio:.2}")).unwrap_or_default();
        table += &format!("| {workload} | {way} | {micros:.3} | {ratio} | {instructions} | {allocations} |\n");
    }
    table
}
