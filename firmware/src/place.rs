//! Static memory.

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
