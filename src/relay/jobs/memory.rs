//! The memory for counting the jobs of one connection.

use super::acknowledgement_tap::AcknowledgementTap;
use super::confirmation_tap::ConfirmationTap;
use super::pending::{Pending, PendingRequests};

/// What [`Relay::count_jobs`](crate::relay::Relay::count_jobs) needs for one connection. It takes about 3 KiB by default.
///
/// | size | default | has to hold | otherwise |
/// |---|--:|---|---|
/// | `BUFFER`, which exists twice | 1,024 bytes | a group ID and a member ID with 32 more bytes; a partition with its two error messages | [`missed_messages`](super::JobCounts::missed_messages) |
/// | `PENDING` | 4 requests of 272 bytes | the unanswered requests that carry acknowledgements | their jobs stay [in doubt](super::JobCounts::in_doubt) |
///
/// A share session has one request in flight at a time, so `PENDING` can be 1 unless several members share a connection.
pub struct JobMemory<const BUFFER: usize = 1024, const PENDING: usize = 4> {
    requests: [u8; BUFFER],
    responses: [u8; BUFFER],
    pending: [Pending; PENDING],
}

impl JobMemory {
    /// Creates memory of the default sizes.
    #[must_use]
    pub const fn new() -> Self {
        Self::with_sizes()
    }
}

impl Default for JobMemory {
    fn default() -> Self {
        Self::new()
    }
}

impl<const BUFFER: usize, const PENDING: usize> JobMemory<BUFFER, PENDING> {
    /// Creates memory of the sizes in the type. A `BUFFER` below 64 bytes or a `PENDING` of 0 does not compile.
    #[must_use]
    pub const fn with_sizes() -> Self {
        const { assert!(BUFFER >= 64 && PENDING > 0, "BUFFER needs at least 64 bytes, and PENDING one request") };
        JobMemory { requests: [0; BUFFER], responses: [0; BUFFER], pending: [const { Pending::new() }; PENDING] }
    }

    /// Creates the two taps for a new connection.
    pub(in crate::relay) fn taps<'m, C>(
        &'m mut self,
        counter: &'m C,
    ) -> (AcknowledgementTap<'m, C>, ConfirmationTap<'m, C>) {
        let pending = PendingRequests(&self.pending);
        pending.clear();
        let requests = AcknowledgementTap::new(&mut self.requests, pending, counter);
        (requests, ConfirmationTap::new(&mut self.responses, pending, counter))
    }
}

show!([const BUFFER: usize, const PENDING: usize] JobMemory<BUFFER, PENDING>, |memory| {
    buffer: memory.requests.len(), pending: memory.pending.len(),
});
