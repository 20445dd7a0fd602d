//! An allocator that aborts the process where nothing may allocate.
#![allow(unsafe_code, reason = "an allocator needs unsafe code")]

use std::alloc::{GlobalAlloc, Layout, System};
use std::cell::Cell;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};

struct Guard;

thread_local! {
    static ARMED: Cell<bool> = const { Cell::new(false) };
}

// SAFETY: calls the system's allocator, or aborts.
unsafe impl GlobalAlloc for Guard {
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        // A failed assertion allocates its message.
        if ARMED.get() && !std::thread::panicking() {
            ARMED.set(false);
            eprintln!("{} bytes were allocated where nothing may allocate", layout.size());
            std::process::abort();
        }
        // SAFETY: the caller promises the same.
        unsafe { System.alloc(layout) }
    }
    unsafe fn dealloc(&self, pointer: *mut u8, layout: Layout) {
        // SAFETY: the caller promises the same.
        unsafe { System.dealloc(pointer, layout) }
    }
}

#[global_allocator]
static GUARD: Guard = Guard;

/// Aborts the process if `run` allocates.
pub fn armed<T>(run: impl FnOnce() -> T) -> T {
    ARMED.set(true);
    let result = catch_unwind(AssertUnwindSafe(run));
    ARMED.set(false);
    result.unwrap_or_else(|panic| resume_unwind(panic))
}
