//! Static memory, entropy, and the end of a program.

use crate::{clock, say, stack};
use core::fmt::Display;
use semihosting::{experimental::random, process};

/// Moves a value into a static, so that the linker accounts for it. Each use must run only once.
#[macro_export]
macro_rules! place {
    ($type:ty = $value:expr) => {
        cortex_m::singleton!(: $type = $value).expect("placed once")
    };
    ([u8; $len:expr]) => {
        $crate::place!([u8; $len] = [0; $len])
    };
}

/// Takes random bytes from the computer that runs QEMU. A real device needs a hardware generator, which this board lacks.
pub fn fill_random(bytes: &mut [u8]) {
    assert!(random::fill_bytes(bytes).is_ok(), "the debugger supplies no entropy");
}

/// The seed of a client.
pub fn entropy() -> [u8; 32] {
    let mut seed = [0; 32];
    fill_random(&mut seed);
    seed
}

/// Prints the error and the peak stack use, and stops QEMU.
pub fn exit(result: Result<(), impl Display>) -> ! {
    if let Err(error) = &result {
        say!("gives up: {error}");
    }
    let (size, used) = stack::sizes();
    say!("stack: {used} of {size} bytes, {} ms", clock::uptime_ms());
    assert!(used < size, "the stack has overflowed into the statics");
    process::exit(i32::from(result.is_err()))
}
