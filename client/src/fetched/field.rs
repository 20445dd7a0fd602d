//! Moves the batches of a records field from a window into the record buffer.

use super::buffer::{Draft, RecordBuffer};
use super::checkpoint::Digest;
use super::codecs::Codecs;
use super::progress::Progress;
use super::stride::Stride;
use super::unreadable::Unreadable;
use crate::platform::HostOnly;
use crate::slot::PartitionSlot;
use kafka_view::Window;
use kafka_view::compression::Codec;
use kafka_view::records::{BatchHeader, ChunkedPayload, HEADER_LEN};

/// Reads one records field at a time. It stores whole records without holes, and skips the rest of the field from the
/// first record that it cannot store. The partition's [`Progress`] says where to fetch next.
pub(crate) struct FieldReader<'m> {
    pub(crate) buffer: RecordBuffer<'m>,
    pub(crate) codecs: Option<&'m mut dyn Codecs>,
    /// The bytes of the field after the current batch.
    left: usize,
    /// The last offset of the previous batch in the field, or -1.
    previous_last: i64,
    /// The size of the latest batch in any field, or 0.
    batch_len: u32,
    pub(super) batch: Option<Batch>,
    pub(super) is_skipping: bool,
    pub(super) stream: Stream,
    stride: HostOnly<Stride>,
}

pub(super) struct Batch {
    pub payload: ChunkedPayload,
    base_offset: i64,
    last_offset: i64,
    leader_epoch: i32,
    pub codec: Codec,
    /// Whether the record count confirms the last offset, which matters if the checksum does not.
    is_dense: bool,
    /// `None` if no record is wanted.
    pub draft: Result<Option<Draft>, Unreadable>,
}

/// What a [`FieldReader`] keeps for [streaming](super::streaming).
pub(super) struct Stream {
    /// Whether its current batch is streamed.
    pub is_active: bool,
    /// Whether the latest batch was too small to be worth a request of its own.
    pub has_small_batches: bool,
    /// The bytes at the front of the window that have been copied, and have yet to pass through the checksum.
    pub copied: usize,
    /// The wanted records of this transfer, up to the provisional one.
    pub seen: Digest,
}

impl Stream {
    pub const NEW: Self = Stream { is_active: false, has_small_batches: false, copied: 0, seen: Digest::NONE };
}

/// What a consumer wants of a batch.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Verdict {
    Keep,
    /// Its records are not for the application.
    Drop,
    /// It has to be fetched again.
    Stop,
}

/// Why reading has ended for now.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Halt {
    /// The window needs more bytes.
    Input,
    /// The application has to take records.
    Full,
    /// The rest is not wanted, and so long that closing the connection is cheaper.
    Abandoned,
}

/// Where the records of a field go.
pub(crate) struct Destination<'a> {
    pub(crate) slot: PartitionSlot,
    pub(crate) progress: &'a mut Progress,
    /// Whether to halt when the buffer is full, instead of skipping the rest.
    pub(crate) can_wait: bool,
    pub(crate) judge: &'a mut dyn FnMut(&BatchHeader<'_>) -> Verdict,
}

impl<'m> FieldReader<'m> {
    pub(crate) fn new(memory: &'m mut [u8], codecs: Option<&'m mut dyn Codecs>) -> Self {
        let buffer = RecordBuffer::new(memory);
        let (stream, stride) = (Stream::NEW, HostOnly::new(|| Stride::new(buffer.capacity())));
        FieldReader {
            buffer,
            codecs,
            left: 0,
            previous_last: -1,
            batch_len: 0,
            batch: None,
            is_skipping: false,
            stream,
            stride,
        }
    }

    /// The size of the latest batch, or 0.
    pub(crate) fn batch_len(&self) -> u32 {
        self.batch_len
    }

    /// What stands for the records up to the buffer's front one, if that is provisional.
    pub(crate) fn provisional(&self) -> Option<Digest> {
        self.buffer.is_provisional().then_some(self.stream.seen)
    }

    pub(super) fn partition_limit(&self) -> usize {
        self.stride.get().map_or(self.buffer.capacity(), Stride::limit)
    }

    pub(super) fn end_response(&mut self) {
        self.measure(Stride::end_response);
    }

    fn measure(&mut self, note: impl FnOnce(&mut Stride)) {
        if let Some(stride) = self.stride.get_mut() {
            note(stride);
        }
    }

    /// Starts a field of `len` bytes, and forgets the previous one.
    pub(crate) fn start(&mut self, len: usize) {
        (self.left, self.previous_last, self.batch, self.is_skipping) = (len, -1, None, false);
    }

    /// Reads up to the end of the field. Without a destination, the rest is skipped.
    pub(crate) fn read(&mut self, window: &mut Window<'_>, to: Option<Destination<'_>>) -> Result<(), Halt> {
        if let Some(mut to) = to {
            while self.goes_on(&to) {
                self.is_skipping = !self.step(window, &mut to)?;
            }
        } else if !self.is_skipping && self.previous_last >= 0 && self.left > 0 {
            self.measure(Stride::waste);
        }
        self.is_skipping = true;
        self.left += self.batch.take().map_or(0, |batch| batch.payload.left());
        let skipped = window.unread().len().min(self.left);
        window.consume(skipped);
        self.left -= skipped;
        if self.left == 0 { Ok(()) } else { Err(Halt::Input) }
    }

    pub(super) fn goes_on(&self, to: &Destination<'_>) -> bool {
        !self.is_skipping && to.progress.problem.is_none()
    }

    /// Reads a header, or the rest of its batch. Returns whether to go on with the field.
    pub(super) fn step(&mut self, window: &mut Window<'_>, to: &mut Destination<'_>) -> Result<bool, Halt> {
        match self.batch {
            None => Ok(self.left > 0 && self.begin_batch(window, to)?),
            Some(_) => self.continue_batch(window, to),
        }
    }

    /// Leaves the rest of the field to another Fetch.
    fn stop(&mut self) -> bool {
        self.measure(Stride::waste);
        false
    }

    /// Reads a header. Returns whether to go on with the field.
    fn begin_batch(&mut self, window: &mut Window<'_>, to: &mut Destination<'_>) -> Result<bool, Halt> {
        let bytes = window.unread().get(..HEADER_LEN.min(self.left)).ok_or(Halt::Input)?;
        let header = match BatchHeader::decode_prefix(bytes) {
            Ok((header, _)) if header.size() <= self.left => header,
            #[cfg(feature = "legacy")]
            Err(error) if matches!(error.kind, kafka_view::DecodeErrorKind::UnsupportedMagic(0 | 1)) => {
                return self.read_message(window, to);
            }
            Err(error) if !error.is_incomplete() => {
                to.progress.fail(error.into(), -1);
                return Ok(false);
            }
            _ => return Ok(self.truncated(to)),
        };
        self.measure(|stride| stride.batch(header.size()));
        self.batch_len = u32::try_from(header.size()).unwrap_or(u32::MAX);
        let (base_offset, last_offset) = (header.base_offset(), header.last_offset());
        if base_offset <= self.previous_last || last_offset < base_offset || last_offset == i64::MAX {
            to.progress.fail(Unreadable::Inconsistent, -1);
            return Ok(false);
        }
        let codec = if header.size() == HEADER_LEN { Codec::None } else { header.codec() };
        if to.can_wait && self.buffer.needs_draining_for(if codec == Codec::None { header.size() } else { usize::MAX })
        {
            return Err(Halt::Full);
        }
        let draft = match (to.judge)(&header) {
            Verdict::Stop => return Ok(self.stop()),
            Verdict::Keep if !header.is_control() && last_offset >= to.progress.offset => {
                let wanted = to.progress.offset.max(base_offset) - base_offset;
                let Some(draft) = self.buffer.begin(bytes, wanted) else { return Ok(self.stop()) };
                Some(draft)
            }
            Verdict::Keep | Verdict::Drop => None,
        };
        self.batch = Some(Batch {
            payload: ChunkedPayload::new(&header),
            base_offset,
            last_offset,
            leader_epoch: header.partition_leader_epoch(),
            codec,
            is_dense: header.records_count() == header.last_offset_delta().checked_add(1),
            draft: Ok(draft),
        });
        (self.left, self.previous_last) = (self.left - header.size(), last_offset);
        window.consume(HEADER_LEN);
        Ok(true)
    }

    /// A broker truncates the last batch of a field, but never the first (KIP-74).
    fn truncated(&self, to: &mut Destination<'_>) -> bool {
        if self.previous_last < 0 {
            to.progress.fail(Unreadable::Inconsistent, -1);
        }
        false
    }

    /// Reads the payload and verifies it. Returns whether to go on with the field.
    fn continue_batch(&mut self, window: &mut Window<'_>, to: &mut Destination<'_>) -> Result<bool, Halt> {
        let Some(batch) = &mut self.batch else { return Ok(true) };
        while let Ok(Some(draft @ Draft { overflow: None, .. })) = &mut batch.draft {
            let piece = match (batch.codec, &mut self.codecs) {
                (Codec::None, _) => Ok((batch.payload.left() > 0).then(|| batch.payload.take(window))),
                (_, Some(codecs)) => codecs.decompress(&mut batch.payload, window).map_err(Unreadable::Batch),
                (codec, None) => Err(Unreadable::Compressed(codec)),
            };
            match piece {
                Ok(None) => break,
                Ok(Some([])) => return Err(Halt::Input),
                Ok(Some(bytes)) => self.buffer.extend(draft, bytes),
                Err(cause) => batch.draft = Err(cause),
            }
        }
        batch.payload.take(window);
        if batch.payload.left() > 0 {
            return Err(Halt::Input);
        }
        let is_complete = batch.finish(&mut self.buffer, to).unwrap_or_else(|cause| {
            to.progress.fail(cause, batch.last_offset);
            false
        });
        self.batch = None;
        Ok(is_complete || self.stop())
    }

    /// Reads a message of magic 0 or 1. Returns whether to go on with the field.
    #[cfg(feature = "legacy")]
    fn read_message(&mut self, window: &mut Window<'_>, to: &mut Destination<'_>) -> Result<bool, Halt> {
        use super::legacy;
        let (offset, size) = legacy::offset_and_size(window.unread());
        if size > self.left {
            return Ok(self.truncated(to));
        }
        if size > window.capacity() {
            to.progress.fail(Unreadable::Batch(kafka_view::ReadError::WindowTooSmall { needed: size }), offset);
            return Ok(false);
        }
        let message = window.unread().get(..size).ok_or(Halt::Input)?;
        match legacy::store(message, self.codecs.as_deref_mut(), &mut self.buffer, to.slot, to.progress) {
            Ok(true) => {
                window.consume(size);
                (self.left, self.previous_last) = (self.left - size, offset.max(0));
                return Ok(true);
            }
            Ok(false) if to.can_wait => return Err(Halt::Full),
            Ok(false) => {}
            Err(cause) => to.progress.fail(cause, offset),
        }
        Ok(false)
    }
}

impl Batch {
    /// Verifies the checksum, and only then releases the records. Returns whether all of them fit.
    fn finish(&mut self, buffer: &mut RecordBuffer<'_>, to: &mut Destination<'_>) -> Result<bool, Unreadable> {
        if let Err(error) = self.payload.verify_crc() {
            if !self.is_dense {
                self.last_offset = self.base_offset;
            }
            return Err(error.into());
        }
        let (mut next, mut overflow) = (self.last_offset + 1, None);
        if let Some(draft) = self.draft.as_mut().map_err(|cause| *cause)? {
            overflow = draft.overflow;
            if let Some(overflow) = overflow {
                if overflow.delta > self.last_offset - self.base_offset {
                    return Err(Unreadable::Inconsistent);
                }
                next = self.base_offset + overflow.delta;
            }
            buffer.commit(draft, to.slot)?;
        }
        if next > to.progress.offset {
            (to.progress.offset, to.progress.leader_epoch) = (next, self.leader_epoch);
        }
        overflow.map_or(Ok(true), |overflow| overflow.cause.map_or(Ok(false), Err))
    }
}
