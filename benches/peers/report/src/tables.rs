//! The tables, in Markdown.

use crate::figure::{Figure, range_text};
use crate::results::{
    CODECS, MANY_PARTITIONS, OFFSET_FETCH, ONE_PARTITION, Results, Row, SMALL_BATCHES, compressed_share_fetch,
};
use anyhow::{Context, Result, ensure};

const PEERS: [&str; 4] = ["krabka", "kafka-protocol", "franz-go", "Java"];

/// The number of records in each compressed batch.
const RECORD_COUNTS: [u32; 2] = [100, 2000];

const SMALL_TRANSACTIONS: &str = "consume ShareFetch, small transactions";

/// The headline workloads, each with the way that the manual teaches.
const DOCUMENTED: [(&str, &str); 15] = [
    (ONE_PARTITION, "ShareDelivery"),
    (SMALL_BATCHES, "ShareDelivery"),
    (MANY_PARTITIONS, "ShareDelivery"),
    ("consume ShareFetch, compacted", "ShareDelivery"),
    (SMALL_TRANSACTIONS, "ShareDelivery"),
    ("consume ShareFetch, a fifth redelivered", "ShareDelivery"),
    ("consume ShareFetch, values of 100 kB", "ShareDelivery"),
    (OFFSET_FETCH, "committed_offsets"),
    ("read OffsetFetch, metadata of 200 B", "committed_offsets"),
    ("read Fetch", "view"),
    ("read Produce", "view"),
    ("write records", "builder"),
    ("write Produce", "value"),
    ("write ShareFetch", "value"),
    ("write OffsetFetch", "value"),
];

/// Other sizes of values, real producers' batches, and the other readers and writers.
const OTHERS: [(&str, &str); 14] = [
    ("consume ShareFetch, values of 1 kB", "ShareDelivery"),
    ("consume ShareFetch, values of 10 kB", "ShareDelivery"),
    ("consume ShareFetch, values of 1 MB", "ShareDelivery"),
    ("consume ShareFetch, JSON from Java", "ShareDelivery"),
    ("consume ShareFetch, JSON from librdkafka", "ShareDelivery"),
    ("consume ShareFetch, while others only read", "ShareDelivery"),
    ("consume ShareFetch, zstd from Java", "native"),
    ("consume ShareFetch, zstd from Java, 1 record per batch", "native"),
    (SMALL_BATCHES, "ChunkedAcquiredReader"),
    (SMALL_TRANSACTIONS, "ChunkedAcquiredReader"),
    ("append Produce", "value"),
    ("append Produce, 1 record", "value"),
    ("append OffsetFetch, 300 topics", "value"),
    ("append OffsetFetch, 300 topics", "answer"),
];

/// The time of the fastest peer in each run. The Go and Java programs run only some of the workloads.
fn best_peer(results: &Results, workload: &str) -> Result<Figure> {
    let times = PEERS.into_iter().filter_map(|peer| results.micros(workload, peer).ok());
    times.reduce(Figure::min).with_context(|| format!("{workload} has no peer"))
}

pub fn documented(results: &Results) -> Result<String> {
    let mut table = format!("| workload | implementation | kafka-view | {} | × best peer |\n", PEERS.join(" | "));
    table += &format!("|---|---|{}\n", "--:|".repeat(PEERS.len() + 2));
    let mut speedups = Vec::new();
    for (workload, way) in DOCUMENTED {
        let ours = results.micros(workload, way)?;
        let best = best_peer(results, workload)?;
        let cells = PEERS.map(|peer| results.micros(workload, peer).map(Figure::lowest_text).unwrap_or_default());
        let ratio = (ours / best).range_text();
        table += &format!("| {workload} | {way} | {} | {} | **{ratio}** |\n", ours.lowest_text(), cells.join(" | "));
        if matches!(way, "ShareDelivery" | "committed_offsets") {
            let speedup = best.lowest() / ours.lowest();
            // Rounded down, so that the headline claims no more than was measured.
            speedups.push((speedup * 10.0).floor() / 10.0);
        }
    }
    // The README repeats this range.
    table += &format!(
        "\nBy each library's best time, `ShareDelivery` and `committed_offsets` are **{} times as fast** as the fastest peer.\n",
        range_text(&speedups)
    );
    Ok(table)
}

pub fn others(results: &Results) -> Result<String> {
    let mut table = String::from("| workload | implementation | × best peer |\n|---|---|--:|\n");
    for (workload, way) in OTHERS {
        let ratio = results.micros(workload, way)? / best_peer(results, workload)?;
        table += &format!("| {workload} | {way} | {} |\n", ratio.range_text());
    }
    Ok(table)
}

pub fn compressed(results: &Results) -> Result<String> {
    let mut table = String::from("| batch | native, × best peer | portable, × best peer |\n|---|--:|--:|\n");
    for codec in CODECS {
        for count in RECORD_COUNTS {
            let workload = compressed_share_fetch(codec, count);
            let best = best_peer(results, &workload)?;
            let native = (results.micros(&workload, "native")? / best).range_text();
            let portable = (results.micros(&workload, "portable")? / best).range_text();
            table += &format!("| {codec}, {count} records | {native} | {portable} |\n");
        }
    }
    Ok(table)
}

/// The speed of both implementations of the CRC-32C, and the range of our ratios to `crc-fast` over all lengths.
pub fn checksums(results: &Results) -> Result<String> {
    let mut table = String::from("| input | instructions, GB/s | tables, GB/s |\n|---|--:|--:|\n");
    for (input, len) in [("300 B", 300), ("11 kB", 11_000), ("1 MiB", 1 << 20)] {
        let workload = format!("checksum, {input}");
        let speed = |way| results.micros(&workload, way).map(|micros| micros.speed_text(len));
        table += &format!("| {input} | {} | {} |\n", speed("hardware")?, speed("tables")?);
    }
    let mut ratios = Vec::new();
    for row in results.rows.iter().filter(|row| row.way == "crc-fast") {
        ratios.extend(results.time_ratio(&row.workload, "hardware", "crc-fast")?.0);
    }
    ensure!(!ratios.is_empty(), "crc-fast was not measured");
    table += &format!(
        "\nOn aligned inputs of 64 B to 4 MiB, the instructions take {} times as long as the crate `crc-fast`.\n",
        range_text(&ratios)
    );
    Ok(table)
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

/// Every measured time, with the instructions and allocations of the Rust code.
pub fn details(results: &Results) -> String {
    let mut table = String::from("| workload | implementation | µs | instructions | allocations |\n");
    table += "|---|---|--:|--:|--:|\n";
    for Row { workload, way, micros, instructions, allocations, .. } in &results.rows {
        table += &format!("| {workload} | {way} | {} | {instructions} | {allocations} |\n", micros.lowest_text());
    }
    table
}
