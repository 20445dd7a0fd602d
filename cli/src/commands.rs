//! The subcommands, each with its arguments. `install` implements `completions` and `man`.

pub(crate) mod apis;
pub(crate) mod coding;
pub(crate) mod conversation;
pub(crate) mod diff;
pub(crate) mod encode;
pub(crate) mod explain;
pub(crate) mod install;
pub(crate) mod json;
pub(crate) mod lines;
pub(crate) mod pcap;
pub(crate) mod records;
pub(crate) mod sample;
pub(crate) mod schema;
pub(crate) mod secrets;
pub(crate) mod site;
pub(crate) mod tap;
