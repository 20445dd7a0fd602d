//! Turns captures and live connections into messages.

pub(crate) mod capture;
mod connection;
mod contents;
mod entries;
mod entry;
mod exchange;
mod options;
mod printer;
mod report;
mod stream;
mod summary;
pub(crate) mod tap;
mod timing;
mod topics;

pub use connection::{Connection, Each, MAX_LENGTH, MAX_OF_ALL, MAX_OF_MESSAGE};
pub use entries::Conversation;
pub use entry::{ClientId, Context, Entry, What, Why};
pub use options::{Detail, Selection};
pub use printer::{Peers, Traffic};
pub use report::{json, print};
pub use stream::Dir;
pub use summary::{COLUMNS, Counts, Group, Row, Summary};
pub use timing::Timing;
