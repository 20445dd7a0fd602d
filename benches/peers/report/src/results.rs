//! Reads the files that `compare` writes.

use anyhow::{Context, Result, bail, ensure};
use std::collections::HashMap;
use std::path::Path;

pub const SMALL_SHARE_FETCH: &str = "read ShareFetch, 1 partition";
pub const LARGE_SHARE_FETCH: &str = "read ShareFetch, 100 partitions";
pub const SMALL_BATCHES: &str = "read ShareFetch, 100 batches of 1 record";
pub const OFFSET_FETCH: &str = "read OffsetFetch";
pub const CODECS: [&str; 4] = ["gzip", "snappy", "lz4", "zstd"];

pub fn compressed_share_fetch(codec: &str, records: u32) -> String {
    format!("read ShareFetch, {codec}, {records} records")
}

pub struct Results {
    /// Sorted by workload.
    pub rows: Vec<Row>,
    /// Names the machine and the versions.
    pub setup: String,
    sizes: HashMap<String, f64>,
}

/// One way of one workload, on the host.
pub struct Row {
    pub workload: String,
    pub way: String,
    pub micros: f64,
    result: u64,
    /// Empty for Go and Java, like `instructions`.
    pub allocations: String,
    pub instructions: String,
}

impl Results {
    pub fn load(folder: &Path) -> Result<Self> {
        let mut rows: Vec<Row> = Vec::new();
        for line in read(&folder.join("host.tsv"))?.lines() {
            let row = Row::parse(line).with_context(|| format!("invalid result: {line}"))?;
            if let Some(first) = rows.iter().find(|first| first.workload == row.workload) {
                ensure!(
                    first.result == row.result,
                    "{}: {} and {} return different results",
                    row.workload,
                    first.way,
                    row.way
                );
            }
            // Both builds measure the codecs' peers. The better time counts.
            match rows.iter_mut().find(|same| same.workload == row.workload && same.way == row.way) {
                Some(same) => same.micros = same.micros.min(row.micros),
                None => rows.push(row),
            }
        }
        rows.sort_by(|a, b| a.workload.cmp(&b.workload));
        Ok(Results { rows, setup: read(&folder.join("setup.txt"))?, sizes: numbers(&folder.join("sizes.tsv"))? })
    }

    pub fn micros(&self, workload: &str, way: &str) -> Result<f64> {
        let row = self.rows.iter().find(|row| row.workload == workload && row.way == way);
        Ok(row.with_context(|| format!("{workload}: {way} was not measured"))?.micros)
    }

    pub fn time_ratio(&self, workload: &str, way: &str, baseline: &str) -> Result<f64> {
        Ok(self.micros(workload, way)? / self.micros(workload, baseline)?)
    }

    /// The time to decompress, the time to compress and the output size, each relative to the baseline.
    pub fn codec_ratios(&self, codec: &str, way: &str, baseline: &str) -> Result<[f64; 3]> {
        let size =
            |way| self.sizes.get(&format!("{codec}\t{way}")).with_context(|| format!("{codec}: no size for {way}"));
        Ok([
            self.time_ratio(&format!("decompress JSON, {codec}"), way, baseline)?,
            self.time_ratio(&format!("compress JSON, {codec}"), way, baseline)?,
            size(way)? / size(baseline)?,
        ])
    }
}

impl Row {
    fn parse(line: &str) -> Result<Self> {
        let cells: Vec<_> = line.split('\t').collect();
        let [workload, way, nanos, result, ref counts @ ..] = cells[..] else { bail!("too few columns") };
        let [allocations, instructions] = counts.try_into().unwrap_or([""; 2]).map(str::to_owned);
        let (micros, result) = (nanos.parse::<f64>()? / 1000.0, result.parse()?);
        Ok(Row { workload: workload.into(), way: way.into(), micros, result, allocations, instructions })
    }
}

/// Reads lines whose last column is a number. The other columns are its key.
fn numbers(file: &Path) -> Result<HashMap<String, f64>> {
    let entry = |line: &str| line.rsplit_once('\t').and_then(|(key, number)| Some((key.into(), number.parse().ok()?)));
    read(file)?.lines().map(|line| entry(line).with_context(|| format!("invalid result: {line}"))).collect()
}

pub fn read(file: &Path) -> Result<String> {
    std::fs::read_to_string(file).with_context(|| format!("cannot read {}", file.display()))
}
