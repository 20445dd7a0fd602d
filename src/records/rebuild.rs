//! Changes or drops the records of a batch, whatever its codec.

use super::batch::RecordBatch;
use super::build_error::BuildError;
use super::builder::{BatchSettings, RecordBatchBuilder};
use super::record::Record;
use crate::codec::Codec;
use crate::compression::decompress_growing;
use crate::window::fill;
use crate::wire::Buffer;
#[cfg(feature = "alloc")]
use {
    super::batch_header::UNCOUNTED,
    super::batches::Batches,
    crate::wire::{Records, append_with},
    alloc::vec::Vec,
};

/// Where a [rebuilt](RecordBatch::rebuild) batch goes, which decides what dropping a record does to the others.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
#[non_exhaustive]
pub enum Recipient {
    /// A Fetch or ShareFetch response. Records keep their offsets and the batch keeps its last offset, as after compaction. All
    /// records may be dropped. Control batches are copied without being edited.
    Consumer,
    /// A Produce request. Records are renumbered as by [`RecordBatchBuilder::for_produce`], and at least one must remain.
    ///
    /// The batch of an idempotent or transactional producer must keep its number of records. Sequence numbers count records, so
    /// the broker would accept a shorter batch and answer the producer's *next* one with `OUT_OF_ORDER_SEQUENCE_NUMBER`.
    Broker,
    /// A Produce request of an idempotent or transactional producer, with this base sequence and any number of records above 0.
    ///
    /// You take over the sequence numbers of that producer, epoch and partition: pass the
    /// [`next_sequence`](super::BatchHeader::next_sequence) of the previous rebuilt batch. A retry needs the same sequence and
    /// the same edits as the first attempt, or the broker does not recognize it as a duplicate.
    BrokerAtSequence {
        /// The sequence number of the first record.
        base_sequence: i32,
    },
}

impl RecordBatch<'_> {
    /// Writes the batch into `out` with other records. Verifies the checksum, decompresses, and compresses with the same codec.
    ///
    /// `edit` is called once for each record, and pushes what takes its place. Start from `record.into()` to keep the offset and
    /// the timestamp. To drop the record, push nothing.
    ///
    /// `scratch` needs room for the decompressed records, and may be empty for an uncompressed batch. `out` needs room for the
    /// new batch before compression. The result stays uncompressed if compression does not shorten it, if the compressed records
    /// do not fit into `scratch`, or if the codec [cannot compress](Codec::can_compress) with the enabled features.
    ///
    /// ```
    /// use kafka_view::records::{NewRecord, Recipient, RecordHeader};
    /// # use kafka_view::records::{BatchSettings, RecordBatchBuilder};
    /// # let mut buf = [0; 128];
    /// # let mut builder = RecordBatchBuilder::new(&mut buf, BatchSettings::default())?;
    /// # for key in [b"test", b"card"] {
    /// #     builder.push(&NewRecord { key: Some(key), value: Some(b"4111"), ..Default::default() })?;
    /// # }
    /// # let batch = builder.finish()?;
    ///
    /// let mark = [RecordHeader::new("masked", None)];
    /// let (mut scratch, mut out) = ([0; 1024], [0; 1024]);
    /// let masked = batch.rebuild(Recipient::Broker, &mut scratch, &mut out, |record, batch| match record.key {
    ///     Some(b"test") => Ok(()),
    ///     _ => batch.push(&NewRecord { value: Some(b"***"), headers: record.headers.with(&mark), ..record.into() }),
    /// })?;
    /// assert_eq!((batch.records_count(), masked.records_count()), (Some(2), Some(1)));
    /// # Ok::<(), kafka_view::records::BuildError>(())
    /// ```
    ///
    /// # Errors
    /// - The errors of `edit` and of a [`RecordBatchBuilder`], such as [`BufferTooSmall`](BuildError::BufferTooSmall) for `out`.
    /// - [`CrcMismatch`](BuildError::CrcMismatch), [`Decode`](BuildError::Decode) or [`Decompress`](BuildError::Decompress) for a
    ///   damaged batch. The last one also reports that `scratch` is too small.
    /// - [`SequenceGap`](BuildError::SequenceGap), [`NoRecords`](BuildError::NoRecords) or [`Control`](BuildError::Control) for
    ///   what a [broker](Recipient::Broker) does not accept.
    /// - [`Magic`](BuildError::Magic) for a batch below magic 2.
    pub fn rebuild<'o, E: From<BuildError>>(
        &self,
        recipient: Recipient,
        scratch: &mut [u8],
        out: &'o mut [u8],
        edit: impl FnMut(Record<'_>, &mut RecordBatchBuilder<'_>) -> Result<(), E>,
    ) -> Result<RecordBatch<'o>, E> {
        self.rebuild_in(recipient, &mut Buffer::Fixed(scratch), Buffer::Fixed(out), edit)
    }

    fn rebuild_in<'o, E: From<BuildError>>(
        &self,
        recipient: Recipient,
        scratch: &mut Buffer<'_>,
        out: Buffer<'o>,
        mut edit: impl FnMut(Record<'_>, &mut RecordBatchBuilder<'_>) -> Result<(), E>,
    ) -> Result<RecordBatch<'o>, E> {
        self.verified_header()?;
        let settings = BatchSettings::of(self);
        let mut builder = match recipient {
            Recipient::Consumer if self.is_control() => return Ok(RecordBatch::new(copy(self.as_bytes(), out)?, 0)),
            Recipient::Consumer => RecordBatchBuilder::start(out, settings),
            Recipient::Broker => RecordBatchBuilder::start_for_produce(out, settings),
            Recipient::BrokerAtSequence { base_sequence } => {
                RecordBatchBuilder::start_for_produce(out, BatchSettings { base_sequence, ..settings })
            }
        }?;
        builder.set_rebuilding();
        let codec = self.payload_codec();
        let records = if codec == Codec::None {
            self.assume_intact().records()
        } else {
            let len = decompress_growing(self.magic(), codec, self.payload(), scratch);
            let len = len.map_err(|error| BuildError::Decompress(error.kind))?;
            self.assume_intact().records_in(scratch.bytes().get(..len).unwrap_or_default())
        };
        for record in records.map_err(BuildError::Decode)? {
            edit(record.map_err(BuildError::Decode)?, &mut builder)?;
        }
        // The sequence numbers of a batch span its offsets.
        let keeps_sequence = settings.producer_id < 0 || builder.count() == self.last_offset_delta().wrapping_add(1);
        if recipient == Recipient::Broker && !keeps_sequence {
            return Err(BuildError::SequenceGap.into());
        }
        Ok(builder.finish_compressed(codec, scratch)?)
    }
}

#[cfg(feature = "alloc")]
#[cfg_attr(docsrs, doc(cfg(feature = "alloc")))]
impl Records<'_> {
    /// [Rebuilds](RecordBatch::rebuild) every batch of the field, and appends the new field to `out`. Returns its length. After
    /// an error, `out` is unchanged. `examples/mask_values.rs` uses it in a proxy.
    ///
    /// `limit` bounds the decompressed records of each batch, and the bytes appended to `out`, where each batch is built before
    /// it is compressed.
    ///
    /// A field for a [consumer](Recipient::Consumer) may end with a truncated batch. Only its offset and length are kept, so that
    /// the consumer fetches it again and sees no unedited record.
    ///
    /// # Errors
    /// The errors of [`RecordBatch::rebuild`], where the limit is the size of both buffers, and
    /// [`Decode`](BuildError::Decode) with the errors of [`Batches`].
    pub fn append_rebuilt<E: From<BuildError>>(
        self,
        mut recipient: Recipient,
        limit: usize,
        out: &mut Vec<u8>,
        mut edit: impl FnMut(Record<'_>, &mut RecordBatchBuilder<'_>) -> Result<(), E>,
    ) -> Result<usize, E> {
        let mut scratch = Vec::new();
        let mut scratch = Buffer::after(&mut scratch, limit);
        let mut batches = Batches::new(self.as_bytes());
        append_with(out, |out| {
            let mut len = 0;
            while let Some(batch) = batches.next() {
                let out = Buffer::after(out, limit.saturating_sub(len));
                let written = match batch {
                    Ok(batch) => {
                        let batch = batch.rebuild_in(recipient, &mut scratch, out, &mut edit)?;
                        if let (Recipient::BrokerAtSequence { .. }, Some(next)) = (recipient, batch.next_sequence()) {
                            recipient = Recipient::BrokerAtSequence { base_sequence: next };
                        }
                        batch.as_bytes()
                    }
                    Err(error) if error.is_incomplete() && recipient == Recipient::Consumer => {
                        copy(batches.rest().get(..UNCOUNTED).unwrap_or(batches.rest()), out)?
                    }
                    Err(error) => return Err(BuildError::Decode(error).into()),
                };
                len = len.saturating_add(written.len());
            }
            Ok(len)
        })
    }
}

fn copy<'o>(bytes: &[u8], mut out: Buffer<'o>) -> Result<&'o [u8], BuildError> {
    out.grow(bytes.len());
    let out = out.finish(bytes.len());
    fill(out, bytes);
    if out.len() == bytes.len() { Ok(out) } else { Err(BuildError::BufferTooSmall { needed: bytes.len() }) }
}
