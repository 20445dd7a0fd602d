//! What the consumers share: fetching records into a buffer, from which they are handed over once they are verified.
//!
//! ```text
//! socket -> window -> (decompressor) -> record buffer -> application
//! ```
//!
//! A checksum covers a whole batch. So the buffer keeps the records that fit, the rest of the batch only passes through the
//! checksum, and the next Fetch asks for the first record that was left out. On request, `streaming` hands over the records
//! of such a batch before their checksum instead.

mod aborted;
mod allowance;
mod answers;
mod buffer;
mod checkpoint;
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
mod session;
mod streaming;
mod stride;
#[cfg(test)]
mod tests;
mod unreadable;

pub(crate) use aborted::Aborted;
pub(crate) use allowance::{Allowance, INITIAL_LEN};
pub(crate) use answers::Answers;
pub use consume_error::{ConsumeError, TopicName};
pub(crate) use consume_error::{Problem, ResetCause};
pub(crate) use cursor::Cursor;
pub(crate) use fetch::{BY_ID, FETCH_PARTITION_LEN, Limits, Step};
pub(crate) use fetcher::{DEFAULT_WINDOW_LEN, Fetcher, Layout, REQUEST_LEN};
pub(crate) use heap_extras::HeapExtras;
pub(crate) use next_error::AssignedBy;
pub(crate) use progress::Position;
pub(crate) use selection::{Selection, signed};
pub(crate) use session::Session;
pub use streaming::BatchMode;
pub use unreadable::Unreadable;
