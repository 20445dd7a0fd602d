//! Frames, requests in flight, and the adapters for sockets.

mod async_relay;
mod conversations;
mod frames;
mod io;
