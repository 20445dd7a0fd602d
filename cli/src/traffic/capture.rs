//! Reads the TCP connections in a capture.
//!
//! Files become packets (`compressed`, `pipe`, `file`, `packets`), packets become TCP segments (`tunnel`, `fragments`,
//! `segment`), and segments become the streams of connections (`nat`, `flows`, `reassembly`, `flow`).

mod census;
mod compressed;
mod file;
mod flow;
mod flows;
mod fragments;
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
