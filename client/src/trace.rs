//! Log statements for the features `log` and `defmt`. Without them, no argument is evaluated.
//!
//! A format string has to work with both. Each argument needs `defmt::Format`, and also `Display` for `{}` or `Debug` for
//! `{:?}`.
//!
//! | level | for |
//! |---|---|
//! | `error` | lost records that no call can report |
//! | `warn` | whatever keeps records from moving, with the broker at fault |
//! | `info` | changes of the cluster, the group or the producer ID |
//! | `debug` | connections and retries |
//! | `trace` | each request |
//!
//! Never pass credentials or the contents of records. Pass text from a broker as a `Str` with `{:?}`, which escapes it.

#[cfg(feature = "std")]
pub(crate) mod deferred;

/// Like `log::log!`. On a producer's thread, the record is [deferred].
#[cfg(all(feature = "log", feature = "std"))]
macro_rules! write_log {
    ($level:expr, $($message:tt)+) => {
        if $level <= ::log::STATIC_MAX_LEVEL && $level <= ::log::max_level() {
            let origin = &$crate::trace::deferred::Origin { module: module_path!(), file: file!(), line: line!() };
            $crate::trace::deferred::write_or_defer($level, origin, format_args!($($message)+));
        }
    };
}

#[cfg(all(feature = "log", not(feature = "std")))]
macro_rules! write_log {
    ($($statement:tt)+) => { ::log::log!($($statement)+) };
}

macro_rules! emit {
    ($level:ident, $log_level:ident, $format:literal $(, $argument:expr)* $(,)?) => {{
        #[cfg(feature = "log")]
        write_log!(::log::Level::$log_level, $format $(, $argument)*);
        #[cfg(feature = "defmt")]
        ::defmt::$level!($format $(, $argument)*);
        #[cfg(not(any(feature = "log", feature = "defmt")))]
        if false {
            let _ = ($(&$argument,)*);
        }
    }};
}

#[cfg(feature = "std")]
macro_rules! error {
    ($($statement:tt)+) => { emit!(error, Error, $($statement)+) };
}

macro_rules! warn {
    ($($statement:tt)+) => { emit!(warn, Warn, $($statement)+) };
}

/// Logs an error that may repeat: as a warning if `$should_warn`, and otherwise at the level `debug`.
///
/// Without a logging feature, `$should_warn` is not evaluated.
macro_rules! warn_if {
    ($should_warn:expr, $($statement:tt)+) => {
        if $crate::trace::IS_LOGGING_ENABLED && $should_warn { warn!($($statement)+) } else { debug!($($statement)+) }
    };
}

macro_rules! info {
    ($($statement:tt)+) => { emit!(info, Info, $($statement)+) };
}

macro_rules! debug {
    ($($statement:tt)+) => { emit!(debug, Debug, $($statement)+) };
}

macro_rules! trace {
    ($($statement:tt)+) => { emit!(trace, Trace, $($statement)+) };
}

/// Whether log statements exist. Use it to skip work that only logging needs.
pub(crate) const IS_LOGGING_ENABLED: bool = cfg!(any(feature = "log", feature = "defmt"));

/// How long after a warning the same error is logged only at the level `debug`.
pub(crate) const WARNING_INTERVAL_MS: u64 = 60_000;
