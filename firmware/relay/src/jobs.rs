//! Counts the jobs of each share group. docs/relay-firmware.md shows and explains this code.

use core::cell::RefCell;
use heapless::linear_map::Entry;
use heapless::{LinearMap, String, format};
use kafka_view::Str;
use kafka_view::relay::{JobCounter, JobCounts};

#[derive(Default)]
pub struct Jobs {
    pub groups: RefCell<LinearMap<String<32>, JobCounts, 8>>,
    /// The jobs of groups that are unknown, or do not fit into `groups`.
    pub others: RefCell<JobCounts>,
}

impl JobCounter for Jobs {
    fn add(&self, group_id: Option<Str<'_>>, counts: JobCounts) {
        let mut groups = self.groups.borrow_mut();
        let name = group_id.and_then(|group_id| format!("{group_id}").ok());
        let sum = name.and_then(|name| match groups.entry(name) {
            Entry::Occupied(entry) => Some(entry.into_mut()),
            Entry::Vacant(entry) => entry.insert(JobCounts::ZERO).ok(),
        });
        match sum {
            Some(sum) => *sum += counts,
            None => *self.others.borrow_mut() += counts,
        }
    }
}
