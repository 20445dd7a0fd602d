//! The tables, in Markdown.

use crate::results::{Results, Row};
use anyhow::Result;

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
        ("`zstd-native`", "zstd", "native", "libzstd"),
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
