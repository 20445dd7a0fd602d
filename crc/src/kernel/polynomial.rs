//! Arithmetic modulo the Castagnoli polynomial, for constants that are computed at compile time.
//!
//! A CRC's register is a polynomial whose highest bit is the coefficient of x^0. Feeding it n zero bits multiplies it by
//! x^n, which is called a *shift* here. Parts of the input can therefore be processed independently: shift each part's
//! register past the bits that follow the part, and XOR the results.

/// The polynomial without its term x^32.
const CASTAGNOLI: u32 = 0x82f6_3b78;
const ONE: u32 = 1 << 31;

/// Returns x^`exponent`.
pub(super) const fn power_of_x(mut exponent: usize) -> u32 {
    let mut power = ONE;
    while exponent > 0 {
        power = times_x(power);
        exponent -= 1;
    }
    power
}

pub(super) const fn multiply(mut a: u32, mut b: u32) -> u32 {
    let mut product = 0;
    while a != 0 {
        if a & ONE != 0 {
            product ^= b;
        }
        a <<= 1;
        b = times_x(b);
    }
    product
}

const fn times_x(value: u32) -> u32 {
    (value >> 1) ^ ((value & 1) * CASTAGNOLI)
}
