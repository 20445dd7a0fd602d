//! Prints the entries of an index or a producer snapshot, as a table or as JSON.

use super::text::Text;
use crate::inspect::index::Index;
use crate::value::{Safe, count, time};
use serde_json::{Map, json};
use std::io::{self, Write};

pub(crate) fn table(index: &Index, text: &mut Text<'_>) -> io::Result<()> {
    let line = |cells: &mut dyn Iterator<Item = String>| {
        let width = |column: &str| if column == "timestamp" { 24 } else { column.len().max(10) };
        let cells = cells.zip(index.columns()).map(|(cell, column)| format!("{cell:>0$}", width(column)));
        cells.collect::<Vec<_>>().join("  ")
    };
    if index.entries().len() > 0 {
        text.title(&line(&mut index.columns().iter().map(|column| column.replace('_', " "))))?;
    }
    for entry in index.entries() {
        let mut cells = entry.iter().zip(index.columns()).map(|(&number, &column)| match column {
            "timestamp" => time(number).unwrap_or_else(|| "none".to_owned()),
            _ => number.to_string(),
        });
        writeln!(text.out, "{}", line(&mut cells))?;
    }
    let mut summary = format!("{}: {}", index.name(), count(index.entries().len(), "entry", "entries"));
    if index.preallocated > 0 {
        summary += &format!(", then {} preallocated zero bytes", index.preallocated);
    }
    text.note(&summary)
}

/// Prints a line per entry. It has the keys of a line of batches, so that one filter can read a whole folder.
pub(crate) fn json(index: &Index, file: &str, out: &mut dyn Write) -> io::Result<()> {
    let key = index.name().replace(' ', "_");
    for entry in index.entries() {
        let entry: Map<_, _> = index.columns().iter().zip(entry).map(|(&name, &it)| (name.into(), it.into())).collect();
        let line = json!({ "batches": [], "trailing_bytes": 0, "file": file, &key: entry });
        writeln!(out, "{}", Safe(&line))?;
    }
    Ok(())
}
