//! Adapts prefetching to the time that the application takes for a record.

pub(super) struct Pace {
    /// How many records to acquire from a broker.
    pub record_limit: u32,
    /// The socket after the one that acquired last.
    pub next_socket: usize,
    /// The number of records since the latest request to acquire.
    handed_over: u32,
    /// The time for the latest record, plus a margin of a quarter.
    job_ms: u32,
    /// When that record was handed over, until the application waits for another.
    busy_since: Option<u64>,
}

impl Pace {
    pub const fn new(record_limit: u32) -> Self {
        Pace { record_limit, next_socket: 0, handed_over: 0, job_ms: 0, busy_since: None }
    }

    pub fn update(&mut self, now: u64, is_waiting: bool) {
        if let Some(since) = self.busy_since {
            let elapsed = u32::try_from(now.saturating_sub(since)).unwrap_or(u32::MAX);
            self.job_ms = elapsed.saturating_add(elapsed / 4);
            self.busy_since = (!is_waiting).then_some(since);
        }
    }

    pub fn acquire(&mut self, socket: usize) {
        (self.handed_over, self.next_socket) = (0, socket + 1);
    }

    pub fn hand_over(&mut self, now: u64) {
        (self.handed_over, self.job_ms, self.busy_since) = (self.handed_over.saturating_add(1), 0, Some(now));
    }

    /// How much of its lock the next record needs. The first always gets its chance, since the application can renew it.
    pub fn needed_ms(&self, lock_ms: u32) -> u64 {
        // A lock may have started early in a long poll, and the acknowledgement takes time too.
        if self.handed_over == 0 { 0 } else { self.job_ms.saturating_add(lock_ms / 16).into() }
    }

    /// Whether even one record from each session is too much for a lock.
    pub fn needs_turns(&self, sessions: usize, lock_ms: u32) -> bool {
        (self.job_ms as usize).saturating_mul(sessions) > lock_ms as usize
    }

    /// Acquires half of what the application has managed.
    pub fn slow_down(&mut self) {
        self.record_limit = self.record_limit.min(self.handed_over / 2).max(1);
    }

    pub fn speed_up(&mut self, max_records: u32) {
        self.record_limit = self.record_limit.saturating_add(1).min(max_records);
    }
}
