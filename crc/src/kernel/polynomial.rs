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
    let mut square = times_x(ONE);
    while exponent > 0 {
        if exponent % 2 == 1 {
            power = multiply(power, square);
        }
        square = multiply(square, square);
        exponent /= 2;
    }
    power
}

/// Returns `value` / x^`exponent`.
#[cfg(target_arch = "x86_64")]
pub(super) const fn divide_by_power_of_x(mut value: u32, mut exponent: usize) -> u32 {
    while exponent > 0 {
        // Adding the polynomial clears the term x^0, which makes the value a multiple of x.
        value = if value & ONE == 0 { value << 1 } else { ((value ^ CASTAGNOLI) << 1) | 1 };
        exponent -= 1;
    }
    value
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
