//! Decoding, encoding and rewriting messages.

mod answers;
mod appending;
mod chunks;
mod clients;
mod entities;
mod error_codes;
mod facts;
mod generated;
mod headers;
mod lengths;
mod losses;
mod models;
pub mod mutator;
mod new_leaders;
mod notes;
mod padding;
mod pieces;
mod repeats;
mod rewrite;
mod secrets;
mod storage;
mod streaming;
mod texts;
mod topic_ids;
mod vectors;
mod versions;
