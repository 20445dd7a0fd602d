//! The naive models of the targets `share_fetch`, `offset_fetch` and `relay`, and the helpers that they run.
//!
//! Cargo sets the optimization level per package. This one is optimized, and the package with all messages is not.
//! The library's tests run the models too, so this package must not depend on libFuzzer, which needs a C++ compiler.

mod body;
mod body_reader;
mod body_writer;
mod buffers;
mod choices;
mod input;
mod iterators;
mod messages;
pub mod offset_fetch;
pub mod relay;
pub mod share_fetch;

pub use body::Body;
pub use body_reader::BodyReader;
pub use body_writer::{BodyWriter, push_varint};
pub use buffers::with_buffers;
pub use choices::mutate_choices;
pub use input::Input;
pub use iterators::assert_yields;
pub use messages::{decode_checked, encode_checked};
