//! Counts the jobs of each share group. docs/relay-firmware.md shows and explains this code.

use core::cell::RefCell;
use heapless::linear_map::Entry;
use heapless::{LinearMap, String, format};
use kafka_view::Str;
use kafka_view::relay::{Observer, Report};
use kafka_view::share::AcknowledgeType;

#[derive(Default)]
pub struct Jobs {
    pub groups: RefCell<LinearMap<String<32>, Counts, 4>>,
    /// The jobs of groups that are unknown, or do not fit into `groups`.
    pub others: RefCell<Counts>,
}

#[derive(Default)]
pub struct Counts {
    pub acquired: u64,
    pub accepted: u64,
    pub released: u64,
    pub rejected: u64,
}

impl Observer for &Jobs {
    fn observe(&mut self, group_id: Option<Str<'_>>, report: Report<'_>) {
        if !matches!(report, Report::Acquired { .. } | Report::Acknowledged { .. }) {
            return;
        }
        let mut groups = self.groups.borrow_mut();
        let name = group_id.and_then(|group_id| format!("{group_id}").ok());
        let counts = name.and_then(|name| match groups.entry(name) {
            Entry::Occupied(entry) => Some(entry.into_mut()),
            Entry::Vacant(entry) => entry.insert(Counts::default()).ok(),
        });
        match counts {
            Some(counts) => counts.add(report),
            None => self.others.borrow_mut().add(report),
        }
    }
}

impl Counts {
    fn add(&mut self, report: Report<'_>) {
        let (count, jobs) = match report {
            Report::Acquired { range, .. } => (&mut self.acquired, range.offset_count().unwrap_or(0)),
            Report::Acknowledged { range, .. } => match range.acknowledge_type {
                AcknowledgeType::ACCEPT => (&mut self.accepted, range.offset_count()),
                AcknowledgeType::RELEASE => (&mut self.released, range.offset_count()),
                AcknowledgeType::REJECT => (&mut self.rejected, range.offset_count()),
                _ => return,
            },
            _ => return,
        };
        *count = count.saturating_add(jobs);
    }
}
