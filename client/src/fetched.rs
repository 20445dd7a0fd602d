//! What the consumers share: fetching records into a store, from which they are delivered once they are verified.
//!
//! ```text
//! socket -> window -+-> batch queue -> (decompressor) ---+-> application
//!                   +-> (decompressor) -> record buffer -+
//! ```
//!
//! A checksum covers a whole batch. A host with a heap therefore keeps whole batches in the *batch queue*.
//!
//! The *record buffer* has a fixed size. It serves all other consumers, and batches that exceed the queue's limit. It keeps the
//! records that fit, and the rest of the batch only passes through the checksum. The next Fetch asks for the first record that
//! was left out. On request, `streaming` instead delivers the records of such a batch before their checksum.

mod aborted_transactions;
#[cfg_attr(not(feature = "std"), path = "fetched/no_batch_queue.rs")]
mod batch_queue;
mod buffer;
mod consume_error;
mod cursor;
mod decompressor;
mod fetch_request;
mod fetch_response;
mod fetcher;
mod heap_decompressor;
mod lane;
#[cfg(feature = "legacy")]
mod legacy;
mod link_sizer;
mod next_error;
mod offset_results;
mod partition_end;
mod progress;
mod provisional;
mod records_reader;
mod selection;
mod store;
mod streaming;
#[cfg(test)]
mod tests;
mod unreadable;
mod when_full;

pub(crate) use aborted_transactions::AbortedTransactions;
pub use consume_error::{ConsumeError, TopicName};
pub(crate) use consume_error::{PartitionError, ResetCause};
pub(crate) use cursor::{CursorChange, FetchCursor, FetchCursors};
pub(crate) use fetch_request::{
    FETCH_PARTITION_LEN, FIRST_FETCH_VERSION_WITH_TOPIC_IDS, FetchLimits, FetchSessionFields, max_fetch_version,
};
pub(crate) use fetch_response::FetchEvent;
pub(crate) use fetcher::{ConsumerBufferLayout, DEFAULT_WINDOW_LEN, Fetcher, REQUEST_OVERHEAD_LEN};
pub(crate) use heap_decompressor::HeapDecompressor;
pub(crate) use lane::PerLane;
pub(crate) use link_sizer::{INITIAL_FETCH_LEN, LinkFetchSizer, round_up_to_batches, target_response_ms};
pub(crate) use next_error::AssignedBy;
pub(crate) use offset_results::OffsetResults;
pub(crate) use partition_end::PartitionEnd;
pub(crate) use progress::FetchPosition;
pub(crate) use selection::{PartitionSelection, saturating_i32};
pub(crate) use store::RecordStore;
pub use streaming::BatchMode;
pub use unreadable::Unreadable;
pub(crate) use when_full::WhenBufferFull;
