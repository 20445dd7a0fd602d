//! Record batches, records and codecs.

pub mod batches;
mod builder;
mod checksums;
mod compress;
mod compression;
pub mod delivery;
mod editing;
mod exact_fit;
mod out_of_memory;
pub mod share;
mod zstd_blocks;
