//! What both consumers share: fetching records into a buffer, from which only verified ones are handed over.
//!
//! ```text
//! socket -> window -> (decompressor) -> record buffer -> application
//! ```
//!
//! A checksum covers a whole batch. So the buffer keeps the records that fit, the rest of the batch only passes through the
//! checksum, and the next Fetch asks for the first record that was left out.

mod aborted;
mod buffer;
mod codecs;
mod consume_error;
mod fetch;
mod fetcher;
mod field;
mod heap_extras;
#[cfg(feature = "legacy")]
mod legacy;
mod progress;
mod selection;
#[cfg(test)]
mod tests;
mod unreadable;

pub(crate) use aborted::Aborted;
pub(crate) use consume_error::Problem;
pub use consume_error::{ConsumeError, TopicName};
pub(crate) use fetch::{BY_ID, FETCH_PARTITION_LEN, Limits};
pub(crate) use fetcher::{Cursor, DEFAULT_WINDOW_LEN, Fetcher, REQUEST_LEN, report_refusal};
pub(crate) use heap_extras::HeapExtras;
pub(crate) use selection::{MAX_PARTITIONS, Selection, signed};
pub use unreadable::Unreadable;
