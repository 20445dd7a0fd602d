//! The client against the model cluster, and against real brokers.

mod adapters;
mod broker;
mod cases;
mod images;
mod kafka;
mod ordinary;
mod schedules;
mod throttled;
