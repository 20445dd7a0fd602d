//! The tables, in Markdown.

use crate::results::{CODECS, Results, Row, compressed_share_fetch};
use anyhow::Result;

pub fn codecs(results: &Results) -> Result<String> {
    let mut table =
        String::from("| features | relative to | decompress | compress | output size |\n|---|---|--:|--:|--:|\n");
    for (features, codec, way, peer) in [
        ("`gzip`", "gzip", "view", "libdeflate"),
        ("`gzip`, `native`", "gzip", "native", "libdeflate"),
        ("`gzip`, `native`", "gzip", "native", "zlib-rs"),
        ("`snappy`", "snappy", "view", "snap"),
        ("`snappy`, `native`", "snappy", "native", "snap"),
        ("`lz4`", "lz4", "view", "liblz4"),
        ("`zstd`", "zstd", "view", "libzstd"),
        ("`zstd-native`", "zstd", "native", "libzstd"),
    ] {
        let [decompress, compress, size] = results.codec_ratios(codec, way, peer)?;
        table += &format!("| {features} | {peer} | {decompress:.2} | {compress:.2} | {size:.2} |\n");
    }
    Ok(table)
}

/// The measurements, in three sections.
pub fn all(results: &Results) -> Result<String> {
    Ok(format!(
        "## Compressed batches, × krabka's time\n\n{}\n## Other times, in µs\n\n{}\n## Instructions (and allocations)\n\n{}",
        compressed(results)?,
        times(results),
        counts(results)
    ))
}

fn compressed(results: &Results) -> Result<String> {
    const WAYS: [&str; 6] = ["native", "RecordReader", "view", "kafka-protocol", "franz-go", "Java"];
    let mut table =
        format!("| read ShareFetch | {} | krabka, µs |\n|---|{}--:|\n", WAYS.join(" | "), "--:|".repeat(WAYS.len()));
    for codec in CODECS {
        for count in [100, 2000] {
            let workload = compressed_share_fetch(codec, count);
            table += &format!("| {codec}, {count} records |");
            for way in WAYS {
                table += &format!(" {:.2} |", results.time_ratio(&workload, way, "krabka")?);
            }
            table += &format!(" {} |\n", rounded(results.micros(&workload, "krabka")?));
        }
    }
    Ok(table)
}

fn times(results: &Results) -> String {
    const COLUMNS: [&str; 4] = ["view", "native", "floor", "krabka"];
    let mut table =
        format!("| workload | {} | other ways |\n|---|{}---|\n", COLUMNS.join(" | "), "--:|".repeat(COLUMNS.len()));
    for (workload, rows) in workloads(results).filter(|(workload, _)| !is_compressed(workload)) {
        let columns = COLUMNS.map(|way| results.micros(workload, way).map(rounded).unwrap_or_default());
        let others = rows.iter().filter(|row| !COLUMNS.contains(&row.way.as_str()));
        let others: Vec<_> = others.map(|row| format!("{} {}", row.way, rounded(row.micros))).collect();
        table += &format!("| {workload} | {} | {} |\n", columns.join(" | "), others.join("; "));
    }
    table
}

/// The workloads in which some way allocates.
fn counts(results: &Results) -> String {
    /// The ways whose instructions `benches/count-instructions` records, for workloads with a floor.
    const COUNTED: [&str; 7] = ["view", "Events", "ChunkedEvents", "Schema", "Rewriter", "value", "floor"];
    let allocates = |row: &Row| !matches!(row.allocations.as_str(), "" | "0");
    let mut table = String::from("| workload | ways |\n|---|---|\n");
    for (workload, rows) in workloads(results).filter(|(_, rows)| rows.iter().any(allocates)) {
        let has_floor = rows.iter().any(|row| row.way == "floor");
        let is_elsewhere = |row: &Row| has_floor && COUNTED.contains(&row.way.as_str()) && !allocates(row);
        let cell = |row: &Row| match allocates(row) {
            true => format!("{} {} ({})", row.way, row.instructions, row.allocations),
            false => format!("{} {}", row.way, row.instructions),
        };
        let ways: Vec<_> =
            rows.iter().filter(|row| !row.instructions.is_empty() && !is_elsewhere(row)).map(cell).collect();
        table += &format!("| {workload} | {} |\n", ways.join("; "));
    }
    table
}

fn workloads(results: &Results) -> impl Iterator<Item = (&str, &[Row])> {
    results.rows.chunk_by(|a, b| a.workload == b.workload).map(|rows| (rows[0].workload.as_str(), rows))
}

fn is_compressed(workload: &str) -> bool {
    CODECS.iter().any(|codec| workload.starts_with(&format!("read ShareFetch, {codec}")))
}

/// Three significant digits, but no more than three decimals and no fewer digits than the integer has.
fn rounded(micros: f64) -> String {
    let decimals = [1.0, 10.0, 100.0].iter().filter(|&&bound| micros < bound).count();
    format!("{micros:.decimals$}")
}
