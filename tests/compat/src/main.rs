//! Turns rustdoc's JSON into a program that uses the whole public API of a crate.
//!
//! Each line of the program is a *witness*: code that compiles only while one item keeps its path and its type. It ends
//! with a comment that names the item. The compiler is the judge, so an alias or a forwarder passes, and a changed
//! parameter type fails. cargo-semver-checks does not compare types.

mod paths;
mod syntax;
mod witness;

use rustdoc_types::{Crate, FORMAT_VERSION};
use std::error::Error;
use std::ffi::OsString;

fn main() -> Result<(), Box<dyn Error>> {
    let crates = std::env::args_os().skip(1).map(read).collect::<Result<Vec<_>, _>>()?;
    let (docs, dependencies) = crates.split_first().ok_or("usage: record-api RUSTDOC.json [DEPENDENCY.json...]")?;
    for line in witness::all(docs, dependencies) {
        println!("{line}");
    }
    Ok(())
}

fn read(file: OsString) -> Result<Crate, Box<dyn Error>> {
    let docs: Crate = serde_json::from_slice(&std::fs::read(file)?)?;
    if docs.format_version != FORMAT_VERSION {
        return Err(format!("rustdoc wrote format {}: update rustdoc-types", docs.format_version).into());
    }
    Ok(docs)
}
