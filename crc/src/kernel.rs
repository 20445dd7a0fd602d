//! Selects the code for the target's architecture.

#[cfg(target_arch = "aarch64")]
mod aarch64;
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
