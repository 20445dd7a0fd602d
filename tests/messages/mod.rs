//! Decoding, encoding and rewriting messages.

mod chunks;
mod clients;
mod entities;
mod headers;
mod padding;
mod error_codes;
mod facts;
mod inputs;
mod pieces;
mod rewrite;
mod storage;
mod texts;
mod vectors;
