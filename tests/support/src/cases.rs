//! How many cases slow tests take.

/// Whether tests take all cases, as in `.ci/full tests`.
pub fn is_thorough() -> bool {
    std::env::var_os("KAFKA_VIEW_THOROUGH").is_some_and(|value| !value.is_empty())
}

/// For a slow test, which takes one case in `number` unless it is thorough.
pub fn one_of<N: From<u8>>(number: N) -> N {
    if is_thorough() { 1.into() } else { number }
}
