//! The observer of all slots, in both directions.

use crate::jobs::{Counts, Jobs};
use crate::offsets::Offsets;
use core::cell::RefCell;
use emulator::say;
use kafka_view::Str;
use kafka_view::relay::{MissCause, Observer, Report};

#[derive(Default)]
pub struct Statistics {
    jobs: Jobs,
    offsets: RefCell<Offsets>,
}

impl Observer for &Statistics {
    fn observe(&mut self, group_id: Option<Str<'_>>, report: Report<'_>) {
        let group = group_id.unwrap_or_default();
        match report {
            Report::Committed(committed) => self.offsets.borrow_mut().keep(committed),
            Report::AcknowledgementFailed { topic_id, partition_index, code } => {
                say!("refused: acknowledgements of {group} for {topic_id} {partition_index}: {code}");
            }
            Report::ShareFetchFailed { code } | Report::ShareAcknowledgeFailed { code } => {
                say!("refused: a request of {group}, with any acknowledgements in it: {code}");
            }
            Report::Missed { api_key, cause: MissCause::Invalid(error) } => say!("missed: {api_key}: {error}"),
            Report::Missed { api_key, .. } => say!("missed: {api_key}: a value is too long"),
            _ => (&self.jobs).observe(group_id, report),
        }
    }
}

impl Statistics {
    pub fn print(&self) {
        for (group, counts) in self.jobs.groups.borrow().iter() {
            print_counts(group, counts);
        }
        print_counts("other groups", &self.jobs.others.borrow());
        self.offsets.borrow().print();
    }
}

fn print_counts(group: &str, counts: &Counts) {
    let Counts { acquired, accepted, released, rejected } = counts;
    say!("jobs of {group}: {acquired} acquired, {accepted} accepted, {released} released, {rejected} rejected");
}
