//! The value of a record.

use heapless::{String, format};

/// Writes a reading as JSON. A reading without a time has no field `unix_ms`.
pub fn to_json(number: u64, millicelsius: i32, unix_ms: Option<i64>) -> String<96> {
    let json = match unix_ms {
        Some(unix_ms) => format!(r#"{{"number":{number},"millicelsius":{millicelsius},"unix_ms":{unix_ms}}}"#),
        None => format!(r#"{{"number":{number},"millicelsius":{millicelsius}}}"#),
    };
    json.expect("the longest numbers fit")
}
