//! Record batches, records and codecs.

pub mod batches;
mod builder;
mod compress;
mod compression;
mod editing;
mod share;
