//! Keeps a thread's log records back while it holds a lock that the application's calls need.
//!
//! The application may call the client while it holds a lock that its logger needs too, such as that of standard output. A thread
//! that called the logger under the client's lock would then deadlock with it.

use core::cell::{Cell, RefCell};
use std::boxed::Box;
use std::vec::Vec;

/// Passes one record to the logger.
type DeferredRecord = Box<dyn FnOnce()>;

std::thread_local! {
    static IS_DEFERRING: Cell<bool> = const { Cell::new(false) };
    static PENDING: RefCell<Vec<DeferredRecord>> = const { RefCell::new(Vec::new()) };
}

/// Where a log statement is.
#[cfg(feature = "log")]
pub(crate) struct Origin {
    pub module: &'static str,
    pub file: &'static str,
    pub line: u32,
}

/// Defers this thread's records from here on.
pub(crate) fn start() {
    IS_DEFERRING.set(true);
}

pub(crate) fn has_pending() -> bool {
    PENDING.with_borrow(|pending| !pending.is_empty())
}

/// Keeps `write` for the next `write_pending`.
pub(crate) fn defer(write: impl FnOnce() + 'static) {
    PENDING.with_borrow_mut(|pending| pending.push(Box::new(write)));
}

/// Passes this thread's deferred records to the logger, which may block.
pub(crate) fn write_pending() {
    while has_pending() {
        PENDING.take().into_iter().for_each(|write| write());
    }
}

#[cfg(feature = "log")]
pub(crate) fn write_or_defer(level: log::Level, origin: &'static Origin, message: core::fmt::Arguments<'_>) {
    if !IS_DEFERRING.get() {
        return write(level, origin, message);
    }
    let message = std::fmt::format(message);
    defer(move || write(level, origin, format_args!("{message}")));
}

#[cfg(feature = "log")]
fn write(level: log::Level, origin: &'static Origin, message: core::fmt::Arguments<'_>) {
    log::logger().log(
        &log::Record::builder()
            .args(message)
            .level(level)
            .target(origin.module)
            .module_path_static(Some(origin.module))
            .file_static(Some(origin.file))
            .line(Some(origin.line))
            .build(),
    );
}
