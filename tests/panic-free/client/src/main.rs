//! Proves that the sans-IO clients neither panic nor allocate, whatever their state, settings and input.
//!
//! As in the library's proof, the panic handler calls an undefined function. The program also has no allocator, so it
//! does not link if any crate in it uses `alloc`. That includes the adapters.
//!
//! `tests/repo/proofs.rs` checks that it calls every public function outside the adapters. Every `async fn` panics if it is
//! polled after completion, so `build.rs` excuses that one panic for the outbox. `client/size/measure` checks that its
//! programs, which use the adapters, have no other one. The limits of the library's proof apply here too. It also leaves out
//! `base64`, which a stub replaces, the hashes' code for particular processors, and `Debug`, which reaches a
//! bounds check in `core` for every `str`.
#![no_std]
#![no_main]
#![cfg_attr(feature = "bad", allow(dead_code))]

mod connection;
mod consumers;
mod outbox;
mod producer;

use core::fmt::{self, Write};
use core::hint::black_box;
use kafka_view_client::{Action, Machine, NetworkError, Time};

#[unsafe(no_mangle)]
extern "C" fn main() -> i32 {
    // The panic that is most like the excused one, and beside it.
    #[cfg(feature = "bad")]
    black_box(outbox::finish(async { 1 / unknown::<u32>() }));
    #[cfg(not(feature = "bad"))]
    {
        connection::connection();
        connection::cluster();
        producer::producer();
        outbox::outbox();
        outbox::appender();
        outbox::contents();
        consumers::partitions();
        consumers::group();
        consumers::share();
    }
    0
}

#[panic_handler]
fn panic(info: &core::panic::PanicInfo<'_>) -> ! {
    unsafe extern "C" {
        safe fn a_panic_is_reachable() -> !;
    }
    // Without their messages, the excused panic and that for a division by zero would be merged into one function.
    black_box(info);
    a_panic_is_reachable()
}

/// The precompiled `core` of a host refers to this.
#[unsafe(no_mangle)]
extern "C" fn rust_eh_personality() {}

/// Any value, as far as the compiler knows.
fn unknown<T: Default>() -> T {
    black_box(T::default())
}

fn now() -> Time {
    Time::new(unknown(), unknown())
}

struct Sink;

impl Write for Sink {
    fn write_str(&mut self, text: &str) -> fmt::Result {
        black_box(text);
        black_box(Ok(()))
    }
}

fn display(value: impl fmt::Display) {
    let _ = write!(Sink, "{}", black_box(value));
}

/// Drives a client in any state.
fn drive<'m>(machine: &mut impl Machine<'m>) {
    black_box(black_box(&mut *machine).advance(now()));
    let Some(mut socket) = black_box(machine).socket(unknown()) else { return };
    if let Some(Action::Connect(address)) = socket.action() {
        display(address);
    }
    black_box(socket.deadline_ms());
    socket.output().for_each(|piece| _ = black_box(piece));
    black_box(socket.input());
    black_box(&mut socket).connected();
    black_box(&mut socket).written(unknown());
    black_box(&mut socket).received(unknown());
    black_box(&mut socket).failed(black_box(NetworkError::Other));
    black_box(&mut socket).closed();
}
