//! Reads a Fetch response event by event while it arrives, and applies everything but the records to the cursors.

use super::aborted_transactions::AbortedTransactions;
use super::consume_error::PartitionError;
use super::cursor::{FetchCursor, FetchCursors};
use super::partition_end::PartitionEnd;
use crate::cluster::{BrokerError, Brokers, SentRequest};
use crate::error::{Error, ProtocolError};
use crate::slot::{PartitionSlot, SocketSlot, TopicSlot};
use core::task::Poll;
use kafka_view::events::Next;
use kafka_view::messages::fetch::{FetchResponseEvent, FetchResponseView, PartitionDataView};
use kafka_view::{ApiKey, ChunkedEvents, ErrorCode, Part};

pub(super) type FetchResponseEvents = ChunkedEvents<FetchResponseView<'static>>;

/// What a consumer learns of a Fetch response while the response is being read.
#[derive(Clone, Copy)]
pub(crate) enum FetchEvent {
    /// The response belongs to the fetch session with this ID.
    Session { id: i32 },
    /// The data of a partition begins. `slot` is `None` if the consumer does not know the partition.
    PartitionStart { slot: Option<PartitionSlot>, end: PartitionEnd },
    /// The partition's data is being read, so its cursor may change.
    PartitionProgress { slot: PartitionSlot },
}

/// The state of the response that is being read.
#[derive(Default)]
pub(super) struct FetchResponseReader {
    /// The decoder of a Fetch response. The share consumer has a decoder of its own for ShareFetch.
    pub events: Option<FetchResponseEvents>,
    topic: Option<TopicSlot>,
    /// The partition that gets the next records.
    pub partition: Option<PartitionSlot>,
    has_records: bool,
}

impl FetchResponseReader {
    pub fn start_response(&mut self) {
        self.topic = None;
        self.partition = None;
        self.has_records = false;
    }

    pub fn has_records(&self) -> bool {
        self.has_records
    }

    /// Reads one event. Returns the length of the records that follow it, or `None` if nothing more is to be read.
    pub fn poll_event(
        &mut self,
        brokers: &mut Brokers<'_>,
        request: SentRequest,
        cursors: &mut FetchCursors<'_>,
        aborted: Option<&mut AbortedTransactions>,
        on_event: &mut impl FnMut(FetchEvent, &mut FetchCursors<'_>),
    ) -> Poll<Result<Option<usize>, Error>> {
        let socket = request.socket();
        let connection = &mut brokers.sockets[socket].connection;
        let events = self.events.as_mut().ok_or(ProtocolError::Malformed(ApiKey::FETCH))?;
        let next = events.next_part(connection.window());
        let (event, records_len) = match &next {
            Ok((Next::Event(event), records_len)) => (event, *records_len),
            Ok((Next::End, _)) => {
                connection.on_long_poll_response(self.has_records);
                return Poll::Ready(Ok(None));
            }
            Ok(_) => return Poll::Pending,
            Err(error) => return Poll::Ready(Err(Error::from_read_error(ApiKey::FETCH, error))),
        };
        self.has_records |= records_len > 0;
        match event {
            FetchResponseEvent::FetchResponse(part) if part.is_start() => {
                let throttle_time_ms = part.throttle_time_ms().unwrap_or(0);
                let code = part.error_code().unwrap_or_default();
                let session_id = part.session_id().filter(|id| *id != 0);
                request.apply_throttle(brokers, throttle_time_ms);
                if !code.is_ok() {
                    on_response_error(brokers, socket, code);
                    return Poll::Ready(Ok(None));
                }
                if let Some(id) = session_id {
                    on_event(FetchEvent::Session { id }, cursors);
                }
            }
            FetchResponseEvent::FetchableTopicResponse(part) => {
                self.topic = part.topic().and_then(|name| brokers.topics.find_by_name_or_id(name, part.topic_id()?));
            }
            FetchResponseEvent::AbortedTransaction(part) => {
                if let (Some(aborted), Some(transaction)) = (aborted, part.whole()) {
                    aborted.add(transaction.producer_id, transaction.first_offset);
                }
            }
            FetchResponseEvent::PartitionData(part) => {
                let mut end = PartitionEnd::at(part.high_watermark().unwrap_or(-1));
                if aborted.is_some() {
                    end.set_last_stable_offset(part.last_stable_offset().unwrap_or(-1));
                }
                if let Some(index) = part.partition_index() {
                    self.partition = self.topic.and_then(|topic| brokers.topics.find_partition(topic, index));
                    on_event(FetchEvent::PartitionStart { slot: self.partition, end }, cursors);
                }
                if let Some(slot) = self.partition.filter(|slot| cursors[*slot].is_awaiting_response_on(socket)) {
                    match part.error_code().filter(|code| !code.is_ok()) {
                        None => {
                            update_cursor_from_response(&mut cursors[slot], part, end, aborted);
                            if part.is_end() {
                                cursors[slot].on_partition_data_end(&mut brokers.context, self.has_records);
                            }
                            brokers.context.on_partition_fetched(slot);
                        }
                        Some(code) => {
                            let broker_error = BrokerError::new(ApiKey::FETCH, code);
                            broker_error.log_for_partition(brokers, socket, slot);
                            cursors[slot].on_error_code(brokers, broker_error, slot, Some(socket));
                        }
                    }
                }
            }
            _ => {}
        }
        Poll::Ready(Ok(Some(records_len)))
    }
}

/// Updates a cursor from one part of a partition's data, if that part has no error code. The decoder returns the data in several
/// parts, because the aborted transactions and the records lie between its fields.
fn update_cursor_from_response(
    cursor: &mut FetchCursor,
    part: &Part<PartitionDataView<'_>>,
    end: PartitionEnd,
    mut aborted: Option<&mut AbortedTransactions>,
) {
    let is_first_part = part.error_code().is_some();
    if is_first_part {
        cursor.end = end;
        cursor.progress.flaw = None;
        if let Some(aborted) = &mut aborted {
            aborted.start_partition(&cursor.refetch_plan, cursor.progress.offset);
        }
    }
    if let Some(diverging) = part.diverging_epoch().filter(|diverging| diverging.end_offset >= 0) {
        cursor.set_error(PartitionError::Truncated { end_offset: diverging.end_offset, leader_epoch: diverging.epoch });
    }
    if let Some(aborted) = aborted.filter(|_| part.is_end()) {
        aborted.end_partition();
    }
}

/// Handles an error code for the response as a whole.
fn on_response_error(brokers: &mut Brokers<'_>, socket: SocketSlot, code: ErrorCode) {
    if matches!(code, ErrorCode::FETCH_SESSION_ID_NOT_FOUND | ErrorCode::INVALID_FETCH_SESSION_EPOCH) {
        debug!("{} has dropped the fetch session: {}", brokers.peer_name(socket), code);
    } else {
        BrokerError::new(ApiKey::FETCH, code).log_and_report(brokers, socket);
        brokers.request_metadata_refresh(); // the topic IDs may be out of date
    }
}
