//! Writes the log and the errors of a client to the standard error, which the driver keeps.

use std::fmt::Display;

pub fn init() -> Result<(), String> {
    log::set_max_level(log::LevelFilter::Debug);
    log::set_logger(&Logger).map_err(|error| error.to_string())
}

/// A client stays usable after an error.
pub fn or_log<T>(result: Result<T, impl Display>) -> Option<T> {
    result.inspect_err(|error| log::error!("{error}")).ok()
}

struct Logger;

impl log::Log for Logger {
    fn enabled(&self, _: &log::Metadata<'_>) -> bool {
        true
    }

    fn log(&self, record: &log::Record<'_>) {
        eprintln!("{} {}", record.level(), record.args());
    }

    fn flush(&self) {}
}
