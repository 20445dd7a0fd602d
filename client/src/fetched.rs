//! What both consumers share: fetching records into a buffer, from which only verified ones are handed over.
//!
//! ```text
//! socket -> window -> (decompressor) -> record buffer -> application
//! ```
//!
//! A checksum covers a whole batch. So the buffer keeps the records that fit, the rest of the batch only passes through the
//! checksum, and the next Fetch asks for the first record that was left out.

mod aborted;
mod answers;
mod buffer;
mod codecs;
mod consume_error;
mod cursor;
mod fetch;
mod fetcher;
mod field;
mod heap_extras;
#[cfg(feature = "legacy")]
mod legacy;
mod next_error;
mod progress;
mod selection;
#[cfg(test)]
mod tests;
mod unreadable;

pub(crate) use aborted::Aborted;
pub(crate) use answers::Answers;
pub(crate) use consume_error::Problem;
pub use consume_error::{ConsumeError, TopicName};
pub(crate) use cursor::Cursor;
pub(crate) use fetch::{BY_ID, FETCH_PARTITION_LEN, Limits};
pub(crate) use fetcher::{DEFAULT_WINDOW_LEN, Fetcher, Layout, REQUEST_LEN};
pub(crate) use heap_extras::HeapExtras;
pub(crate) use next_error::AssignedBy;
pub(crate) use progress::Position;
pub(crate) use selection::{Selection, signed};
pub use unreadable::Unreadable;
