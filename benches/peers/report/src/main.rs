//! Turns the results of `benches/peers/compare` into tables and a chart.
//!
//! `report RESULTS` prints every result and the tables. `report RESULTS REPOSITORY` also writes the tables into the manual.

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
    let sections = [
        ("documented", tables::documented(&results)?),
        ("others", tables::others(&results)?),
        ("compressed", tables::compressed(&results)?),
        ("checksums", tables::checksums(&results)?),
        ("codecs", tables::codecs(&results)?),
        ("setup", results.setup.clone()),
    ];
    print!("{}", tables::details(&results));
    for (_, text) in &sections {
        print!("\n{text}");
    }
    if let Some(root) = args.next() {
        fs::write(root.join("docs/performance/peers.svg"), chart::svg(&results)?)?;
        for (name, text) in &sections {
            replace(&root.join("docs/performance.md"), name, text)?;
        }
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
