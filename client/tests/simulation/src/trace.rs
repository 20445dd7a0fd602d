//! What happened in the schedules of one thread: counts of events, and on request a line for each, with the
//! client's own log.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;

/// How often each kind of event happened. It shows that the schedules reach what they are meant to test.
pub type Tally = BTreeMap<&'static str, u64>;

thread_local! {
    pub(crate) static NOW: Cell<u64> = const { Cell::new(0) };
    pub(crate) static TALLY: RefCell<Tally> = const { RefCell::new(Tally::new()) };
    pub(crate) static IS_ON: Cell<bool> = const { Cell::new(false) };
    static CLIENT_LOG: RefCell<Vec<(log::Level, String)>> = const { RefCell::new(Vec::new()) };
}

/// Prints this thread's events from here on. The test harness shows them if the test fails.
pub fn enable() {
    IS_ON.set(true);
    let _ = log::set_logger(&ClientLog); // another thread may have set it
    log::set_max_level(log::LevelFilter::Trace);
}

/// Enables the trace if `KAFKA_VIEW_TRACE` is set. Formatting it takes too long to do so in every run of the tests.
pub fn enable_on_request() {
    if std::env::var_os("KAFKA_VIEW_TRACE").is_some() {
        enable();
    }
}

/// Takes the lines up to `level` that the client has logged on this thread since the trace was enabled.
pub fn take_client_log(level: log::Level) -> Vec<String> {
    CLIENT_LOG.take().into_iter().filter(|line| line.0 <= level).map(|line| line.1).collect()
}

/// Prints a line with the simulated time, if the trace is enabled.
macro_rules! trace {
    ($($format:tt)+) => {
        if $crate::trace::IS_ON.get() {
            println!("{:>9} {}", $crate::trace::NOW.get(), format_args!($($format)+));
        }
    };
}

/// Counts and traces an event.
macro_rules! event {
    ($kind:expr, $($format:tt)+) => {{
        $crate::trace::TALLY.with_borrow_mut(|tally| *tally.entry($kind).or_default() += 1);
        trace!("{}: {}", $kind, format_args!($($format)+));
    }};
}

struct ClientLog;

impl log::Log for ClientLog {
    fn enabled(&self, metadata: &log::Metadata<'_>) -> bool {
        IS_ON.get() && metadata.target().starts_with("kafka_view_client")
    }

    fn log(&self, record: &log::Record<'_>) {
        if self.enabled(record.metadata()) {
            trace!("client {}: {}", record.level(), record.args());
            CLIENT_LOG.with_borrow_mut(|log| log.push((record.level(), record.args().to_string())));
        }
    }

    fn flush(&self) {}
}
