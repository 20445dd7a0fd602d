//! Sizes responses by what the link has shown.
//!
//! A response is lost when its connection breaks, and acquisition locks can expire while it is in transit. So it should arrive
//! within a *target time*, which is a fraction of the time between two breaks, and of the lock duration.
//!
//! The *allowance* limits the `max_bytes` of a request. It starts small, grows while responses are prompt, and shrinks when
//! one is late or lost. All brokers share it, because they share the link.
//!
//! The producer's `SendWindow` is separate, because it times pipelined requests, and has no long polls to allow for.

use crate::time::NEVER;

/// A link of 64 kbit/s carries this in two seconds.
pub(crate) const INITIAL_LEN: u32 = 16 << 10;
const MIN_LEN: u32 = 1 << 10;

/// It grows to at most this multiple of a response, because a link may let a short burst pass quickly.
const GROWTH: u32 = 64;

/// A break wastes half a target time on average.
const TARGETS_PER_BREAK: u32 = 8;
const MIN_TARGET_MS: u32 = 1000;

pub(crate) struct Allowance {
    len: u32,
    /// The time of the latest break, or else of the first request.
    steady_since: u64,
    /// How long the link had lasted before that break.
    lifetime_ms: Option<u32>,
    /// The breaks since the latest response.
    breaks: u8,
}

impl Allowance {
    pub const NEW: Self = Allowance { len: INITIAL_LEN, steady_since: NEVER, lifetime_ms: None, breaks: 0 };

    /// The bytes to ask for, rounded up to whole batches of `batch_len` bytes, with a margin.
    ///
    /// A broker truncates the batch that exceeds the limit, and that part is sent in vain.
    pub fn limit(&self, batch_len: u32) -> u32 {
        match self.len.checked_next_multiple_of(batch_len) {
            Some(len) if batch_len < self.len => len.saturating_add(batch_len / 32),
            _ => self.len,
        }
    }

    pub fn has_broken(&self) -> bool {
        self.lifetime_ms.is_some()
    }

    /// Whether the link has broken more than once since the latest response.
    pub fn keeps_breaking(&self) -> bool {
        self.breaks > 1
    }

    /// Learns from a complete response of `len` bytes. The target time is `max_target_ms` at most.
    pub fn answered(&mut self, len: usize, sent_at: u64, now: u64, max_target_ms: u32) {
        self.start(sent_at);
        self.breaks = 0;
        let (len, elapsed_ms) = (u32::try_from(len).unwrap_or(u32::MAX), ms_between(sent_at, now));
        let target_ms = self.target_ms(now).min(max_target_ms);
        let fitting = carried_in(target_ms, len, elapsed_ms);
        // A small response is late because of its long poll, not because of its size.
        if elapsed_ms > target_ms.saturating_add(target_ms / 4) && len >= INITIAL_LEN.min(self.len / 2) {
            self.len = fitting.clamp(MIN_LEN, self.len.max(MIN_LEN));
        } else {
            self.len = self.len.max(fitting.min(len.saturating_mul(GROWTH)));
        }
    }

    /// Learns from a request whose connection has failed.
    pub fn lost(&mut self, sent_at: u64, now: u64) {
        self.start(sent_at);
        // One break ends the requests of all connections.
        if sent_at < self.steady_since {
            return;
        }
        self.lifetime_ms = Some(ms_between(self.steady_since, now));
        self.steady_since = now;
        self.breaks = self.breaks.saturating_add(1);
        self.len = (self.len / 2).clamp(MIN_LEN, INITIAL_LEN);
    }

    fn start(&mut self, sent_at: u64) {
        if !self.has_broken() {
            self.steady_since = self.steady_since.min(sent_at);
        }
    }

    fn target_ms(&self, now: u64) -> u32 {
        let Some(lifetime_ms) = self.lifetime_ms else { return u32::MAX };
        (lifetime_ms.max(ms_between(self.steady_since, now)) / TARGETS_PER_BREAK).max(MIN_TARGET_MS)
    }
}

/// The bytes that arrive in `target_ms`, if `len` of them take `elapsed_ms`.
fn carried_in(target_ms: u32, len: u32, elapsed_ms: u32) -> u32 {
    // The remainder matters if a response takes more milliseconds than it has bytes.
    let per_ms = len.checked_div(elapsed_ms).unwrap_or(len);
    let remainder = len.checked_rem(elapsed_ms).unwrap_or(0);
    let of_remainder = remainder.saturating_mul(target_ms).checked_div(elapsed_ms).unwrap_or(0);
    per_ms.saturating_mul(target_ms).saturating_add(of_remainder)
}

fn ms_between(start: u64, end: u64) -> u32 {
    u32::try_from(end.saturating_sub(start)).unwrap_or(u32::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    const TARGET_MS: u32 = 8000;

    /// Fills the allowance at a number of bytes per millisecond, and returns the next one.
    fn respond(allowance: &mut Allowance, now: &mut u64, rate: u32) -> u32 {
        let (len, sent_at) = (allowance.limit(0), *now);
        *now += u64::from(len / rate);
        allowance.answered(len as usize, sent_at, *now, TARGET_MS);
        allowance.limit(0)
    }

    #[test]
    fn it_follows_the_link_in_both_directions() {
        let (mut allowance, mut now) = (Allowance::NEW, 5000);
        let limits = [1024, 1024, 1024, 8, 8].map(|rate| respond(&mut allowance, &mut now, rate));
        assert_eq!(limits, [1 << 20, 8_192_000, 8_192_000, 64_000, 64_000]);
        allowance.answered(100, now, now + 60_000, TARGET_MS);
        assert_eq!(allowance.limit(0), 64_000);
    }

    #[test]
    fn a_break_counts_once_and_shortens_the_target_until_the_link_has_lasted() {
        let (mut allowance, mut now) = (Allowance::NEW, 0);
        respond(&mut allowance, &mut now, 64);
        (0..3).for_each(|_| allowance.lost(9000, 16_000));
        assert_eq!((allowance.limit(0), allowance.keeps_breaking()), (INITIAL_LEN, false));
        now = 16_000;
        assert_eq!(respond(&mut allowance, &mut now, 64), 64 * 2000);
        now = 100_000;
        assert_eq!(respond(&mut allowance, &mut now, 64), 64 * TARGET_MS);
        allowance.lost(now, now + 10);
        allowance.lost(now + 20, now + 30);
        assert_eq!((allowance.limit(0), allowance.keeps_breaking()), (INITIAL_LEN / 2, true));
    }

    #[test]
    fn the_smallest_allowance_grows_despite_a_long_round_trip() {
        let mut allowance = Allowance { len: MIN_LEN, ..Allowance::NEW };
        allowance.answered(1000, 0, 2000, TARGET_MS);
        assert_eq!(allowance.limit(0), 4000);
    }

    #[test]
    fn the_limit_ends_just_after_a_batch() {
        assert_eq!([0, 6400, 20_000].map(|len| Allowance::NEW.limit(len)), [INITIAL_LEN, 19_400, INITIAL_LEN]);
    }
}
