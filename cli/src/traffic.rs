//! Turns captures and live connections into messages.

mod account;
mod advertised;
mod alert;
pub(crate) mod capture;
mod connection;
mod contents;
mod entries;
mod entry;
mod exchange;
mod failure;
pub(crate) mod interrupt;
mod judge;
mod lines;
mod masking;
mod observation;
mod options;
mod printer;
mod report;
mod search;
mod stream;
mod summary;
pub(crate) mod tap;
mod timing;
mod topics;

pub use connection::{Connection, Each, MAX_OF_ALL, MAX_OF_MESSAGE};
pub use entries::Conversation;
pub use entry::{ClientId, Context, Entry, What, Why};
pub use judge::MAX_LENGTH;
pub use observation::Peers;
pub use options::{Detail, Selection};
pub use printer::Traffic;
pub use report::{json, print};
pub(crate) use report::{json_masked, print_masked};
pub use stream::Dir;
pub use summary::{COLUMNS, Counts, Group, Row, Summary};
pub use timing::Timing;
