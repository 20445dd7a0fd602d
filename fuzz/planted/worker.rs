//! A share worker with one bug. `run` appends the example's `work`, whose imports this file also uses.

use std::hint::black_box;

/// The bug `retry` assumes that a record that is delivered again has a value.
pub fn process(record: &AcquiredRecord<'_>) -> AcknowledgeType {
    if record.delivery_count > 1 {
        black_box(record.value.expect("planted"));
    }
    AcknowledgeType::ACCEPT
}
