//! The subcommands, each with its arguments. `install` implements `completions` and `man`.

pub mod apis;
pub(crate) mod coding;
pub mod conversation;
pub mod diff;
pub mod encode;
pub mod explain;
pub(crate) mod install;
pub mod json;
pub mod lines;
pub mod pcap;
pub mod records;
pub mod sample;
pub mod schema;
pub(crate) mod shared;
pub(crate) mod site;
pub mod tap;
