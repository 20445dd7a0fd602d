//! Reads and acknowledges the records that a member of a share group has acquired (KIP-932).
//!
//! A ShareFetch response contains batches as they are in the log. They include records that belong to other members,
//! records of aborted transactions, and transaction markers, and the last batch may be truncated. The member may
//! process only the offsets in `acquired_records`. It has to acknowledge all of these, even those without a record.
//!
//! **Kafka's defaults can lose a group's records.** Before the first member joins, follow "Set up the group" in the manual's
//! `docs/share-groups.md`.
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
//! # let body = &include_bytes!(concat!(env!("CARGO_MANIFEST_DIR"), "/examples/data/share-fetch-response.bin"))[9..];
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
//! looks like compaction: the records get wrong offsets, and their true offsets can become gaps. TLS protects against such damage in
//! transit. A [`ShareDelivery`] verifies each batch's CRC-32C, but stops decompressing at the last acquired record, so it can miss a
//! mismatch in the codec's own checksum.
//!
//! If the [`Acknowledgements`] that you pass to a reader have no room for such offsets, the broker redelivers them when their
//! lock expires. A [`ShareDelivery`] always makes room.
//!
//! # Write your own member
//!
//! Prefer the share consumer of `kafka-view-client`, which does all of the following, and also runs without a heap.
//!
//! ## Membership
//!
//! Generate a member ID from a random UUID in URL-safe base64 without padding, as [`Uuid`](crate::Uuid) displays it. Kafka 4.1 refuses
//! every fetch with an ID such as `member`.
//!
//! Join with a heartbeat to the group's coordinator, and repeat it every `heartbeat_interval_ms`, even during slow jobs. Start with member
//! epoch 0, and then send the epoch of the latest successful response. Repeat your topics every time, or a lost response can hide a new
//! assignment.
//!
//! ```rust
//! use kafka_view::Str;
//! use kafka_view::messages::share_group_heartbeat::ShareGroupHeartbeatRequest;
//!
//! /// Pass epoch 0 to join, and topics such as `&["jobs".into()]`.
//! fn heartbeat<'a>(member_id: &'a str, member_epoch: i32, topics: &'a [Str<'a>]) -> ShareGroupHeartbeatRequest<'a> {
//!     ShareGroupHeartbeatRequest {
//!         group_id: "workers".into(),
//!         member_id: member_id.into(),
//!         member_epoch,
//!         subscribed_topic_names: Some(topics.into()),
//!         ..Default::default()
//!     }
//! }
//! ```
//!
//! The first assignment is often empty. A null `assignment` means that yours has not changed, but the broker may also repeat an
//! unchanged one. In a fetch, name the assigned partitions with `FetchTopic::new(topic_id, partitions.as_slice())` and
//! `FetchPartition::new(index, &[])`.
//!
//! Heartbeats get coordinator errors even after a successful lookup, especially on a new cluster:
//!
//! | error | what to do |
//! |---|---|
//! | `COORDINATOR_LOAD_IN_PROGRESS` | Wait briefly, and repeat the heartbeat. |
//! | `NOT_COORDINATOR`, `COORDINATOR_NOT_AVAILABLE` | Also look up the coordinator again. |
//! | `UNKNOWN_MEMBER_ID`, `FENCED_MEMBER_EPOCH` | Join again with epoch 0. |
//! | `GROUP_ID_NOT_FOUND` | Give up, or join again if you sent a positive epoch. With epoch 0, the name belongs to another type of group. |
//!
//! ## Leaders and sessions
//!
//! - **Follow the leaders.** Fetch and acknowledge at each partition's leader, which Metadata names. After any error in a response, keep
//!   the connection, back off, and refresh the metadata. Also refresh it after a failed connection. Forget the partitions that the
//!   metadata no longer lists.
//! - **Keep one session per broker.** Send its fetches and acknowledgements on one connection, which no other member ID or group uses.
//!   A ShareFetch with epoch 0 opens the session, and cannot carry acknowledgements. After that, ShareFetch and ShareAcknowledge
//!   increment the same epoch. Open a new session after reconnecting, and after `SHARE_SESSION_NOT_FOUND` or
//!   `INVALID_SHARE_SESSION_EPOCH`.
//! - **Forget partitions.** A session keeps every partition that its fetches have named, even across a rejoin. When one leaves your
//!   assignment or moves to another leader, list it in `forgotten_topics_data` at the broker that had it. Otherwise, **deleting its topic
//!   can lose your other topics' records** before Kafka 4.2.2, and in 4.3.0 and 4.3.1. Forget it with or after its last acknowledgements,
//!   because acknowledging it in a later ShareFetch adds it back. After the fetch that forgets its last partition, leave a session idle.
//! - **Close.** Send the last acknowledgements with session epoch -1, which releases your other records. Then leave the group with a
//!   heartbeat whose member epoch is -1.
//!
//! ## Lost deliveries
//!
//! Kafka counts a delivery when it acquires a record, even if the response never reaches your member.
//!
//! | cause | remedy |
//! |---|---|
//! | The response exceeds your buffer. | Follow "Size the receive buffer" in `docs/share-groups.md` before you join. |
//! | Locks expire. | Fetch only after finishing the previous response. [Acquire fewer records, or renew their locks](#slow-jobs). |
//! | The session ends. | Keep its connection open until you have acknowledged, even after an error. |
//! | You release or drop unread records. | Do so only on their first delivery. Process redelivered records even after their lock or session has ended. |
//! | A slow or broken link never completes the response. | Lower `max_bytes` and the producers' batch size until responses take under a quarter of the lock duration. After repeated breaks, acquire single records. Some risk remains, so raise the group's delivery limit. |
//! | You abandon a long poll, which still acquires records. | Keep `max_wait_ms` short, and await the response before closing. |
//! | A fetch exceeds a quota, even `request_percentage`, which producers use up too. | Stop at [`Throttled`](ShareError::Throttled), and give share members a quota of their own that they do not reach. |
//!
//! ## Receiving
//!
//! Stop if a response does not fit, because reconnecting would use up its records' deliveries. **So limit a frame to the size of
//! your buffer, less the four bytes of its length.** A larger response then fails with `FrameTooLarge`, which is a configuration error, and
//! states the response's length. With the feature `embedded-io`, and version 0.7 of the crate of that name:
//!
//! ```rust
//! # #[cfg(feature = "embedded-io")]
//! # mod example {
//! use embedded_io::{Error, ErrorKind};
//! use kafka_view::frame::{self, FrameKind};
//! use kafka_view::io::{self, IoError};
//! use kafka_view::{ReadError, Window, share::ShareError};
//!
//! #[derive(Debug)]
//! enum Failure<E> {
//!     /// A signal has arrived. The connection is intact, so call `receive` again with the same window.
//!     /// That restarts the socket's timeout.
//!     Interrupted,
//!     Stop(ReadError),
//!     Reconnect(IoError<E>),
//! }
//!
//! /// Returns the next response, without its four-byte length.
//! fn receive<'w, S: embedded_io::Read>(socket: &mut S, window: &'w mut Window<'_>) -> Result<&'w [u8], Failure<S::Error>> {
//!     let limit = window.capacity() - frame::PREFIX;
//!     match io::read_frame(socket, window, FrameKind::Response, limit) {
//!         Ok(response) => Ok(response),
//!         Err(IoError::Io(error)) if error.kind() == ErrorKind::Interrupted => Err(Failure::Interrupted),
//!         Err(IoError::Read(error)) if ShareError::from(error).is_configuration() => Err(Failure::Stop(error)),
//!         Err(error) => Err(Failure::Reconnect(error)),
//!     }
//! }
//! # }
//! ```
//!
//! If you read the socket yourself, check the frame's length first:
//!
//! ```rust
//! use kafka_view::frame::{self, FrameKind};
//! use kafka_view::share::ShareError;
//!
//! /// Returns the size of the frame that starts with `prefix`, including those four bytes.
//! fn frame_size(prefix: [u8; 4], buffer_size: usize) -> Result<usize, ShareError> {
//!     Ok(frame::PREFIX + frame::length(&prefix, FrameKind::Response, buffer_size - frame::PREFIX)?)
//! }
//! ```
//!
//! With a higher limit, [`frame::split`](crate::frame::split) would return `Incomplete` for a response that can never fit.
//!
//! A [`ShareDelivery`] still borrows the ShareFetch response when you send acknowledgements, so receive the ShareAcknowledge responses in
//! a second [`Window`](crate::Window). That is safe while the connection has only one request in flight. For such a request and its
//! response, allow 19 bytes for each range of offsets, plus the IDs and 256 bytes.
//!
//! ## Slow jobs
//!
//! The broker refuses acknowledgements after the response's `acquisition_lock_timeout_ms`, 30 seconds by default, and delivers those
//! records again. To leave a margin, acquire only as many records as you can finish in half that time. A lower `max_records` is not
//! enough, because by default the broker acquires whole batches. Set `share_acquire_mode` too:
//!
//! ```rust
//! use kafka_view::messages::share_fetch::{FetchTopic, ShareAcquireMode, ShareFetchRequest};
//!
//! fn fetch_ten<'a>(member_id: &'a str, session_epoch: i32, topics: &'a [FetchTopic<'a>]) -> ShareFetchRequest<'a> {
//!     ShareFetchRequest {
//!         max_records: 10,
//!         share_acquire_mode: ShareAcquireMode::RECORD_LIMIT.0,
//!         ..ShareFetchRequest::new("workers", member_id, session_epoch, topics)
//!     }
//! }
//! ```
//!
//! - The broker still sends whole batches, so this member downloads a batch of 600 records 60 times.
//! - With `read_committed`, Kafka 4.4 has a bug in this mode. If the last member restarts just after an aborted batch, fetches can
//!   fail with `UNKNOWN_SERVER_ERROR` after acquiring records, even those of other partitions.
//! - Kafka 4.1 has neither this mode nor renewals. Both need version 2, so `best_version` fails on that release. Produce smaller batches,
//!   or raise the group's `share.record.lock.duration.ms`. For more than 60 seconds, first raise the brokers'
//!   `group.share.max.record.lock.duration.ms`.
//! - Send renewals in a ShareAcknowledge request. The broker refuses a ShareFetch that renews a lock unless its fetch limits are 0.
//!
//! A released record returns at once, and has used a delivery, so **release a record only if it may be at fault**. While all jobs fail, as
//! when a database is down, keep the record and retry it, with heartbeats and renewals.
//!
//! Call [`flush`](ShareDelivery::flush) after each slow job, and [`stop`](ShareDelivery::stop) at a shutdown. Return early only if the
//! connection is lost. Either way, the unread records lose a delivery, so finish the redelivered ones first if you can.
//!
//! ```rust
//! use kafka_view::Uuid;
//! use kafka_view::share::{AcknowledgeType, Acknowledgements, AcquiredRecord, ShareDelivery, ShareError, Step};
//!
//! /// `job` retries through an outage. It returns `false` only if the record may be at fault.
//! async fn run_slow_jobs<E: From<ShareError>>(
//!     mut delivery: ShareDelivery<'_, '_, 32>,
//!     mut job: impl AsyncFnMut(Uuid, i32, AcquiredRecord<'_>) -> bool,
//!     mut send: impl AsyncFnMut(Uuid, i32, &Acknowledgements<32>) -> Result<(), E>,
//!     is_shutting_down: impl Fn() -> bool,
//! ) -> Result<(), E> {
//!     while let Some((topic_id, partition, step)) = delivery.next_step()? {
//!         match step {
//!             Step::Process(_) if is_shutting_down() => delivery.stop(),
//!             Step::Process(record) => {
//!                 let has_succeeded = job(topic_id, partition, record).await;
//!                 delivery.acknowledge(if has_succeeded { AcknowledgeType::ACCEPT } else { AcknowledgeType::RELEASE });
//!                 delivery.flush();
//!             }
//!             Step::Report(error) => eprintln!("{topic_id}-{partition}: {error}"),
//!             Step::Send(acks) => send(topic_id, partition, acks).await?,
//!         }
//!     }
//!     Ok(())
//! }
//! ```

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
