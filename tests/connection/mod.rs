//! Frames, requests in flight, the adapters for sockets, and the relay.

mod conversations;
mod frames;
mod io;
mod relay;
