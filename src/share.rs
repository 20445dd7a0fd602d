//! Reads and acknowledges the records that a member of a share group has acquired (KIP-932).
//!
//! A ShareFetch response contains batches as they are in the log. They include records that belong to other members,
//! records of aborted transactions, and transaction markers, and the last batch may be truncated. The member may
//! process only the offsets in `acquired_records`. It has to acknowledge all of these, even those without a record.
//!
//! | to | use |
//! |---|---|
//! | read the acquired records of a response in memory | [`AcquiredReader`] |
//! | find them in a response that is larger than memory | [`ChunkedAcquiredReader`] |
//! | accept, release, reject or renew them | [`Acknowledgements`] |
//!
//! ```
//! use kafka_view::messages::share_acknowledge::{AcknowledgePartition, AcknowledgeTopic, ShareAcknowledgeRequest};
//! use kafka_view::messages::share_fetch::ShareFetchResponseView;
//! use kafka_view::{Decode, compression::Decompressor, share::Acknowledgements};
//!
//! # let body = &include_bytes!("../examples/data/share-fetch-response.bin")[9..];
//! # let (member_id, epoch) = ("S2Fma2EtVmlldy1EZXZpYw", 1);
//! # let send = |_: &ShareAcknowledgeRequest<'_>| ();
//! let mut memory = vec![0; 2 << 20]; // a snappy batch from librdkafka has to fit as a whole
//! let mut decompressor = Decompressor::new(&mut memory, 16 << 20);
//! for (topic_id, partition) in ShareFetchResponseView::decode(body, 1)?.partitions()? {
//!     let mut acks = Acknowledgements::<64>::new();
//!     let mut records = partition.acquired(&mut decompressor)?;
//!     while let Some(record) = records.next_record(&mut acks)? {
//!         println!("{}, delivery {}: {:?}", record.offset, record.delivery_count, record.value);
//!         acks.accept(record.offset)?;
//!     }
//! #   assert!(acks.iter().map(|(offsets, _)| offsets).eq([0..=7]));
//!     let partitions = [AcknowledgePartition::new(partition.partition_index, &acks)];
//!     let topics = [AcknowledgeTopic::new(topic_id, &partitions)];
//!     send(&ShareAcknowledgeRequest::new("workers", member_id, epoch, &topics));
//! }
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! # Offsets without a record
//!
//! Both readers acknowledge the acquired offsets that they do not return:
//!
//! | offset | acknowledged as |
//! |---|---|
//! | a transaction marker, or removed by compaction | a gap |
//! | in or next to a batch that is corrupt, or needs another codec or more memory | released |
//! | in or next to two batches that overlap or go backwards | released |
//! | after the last whole batch | released |
//!
//! Each release uses up one of a record's deliveries, five by default. After the last, the broker archives the record
//! unprocessed. So stop at an error of [configuration](ShareError::is_configuration), which every delivery would repeat.
//!
//! The broker never delivers a gap again, so an offset is a gap only if intact batches show that it has no record.
//! Kafka's Java consumer differs: it rejects a corrupt batch, and takes offsets after the last batch for gaps.
//!
//! No checksum covers the base offset of a batch. If a corrupt one leaves the whole batches of a response in order, it
//! looks like compaction: the records get wrong offsets, and their true offsets can become gaps.
//!
//! If the [`Acknowledgements`] have no room for such offsets, the broker redelivers them when their lock expires.

mod acknowledgements;
mod acquired_reader;
mod batch_cursor;
mod chunked_acquired_reader;
mod range_cursor;
mod share_error;

pub use crate::messages::share_fetch::AcknowledgeType;
pub use acknowledgements::Acknowledgements;
pub use acquired_reader::{AcquiredReader, AcquiredRecord};
pub use chunked_acquired_reader::{AcquiredRange, ChunkedAcquiredReader};
pub use share_error::ShareError;
