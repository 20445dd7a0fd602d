//! Reads the TCP connections in a capture file.

pub(crate) mod flows;
pub(crate) mod packets;
pub(crate) mod segment;
