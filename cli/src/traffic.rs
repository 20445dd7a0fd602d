//! Turns captures and live connections into messages.

mod account;
mod advertised;
mod alert;
pub(crate) mod capture;
mod connection;
mod contents;
mod entries;
mod entry;
mod entry_json;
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

pub use connection::Connection;
pub use entries::Conversation;
pub use entry::{Entry, What};
pub use observation::Peers;
pub(crate) use options::{Detail, Selection};
pub use printer::Traffic;
pub(crate) use report::{json, print};
pub use stream::Dir;
pub(crate) use timing::Timing;
