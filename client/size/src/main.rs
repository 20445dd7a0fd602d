//! Programs for `measure`. They are linked, and never run. Settings and I/O are unknown to the compiler.
#![no_std]
#![no_main]
#![allow(dead_code, reason = "the features select what is used")]

/// Moves a value to static memory, where it counts as RAM and not as stack.
macro_rules! place {
    ($type:ty, $value:expr) => {{
        static mut PLACE: core::mem::MaybeUninit<$type> = core::mem::MaybeUninit::uninit();
        let place = &raw mut PLACE;
        // SAFETY: each use of the macro has its own static, and is reached once.
        unsafe { &mut *place }.write($value)
    }};
}

mod consumer;
mod group;
mod outbox;
mod platform;
mod producer;
mod share;

#[unsafe(no_mangle)]
extern "C" fn main() {
    #[cfg(feature = "producer")]
    producer::main();
    #[cfg(feature = "outbox")]
    outbox::main();
    #[cfg(feature = "consumer")]
    consumer::main();
    #[cfg(feature = "group")]
    group::main();
    #[cfg(feature = "share")]
    share::main();
}

#[panic_handler]
fn panic(_: &core::panic::PanicInfo<'_>) -> ! {
    loop {}
}
