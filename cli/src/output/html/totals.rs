//! Counts the batches and records of a message. The rows cannot tell, because a tree leaves out the end of a long list.

use crate::inspect::budget::Budget;
use crate::inspect::payload::Payload;
use crate::inspect::rows::{Role, Row};
use kafka_view::records::Batches;
use kafka_view::schema::{Event, Value, Walk};

/// The complete batches of a message, and their records.
#[derive(Default)]
pub(super) struct Totals {
    pub(super) batches: usize,
    pub(super) records: usize,
}

impl Totals {
    /// Counts in the message that has these rows and ends where `input` does. A compressed message of magic 0 or 1 does
    /// not state its number of records, so it is decompressed within `budget`.
    pub(super) fn of(input: &[u8], rows: &[Row], budget: &Budget) -> Self {
        let bytes_of = |row: &Row| input.get(row.offset..).unwrap_or_default();
        let mut totals = Totals::default();
        let mut end = 0;
        for row in rows.iter().filter(|row| row.depth <= 1) {
            let Role::Part { message, version } = row.role else { continue };
            let steps = Walk::new(message.schema(), bytes_of(row), version).into_iter().flatten();
            for step in steps.map_while(Result::ok) {
                if let Event::Value(Value::Records(records)) = step.event {
                    totals.add(records.batches(), budget);
                }
                end = row.offset.saturating_add(step.end as usize);
            }
        }
        // A walk stops before a records field that the input cuts off, but its first batches may be complete.
        if let Some(row) = rows.iter().find(|row| row.role == Role::Batch && row.offset >= end) {
            totals.add(Batches::new(bytes_of(row)), budget);
        }
        totals
    }

    fn add(&mut self, batches: Batches<'_>, budget: &Budget) {
        for batch in batches.flatten() {
            let records = match batch.records_count() {
                Some(count) => usize::try_from(count).unwrap_or(0),
                None => Payload::of(&batch, budget).records().count(),
            };
            self.batches = self.batches.saturating_add(1);
            self.records = self.records.saturating_add(records);
        }
    }
}
