//! Moving bytes: TCP and TLS, buffers, the memory pool and splice.

pub mod buffer;
pub mod connection;
pub mod memory;
pub mod open_files;
pub mod pipe;
pub mod proxy;
pub mod sockets;
pub mod tls;
