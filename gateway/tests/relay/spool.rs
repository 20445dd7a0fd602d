//! Listeners with a spool. `cluster`, `records` and `site` support the tests in the other modules.

mod apis;
mod check;
mod cluster;
mod golden;
mod intake;
mod operations;
mod records;
mod refusals;
mod reload;
mod sequences;
mod site;
mod uplink;
