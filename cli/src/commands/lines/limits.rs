//! Limits the memory for a line. A value in JSON takes about a hundred times the space of a small value in the input.

use crate::error::Fault;
use kafka_view::messages::Message;
use kafka_view::schema::{Event, Walk};
use serde_json::Value;

/// The longest line, including its line break. It has room for the largest default fetch, 50 MiB, in hex.
pub(super) const MAX_LINE: usize = 128 << 20;

/// The most values in a line, and in its answer.
const MAX_VALUES: usize = 4_000_000;

pub(super) fn line_too_long() -> Fault {
    Fault::new(format!("the line exceeds the limit of {} MiB", MAX_LINE >> 20))
}

/// Counts the values of an answer.
#[derive(Default)]
pub(super) struct Values(usize);

impl Values {
    pub(super) fn add(&mut self, values: usize) -> Result<(), Fault> {
        self.0 = self.0.saturating_add(values);
        if self.0 > MAX_VALUES {
            return Err(Fault::new(format!("the answer exceeds the limit of {MAX_VALUES} values")));
        }
        Ok(())
    }

    /// Adds a body before it is converted.
    pub(super) fn add_body(&mut self, message: Message, version: i16, bytes: &[u8]) -> Result<(), Fault> {
        let steps = Walk::new(message.schema(), bytes, version).into_iter().flatten().map_while(Result::ok);
        let is_value = |event: &Event<'_>| {
            matches!(
                event,
                Event::Value(_) | Event::BeginStruct { .. } | Event::BeginArray { .. } | Event::UnknownTag(_)
            )
        };
        self.add(steps.map(|step| step.event).filter(is_value).take(MAX_VALUES + 1).count())
    }

    /// Adds a part that has been converted.
    pub(super) fn add_json(&mut self, json: &Value) -> Result<(), Fault> {
        match json {
            Value::Array(items) => items.iter().try_for_each(|item| self.add_json(item))?,
            Value::Object(fields) => fields.values().try_for_each(|value| self.add_json(value))?,
            _ => {}
        }
        self.add(1)
    }

    /// Adds a record before it is converted: the object, up to seven values in it, and three for each header.
    pub(super) fn add_record(&mut self, headers: usize) -> Result<(), Fault> {
        self.add(headers.saturating_mul(3).saturating_add(8))
    }
}
