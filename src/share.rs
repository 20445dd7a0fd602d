//! Reads and acknowledges the records that a member of a share group has acquired (KIP-932).
//!
//! A ShareFetch response contains batches as they are in the log. They include records that belong to other members,
//! records of aborted transactions, and transaction markers, and the last batch may be truncated. The member may
//! process only the offsets in `acquired_records`. It has to acknowledge all of these, even those without a record.
//!
//! **Kafka's defaults can lose a group's records.** Before the first member joins, follow "Set up the group" in the manual's
//! `docs/reading.md`.
//!
//! | to | use |
//! |---|---|
//! | process and acknowledge the records of a response in memory, in order | [`ShareDelivery`] |
//! | read the acquired records of one partition, and manage the acknowledgements yourself | [`AcquiredReader`] |
//! | find them in a response that is larger than memory, if you keep only a part of each record | [`ChunkedAcquiredReader`] |
//! | accept, release, reject or renew records in any order | [`Acknowledgements`] |
//!
//! ```
//! use kafka_view::messages::share_acknowledge::{AcknowledgePartition, AcknowledgeTopic, ShareAcknowledgeRequest};
//! use kafka_view::messages::share_fetch::ShareFetchResponseView;
//! use kafka_view::share::{AcknowledgeType, ShareDelivery, Step};
//! use kafka_view::{Decode, compression::Decompressor};
//!
//! # let body = &include_bytes!("../examples/data/share-fetch-response.bin")[9..];
//! # let (member_id, mut epoch) = ("S2Fma2EtVmlldy1EZXZpYw", 1);
//! # let send = |_: &ShareAcknowledgeRequest<'_>| ();
//! let mut memory = vec![0; 2 << 20]; // a snappy batch from librdkafka has to fit as a whole
//! let mut decompressor = Decompressor::new(&mut memory, 16 << 20);
//! let response = ShareFetchResponseView::decode(body, 1)?;
//! let mut delivery = ShareDelivery::<64>::new(&response, &mut decompressor);
//! while let Some((topic_id, partition, step)) = delivery.next_step()? {
//!     match step {
//!         Step::Process(record) => {
//!             println!("{}, delivery {}: {:?}", record.offset, record.delivery_count, record.value);
//!             delivery.acknowledge(AcknowledgeType::ACCEPT);
//!         }
//!         Step::Report(error) => eprintln!("{topic_id}-{partition}: {error}"),
//!         Step::Send(acks) => {
//! #           assert!(acks.iter().map(|(offsets, _)| offsets).eq([0..=7]));
//!             let partitions = [AcknowledgePartition::new(partition, acks)];
//!             let topics = [AcknowledgeTopic::new(topic_id, &partitions)];
//!             send(&ShareAcknowledgeRequest::new("workers", member_id, epoch, &topics));
//!             epoch += 1;
//!         }
//!     }
//! }
//! # assert_eq!(epoch, 2);
//! # Ok::<(), kafka_view::share::ShareError>(())
//! ```
//!
//! If you use one of the two readers directly, do what a [`ShareDelivery`] does: continue after an error of a partition or a batch,
//! send the acknowledgements when they have no [room](Acknowledgements::has_room), and send them before you stop. The broker has
//! already counted a delivery for every acquired record in the response.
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
//! | after the last whole batch | released; a [`ShareDelivery`] also [reports](Step::Report) a truncated batch with acquired offsets |
//!
//! Each release uses up one of a record's deliveries, five by default. After the last, the broker archives the record
//! unprocessed. So stop at an error of [configuration](ShareError::is_configuration), which every delivery would repeat. Do not
//! restart automatically, because each start uses a delivery.
//!
//! The broker never delivers a gap again, so an offset is a gap only if intact batches show that it has no record.
//! Kafka's Java consumer differs: it rejects a corrupt batch, and takes offsets after the last batch for gaps.
//!
//! No checksum covers the base offset of a batch. If a corrupt one leaves the whole batches of a response in order, it
//! looks like compaction: the records get wrong offsets, and their true offsets can become gaps.
//!
//! If the [`Acknowledgements`] that you pass to a reader have no room for such offsets, the broker redelivers them when their
//! lock expires. A [`ShareDelivery`] always makes room.

mod acknowledgements;
mod acquired_reader;
mod batch_cursor;
mod chunked_acquired_reader;
mod delivery;
mod range_cursor;
mod share_error;
mod unsent_acks;

pub use crate::messages::share_fetch::AcknowledgeType;
pub use acknowledgements::Acknowledgements;
pub use acquired_reader::{AcquiredReader, AcquiredRecord};
pub use chunked_acquired_reader::{AcquiredRange, ChunkedAcquiredReader};
pub use delivery::{ShareDelivery, Step};
pub use share_error::ShareError;
