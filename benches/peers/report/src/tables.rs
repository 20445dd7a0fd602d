//! The tables, in Markdown.

use crate::figure::{Figure, range_text};
use crate::results::{
    CODECS, MANY_PARTITIONS, OFFSET_FETCH, ONE_PARTITION, Results, Row, SMALL_BATCHES, compressed_share_fetch,
};
use anyhow::{Context, Result};

const PEERS: [&str; 4] = ["krabka", "kafka-protocol", "franz-go", "Java"];

/// The number of records in each compressed batch.
const RECORD_COUNTS: [u32; 2] = [100, 2000];

const LARGE_VALUES: &str = "consume ShareFetch, values of 100 kB";

/// The headline workloads, each with the way that the manual teaches.
const DOCUMENTED: [(&str, &str); 21] = [
    (ONE_PARTITION, "ShareDelivery"),
    (SMALL_BATCHES, "ShareDelivery"),
    (MANY_PARTITIONS, "ShareDelivery"),
    ("consume ShareFetch, compacted", "ShareDelivery"),
    ("consume ShareFetch, small transactions", "ShareDelivery"),
    ("consume ShareFetch, a fifth redelivered", "ShareDelivery"),
    (LARGE_VALUES, "ShareDelivery"),
    (OFFSET_FETCH, "committed_offsets"),
    ("read OffsetFetch, metadata of 200 B", "committed_offsets"),
    ("read ShareFetch, 1 partition", "acquired"),
    ("read ShareFetch, 100 partitions", "acquired"),
    ("read ShareFetch, README", "acquired"),
    ("read ShareFetch, hourly records", "acquired"),
    ("read ShareFetch, 100 batches of 1 record", "acquired"),
    ("read ShareFetch, 500 partitions of 1 record", "acquired"),
    ("read Fetch", "view"),
    ("read Produce", "view"),
    ("write records", "builder"),
    ("write Produce", "value"),
    ("write ShareFetch", "value"),
    ("write OffsetFetch", "value"),
];

pub fn documented(results: &Results) -> Result<String> {
    let mut table = format!("| workload | implementation | kafka-view | {} | × best peer |\n", PEERS.join(" | "));
    table += &format!("|---|---|{}\n", "--:|".repeat(PEERS.len() + 2));
    let mut speedups = Vec::new();
    for (workload, way) in DOCUMENTED {
        let ours = results.micros(workload, way)?;
        // The Go and Java programs only read.
        let peers = PEERS.map(|peer| results.micros(workload, peer).ok());
        let best =
            peers.into_iter().flatten().reduce(Figure::min).with_context(|| format!("{workload} has no peer"))?;
        let cells = peers.map(|micros| micros.map(Figure::lowest_text).unwrap_or_default()).join(" | ");
        table += &format!(
            "| {workload} | {way} | {} | {cells} | **{}** |\n",
            ours.lowest_text(),
            (ours / best).range_text()
        );
        if matches!(way, "ShareDelivery" | "committed_offsets") && workload != LARGE_VALUES {
            let speedup = best.lowest() / ours.lowest();
            // Rounded down, so that the headline claims no more than was measured.
            speedups.push((speedup * 10.0).floor() / 10.0);
        }
    }
    // The README repeats this range.
    table += &format!(
        "\nBy each library's best time, `ShareDelivery` and `committed_offsets` are **{} times as fast** as the fastest peer,\n\
         except with values of 100 kB.\n",
        range_text(&speedups)
    );
    Ok(table)
}

fn is_in_headline(row: &Row) -> bool {
    DOCUMENTED.iter().any(|&(workload, way)| row.workload == workload && (row.way == way || PEERS.contains(&&*row.way)))
}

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
        let decompress = results.time_ratio(&format!("decompress JSON, {codec}"), way, peer)?.range_text();
        let compress = results.time_ratio(&format!("compress JSON, {codec}"), way, peer)?.range_text();
        let size = results.size_ratio(codec, way, peer)?;
        table += &format!("| {features} | {peer} | {decompress} | {compress} | {size:.2} |\n");
    }
    Ok(table)
}

/// The remaining times and the instruction counts, in two sections.
pub fn details(results: &Results) -> String {
    format!("## Other times, in µs\n\n{}\n## Instructions (and allocations)\n\n{}", times(results), counts(results))
}

/// The section on compressed batches.
pub fn compressed(results: &Results) -> Result<String> {
    const WAYS: [&str; 7] = ["native", "portable", "decompress", "RecordReader", "kafka-protocol", "franz-go", "Java"];
    let mut table =
        format!("| consume ShareFetch | {} | krabka, µs |\n|---|{}--:|\n", WAYS.join(" | "), "--:|".repeat(WAYS.len()));
    for codec in CODECS {
        for count in RECORD_COUNTS {
            let workload = compressed_share_fetch(codec, count);
            table += &format!("| {codec}, {count} records |");
            for way in WAYS {
                table += &format!(" {} |", results.time_ratio(&workload, way, "krabka")?.range_text());
            }
            table += &format!(" {} |\n", results.micros(&workload, "krabka")?.lowest_text());
        }
    }
    Ok(format!("## Compressed batches, × krabka's time\n\n{table}"))
}

fn times(results: &Results) -> String {
    const COLUMNS: [&str; 4] = ["view", "native", "floor", "krabka"];
    let mut table = format!(
        "| workload | {} | other implementations |\n|---|{}---|\n",
        COLUMNS.join(" | "),
        "--:|".repeat(COLUMNS.len())
    );
    for (workload, rows) in workloads(results).filter(|(workload, _)| !is_compressed(workload)) {
        let rows = rows.iter().filter(|row| !is_in_headline(row));
        let cell = |way| rows.clone().find(|row| row.way == way).map(|row| row.micros.lowest_text());
        let columns = COLUMNS.map(|way| cell(way).unwrap_or_default());
        let others = rows.filter(|row| !COLUMNS.contains(&row.way.as_str()));
        let others: Vec<_> = others.map(|row| format!("{} {}", row.way, row.micros.lowest_text())).collect();
        table += &format!("| {workload} | {} | {} |\n", columns.join(" | "), others.join("; "));
    }
    table
}

/// The workloads in which some way allocates.
fn counts(results: &Results) -> String {
    let allocates = |row: &Row| !matches!(row.allocations.as_str(), "" | "0");
    let mut table = String::from("| workload | implementations |\n|---|---|\n");
    for (workload, rows) in workloads(results).filter(|(_, rows)| rows.iter().any(allocates)) {
        // `benches/count-instructions` records our own ways of the workloads with a floor.
        let has_floor = rows.iter().any(|row| row.way == "floor");
        let is_elsewhere = |row: &Row| has_floor && !PEERS.contains(&row.way.as_str()) && !allocates(row);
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

/// Whether the section on compressed batches shows this workload.
fn is_compressed(workload: &str) -> bool {
    CODECS.iter().any(|codec| RECORD_COUNTS.iter().any(|&count| workload == compressed_share_fetch(codec, count)))
}
