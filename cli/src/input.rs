//! Turns files and pasted text into bytes.

mod files;
pub(crate) mod json;
mod tree;

pub(crate) use files::{cannot_read, check_standard_input, name, open, progress_bar, read, read_bytes};
