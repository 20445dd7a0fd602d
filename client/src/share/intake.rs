//! Decides whether the application is quick enough for whole batches, and how many records to ask for then.
//!
//! A broker sends a whole batch even if it acquires only a few of its records, so a strict limit transfers a large batch
//! many times. Without that limit, the broker acquires the rest of the batch in which it reaches the requested number.

use super::config::STRICT_RECORDS;
use crate::slot::PartitionSlot;
use kafka_view::records::Record;

/// The largest batch that other clients write by default, before compression.
const BATCH_LEN: u64 = 1 << 20;
/// The most records to ask for.
const MAX_RECORDS: u64 = 16_000;
/// The acquired ranges that a response must be able to store: one for each of those, and of a batch's smallest records.
pub(super) const MIN_ROOM: usize = 128_000;
/// About the bytes of a record besides its key, value and headers.
const RECORD_OVERHEAD: usize = 10;
/// The partitions whose acknowledgements fit into one request.
const PARTITIONS: u64 = 128;

/// The records after which the pace counts as known.
pub(super) const SAMPLE: u32 = 32;
/// The weight of the past against the next response, in records.
const HISTORY: u64 = 1024;
/// How long an overflow is remembered.
const WARY_REQUESTS: u8 = 64;
/// The resolution of the clock. Only shorter jobs get whole batches.
const TICK_US: u64 = 1000;

/// Sums over the latest records.
pub(super) struct Intake {
    records: u64,
    bytes: u64,
    /// How often the partition has changed.
    runs: u64,
    /// The time in which the application had records, or records were waiting for it.
    busy_us: u64,
    slot: Option<PartitionSlot>,
    latest_round: u64,
    has_taken: bool,
    /// Whether the latest request was for whole batches.
    is_whole: bool,
    /// The requests that remain wary, because such a response has exceeded the record buffer.
    wary: u8,
}

/// What the records of one response have to fit into.
pub(super) struct Budget {
    pub time_ms: u32,
    pub buffer_len: usize,
}

impl Intake {
    pub const NEW: Self = Intake {
        records: 0,
        bytes: 0,
        runs: 0,
        busy_us: 0,
        slot: None,
        latest_round: 0,
        has_taken: false,
        is_whole: false,
        wary: 0,
    };

    /// Starts a round.
    pub fn update(&mut self, now: u64, has_records: bool) {
        let elapsed = now.saturating_sub(core::mem::replace(&mut self.latest_round, now));
        if core::mem::take(&mut self.has_taken) || has_records {
            self.busy_us = self.busy_us.saturating_add(elapsed.saturating_mul(TICK_US));
        }
    }

    pub fn take(&mut self, slot: PartitionSlot, record: &Record<'_>) {
        let len = |part: Option<&[u8]>| part.map_or(0, <[u8]>::len);
        self.bytes += (RECORD_OVERHEAD + len(record.key) + len(record.value) + record.headers.as_bytes().len()) as u64;
        self.runs += u64::from(self.slot.replace(slot) != Some(slot));
        (self.records, self.has_taken) = (self.records + 1, true);
    }

    pub fn note_overflow(&mut self) {
        if self.is_whole {
            self.wary = WARY_REQUESTS;
        }
    }

    /// Whether the sizes of recent records have failed to predict those of a response.
    pub fn is_wary(&self) -> bool {
        self.wary > 0
    }

    /// Whether there have been jobs, and none took a measurable time.
    pub fn looks_quick(&self) -> bool {
        self.records > 0 && self.busy_us == 0
    }

    /// How many records to ask for, if they and one more batch fit into the budget. The latest jobs took `job_ms`.
    pub fn plan(&mut self, job_ms: u32, budget: &Budget) -> Option<u32> {
        let plan = self.whole_batches(job_ms, budget);
        (self.is_whole, self.wary) = (plan.is_some(), self.wary.saturating_sub(1));
        if self.records > HISTORY {
            for sum in [&mut self.bytes, &mut self.runs, &mut self.busy_us] {
                *sum = sum.saturating_mul(HISTORY).div_ceil(self.records);
            }
            self.records = HISTORY;
        }
        plan
    }

    fn whole_batches(&self, job_ms: u32, budget: &Budget) -> Option<u32> {
        if self.records < SAMPLE.into() {
            return None;
        }
        // A measurement can be off by a tick, in either direction.
        let average_us = self.busy_us.saturating_add(TICK_US).div_ceil(self.records);
        let job_us = Some(average_us).filter(|us| *us < TICK_US && job_ms <= 1)?;
        let (record_len, buffer_len) = (self.bytes / self.records, budget.buffer_len as u64);
        let in_time = (u64::from(budget.time_ms) * TICK_US).checked_div(job_us)?;
        let in_time = in_time.checked_sub(BATCH_LEN.checked_div(record_len)?)?;
        let in_buffer = buffer_len.saturating_sub(BATCH_LEN).max(buffer_len / 4).checked_div(record_len)?;
        let in_one_request = self.records.saturating_mul(PARTITIONS).checked_div(self.runs)?;
        let most = in_buffer.min(in_one_request.max(STRICT_RECORDS.into()));
        u32::try_from(most.min(in_time).clamp(1, MAX_RECORDS)).ok()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const BUDGET: Budget = Budget { time_ms: 15_000, buffer_len: 2 << 20 };

    fn after(records: u64, record_len: u64, job_us: u64) -> Intake {
        Intake { records, bytes: records * record_len, runs: 1, busy_us: records * job_us, ..Intake::NEW }
    }

    #[test]
    fn whole_batches_need_a_known_pace_at_which_a_batch_fits_into_the_time() {
        assert_eq!(after(31, 128, 0).plan(0, &BUDGET), None);
        assert_eq!(after(1000, 128, 0).plan(0, &BUDGET), Some(8192));
        assert_eq!(after(1000, 128, 0).plan(2, &BUDGET), None);
        assert_eq!(after(1000, 128, 999).plan(0, &BUDGET), None);
        assert_eq!(after(1000, 128, 959).plan(1, &BUDGET), Some(15_625 - 8192));
        assert_eq!(after(1000, 16, 499).plan(0, &BUDGET), None);
    }

    #[test]
    fn large_records_and_many_partitions_lower_the_number() {
        assert_eq!(after(1000, 1 << 16, 0).plan(0, &BUDGET), Some(16));
        assert_eq!(Intake { runs: 100, ..after(1000, 128, 0) }.plan(0, &BUDGET), Some(1280));
        assert_eq!(Intake { runs: 1000, ..after(1000, 128, 0) }.plan(0, &BUDGET), Some(500));
    }

    #[test]
    fn a_long_quick_past_does_not_hide_slow_jobs() {
        let mut intake = after(10_000_000, 128, 0);
        assert!(intake.plan(0, &BUDGET).is_some());
        intake.update(2000, true);
        assert_eq!(intake.plan(0, &BUDGET), None);
    }
}
