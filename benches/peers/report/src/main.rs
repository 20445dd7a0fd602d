//! Turns the results of `benches/peers/compare` into tables and a chart.
//!
//! `report RESULTS` prints the tables. `report RESULTS REPOSITORY` also writes them into the manual.

mod chart;
mod figure;
mod results;
mod tables;

use anyhow::{Context, Result};
use results::{Results, read};
use std::fs;
use std::path::{Path, PathBuf};

fn main() -> Result<()> {
    let mut args = std::env::args_os().skip(1).map(PathBuf::from);
    let results = Results::load(&args.next().context("usage: report RESULTS [REPOSITORY]")?)?;
    let compressed = tables::compressed(&results)?;
    let details = tables::details(&results);
    let codecs = tables::codecs(&results)?;
    let documented = tables::documented(&results)?;
    print!("{documented}\n{compressed}\n{details}\n{codecs}");
    if let Some(root) = args.next() {
        let setup = &results.setup;
        fs::write(root.join("docs/performance/peers.svg"), chart::svg(&results)?)?;
        replace(&root.join("docs/performance.md"), "documented", &documented)?;
        replace(&root.join("docs/performance.md"), "codecs", &codecs)?;
        replace(&root.join("docs/performance/peers.md"), "results", &format!("{setup}\n{compressed}"))?;
        replace(&root.join("benches/peers/results.md"), "results", &format!("{setup}\n{details}"))?;
    }
    Ok(())
}

/// Replaces the text between `<!-- NAME -->` and `<!-- /NAME -->`.
fn replace(page: &Path, name: &str, text: &str) -> Result<()> {
    let (old, start, end) = (read(page)?, format!("<!-- {name} -->"), format!("<!-- /{name} -->"));
    let (before, rest) = old.split_once(&start).with_context(|| format!("{} lacks {start}", page.display()))?;
    let (_, after) = rest.split_once(&end).with_context(|| format!("{} lacks {end}", page.display()))?;
    Ok(fs::write(page, format!("{before}{start}\n\n{text}\n{end}{after}"))?)
}
