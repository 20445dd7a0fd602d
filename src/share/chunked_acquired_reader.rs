//! Finds the acquired records in a response that arrives in chunks.

use super::acknowledgements::Acknowledgements;
use super::range_cursor::RangeCursor;
use super::share_error::ShareError;
use crate::broker_error::ErrorScope;
use crate::error::DecodeErrorKind as Kind;
use crate::events::{ChunkedEvents, Next};
use crate::message::Part;
use crate::messages::share_fetch::{
    AcknowledgeType, PartitionDataView, ShareFetchResponseEvent as Event, ShareFetchResponseView, check_throttle,
};
use crate::read_error::ReadError;
use crate::records::{BatchEvent, BatchHeader};
use crate::wire::Uuid;
use core::ops::RangeInclusive;

/// Finds the acquired records among the [`ChunkedEvents`] of a ShareFetch response.
///
/// Kafka sends the acquired offsets of a partition **after** its records. So reading in one pass takes two steps:
///
/// 1. [`observe`](Self::observe) returns candidates. Keep what you need of each, but do not act on it: it may belong to
///    another member, an aborted transaction or a corrupt batch. After corruption an offset can come again, which
///    voids the candidates from that offset on.
/// 2. [`next_range`](Self::next_range) confirms the candidates that are acquired and intact. Act on those and
///    acknowledge them. Drop the others at the end of the partition.
///
/// So it saves memory only if you keep less than the whole records. Compressed batches need
/// [`next_with`](ChunkedEvents::next_with), a decompressor's memory, and a window that holds a whole compressed block.
///
/// Only candidates are confirmed. A record that is larger than the window is released with a
/// [configuration error](ShareError::is_configuration), unless you [ask for its pieces](ChunkedEvents::allow_large_records).
///
/// ```
/// use kafka_view::events::{ChunkedEvents, Next};
/// use kafka_view::messages::share_fetch::{ShareFetchResponseEvent as Event, ShareFetchResponseView};
/// use kafka_view::share::{AcknowledgeType, Acknowledgements, ChunkedAcquiredReader, ShareError};
/// use kafka_view::{ErrorScope, Window, records::BatchEvent};
/// use std::mem::take;
/// # use std::{collections::BTreeMap, io::Read};
///
/// # let mut socket = &include_bytes!(concat!(env!("CARGO_MANIFEST_DIR"), "/examples/data/share-fetch-response.bin"))[9..];
/// # let (body_len, mut sent) = (socket.len(), Vec::new());
/// # let mut queue = |_, _, acks: Acknowledgements<16>| sent.extend(acks.iter());
/// let mut memory = [0; 128];
/// let mut window = Window::new(&mut memory);
/// let mut events = ChunkedEvents::<ShareFetchResponseView>::new(body_len, 1)?.allow_large_records();
/// let (mut acquired, mut acks) = (ChunkedAcquiredReader::<16>::new(), Acknowledgements::<16>::new());
/// let mut timestamps = BTreeMap::new();
/// let mut failure: Option<ShareError> = None;
/// let result: Result<(), Box<dyn std::error::Error>> = loop {
///     let next = match events.next(&mut window) {
///         Ok(next) => next,
///         Err(error) => break Err(error.into()),
///     };
///     match acquired.observe(&events, &next) {
///         Ok(Some(BatchEvent::Record(record))) => _ = timestamps.insert(record.offset, record.timestamp),
///         Ok(Some(BatchEvent::LargeRecord { numbers, .. })) => _ = timestamps.insert(numbers.offset, numbers.timestamp),
///         Ok(_) => {}
///         Err(ShareError::Broker(error)) if error.scope == ErrorScope::Request => failure = Some(error.into()),
///         Err(error) if error.is_configuration() => failure = Some(error),
///         Err(error) => eprintln!("partition {}: {error}", acquired.partition_index()),
///     }
///     while let Some(range) = acquired.next_range(&mut acks) {
///         for (offset, timestamp) in timestamps.range(range.offsets()) {
///             println!("{offset}, delivery {}: {timestamp}", range.delivery_count);
///         }
///         if !acks.has_room() {
///             queue(acquired.topic_id(), acquired.partition_index(), take(&mut acks));
///         }
///         acks.add(range.offsets(), AcknowledgeType::ACCEPT)?; // there is room
///     }
///     let ends_partition = matches!(next, Next::Event(Event::PartitionData(partition)) if partition.is_end());
///     if (ends_partition && !acks.is_empty()) || !acks.has_room() {
///         queue(acquired.topic_id(), acquired.partition_index(), take(&mut acks));
///     }
///     match next {
///         _ if ends_partition => timestamps.clear(),
///         Next::More => match socket.read(window.space()) {
///             Ok(0) => break Err("the connection was closed".into()),
///             Ok(n) => window.filled(n),
///             Err(error) if error.kind() == std::io::ErrorKind::Interrupted => {}
///             Err(error) => break Err(error.into()),
///         },
///         Next::End => break failure.map_or(Ok(()), |error| Err(error.into())),
///         _ => {}
///     }
/// };
/// if !acks.is_empty() {
///     queue(acquired.topic_id(), acquired.partition_index(), acks);
/// }
/// // Send the queued acknowledgements in any case. After a configuration error, use ShareAcknowledge, and stop fetching.
/// result?;
/// # assert_eq!(sent, [(0..=7, AcknowledgeType::ACCEPT)]);
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
///
/// After a configuration error, do not restart automatically.
///
/// A partition may be queued several times. Join its ranges, because a request that lists a partition twice fails to encode.
///
/// It remembers `N` runs of records and gaps for a partition. If there are more, confirmed ranges also span gaps. After
/// `N` unreadable batches or records, the rest of the partition may be released instead of confirmed. So a member that carries on after
/// [`WindowTooSmall`](ReadError::WindowTooSmall) also releases the small jobs that follow the large ones, until Kafka archives them.
///
/// Records that you make the events skip, even in part, are released. Two cases that an
/// [`AcquiredReader`](super::AcquiredReader) can read are released with an error: compressed messages of magic 0 and 1,
/// and the rest of a compressed batch after a record that is too large for the decompressor's memory.
pub struct ChunkedAcquiredReader<const N: usize> {
    topic_id: Uuid,
    partition_index: i32,
    /// The response's throttle time, until an acquired range shows that the broker has dropped nothing.
    throttle_time_ms: i32,
    /// Candidates as `ACCEPT`, and offsets without a record as `GAP`. Nothing is known about other offsets.
    runs: Acknowledgements<N>,
    /// The last offset that has passed.
    seen: i64,
    /// The same, without a large record whose pieces may still turn out to be invalid.
    complete: i64,
    /// The same, at the last checksum that matched.
    verified: i64,
    /// The same, one batch earlier. No checksum covers a base offset, so the next batch can still contradict it.
    ordered: i64,
    /// The last offset in the header of the latest batch that was intact and in order.
    previous_last: i64,
    /// The highest candidate that the caller may still hold. It exceeds `seen` after its batch has been given up.
    last_candidate: i64,
    /// Whether records may have been missed after `seen`.
    has_missed: bool,
    batch: Batch,
    range: RangeCursor,
}

/// The batch that is being read.
struct Batch {
    last_offset: i64,
    is_control: bool,
    has_failed: bool,
    /// Whether the current record is a candidate.
    in_candidate: bool,
}

impl Batch {
    const NONE: Self = Batch { last_offset: -1, is_control: false, has_failed: false, in_candidate: false };
}

impl<const N: usize> ChunkedAcquiredReader<N> {
    /// Starts a response.
    #[must_use]
    pub const fn new() -> Self {
        const { assert!(N > 0, "confirming records takes room for at least one run") };
        ChunkedAcquiredReader {
            topic_id: Uuid::ZERO,
            partition_index: -1,
            throttle_time_ms: 0,
            runs: Acknowledgements::new(),
            seen: -1,
            complete: -1,
            verified: -1,
            ordered: -1,
            previous_last: -1,
            last_candidate: -1,
            has_missed: false,
            batch: Batch::NONE,
            range: RangeCursor::new(),
        }
    }

    /// The ID of the current topic; zero before the first one.
    #[must_use]
    pub const fn topic_id(&self) -> Uuid {
        self.topic_id
    }

    /// The index of the current partition; -1 before the first one.
    #[must_use]
    pub const fn partition_index(&self) -> i32 {
        self.partition_index
    }

    /// Takes each event that `events` returns. Returns it if it belongs to a candidate: a [`Record`](BatchEvent::Record),
    /// or a [`LargeRecord`](BatchEvent::LargeRecord) and its [`Piece`](BatchEvent::Piece)s. A [`Whole`](BatchEvent::Whole) batch
    /// is released with the error [`Compressed`](Kind::Compressed).
    ///
    /// # Errors
    /// Any [`ShareError`] but `Full` and `Decode`. You can continue with the next event after each, but see
    /// [`is_configuration`](ShareError::is_configuration). A truncated last batch is not an error.
    /// [`Throttled`](ShareError::Throttled) comes with the response's last event before [`Next::End`].
    #[cfg_attr(kafka_view_small, inline(never))]
    #[cfg_attr(not(any(kafka_view_small, debug_assertions)), inline(always))]
    pub fn observe<'x>(
        &mut self,
        events: &ChunkedEvents<ShareFetchResponseView<'_>>,
        next: &Next<'x, Event<'x>>,
    ) -> Result<Option<BatchEvent<'x>>, ShareError> {
        match next {
            Next::Event(Event::ShareFetchResponse(response)) => self.response_event(response)?,
            Next::Event(Event::ShareFetchableTopicResponse(topic)) => {
                self.topic_id = topic.topic_id().unwrap_or(self.topic_id);
            }
            Next::Event(Event::PartitionData(partition)) => self.partition_event(partition)?,
            Next::Event(Event::AcquiredRecords(range)) => {
                self.throttle_time_ms = 0;
                self.rewind(self.verified);
                self.range.start(&range.fields)?;
            }
            Next::Records(Ok(event)) => {
                if events.follows_skip() && !self.batch.is_control {
                    self.abandon_batch(self.complete);
                }
                return self.batch_event(*event);
            }
            Next::Records(Err(ReadError::Decode(error))) if error.is_incomplete() => {}
            Next::Records(Err(error)) => {
                match events.unread_offset() {
                    Some(offset) => self.release_record(offset),
                    None => self.fail(*error),
                }
                return Err(ShareError::Batch(*error));
            }
            _ => {}
        }
        Ok(None)
    }

    /// Returns the next range of confirmed candidates. Call it up to `None` after each event.
    ///
    /// It adds the [offsets without a record](crate::share#offsets-without-a-record) that it passes to `acks`, which
    /// must belong to the current partition. The range itself stays locked until you acknowledge it.
    #[cfg_attr(not(any(kafka_view_small, debug_assertions)), inline(always))]
    pub fn next_range<const M: usize>(&mut self, acks: &mut Acknowledgements<M>) -> Option<AcquiredRange> {
        loop {
            let wanted = self.range.peek()?;
            let (last, kind) = match self.runs.iter().find(|(run, _)| *run.end() >= wanted) {
                Some((run, kind)) if *run.start() <= wanted => (*run.end(), kind),
                Some((run, _)) => (run.start().wrapping_sub(1), AcknowledgeType::RELEASE),
                None => (i64::MAX, AcknowledgeType::RELEASE),
            };
            let offsets = self.range.take_through(last)?;
            if kind == AcknowledgeType::ACCEPT {
                let (first_offset, last_offset) = offsets.into_inner();
                return Some(AcquiredRange { first_offset, last_offset, delivery_count: self.range.delivery_count });
            }
            let _ = acks.add(offsets, kind); // without room, their lock expires
        }
    }

    /// Checks the error code in the response's first part, and the throttle time in its last.
    #[inline]
    fn response_event(&mut self, response: &Part<ShareFetchResponseView<'_>>) -> Result<(), ShareError> {
        if let (Some(error_code), Some(throttle_time_ms)) = (response.error_code(), response.throttle_time_ms()) {
            ErrorScope::Request.check(error_code).map_err(ShareError::Broker)?;
            self.throttle_time_ms = throttle_time_ms;
        }
        if response.is_end() {
            check_throttle(core::mem::take(&mut self.throttle_time_ms), false)?;
        }
        Ok(())
    }

    /// Starts a partition, if this is its first event.
    #[inline]
    fn partition_event(&mut self, partition: &Part<PartitionDataView<'_>>) -> Result<(), ShareError> {
        let (Some(partition_index), Some(error_code), Some(acknowledge_error_code)) =
            (partition.partition_index(), partition.error_code(), partition.acknowledge_error_code())
        else {
            return Ok(());
        };
        let ChunkedAcquiredReader { topic_id, throttle_time_ms, .. } = *self;
        *self = ChunkedAcquiredReader { topic_id, partition_index, throttle_time_ms, ..Self::new() };
        if !error_code.is_ok() && !acknowledge_error_code.is_ok() {
            return Err(ShareError::FetchAndAcknowledge { partition_index, error_code, acknowledge_error_code });
        }
        let scope = ErrorScope::Partition { index: partition_index };
        scope.check(acknowledge_error_code).map_err(ShareError::Acknowledge)?;
        scope.check(error_code).map_err(ShareError::Broker)
    }

    #[cfg_attr(not(any(kafka_view_small, debug_assertions)), inline(always))]
    fn batch_event<'x>(&mut self, event: BatchEvent<'x>) -> Result<Option<BatchEvent<'x>>, ShareError> {
        match event {
            BatchEvent::Begin(header) => self.begin_batch(&header)?,
            BatchEvent::Record(record) => {
                self.begin_record(record.offset);
                self.complete = self.seen;
            }
            BatchEvent::LargeRecord { numbers, .. } => self.begin_record(numbers.offset),
            BatchEvent::End => self.end_batch(),
            BatchEvent::Piece { .. } => {}
            BatchEvent::Whole(batch) => {
                self.abandon_batch(self.complete);
                return Err(ShareError::Batch(batch.compressed_error().into()));
            }
        }
        Ok(self.batch.in_candidate.then_some(event))
    }

    fn begin_batch(&mut self, header: &BatchHeader<'_>) -> Result<(), ShareError> {
        if header.base_offset() <= self.previous_last {
            // Either batch may be the wrong one, so both are dropped.
            (self.verified, self.previous_last, self.batch) = (self.ordered, self.ordered, Batch::NONE);
            self.abandon_batch(self.ordered);
            return Err(ShareError::BatchOrder);
        }
        self.batch = Batch { last_offset: header.last_offset(), is_control: header.is_control(), ..Batch::NONE };
        Ok(())
    }

    #[cfg_attr(not(any(kafka_view_small, debug_assertions)), inline(always))]
    fn begin_record(&mut self, offset: i64) {
        self.complete = self.seen;
        self.batch.in_candidate = self.is_next_in_batch(offset);
        if self.batch.in_candidate {
            self.pass_gap(offset.wrapping_sub(1));
            self.pass(offset, AcknowledgeType::ACCEPT);
            self.last_candidate = offset;
        }
    }

    /// Passes a record that the caller was not shown. It joins no run, so no confirmed range can span it.
    #[cold]
    fn release_record(&mut self, offset: i64) {
        if self.is_next_in_batch(offset) {
            self.pass_gap(offset.wrapping_sub(1));
            self.seen = offset;
        }
        self.complete = self.seen;
    }

    /// Whether a data record can have this offset. The checksum is not verified yet, and a corrupt offset must not pass for one of
    /// another batch.
    #[inline(always)]
    fn is_next_in_batch(&self, offset: i64) -> bool {
        !self.batch.is_control && self.seen < offset && offset <= self.batch.last_offset
    }

    fn end_batch(&mut self) {
        if self.batch.has_failed {
            self.rewind(self.complete);
        } else {
            self.pass_gap(self.batch.last_offset);
        }
        (self.ordered, self.previous_last) = (self.verified, self.previous_last.max(self.batch.last_offset));
        (self.complete, self.verified, self.batch) = (self.seen, self.seen, Batch::NONE);
    }

    /// Passes offsets for which no record came.
    #[inline]
    fn pass_gap(&mut self, last: i64) {
        // A confirmed range can span gaps, so the offset of a candidate must never become one.
        if core::mem::take(&mut self.has_missed) || self.seen < self.last_candidate {
            self.seen = self.seen.max(last);
        }
        self.pass(last, AcknowledgeType::GAP);
    }

    fn pass(&mut self, last: i64, kind: AcknowledgeType) {
        if self.seen < last {
            let _ = self.runs.add(self.seen.wrapping_add(1)..=last, kind); // without room, they are released
            self.seen = last;
        }
    }

    /// Records before an error are good, unless the error is the checksum, which covers the whole batch.
    fn fail(&mut self, error: ReadError) {
        let is_corrupt = matches!(error, ReadError::Decode(error) if matches!(error.kind, Kind::CrcMismatch));
        self.abandon_batch(if is_corrupt { self.verified } else { self.complete });
    }

    /// Gives up the batch after the offset `last`.
    fn abandon_batch(&mut self, last: i64) {
        self.rewind(last);
        self.batch.has_failed = true;
    }

    /// Forgets the offsets after `last`.
    fn rewind(&mut self, last: i64) {
        self.runs.truncate(last);
        (self.seen, self.complete, self.has_missed) = (last, last, true);
    }
}

impl<const N: usize> Default for ChunkedAcquiredReader<N> {
    fn default() -> Self {
        Self::new()
    }
}

show!([const N: usize] ChunkedAcquiredReader<N>, |acquired| { topic_id, partition_index, seen, verified });

/// Offsets that the member has acquired, and whose records arrived intact.
#[derive(Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub struct AcquiredRange {
    /// The first offset.
    pub first_offset: i64,
    /// The last offset, inclusive.
    pub last_offset: i64,
    /// The number of deliveries so far, including this one.
    pub delivery_count: i16,
}

impl AcquiredRange {
    /// The offsets, for [`Acknowledgements::add`].
    #[must_use]
    pub const fn offsets(&self) -> RangeInclusive<i64> {
        self.first_offset..=self.last_offset
    }
}

show!(AcquiredRange, |range| { first_offset, last_offset, delivery_count });
