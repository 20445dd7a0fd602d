//! Prints what the declarations need for a Kafka release: `tests/kafka/new-schemas` runs it on the jars of the release.
//! Prints nothing if they need nothing. Otherwise, the exit status is 1.

use std::process::ExitCode;
use test_support::declarations::{changed_row, changes, from_kafka};
use test_support::java;

fn main() -> Result<ExitCode, Box<dyn std::error::Error>> {
    let texts = std::env::args_os().skip(1).flat_map(|jar| java::schemas(jar.as_ref()));
    let mut schemas: Vec<_> = texts.map(|text| from_kafka(&text)).collect();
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
