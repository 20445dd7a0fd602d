//! Kafka's JSON has the size of a records field instead of its bytes.

use serde_json::{Value, json};

/// Replaces records fields by their sizes, as Kafka's JSON does.
pub fn as_kafka_prints(value: &mut Value) {
    match value {
        Value::Object(fields) => {
            if let Some(records) = fields.shift_remove("records") {
                let size = records.as_str().map(|base64| base64.len() / 4 * 3 - base64.matches('=').count());
                fields.insert("recordsSizeInBytes".to_owned(), json!(size));
            }
            fields.values_mut().for_each(as_kafka_prints);
        }
        Value::Array(items) => items.iter_mut().for_each(as_kafka_prints),
        _ => {}
    }
}
