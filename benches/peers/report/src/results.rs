//! Reads the files that `compare` writes.

use crate::figure::{Figure, RUNS};
use anyhow::{Context, Result, bail, ensure};
use std::collections::HashMap;
use std::path::Path;

pub const ONE_PARTITION: &str = "consume ShareFetch, 1 partition";
pub const SMALL_BATCHES: &str = "consume ShareFetch, 100 batches of 1 record";
pub const MANY_PARTITIONS: &str = "consume ShareFetch, 500 partitions of 1 record";
pub const OFFSET_FETCH: &str = "read OffsetFetch";
pub const CODECS: [&str; 4] = ["gzip", "snappy", "lz4", "zstd"];

pub fn compressed_share_fetch(codec: &str, records: u32) -> String {
    format!("consume ShareFetch, {codec}, {records} records")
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
    pub micros: Figure,
    result: u64,
    /// Empty for Go and Java, like `instructions`.
    pub allocations: String,
    pub instructions: String,
}

impl Results {
    pub fn load(folder: &Path) -> Result<Self> {
        let mut rows: Vec<Row> = Vec::new();
        for run in 0..RUNS {
            for line in read(&folder.join(format!("run-{}.tsv", run + 1)))?.lines() {
                let row = Row::parse(line, run).with_context(|| format!("invalid result: {line}"))?;
                merge(&mut rows, row)?;
            }
        }
        for row in &rows {
            ensure!(row.micros.highest().is_finite(), "{}: {} is missing from a run", row.workload, row.way);
        }
        rows.sort_by(|a, b| a.workload.cmp(&b.workload));
        Ok(Results { rows, setup: read(&folder.join("setup.txt"))?, sizes: numbers(&folder.join("sizes.tsv"))? })
    }

    pub fn micros(&self, workload: &str, way: &str) -> Result<Figure> {
        let row = self.rows.iter().find(|row| row.workload == workload && row.way == way);
        Ok(row.with_context(|| format!("{workload}: {way} was not measured"))?.micros)
    }

    pub fn time_ratio(&self, workload: &str, way: &str, baseline: &str) -> Result<Figure> {
        Ok(self.micros(workload, way)? / self.micros(workload, baseline)?)
    }

    /// The size of a codec's output, relative to the baseline.
    pub fn size_ratio(&self, codec: &str, way: &str, baseline: &str) -> Result<f64> {
        let size =
            |way| self.sizes.get(&format!("{codec}\t{way}")).with_context(|| format!("{codec}: no size for {way}"));
        Ok(size(way)? / size(baseline)?)
    }
}

impl Row {
    /// Parses a line of one run. The times of the other runs are infinite until their rows are merged.
    fn parse(line: &str, run: usize) -> Result<Self> {
        let cells: Vec<_> = line.split('\t').collect();
        let [workload, way, nanos, result, ref counts @ ..] = cells[..] else { bail!("too few columns") };
        let [allocations, instructions] = counts.try_into().unwrap_or([""; 2]).map(str::to_owned);
        let mut micros = Figure([f64::INFINITY; RUNS]);
        micros.0[run] = nanos.parse::<f64>()? / 1000.0;
        let result = result.parse()?;
        Ok(Row { workload: workload.into(), way: way.into(), micros, result, allocations, instructions })
    }
}

/// Merges a row into the results. If both builds have measured it in a run, the better time counts.
fn merge(rows: &mut Vec<Row>, row: Row) -> Result<()> {
    if let Some(first) = rows.iter().find(|first| first.workload == row.workload) {
        ensure!(first.result == row.result, "{}: {} and {} return different results", row.workload, first.way, row.way);
    }
    match rows.iter_mut().find(|same| same.workload == row.workload && same.way == row.way) {
        Some(same) => same.micros = same.micros.min(row.micros),
        None => rows.push(row),
    }
    Ok(())
}

/// Reads lines whose last column is a number. The other columns are its key.
fn numbers(file: &Path) -> Result<HashMap<String, f64>> {
    let entry = |line: &str| line.rsplit_once('\t').and_then(|(key, number)| Some((key.into(), number.parse().ok()?)));
    read(file)?.lines().map(|line| entry(line).with_context(|| format!("invalid result: {line}"))).collect()
}

pub fn read(file: &Path) -> Result<String> {
    std::fs::read_to_string(file).with_context(|| format!("cannot read {}", file.display()))
}
