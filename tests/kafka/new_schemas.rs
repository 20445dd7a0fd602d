//! Prints what the declarations need for a Kafka release: `tests/kafka/new-schemas` runs it on a folder with schema files.
//! Prints nothing if they need nothing. Otherwise, the exit status is 1.

use serde_json::Value;
use std::path::Path;
use std::process::ExitCode;
use test_support::declarations::{changed_row, changes, from_kafka};

fn read(folder: &Path, schemas: &mut Vec<Value>) -> std::io::Result<()> {
    for entry in std::fs::read_dir(folder)? {
        let path = entry?.path();
        if path.is_dir() {
            read(&path, schemas)?;
        } else {
            schemas.push(from_kafka(&std::fs::read_to_string(path)?));
        }
    }
    Ok(())
}

fn main() -> Result<ExitCode, Box<dyn std::error::Error>> {
    let folder = std::env::args().nth(1).ok_or("usage: new_schemas FOLDER")?;
    let mut schemas = Vec::new();
    read(folder.as_ref(), &mut schemas)?;
    if schemas.is_empty() {
        return Err("there are no schemas".into());
    }
    schemas.sort_by_key(|schema| (schema["apiKey"].as_i64(), schema["name"].to_string()));
    let changes: String = schemas.iter().map(changes).collect();
    let rows: String = schemas.iter().filter_map(changed_row).collect();
    print!("{changes}");
    if !rows.is_empty() {
        print!("src/api_key.rs\n{rows}");
    }
    Ok(ExitCode::from(u8::from(!changes.is_empty() || !rows.is_empty())))
}
