//! Tracks how many offsets to acquire from one broker, like TCP's congestion window.
//!
//! The window is twice what the broker has recently supplied. It thus doubles during a backlog, and fades while the topic is idle.
//! With large batches, it grows faster and fades more slowly, because each fetch may download a whole batch again.
//!
//! The *horizon* is the time for which a fetch should supply concurrent jobs. Further records stay available to other members.

/// The horizon if fetches are cheap.
const MIN_HORIZON_MS: u32 = 1000;
/// The application waits during a fetch, so the horizon lasts as long as this many fetches.
const FETCHES_PER_HORIZON: u32 = 10;
/// Each fetch may download a whole batch again, so the horizon has a millisecond for this many bytes of a batch.
const BATCH_BYTES_PER_HORIZON_MS: u32 = 16;
/// A full response doubles the window, and adds its size once more for this many bytes of a batch.
pub(super) const LARGE_BATCH_LEN: u32 = 16 << 10;

/// The record limit for one broker. Like the broker, it counts offsets, whether or not they have a record.
#[derive(Clone, Copy)]
pub(super) struct AcquisitionWindow {
    limit: u32,
    /// The number of offsets that the latest response has covered.
    offset_count: u32,
    /// How many of those offsets had no record.
    gap_count: u32,
    /// How many gaps in a row came before the latest response.
    earlier_gap_run: u32,
    /// How long the latest measured fetch took.
    fetch_ms: u32,
    /// Whether the latest response has reached the limit.
    was_full: bool,
}

impl AcquisitionWindow {
    pub const NEW: Self =
        AcquisitionWindow { limit: 1, offset_count: 0, gap_count: 0, earlier_gap_run: 0, fetch_ms: 0, was_full: false };

    pub fn limit(&self) -> u32 {
        self.limit
    }

    pub fn was_full(&self) -> bool {
        self.was_full
    }

    /// The time for which one fetch from each session should supply work. It grows with the cost of a fetch.
    pub fn horizon_ms(&self, batch_len: u32, sessions: u32) -> u32 {
        let for_latency = self.fetch_ms.saturating_mul(FETCHES_PER_HORIZON);
        let for_traffic = batch_len / BATCH_BYTES_PER_HORIZON_MS;
        for_latency.max(for_traffic).saturating_mul(sessions).max(MIN_HORIZON_MS)
    }

    /// How many offsets it takes to get this many jobs, if gaps are as frequent as in the latest response.
    pub fn offsets_for_jobs(&self, jobs: u32) -> u32 {
        if self.gap_count == 0 {
            return jobs;
        }
        let record_count = self.offset_count.saturating_sub(self.gap_count);
        jobs.saturating_mul(self.offset_count).checked_div(record_count).unwrap_or(u32::MAX)
    }

    /// Whether the latest request has got a response with a record.
    pub fn has_supplied_record(&self) -> bool {
        self.offset_count > self.gap_count
    }

    /// Whether the latest request has got a response with an offset, even if that had no record.
    pub fn has_supplied_offset(&self) -> bool {
        self.offset_count > 0
    }

    /// How many offsets the responses have covered since the latest one with a record.
    pub fn gap_run(&self) -> u32 {
        if self.has_supplied_record() { 0 } else { self.earlier_gap_run.saturating_add(self.offset_count) }
    }

    /// Notes the limit that the next request uses.
    pub fn on_request(&mut self, limit: u32) {
        self.earlier_gap_run = self.gap_run();
        self.limit = limit;
        self.offset_count = 0;
        self.gap_count = 0;
    }

    /// Notes a response that has acquired `offset_count` offsets after `elapsed_ms`.
    pub fn on_response(&mut self, offset_count: u32, elapsed_ms: u32, horizon_ms: u32, batch_len: u32) {
        self.was_full = offset_count >= self.limit;
        let growth = if self.was_full { 2 + batch_len / LARGE_BATCH_LEN } else { 2 };
        let faded = self.limit.saturating_mul(horizon_ms).checked_div(horizon_ms.saturating_add(elapsed_ms));
        self.limit = faded.unwrap_or(0).max(offset_count.saturating_mul(growth));
        self.offset_count = offset_count;
    }

    /// Notes a response for which the broker has used up the limit on offsets without a record.
    pub fn on_offsets_skipped(&mut self) {
        self.offset_count = self.limit;
        self.gap_count = self.limit;
        self.limit = self.limit.saturating_mul(2);
    }

    /// Counts acquired offsets that have no record.
    pub fn on_gap(&mut self, offset_count: u32) {
        self.gap_count = self.gap_count.saturating_add(offset_count);
    }

    pub fn set_fetch_ms(&mut self, fetch_ms: u32) {
        self.fetch_ms = fetch_ms;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_trickle_fades_the_limit_unless_fetches_are_costly() {
        let limit_after_trickle = |batch_len| {
            let mut window = AcquisitionWindow::NEW;
            window.on_request(500);
            for _ in 0..20 {
                window.on_response(1, 400, window.horizon_ms(batch_len, 1), batch_len);
            }
            window.limit()
        };
        assert_eq!(limit_after_trickle(100), 2);
        assert!(limit_after_trickle(250_000) > 250);
    }

    #[test]
    fn large_batches_speed_up_the_growth() {
        for (batch_len, limit) in [(1000, 16), (200_000, 112)] {
            let mut window = AcquisitionWindow::NEW;
            window.on_request(8);
            window.on_response(8, 0, MIN_HORIZON_MS, batch_len);
            assert_eq!(window.limit(), limit);
        }
    }

    #[test]
    fn gaps_take_no_time() {
        for (gap_count, offsets) in [(0, 3), (50, 6), (99, 300), (100, u32::MAX)] {
            let mut window = AcquisitionWindow::NEW;
            window.on_response(100, 0, MIN_HORIZON_MS, 0);
            window.on_gap(gap_count);
            assert_eq!(window.offsets_for_jobs(3), offsets);
        }
    }
}
