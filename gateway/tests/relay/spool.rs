//! Listeners with a spool. `cluster`, `records` and `site` support the tests in the other modules.

mod apis;
mod check;
mod cluster;
mod codecs;
mod golden;
mod intake;
mod linger;
mod links;
#[cfg(target_os = "linux")]
mod memory;
mod operations;
mod records;
mod refusals;
mod reload;
mod replacing;
mod rotation;
mod sequences;
mod site;
mod uplink;
