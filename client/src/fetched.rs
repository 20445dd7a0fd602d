//! What the consumers share: fetching records into a buffer, from which they are delivered once they are verified.
//!
//! ```text
//! socket -> window -> (decompressor) -> record buffer -> application
//! ```
//!
//! A checksum covers a whole batch. If a batch exceeds the buffer, the buffer keeps the records that fit, and the rest of the
//! batch only passes through the checksum. The next Fetch asks for the first record that was left out. On request,
//! `streaming` instead delivers the records of such a batch before their checksum.

mod aborted_transactions;
mod buffer;
mod consume_error;
mod cursor;
mod decompressor;
mod fetch_request;
mod fetch_response;
mod fetcher;
mod heap_decompressor;
#[cfg(feature = "legacy")]
mod legacy;
mod link_sizer;
mod next_error;
mod offset_results;
mod partition_sizer;
mod progress;
mod provisional;
mod records_reader;
mod selection;
mod streaming;
#[cfg(test)]
mod tests;
mod unreadable;

pub(crate) use aborted_transactions::AbortedTransactions;
pub use consume_error::{ConsumeError, TopicName};
pub(crate) use consume_error::{PartitionError, ResetCause};
pub(crate) use cursor::{CursorChange, FetchCursor, FetchCursors};
pub(crate) use fetch_request::{
    FETCH_PARTITION_LEN, FIRST_FETCH_VERSION_WITH_TOPIC_IDS, FetchLimits, FetchSessionFields, max_fetch_version,
};
pub(crate) use fetch_response::FetchEvent;
pub(crate) use fetcher::{ConsumerBufferLayout, DEFAULT_WINDOW_LEN, Fetcher, REQUEST_OVERHEAD_LEN, WhenBufferFull};
pub(crate) use heap_decompressor::HeapDecompressor;
pub(crate) use link_sizer::{INITIAL_FETCH_LEN, LinkFetchSizer};
pub(crate) use next_error::AssignedBy;
pub(crate) use offset_results::OffsetResults;
pub(crate) use progress::FetchPosition;
pub(crate) use selection::{PartitionSelection, saturating_i32};
pub use streaming::BatchMode;
pub use unreadable::Unreadable;
