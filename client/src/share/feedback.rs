//! Tells a broker's window and pacer what a ShareFetch has supplied.

use super::application::ApplicationState;
use super::long_poll;
use super::ranges::AcquiredRange;
use super::sessions::ShareSessions;
use crate::cluster::Brokers;
use crate::error::Error;
use crate::platform::HostOnly;
use crate::slot::SocketSlot;
use kafka_view::{ApiKey, ErrorCode};

/// The key under which the warnings about dropped records are limited.
const THROTTLED: Error = Error::Broker(ApiKey::SHARE_FETCH, ErrorCode::THROTTLING_QUOTA_EXCEEDED);

/// What a ShareFetch response has supplied.
pub(super) struct FetchSupply {
    /// The number of acquired offsets.
    pub offset_count: u32,
    pub throttle_ms: u32,
    /// Whether the response has an acquired range, even one that the consumer has ignored.
    pub has_range: bool,
    pub has_partition_error: bool,
    has_redelivery: bool,
}

impl FetchSupply {
    pub const NONE: Self = FetchSupply {
        offset_count: 0,
        throttle_ms: 0,
        has_range: false,
        has_partition_error: false,
        has_redelivery: false,
    };

    pub fn add_range(&mut self, range: AcquiredRange) {
        self.offset_count = self.offset_count.saturating_add(range.offset_count());
        self.has_redelivery |= range.is_redelivered();
    }

    /// Whether the broker may have left out acquired records, because of a quota. A gateway also adds a throttle time to a
    /// complete response.
    fn is_dropped(&self) -> bool {
        self.throttle_ms > 0 && !self.has_range
    }
}

/// Adapts the next fetches on a socket to a complete ShareFetch response of `len` bytes.
#[inline(never)]
pub(super) fn on_share_fetch_response(
    brokers: &mut Brokers<'_>,
    sessions: &mut ShareSessions<'_>,
    app: &ApplicationState,
    socket: SocketSlot,
    supply: &FetchSupply,
    len: usize,
) {
    let now = brokers.context.now();
    let is_idle_poll = sessions.sockets[socket].idle_poll_state().is_some();
    if supply.is_dropped() && !is_idle_poll {
        warn_if!(
            brokers.admit_broker_warning(socket, THROTTLED),
            "{}: jobs are at risk: a quota has emptied a ShareFetch response, which costs its records a delivery; \
             raise consumer_byte_rate or request_percentage, or produce smaller batches: \
             the quota's window needs room for about four batches per worker, or one per worker with a single partition",
            brokers.peer_name(socket)
        );
        sessions.flow_mut(socket).pacer.on_throttled(supply.throttle_ms, now);
        return;
    }
    let len = u32::try_from(len).unwrap_or(u32::MAX);
    let lock_ms = sessions.lock_ms();
    let sent_at = sessions.sockets[socket].sent_at();
    let pacer = &mut sessions.flow_mut(socket).pacer;
    pacer.on_response(len, now);
    if supply.offset_count > 0 {
        pacer.delay_next_fetch(len, sent_at);
        pacer.relax(len, supply.has_redelivery, lock_ms, now);
    }
    update_window(brokers, sessions, app, socket, supply);
}

/// Counts a Fetch response of `len` bytes, which uses the same quota as a ShareFetch.
pub(super) fn on_refetch_response(sessions: &mut ShareSessions<'_>, socket: SocketSlot, len: usize, now: u64) {
    let len = u32::try_from(len).unwrap_or(u32::MAX);
    let pacer = &mut sessions.flow_mut(socket).pacer;
    pacer.on_response(len, now);
    pacer.delay_next_fetch(len, now);
}

fn update_window(
    brokers: &mut Brokers<'_>,
    sessions: &mut ShareSessions<'_>,
    app: &ApplicationState,
    socket: SocketSlot,
    supply: &FetchSupply,
) {
    let horizon_ms = sessions.horizon_ms(socket);
    let batch_len = sessions.fetcher.store.latest_batch_len();
    let round_trip_ms = brokers.sockets[socket].connection.round_trip_ms();
    let session = &sessions.sockets[socket];
    let wait_ms = session.wait_ms;
    let sent_at = session.sent_at();
    let ms_until = |time: u64| u32::try_from(time.saturating_sub(sent_at)).unwrap_or(u32::MAX);
    let elapsed_ms = ms_until(brokers.context.now());

    let has_ended_early = session.idle_poll_state().is_none() && long_poll::has_ended_early(elapsed_ms, wait_ms);
    let flow = sessions.flow_mut(socket);
    if has_ended_early && supply.offset_count == 0 && !supply.has_partition_error {
        flow.window.on_offsets_skipped();
        // Skipped offsets cost no bytes, so the size of earlier records must not limit their number.
        sessions.sockets[socket].latest_shape = HostOnly::NONE;
        brokers.sockets[socket].postpone_idle_poll(brokers.context.now());
        return;
    }
    let had_backlog = flow.window.was_full();
    flow.window.on_response(supply.offset_count, elapsed_ms, horizon_ms, batch_len);
    if supply.offset_count > 0 {
        // Neither the long poll nor a job that has delayed the reading is a cost of the fetch. A backlog needs no long poll.
        let long_poll_ms = if had_backlog && flow.window.was_full() { 0 } else { wait_ms };
        let was_read_at_once = app.job_time.is_app_waiting_since(sent_at);
        let transfer_ms = if was_read_at_once { elapsed_ms.saturating_sub(long_poll_ms) } else { 0 };
        let quota_pause_ms = ms_until(flow.pacer.next_fetch_at());
        flow.window.set_fetch_ms(round_trip_ms.max(transfer_ms).max(quota_pause_ms));
    }
}
