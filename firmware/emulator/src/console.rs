//! Input and output through the debugger.

use core::fmt::{Arguments, Write};
use core::str::FromStr;
use semihosting::{experimental::env, println, process};

/// Prints a line.
#[macro_export]
macro_rules! say {
    ($($arguments:tt)*) => { $crate::console::print(format_args!($($arguments)*)) };
}

/// Prints a line. What does not fit into 200 bytes is left out.
#[inline(never)]
pub fn print(line: Arguments<'_>) {
    let mut text = heapless::String::<200>::new();
    let _ = text.write_fmt(line);
    println!("{text}");
}

/// Parses an argument, counted from 1. If it is missing or invalid, this prints `usage` and exits.
#[inline(never)] // its buffer must not stay on the stack
pub fn argument<T: FromStr>(position: usize, usage: &str) -> T {
    let parse = || (&env::args::<1024>().ok()?).nth(position)?.ok()?.parse().ok();
    parse().unwrap_or_else(|| {
        say!("usage: {usage}");
        process::exit(1)
    })
}
