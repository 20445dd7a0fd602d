//! The metrics of the spools' topics.

use kafka_view_client::outbox::Status;
use prometheus_client::encoding::EncodeLabelSet;
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::registry::Registry;
use std::path::Path;
use std::sync::atomic::Ordering::Relaxed;

const GAUGES: [(&str, &str); 7] = [
    ("spool_taking_records", "1 while the topic takes records"),
    ("spool_link_up", "1 while the cluster is reachable"),
    ("spool_held", "1 while the backlog waits for an operator"),
    ("spool_backlog_records", "Records that the cluster does not have yet"),
    ("spool_backlog_bytes", "Bytes of the file that they take"),
    ("spool_backlog_age_seconds", "Time since the oldest of them was accepted"),
    ("spool_free_bytes", "Bytes of the file that can still take records"),
];

const COUNTERS: [(&str, &str); 4] = [
    ("spool_accepted_records", "Records that were stored"),
    ("spool_refused_records", "Records that the cluster refused, and that were set aside"),
    ("spool_possible_duplicates", "Records that the cluster may have twice"),
    ("spool_damaged_records", "Records that could not be read"),
];

#[derive(Clone, Debug, PartialEq, Eq, Hash, EncodeLabelSet)]
struct Labels {
    dir: String,
    topic: String,
}

impl Labels {
    fn new(dir: &Path, topic: &str) -> Self {
        Labels { dir: dir.to_string_lossy().into(), topic: topic.into() }
    }
}

#[derive(Default)]
pub struct SpoolFamilies {
    gauges: [Family<Labels, Gauge>; GAUGES.len()],
    counters: [Family<Labels, Counter>; COUNTERS.len()],
}

/// The series of one topic.
pub struct SpoolMetrics {
    gauges: [Gauge; GAUGES.len()],
    counters: [Counter; COUNTERS.len()],
}

impl SpoolFamilies {
    pub(super) fn new(registry: &mut Registry) -> Self {
        let families = Self::default();
        GAUGES
            .iter()
            .zip(&families.gauges)
            .for_each(|((name, help), all)| registry.register(*name, *help, all.clone()));
        COUNTERS
            .iter()
            .zip(&families.counters)
            .for_each(|((name, help), all)| registry.register(*name, *help, all.clone()));
        families
    }

    pub fn of(&self, dir: &Path, topic: &str) -> SpoolMetrics {
        let labels = Labels::new(dir, topic);
        SpoolMetrics {
            gauges: self.gauges.each_ref().map(|family| family.get_or_create_owned(&labels)),
            counters: self.counters.each_ref().map(|family| family.get_or_create_owned(&labels)),
        }
    }

    pub fn remove(&self, dir: &Path, topic: &str) {
        let labels = Labels::new(dir, topic);
        self.gauges.iter().for_each(|family| _ = family.remove(&labels));
        self.remove_counters(dir, topic);
    }

    pub fn remove_counters(&self, dir: &Path, topic: &str) {
        let labels = Labels::new(dir, topic);
        self.counters.iter().for_each(|family| _ = family.remove(&labels));
    }
}

impl SpoolMetrics {
    pub fn set(&self, status: &Status, is_link_up: bool, is_held: bool, takes_records: bool) {
        let age_seconds = status.age_ms.unwrap_or(0) / 1000;
        let gauges: [u64; GAUGES.len()] = [
            takes_records.into(),
            is_link_up.into(),
            is_held.into(),
            status.records,
            status.bytes,
            age_seconds,
            status.free_bytes,
        ];
        self.gauges.iter().zip(gauges).for_each(|(gauge, value)| _ = gauge.set(value.try_into().unwrap_or(i64::MAX)));
        // The outbox stores them, so they go on after a restart.
        let counts: [u64; COUNTERS.len()] =
            [status.accepted, status.refused, status.possible_duplicates, status.damaged];
        self.counters.iter().zip(counts).for_each(|(counter, count)| _ = counter.inner().fetch_max(count, Relaxed));
    }

    /// Sets the size of a backlog whose outbox is not running.
    pub fn set_backlog(&self, records: u64, bytes: u64) {
        let [_, _, _, backlog_records, backlog_bytes, ..] = &self.gauges;
        backlog_records.set(records.try_into().unwrap_or(i64::MAX));
        backlog_bytes.set(bytes.try_into().unwrap_or(i64::MAX));
    }

    /// Says that the topic's file has failed. The other series keep their last values.
    pub fn set_failed(&self) {
        let [takes_records, _, is_held, ..] = &self.gauges;
        takes_records.set(0);
        is_held.set(1);
    }
}
