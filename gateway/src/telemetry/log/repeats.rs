//! Counts repeated warnings instead of logging them. Clients retry many times a second during an outage.

use crate::sync::lock;
use crate::telemetry::escape::write_field;
use std::collections::BTreeMap;
use std::fmt::Debug;
use std::sync::Mutex;
use tracing::field::Field;
use tracing::{Event, Level, Subscriber, warn};
use tracing_subscriber::layer::{Context, Layer};

/// The fields that make up a cause. Others, such as the client's port, differ every time.
const CAUSE: [&str; 3] = ["message", "listener", "node"];

/// How often a cause is logged before it is only counted.
const BURST: u32 = 5;

/// Maximum number of causes that are told apart.
const MAX_CAUSES: usize = 128;
const OTHER_CAUSES: &str = "warnings with further causes, which --log debug shows";

pub struct Repeats(Mutex<BTreeMap<String, Count>>);

#[derive(Default)]
struct Count {
    logged: u32,
    suppressed: u64,
}

impl Repeats {
    pub const fn new() -> Self {
        Repeats(Mutex::new(BTreeMap::new()))
    }

    /// Logs how often each cause was suppressed since the last summary.
    pub fn summarize(&self) {
        for (cause, repeats) in self.take_counts() {
            warn!(repeats, "{cause}");
        }
    }

    /// Counts a warning, and returns whether to log it.
    fn admit(&self, cause: String) -> bool {
        let mut causes = lock(&self.0);
        let has_room = causes.len() < MAX_CAUSES || causes.contains_key(&cause);
        let count = causes.entry(if has_room { cause } else { OTHER_CAUSES.into() }).or_default();
        let is_logged = count.logged < BURST;
        count.logged += u32::from(is_logged);
        count.suppressed += u64::from(!is_logged);
        is_logged
    }

    /// Also forgets the causes that have stopped, so that their return is logged at once.
    fn take_counts(&self) -> Vec<(String, u64)> {
        let mut causes = lock(&self.0);
        causes.retain(|_, count| count.suppressed > 0);
        causes.iter_mut().map(|(cause, count)| (cause.clone(), std::mem::take(&mut count.suppressed))).collect()
    }
}

impl<S: Subscriber> Layer<S> for &'static Repeats {
    fn event_enabled(&self, event: &Event<'_>, _: Context<'_, S>) -> bool {
        let is_summary = || event.metadata().target() == module_path!();
        *event.metadata().level() != Level::WARN || is_summary() || self.admit(cause(event))
    }
}

fn cause(event: &Event<'_>) -> String {
    let mut cause = String::new();
    event.record(&mut |field: &Field, value: &dyn Debug| {
        if CAUSE.contains(&field.name()) && write_field(&mut cause, field.name(), value).is_ok() {
            cause.push(' ');
        }
    });
    cause.trim_end().into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_cause_is_counted_until_it_stops() {
        let repeats = Repeats::new();
        let logged = |cause: &str, times| (0..times).filter(|_| repeats.admit(cause.into())).count();
        assert_eq!((logged("down", 100), logged("another", 1)), (5, 1));
        assert_eq!(repeats.take_counts(), [("down".into(), 95)]);
        assert_eq!(logged("down", 7), 0);
        assert_eq!(repeats.take_counts(), [("down".into(), 7)]);
        assert_eq!(repeats.take_counts(), []);
        assert_eq!(logged("down", 1), 1);
    }

    #[test]
    fn ever_new_causes_fill_neither_memory_nor_the_log() {
        let repeats = Repeats::new();
        let logged = (0..1000).filter(|number| repeats.admit(number.to_string())).count();
        assert_eq!((logged, lock(&repeats.0).len()), (MAX_CAUSES + 5, MAX_CAUSES + 1));
        assert_eq!(repeats.take_counts(), [(OTHER_CAUSES.into(), 1000 - logged as u64)]);
    }
}
