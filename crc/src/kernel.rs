//! Selects the code for the target's architecture.

#[cfg(target_arch = "aarch64")]
mod aarch64;
#[cfg(target_arch = "x86_64")]
mod blocks;
mod lanes;
mod polynomial;
#[cfg(test)]
mod tests;
#[cfg(target_arch = "x86_64")]
mod x86_64;

#[cfg(target_arch = "aarch64")]
pub(crate) use aarch64::update;
#[cfg(target_arch = "x86_64")]
pub(crate) use x86_64::update;

/// Repeats the body for each index below a constant of at most eight. Builds for size do not unroll loops.
macro_rules! unrolled {
    (for $index:ident in 0..$end:expr => $body:block) => {
        const { assert!($end <= 8) };
        unrolled!($index, $end, $body, 0 1 2 3 4 5 6 7);
    };
    ($index:ident, $end:expr, $body:block, $($value:literal)*) => {$(
        let $index: usize = $value;
        if $index < $end $body
    )*};
}
use unrolled;
