//! Reads the TCP connections in a capture.
//!
//! Files become packets (`pipe`, `file`, `packets`), packets become TCP segments (`tunnel`, `fragments`,
//! `segment`, `export`), and segments become the streams of connections (`nat`, `flows`, `reassembly`, `flow`) or
//! failures to connect (`attempts`, `handshake`).

mod attempts;
mod census;
mod export;
mod file;
mod flow;
mod flows;
mod fragments;
mod handshake;
mod nat;
mod packets;
mod pipe;
mod reassembly;
mod segment;
mod tunnel;

pub(crate) use census::Census;
pub(crate) use file::Next;
pub(crate) use flows::Flows;
pub(crate) use packets::Packets;
