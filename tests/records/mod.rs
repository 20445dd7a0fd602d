//! Record batches, records and codecs.

pub mod batches;
mod builder;
mod compress;
mod compression;
pub mod delivery;
mod editing;
pub mod share;
mod zstd_blocks;
