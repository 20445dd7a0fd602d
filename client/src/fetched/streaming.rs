//! Hands over the records of a large batch while it arrives, one at a time.
//!
//! Such a record is *provisional*: it moves the partition's [checkpoint](super::checkpoint), and not its position. The last
//! record of the batch waits for the checksum, and takes the usual way. So the position only ever passes verified records.

use super::buffer::{Draft, MAX_NUMBERS_LEN, OVERHEAD, Overflow, RecordBuffer, size_and_delta};
use super::checkpoint::Digest;
use super::field::{Destination, FieldReader, Halt, Stream};
use super::unreadable::Unreadable;
use crate::bytes::copy;
use core::fmt;
use kafka_view::Window;
use kafka_view::compression::Codec;
use kafka_view::records::{BatchHeader, ChunkedPayload, HEADER_LEN};

/// Skipping more of a batch than this costs more than a new connection, with TLS and a login.
const MAX_SKIPPED_LEN: usize = 16 << 10;

/// How a partition consumer reads a batch that exceeds its record buffer. A program links only the modes that it names.
///
/// ```
/// use kafka_view_client::consumer::{BatchMode, ConsumerConfig};
///
/// let mut config = ConsumerConfig::new("broker:9092");
/// config.batch_mode = BatchMode::STREAMED;
/// ```
#[derive(Clone, Copy)]
pub struct BatchMode(Option<Read>);

type Read = fn(&mut FieldReader<'_>, &mut Window<'_>, Option<Destination<'_>>) -> Result<(), Halt>;

impl BatchMode {
    /// Hands over a record only after the checksum of its batch has matched. The batch is fetched again for each bufferful.
    pub const VERIFIED: Self = BatchMode(None);

    /// Fetches an uncompressed batch once, and hands over its records **before the checksum**.
    ///
    /// The position stays at the start of the batch until its last record is handed over, which waits for the checksum. So
    /// no commit covers an unverified record. A mismatch is [`ConsumeError::Unreadable`](super::ConsumeError::Unreadable):
    /// distrust the records from its `first_offset` on. Unless you skip them, they are handed over again.
    ///
    /// After a lost connection or a pause, the consumer fetches the batch again. It leaves out the records that you have
    /// taken, and checks that they are the same.
    ///
    /// Compressed batches, and those that fit into the buffer, are read as with [`VERIFIED`](Self::VERIFIED).
    pub const STREAMED: Self = BatchMode(Some(read));

    pub(crate) fn is_streamed(self) -> bool {
        self.0.is_some()
    }

    /// Like [`FieldReader::read`].
    pub(super) fn read(
        self,
        field: &mut FieldReader<'_>,
        window: &mut Window<'_>,
        to: Option<Destination<'_>>,
    ) -> Result<(), Halt> {
        match self.0 {
            Some(read) => read(field, window, to),
            None => field.read(window, to),
        }
    }

    /// The bytes to ask of each partition, so that few are transferred in vain.
    pub(super) fn partition_limit(self, field: &FieldReader<'_>) -> usize {
        match self.0 {
            None => field.partition_limit(),
            Some(_) if field.stream.has_small_batches => field.buffer.capacity(),
            Some(_) => 1, // one whole batch, and no cut one
        }
    }

    fn name(self) -> &'static str {
        if self.is_streamed() { "STREAMED" } else { "VERIFIED" }
    }
}

impl PartialEq for BatchMode {
    fn eq(&self, other: &Self) -> bool {
        self.is_streamed() == other.is_streamed()
    }
}

impl Eq for BatchMode {}

impl fmt::Debug for BatchMode {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

#[cfg(feature = "defmt")]
impl defmt::Format for BatchMode {
    fn format(&self, f: defmt::Formatter<'_>) {
        defmt::write!(f, "{=str}", self.name());
    }
}

fn read(field: &mut FieldReader<'_>, window: &mut Window<'_>, to: Option<Destination<'_>>) -> Result<(), Halt> {
    if let Some(mut to) = to {
        while field.goes_on(&to) {
            let result =
                if field.is_streaming() { stream(field, window, &mut to) } else { step(field, window, &mut to) };
            field.is_skipping = !match result {
                Err(Halt::Full) if !to.can_wait => false,
                result => result?,
            };
        }
    }
    if field.is_streaming() && field.batch.as_ref().is_some_and(|batch| batch.payload.left() > MAX_SKIPPED_LEN) {
        return Err(Halt::Abandoned);
    }
    field.read(window, None)
}

impl FieldReader<'_> {
    fn is_streaming(&self) -> bool {
        self.stream.is_active && self.batch.is_some()
    }
}

/// Reads in the usual way, up to the header of a batch that is to be streamed.
fn step(field: &mut FieldReader<'_>, window: &mut Window<'_>, to: &mut Destination<'_>) -> Result<bool, Halt> {
    let (before, is_between_batches) = (*to.progress, field.batch.is_none());
    let (is_resumed, is_empty) = (before.checkpoint.after(before.offset).is_some(), field.buffer.front().is_none());
    if is_resumed && !is_empty {
        return Err(Halt::Full);
    }
    let result = field.step(window, to);
    if is_resumed && to.progress.offset != before.offset {
        // What has been read in place of the streamed batch is compressed or aborted, so it is another one.
        let last_offset = to.progress.offset - 1;
        field.buffer.discard(to.slot);
        *to.progress = before;
        to.progress.fail(Unreadable::Changed, last_offset);
        return Ok(false);
    }
    if let Some(batch) = field.batch.as_ref().filter(|_| is_between_batches) {
        let (len, capacity) = (batch.payload.left().saturating_add(OVERHEAD), field.buffer.capacity());
        let is_plain = batch.codec == Codec::None && matches!(batch.draft, Ok(Some(_)));
        let stream = &mut field.stream;
        (stream.is_active, stream.copied) = (is_plain && (is_resumed || len > capacity), 0);
        stream.has_small_batches = len <= capacity / 4;
        // Otherwise a provisional record may still need it. The batch is then given up, since it did not wait.
        if is_empty {
            stream.seen = Digest::of_header(field.buffer.space().get(..HEADER_LEN).unwrap_or_default());
        }
    }
    result
}

/// Reads a streamed batch up to its next provisional record, or to its end.
fn stream(field: &mut FieldReader<'_>, window: &mut Window<'_>, to: &mut Destination<'_>) -> Result<bool, Halt> {
    let FieldReader { buffer, batch: Some(batch), stream, .. } = field else { return Ok(true) };
    if let Ok(Some(draft @ Draft { overflow: None, .. })) = &mut batch.draft {
        if buffer.front().is_some() {
            return Err(Halt::Full);
        }
        let taken = to.progress.checkpoint.after(to.progress.offset).unwrap_or(Digest::NONE);
        match stream.assemble(buffer, draft, (&mut batch.payload, window), taken) {
            Ok(Assembled::Part) => return Err(Halt::Input),
            Ok(Assembled::Record) => {
                buffer.push_provisional(to.slot, core::mem::take(&mut draft.len));
                return Err(Halt::Full);
            }
            Ok(Assembled::End) if stream.seen.count < taken.count => batch.draft = Err(Unreadable::Changed),
            Ok(Assembled::End) => {}
            Err(cause) => batch.draft = Err(cause),
        }
        // The window may hold the batch's end, which must not be stored a second time.
        batch.payload.take(window);
    }
    field.step(window, to)
}

enum Assembled {
    /// The window has no more.
    Part,
    /// The draft has a record for the application, and more follow.
    Record,
    /// Only the checksum is left to do. The draft has the last record, if any, or an overflow.
    End,
}

impl Stream {
    /// Copies the next wanted record to the start of the empty buffer. It leaves out those that have been `taken`.
    fn assemble(
        &mut self,
        buffer: &mut RecordBuffer<'_>,
        draft: &mut Draft,
        (payload, window): (&mut ChunkedPayload, &mut Window<'_>),
        taken: Digest,
    ) -> Result<Assembled, Unreadable> {
        let (header, memory) = buffer.space().split_at_mut_checked(HEADER_LEN).ok_or(Unreadable::Inconsistent)?;
        let (header, _) = BatchHeader::decode_prefix(header)?;
        loop {
            let (left, record) =
                (payload.left().saturating_sub(self.copied), memory.get(..draft.len).unwrap_or_default());
            let missing = match size_and_delta(record) {
                None if draft.len >= MAX_NUMBERS_LEN => return Err(Unreadable::Inconsistent),
                // The numbers come byte by byte, so that nothing of the next record is copied.
                None => draft.skip.max(1),
                Some((size, delta)) if delta < draft.wanted => {
                    if delta < 0 || self.seen.count > 0 {
                        return Err(Unreadable::Inconsistent);
                    }
                    (draft.skip, draft.len) = (size.saturating_sub(draft.len), 0);
                    continue;
                }
                Some((size, delta)) if size > memory.len() => {
                    let cause = Some(Unreadable::TooLarge { needed: size.saturating_add(OVERHEAD) });
                    (draft.overflow, draft.len) = (Some(Overflow { delta, cause }), 0);
                    return Ok(Assembled::End);
                }
                Some((size, _)) if size > draft.len => size - draft.len,
                Some((_, delta)) => {
                    header.decode_record(record)?;
                    if delta > header.last_offset_delta().into() {
                        return Err(Unreadable::Inconsistent);
                    }
                    self.seen.add(record);
                    if self.seen.count == taken.count && self.seen != taken {
                        return Err(Unreadable::Changed);
                    }
                    let is_new = self.seen.count > taken.count;
                    if is_new && left == 0 {
                        return Ok(Assembled::End);
                    }
                    draft.wanted = delta + 1;
                    if is_new {
                        return Ok(Assembled::Record);
                    }
                    draft.len = 0;
                    continue;
                }
            };
            if left == 0 {
                let is_within_record = draft.len > 0 || draft.skip > 0;
                return if is_within_record { Err(Unreadable::Inconsistent) } else { Ok(Assembled::End) };
            }
            let arrived = window.unread().get(self.copied..).unwrap_or_default();
            let piece = arrived.get(..missing.min(left)).unwrap_or(arrived);
            if piece.is_empty() {
                payload.take(window);
                self.copied = 0;
                return Ok(Assembled::Part);
            }
            self.copied += piece.len();
            if draft.skip > 0 {
                draft.skip -= piece.len();
            } else {
                copy(memory.get_mut(draft.len..).unwrap_or_default(), piece);
                draft.len += piece.len();
            }
        }
    }
}
