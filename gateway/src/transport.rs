//! Moving bytes: TCP and TLS, buffers, the memory pool and splice.

mod block;
pub mod buffer;
pub mod connection;
pub mod frame;
pub mod memory;
pub mod open_files;
pub mod pipe;
pub mod proxy;
pub mod sockets;
mod spare;
pub mod tls;
pub mod writer;
