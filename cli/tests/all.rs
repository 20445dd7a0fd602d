//! All tests of the command, as one program: see `../../tests/all.rs`.
#![allow(clippy::std_instead_of_core, clippy::unwrap_used, clippy::indexing_slicing, reason = "these are tests")]

mod common;

mod advice;
mod bombs;
mod command;
mod conversation;
mod diff;
mod difficult_inputs;
mod encode;
mod encodings;
mod escapes;
mod folders;
mod html;
mod interface;
mod kafka;
mod limits;
mod lines;
mod outbox;
mod pastes;
mod pcap;
mod prefixes;
mod records;
mod secrets;
mod stored;
mod surroundings;
mod tap;
mod terminal;
mod trees;
mod vectors;
