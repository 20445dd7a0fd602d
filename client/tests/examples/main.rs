//! The examples that need no real broker. `examples/try` runs the others.

mod async_fetch;
mod metadata;
mod produce;
