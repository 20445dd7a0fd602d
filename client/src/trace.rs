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

macro_rules! emit {
    ($level:ident, $format:literal $(, $argument:expr)* $(,)?) => {{
        #[cfg(feature = "log")]
        ::log::$level!($format $(, $argument)*);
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
    ($($statement:tt)+) => { emit!(error, $($statement)+) };
}

macro_rules! warn {
    ($($statement:tt)+) => { emit!(warn, $($statement)+) };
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
    ($($statement:tt)+) => { emit!(info, $($statement)+) };
}

macro_rules! debug {
    ($($statement:tt)+) => { emit!(debug, $($statement)+) };
}

macro_rules! trace {
    ($($statement:tt)+) => { emit!(trace, $($statement)+) };
}

/// Whether log statements exist. Use it to skip work that only logging needs.
pub(crate) const IS_LOGGING_ENABLED: bool = cfg!(any(feature = "log", feature = "defmt"));

/// How long after a warning the same error is logged only at the level `debug`.
pub(crate) const WARNING_INTERVAL_MS: u64 = 60_000;
