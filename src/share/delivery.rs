//! Takes a member through a whole response, so that no failure loses an acknowledgement.

use super::acknowledgements::Acknowledgements;
use super::acquired_reader::{AcquiredReader, AcquiredRecord, Progress};
use super::share_error::ShareError;
use super::unsent_acks::UnsentAcks;
use crate::broker_error::{BrokerError, ErrorScope};
use crate::compression::Decompressor;
use crate::messages::share_fetch::{AcknowledgeType, Partitions, ShareFetchResponseView};
use crate::wire::{Array, Uuid};
use core::mem;

/// Turns a ShareFetch response into the [`Step`]s that a member has to take. The [`share`](crate::share) module has an
/// example.
///
/// It runs an [`AcquiredReader`] over each partition, and continues after a partition or a batch that has failed. It does no
/// I/O, so you can block or `.await` in any step.
///
/// It collects up to `N` ranges of acknowledgements, of 19 bytes each, and sends them when fewer than two are free. A smaller `N`
/// only means more [`Send`](Step::Send) steps, and 32 suits most members. Consecutive accepted records share one range, which
/// includes the gaps after them.
pub struct ShareDelivery<'a, 'w, const N: usize> {
    partitions: Partitions<'a>,
    topic_id: Uuid,
    partition_index: i32,
    reader: AcquiredReader<'a, 'w>,
    pending: Pending,
    /// The error to return after the last step.
    failure: Option<ShareError>,
    /// The number of ranges at which the reader pauses and the acknowledgements are sent.
    send_at: usize,
    acks: UnsentAcks<N>,
}

/// What a member has to do next for a partition. [`ShareDelivery::next_step`] returns it.
///
/// Its memory layout may change between releases.
#[derive(Clone, Copy, Debug)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
#[repr(u8)] // With a tag of its own, the compiler knows the variant on the fast path.
pub enum Step<'x, const N: usize> {
    /// Process this record, and then [`acknowledge`](ShareDelivery::acknowledge) it.
    Process(AcquiredRecord<'x>),
    /// Log or count this failure of the partition, of one of its batches, or of the acknowledgements that your request carried
    /// for it. Unreadable records are released for you.
    ///
    /// A truncated batch is reported once, as an [`InvalidLength`](crate::DecodeErrorKind::InvalidLength), if the acquired offsets
    /// reach its base offset. Otherwise it is not a failure, because brokers truncate the last batch at `max_bytes`. A fragment of
    /// under eight bytes has no base offset, so it is never reported.
    Report(ShareError),
    /// Send these acknowledgements. They are never empty, and the next step clears them.
    ///
    /// A partition can have several such steps. If you collect them for one request, join their ranges, because a request that
    /// lists a partition twice fails to encode.
    Send(&'x Acknowledgements<N>),
}

/// What the latest step has left to do.
#[derive(Clone, Copy)]
enum Pending {
    Nothing,
    /// The caller may acknowledge the record at this offset.
    Acknowledge(i64),
    /// The caller has sent the acknowledgements.
    Clear,
    /// The partition's fetch has failed, which is reported after its failed acknowledgements.
    Report(BrokerError),
}

/// The next step, before it borrows anything.
enum Next {
    /// The reader has moved, and may have a record on its fast path.
    Read,
    /// The record at this offset needs the reader's slow path.
    Take(i64),
    Report(ShareError),
    Send,
    End,
}

impl<'a, 'w, const N: usize> ShareDelivery<'a, 'w, N> {
    /// The usual value of `send_at`. Below it, there is room for a record and for the gap before the record.
    const FULL: usize = N.saturating_sub(1);

    inline_on_hosts! {
        /// Starts a response. `N` must be at least 2.
        ///
        /// Only compressed batches use `decompressor`. This [table](crate::compression#memory) shows how much memory it needs.
        #[must_use]
        pub fn new(response: &ShareFetchResponseView<'a>, decompressor: &'a mut Decompressor<'w>) -> Self {
            const { assert!(N >= 2, "a record and the gap before it take two ranges") };
            // A throttled response still has the results of the request's acknowledgements.
            let (topics, failure) = match ErrorScope::Request.check(response.error_code) {
                Ok(()) => (response.responses, response.check_throttle().err()),
                Err(error) => (Array::default(), Some(error)),
            };
            ShareDelivery {
                partitions: Partitions::new(topics),
                topic_id: Uuid::ZERO,
                partition_index: -1,
                reader: AcquiredReader::idle(decompressor),
                pending: Pending::Nothing,
                failure: failure.map(ShareError::from),
                send_at: Self::FULL,
                acks: UnsentAcks::new(),
            }
        }
    }

    /// Returns the next step with its topic ID and partition index, or `None` after the last one.
    ///
    /// To leave the loop early, call [`stop`](Self::stop). A `break` would drop the unsent acknowledgements.
    ///
    /// # Errors
    /// An error comes only in place of `None`, so it drops no record and no acknowledgement.
    ///
    /// - [`Broker`](ShareError::Broker) if the whole request has failed.
    /// - [`Throttled`](ShareError::Throttled) if the fetch has exceeded a quota, or else the first reported
    ///   [configuration error](ShareError::is_configuration). Stop fetching, and do not restart automatically, because each
    ///   further delivery would fail too. A later [`Report`](Step::Report) may have asked for more memory than this error does.
    #[inline(always)]
    pub fn next_step(&mut self) -> Result<Option<(Uuid, i32, Step<'_, N>)>, ShareError> {
        let record = loop {
            // After a `Send` step, `acks` has reached `send_at` or the reader has ended. So `advance` runs next, and clears `acks`.
            if self.acks.len() < self.send_at {
                if let Some(wanted) = self.reader.wanted_offset() {
                    let on_missing = |offsets, kind| self.acks.add_missing(offsets, kind);
                    if let Some(record) = self.reader.take_plain(wanted, on_missing) {
                        break record;
                    }
                    if let Some(layout) = self.reader.peek_decompressed(wanted) {
                        break self.reader.take_decompressed(layout);
                    }
                }
            }
            let step = match self.advance() {
                Next::Read => continue,
                Next::Take(offset) => match self.reader.take(offset) {
                    Ok(record) => break record,
                    Err(error) => {
                        self.acks.add_missing(offset..=offset, AcknowledgeType::RELEASE);
                        report(error, &mut self.failure)
                    }
                },
                Next::Report(error) => report(error, &mut self.failure),
                Next::Send => {
                    self.pending = Pending::Clear;
                    Step::Send(self.acks.complete())
                }
                Next::End => return self.failure.take().map_or(Ok(None), Err),
            };
            return Ok(Some((self.topic_id, self.partition_index, step)));
        };
        // With a single assignment, the compiler can pass the offset to `acknowledge` in a register.
        self.pending = Pending::Acknowledge(record.offset);
        Ok(Some((self.topic_id, self.partition_index, Step::Process(record))))
    }

    /// Accepts, releases or rejects the record of the latest step. There is always room for that.
    ///
    /// It does nothing if that step had no record, or if you have already acknowledged the record. A record that you renew, or
    /// do not acknowledge, stays locked until its lock expires, or until you acknowledge it in a request of your own.
    #[inline(always)]
    pub fn acknowledge(&mut self, kind: AcknowledgeType) {
        if let Pending::Acknowledge(offset) = self.pending {
            self.pending = Pending::Nothing;
            self.acks.add_record(offset, kind);
        }
    }

    /// Asks for a [`Send`](Step::Send) step as soon as there is something to send.
    ///
    /// Call it after a slow job. Otherwise, the acknowledgements may wait until the partition ends, and the broker refuses all of
    /// them if their locks have expired by then.
    pub fn flush(&mut self) {
        self.send_at = 1;
    }

    /// Skips the unread records at a shutdown. Stay in the loop, because a [`Send`](Step::Send) step may follow.
    ///
    /// The broker delivers the skipped records again after you close the session, or when their locks expire. Each of them may have
    /// used up a delivery, so do not stop for a job that has failed: [release](AcknowledgeType::RELEASE) or retry its record.
    pub fn stop(&mut self) {
        self.partitions = Partitions::new(Array::default());
        self.reader.clear();
    }

    /// Finds the next step if the reader has no record on its fast path, or if the acknowledgements are full.
    #[cfg_attr(not(any(kafka_view_small, debug_assertions)), inline(always))]
    #[cfg_attr(kafka_view_small, inline(never))]
    fn advance(&mut self) -> Next {
        match mem::replace(&mut self.pending, Pending::Nothing) {
            Pending::Clear => {
                self.acks.clear();
                self.send_at = Self::FULL;
            }
            Pending::Report(error) => return Next::Report(ShareError::Broker(error)),
            Pending::Nothing | Pending::Acknowledge(_) => {}
        }
        while self.acks.len() < self.send_at {
            match self.reader.advance() {
                Ok(Progress::Moved) => return Next::Read,
                Ok(Progress::Missing(offsets, kind)) => {
                    let last = *offsets.end();
                    self.acks.add_missing(offsets, kind);
                    if kind == AcknowledgeType::RELEASE {
                        if let Some(error) = self.reader.take_truncation(last) {
                            return Next::Report(error);
                        }
                    }
                }
                Ok(Progress::Record(offset)) => return Next::Take(offset),
                Ok(Progress::End) if self.acks.len() > 0 => break,
                Ok(Progress::End) => match self.next_partition() {
                    Some(Ok(())) => {}
                    Some(Err(error)) => return Next::Report(error),
                    None => return Next::End,
                },
                Err(error) => return Next::Report(error),
            }
        }
        Next::Send
    }

    /// Starts the next partition, if there is one.
    #[inline(never)]
    fn next_partition(&mut self) -> Option<Result<(), ShareError>> {
        let (topic_id, partition) = self.partitions.next()?;
        self.topic_id = topic_id;
        self.partition_index = partition.partition_index;
        let fetched = self.reader.start(&partition);
        let scope = ErrorScope::Partition { index: partition.partition_index };
        if let Err(error) = scope.check(partition.acknowledge_error_code) {
            self.pending = fetched.err().map_or(Pending::Nothing, Pending::Report);
            return Some(Err(ShareError::Acknowledge(error)));
        }
        Some(fetched.map_err(ShareError::Broker))
    }
}

/// Keeps the first configuration error in `failure`.
#[inline(always)]
fn report<'x, const N: usize>(error: ShareError, failure: &mut Option<ShareError>) -> Step<'x, N> {
    if error.is_configuration() {
        failure.get_or_insert(error);
    }
    Step::Report(error)
}

show!([const N: usize] ShareDelivery<'_, '_, N>, |delivery| { topic_id, partition_index, reader, acks: delivery.acks.snapshot() });
