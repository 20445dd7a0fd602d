//! The naive models of the targets `share_fetch`, `offset_fetch` and `relay`, and the helpers that they run.
//!
//! An input of `share_fetch` or `offset_fetch` is a list of choices, from which the target writes a request or a response. Some inputs
//! then damage the body, for example in a length field. A batch has a correct checksum unless the input chooses to corrupt it,
//! so malformed records reach the parser.
//!
//! The model has its own parsers, but uses the library's decompressor. Every reader has to report the model's values, or the model's
//! error and its offset. The readers of acquired records may deliver only intact, acquired records, and every acquired offset has to
//! get an acknowledgement. That also holds if the member stops early or has too little memory.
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
