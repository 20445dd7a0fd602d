//! What happened in the schedules of one thread: counts of events, and on request a line for each.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;

/// How often each kind of event happened. It shows that the schedules reach what they are meant to test.
pub type Tally = BTreeMap<&'static str, u64>;

thread_local! {
    pub(crate) static NOW: Cell<u64> = const { Cell::new(0) };
    pub(crate) static TALLY: RefCell<Tally> = const { RefCell::new(Tally::new()) };
    pub(crate) static IS_ON: Cell<bool> = const { Cell::new(false) };
}

/// Prints this thread's events from here on. The test harness shows them if the test fails.
pub fn enable() {
    IS_ON.set(true);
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
