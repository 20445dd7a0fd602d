//! Record batches and their records, as found in [`Records`](crate::Records) fields and in the segment files of a broker's log.
//!
//! A message keeps its records as bytes. [`Records::batches`](crate::Records::batches) iterates over the batches,
//! [`RecordBatch::records`] over the records of a batch, and [`Record::headers`] over the headers of a record. Everything
//! borrows from the bytes and is decoded on demand: reading a batch header is free, and reading the records takes two
//! passes, of which the first verifies the checksum.
//!
//! ```
//! use kafka_view::Records;
//! use kafka_view::compression::Codec;
//!
//! let bytes = b"\
//!     \0\0\0\0\0\0\0\x64\0\0\0\x3e\0\0\0\x07\x02\xac\x43\x92\x70\0\0\0\0\0\0\
//!     \0\0\0\0\0\0\x03\xe8\0\0\0\0\0\0\x03\xe8\
//!     \xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\0\0\0\x01\
//!     \x18\0\0\0\x02k\x02v\x02\x02h\x02!";
//!
//! for batch in Records::from(&bytes[..]).batches() {
//!     let batch = match batch {
//!         Err(error) if error.is_incomplete() => break, // truncated by max_bytes
//!         batch => batch?,
//!     };
//!     if batch.is_control() {
//!         batch.verify_crc()?; // damage could make any batch look like a transaction marker
//!         continue;
//!     }
//!     assert_eq!((batch.base_offset(), batch.next_offset()), (100, 101));
//!     assert_eq!(batch.codec(), Codec::None);
//!     for record in batch.records()? {
//!         let record = record?;
//!         assert_eq!((record.offset, record.timestamp), (100, 1000));
//!         assert_eq!((record.key, record.value), (Some(&b"k"[..]), Some(&b"v"[..])));
//!         for header in record.headers {
//!             assert!(header.key == "h");
//!             assert_eq!(header.value, Some(&b"!"[..]));
//!         }
//!     }
//! }
//! # Ok::<(), kafka_view::DecodeError>(())
//! ```
//!
//! # Formats
//!
//! A records field is a sequence of entries, and the `magic` byte of an entry states its format. Magic 2 is a record batch
//! (KIP-98), the only format that Kafka 4 writes. Magic 0 and 1 are messages, the older formats. A field may mix formats, and
//! every entry becomes a [`RecordBatch`] with [`Record`]s.
//!
//! # Truncated batches
//!
//! A broker fills a fetch response up to a number of *bytes*, so the last entry of a field may be truncated anywhere. The
//! iterator returns all complete entries, followed by [`Incomplete`](crate::DecodeErrorKind::Incomplete) with the number of
//! missing bytes. A consumer can treat that as the end, unless it happens at the first entry: then it has to fetch more bytes.
//!
//! Errors inside a complete batch are never [`Incomplete`](crate::DecodeErrorKind::Incomplete), because more bytes cannot help.
//!
//! # Checksums
//!
//! Reading the records of a batch first verifies its checksum. Reading its header does not. To use a hardware CRC unit, or to
//! salvage a damaged log, see [`RecordBatch::assume_intact`].
//!
//! # Compression
//!
//! For a compressed batch, [`RecordBatch::records`] returns the error [`Compressed`](crate::DecodeErrorKind::Compressed) with the
//! codec. If the codec's feature is enabled, there are two ways to continue:
//!
//! - [`RecordBatch::decompress`] the batch into a buffer, and iterate over [`RecordBatch::records_in`] that buffer.
//! - Read one record at a time with a [`RecordReader`], for batches larger than memory.
//!
//! If the whole field is larger than memory, a [`ChunkedEvents`](crate::ChunkedEvents) reports its records as [`BatchEvent`]s.
//!
//! # Transactions
//!
//! The records of a [control batch](BatchHeader::is_control) are not meant for applications; [`Record::control`] decodes them.
//! Consumers that read only committed records use [`ReadCommitted`] to skip the batches of aborted transactions.
//!
//! # Writing
//!
//! [`RecordBatchBuilder`] writes a batch of magic 2 into your buffer. [`RecordBatch::compress`] compresses it into another one.
//! [`RecordBatchMut`] changes the header fields that a broker sets, and the producer ID. [`partition_for_key`] chooses the
//! partition.
//!
//! [`RecordBatch::rebuild`] changes or drops the records of a batch with any codec. No function turns a wrong checksum into a
//! right one: a damaged batch is refused, or stays damaged.

mod batch;
mod batch_event;
mod batch_header;
mod batches;
mod build_error;
mod builder;
mod builder_parts;
mod chunked_payload;
mod chunked_records;
mod committed;
mod compress;
mod control;
mod edit;
mod legacy;
mod new_record;
mod partitioner;
mod rebuild;
mod record;
mod record_fields;
mod record_headers;
mod record_iter;
mod record_layout;
mod record_reader;

pub use crate::checksum::{crc32, crc32c, crc32c_append, crc32c_portable};
pub use batch::RecordBatch;
pub use batch_event::{BatchEvent, RecordPart};
pub use batch_header::{BatchHeader, HEADER_LEN, TimestampType};
pub use batches::Batches;
pub use build_error::BuildError;
pub use builder::{BatchSettings, RecordBatchBuilder, SuspendedBatch};
pub use builder_parts::{ProduceHeader, RecordPrefix};
pub use chunked_payload::ChunkedPayload;
pub(crate) use chunked_records::ChunkedRecords;
pub use committed::{ReadCommitted, TableTooSmall};
pub use control::{ControlRecord, ControlRecordView, ControlType};
pub use edit::RecordBatchMut;
pub use new_record::{NewHeaders, NewRecord};
pub use partitioner::partition_for_key;
pub use rebuild::Recipient;
pub use record::{Record, RecordNumbers};
pub use record_headers::{RecordHeader, RecordHeaderIter, RecordHeaders};
pub use record_iter::RecordIter;
pub(crate) use record_layout::RecordLayout;
pub use record_reader::RecordReader;
