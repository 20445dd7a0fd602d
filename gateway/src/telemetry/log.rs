//! The log. Events pass a filter for repeats and wait in a bounded queue, and a thread of its own writes them to stderr.

mod queue;
mod repeats;

use super::escape;
use queue::Queue;
use repeats::Repeats;
use std::backtrace::{Backtrace, BacktraceStatus};
use std::io::{self, IsTerminal, Write};
use std::panic::PanicHookInfo;
use std::time::{Duration, Instant};
use tracing::{Level, error};
use tracing_subscriber::fmt::format;
use tracing_subscriber::prelude::*;

/// The time between summaries of repeated warnings.
const SUMMARY_INTERVAL: Duration = Duration::from_secs(30);

/// How long a process that exits waits for the reader of its log.
const FLUSH_TIMEOUT: Duration = Duration::from_secs(3);

/// Keeps the newest lines while nothing reads standard error, so that logging never blocks traffic.
static QUEUE: Queue = Queue::new(256 << 10);
static REPEATS: Repeats = Repeats::new();

/// Flushes the log when it is dropped.
#[must_use]
pub struct Guard(());

impl Drop for Guard {
    fn drop(&mut self) {
        flush();
    }
}

/// Logs events of this level and above. With `DEBUG` and `TRACE`, every repeat is logged.
pub fn start(level: Level) -> io::Result<Guard> {
    std::thread::Builder::new().name("log".into()).spawn(write_lines)?;
    tracing_subscriber::fmt()
        .with_max_level(level)
        .with_target(false)
        .with_ansi(io::stderr().is_terminal())
        .with_writer(|| &QUEUE)
        .fmt_fields(format::debug_fn(|to, field, value| escape::write_field(to, field.name(), value)).delimited(" "))
        // These would go straight to stderr, which may block.
        .log_internal_errors(false)
        .finish()
        .with((level < Level::DEBUG).then_some(&REPEATS))
        .init();
    std::panic::set_hook(Box::new(log_panic));
    Ok(Guard(()))
}

/// Waits until everything is written, or the reader has had its time.
fn flush() {
    REPEATS.summarize();
    report_drops();
    QUEUE.wait_until_written(FLUSH_TIMEOUT);
}

fn write_lines() {
    let mut next_summary = Instant::now() + SUMMARY_INTERVAL;
    loop {
        let patience = next_summary.saturating_duration_since(Instant::now());
        QUEUE.write_next(patience, |line| {
            io::stderr().write_all(line)?;
            // The reader has caught up.
            if QUEUE.is_empty() {
                report_drops();
            }
            Ok(())
        });
        if patience.is_zero() {
            REPEATS.summarize();
            report_drops();
            next_summary = Instant::now() + SUMMARY_INTERVAL;
        }
    }
}

/// Reports the total, because a report can be dropped too.
fn report_drops() {
    if let Some(total) = QUEUE.changed_drop_count() {
        error!(total, "log lines were dropped, because standard error did not take them");
    }
}

fn log_panic(panic: &PanicHookInfo<'_>) {
    error!("{panic}");
    let backtrace = Backtrace::capture();
    if backtrace.status() == BacktraceStatus::Captured {
        backtrace.to_string().lines().for_each(|line| error!("{line}"));
    }
    // The process may abort next.
    QUEUE.wait_until_written(FLUSH_TIMEOUT);
}
