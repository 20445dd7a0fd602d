//! Renews the locks of running jobs and acknowledges finished jobs, without ever waiting for a broker.
//!
//! A broker fails all acknowledgements of a partition in a request together. So renewals never share a request with a partition's
//! other acknowledgements, and locks whose joint renewal has failed are renewed one by one.

use super::receipt::{Acknowledged, LOCK_EXPIRED, Receipt};
use super::state::ShareConsumer;
use crate::error::Error;
use crate::time::NEVER;
use kafka_view::share::AcknowledgeType;
use std::string::String;
use std::vec::Vec;

/// A job's lock is first renewed after the lock duration divided by this number. The renewal comes so early because a prefetched
/// record may have only a sixteenth of its lock duration left when its job starts.
const FIRST_RENEWAL_DIVISOR: u32 = 32;
/// After its first renewal, a lock is renewed this many times per lock duration.
const RENEWALS_PER_LOCK: u32 = 3;

/// The records of concurrent jobs, until the consumer has accepted their acknowledgements.
#[derive(Default)]
pub(crate) struct JobLocks {
    running: Vec<JobLock>,
    finished: Vec<(Receipt, AcknowledgeType)>,
    /// The error that has been logged since the latest successful renewal.
    logged_error: Option<Error>,
}

struct JobLock {
    receipt: Receipt,
    renew_at: u64,
    /// When the latest renewal was queued.
    renewed_at: u64,
    mode: RenewalMode,
    /// While a renewal is under way, the topic by which its result is recognized.
    renewing_topic: Option<String>,
}

/// Whether a renewal may share its request with others of its partition.
#[derive(Clone, Copy, PartialEq)]
enum RenewalMode {
    Joint,
    Alone,
}

impl JobLocks {
    pub fn on_job_started(&mut self, consumer: &mut ShareConsumer<'_>, receipt: Receipt) {
        let lock_ms = consumer.sessions().lock_ms();
        let renew_at = consumer.context().time_after_ms(lock_ms / FIRST_RENEWAL_DIVISOR);
        self.running.push(JobLock { receipt, renew_at, renewed_at: 0, mode: RenewalMode::Joint, renewing_topic: None });
    }

    pub fn on_job_ended(&mut self, receipt: Receipt, kind: AcknowledgeType) {
        self.running.retain(|lock| lock.receipt != receipt);
        self.finished.push((receipt, kind));
    }

    pub fn has_finished_jobs(&self) -> bool {
        !self.finished.is_empty()
    }

    /// When the next renewal becomes due. An overdue renewal waits for a response, so it needs no timer.
    pub fn next_renewal_at(&self, now: u64) -> u64 {
        self.running.iter().map(|lock| lock.renew_at).filter(|renew_at| *renew_at > now).min().unwrap_or(NEVER)
    }

    /// Schedules the next renewals. `lock_ms` is the lock duration that the renewal's response has stated.
    pub fn on_renewal_result(&mut self, renewal: &Acknowledged<'_>, lock_ms: u32) {
        for lock in self.running.iter_mut().filter(|lock| lock.is_renewed_by(renewal)) {
            lock.renewing_topic = None;
            match (renewal.result, lock.mode) {
                (Ok(()), _) => {
                    lock.mode = RenewalMode::Joint;
                    lock.renew_at = lock.renewed_at + u64::from(lock_ms / RENEWALS_PER_LOCK);
                    self.logged_error = None;
                }
                (Err(_), RenewalMode::Joint) => {
                    lock.mode = RenewalMode::Alone;
                    lock.renew_at = 0;
                }
                (Err(error), RenewalMode::Alone) => {
                    if self.logged_error != Some(error) {
                        warn_of_failed_renewal(error);
                    }
                    self.logged_error = Some(error);
                }
            }
        }
    }

    /// Passes the consumer the renewals and acknowledgements that it can take now. Returns whether there were any.
    pub fn queue_acknowledgements(&mut self, consumer: &mut ShareConsumer<'_>) -> Result<bool, Error> {
        let mut has_queued = self.queue_due_renewals(consumer);
        let mut result = Ok(());
        self.finished.retain(|(receipt, kind)| {
            if consumer.sessions().acks_for_receipt(receipt).is_some_and(|acks| acks.has_queued_renewal()) {
                return true;
            }
            let queued = consumer.acknowledge(*receipt, *kind);
            if queued == Err(Error::Full) {
                return true;
            }
            has_queued = true;
            result = result.and(queued);
            false
        });
        result.map(|()| has_queued)
    }

    fn queue_due_renewals(&mut self, consumer: &mut ShareConsumer<'_>) -> bool {
        let now = consumer.context().now();
        // While a partition's renewal is in flight, it is the turn of its other acknowledgements.
        let renewing = self.running.iter().filter(|lock| lock.renewing_topic.is_some());
        let renewing = Vec::from_iter(renewing.map(|lock| lock.receipt.slot()));
        let mut joinable = Vec::new();
        let mut has_queued = false;
        for lock in self.running.iter_mut().filter(|lock| lock.renew_at <= now) {
            let slot = lock.receipt.slot();
            let is_joint = lock.mode == RenewalMode::Joint;
            let is_first = consumer.sessions().acks_for_receipt(&lock.receipt).is_none_or(|acks| !acks.has_queued());
            let can_queue = is_first || (is_joint && joinable.contains(&slot));
            if !can_queue || renewing.contains(&slot) {
                continue;
            }
            match consumer.acknowledge(lock.receipt, AcknowledgeType::RENEW) {
                Ok(()) => {
                    lock.renewing_topic = Some(lock.receipt.topic(consumer.topics()).into());
                    lock.renewed_at = now;
                    lock.renew_at = NEVER; // the result schedules the next renewal
                    joinable.extend((is_first && is_joint).then_some(slot));
                    has_queued = true;
                }
                Err(Error::Full) => {}
                Err(_) => lock.renew_at = NEVER, // the broker cannot renew locks
            }
        }
        has_queued
    }
}

impl JobLock {
    fn is_renewed_by(&self, renewal: &Acknowledged<'_>) -> bool {
        self.renewing_topic.as_deref() == Some(renewal.topic)
            && self.receipt.partition() == renewal.partition
            && (renewal.first_offset..=renewal.last_offset).contains(self.receipt.offsets().start())
    }
}

fn warn_of_failed_renewal(error: Error) {
    // Kafka has one error code for both causes.
    if error == LOCK_EXPIRED {
        warn!(
            "long jobs may run twice: the group's share.renew.acknowledge.enable is false, or a lock has expired before its renewal"
        );
    } else {
        warn!("the lock of a running job cannot be renewed: {}", error);
    }
}
