//! Reads and writes the fields of messages. No other code touches their bytes.

mod array;
mod buffer;
mod fixed;
mod pieces;
mod reader;
mod records_field;
mod short_structs;
mod string;
mod tagged;
mod uuid;
mod writer;

pub(crate) use crate::show::{DebugBytes, DebugFloat, debug_bounded};
pub(crate) use array::debug_list;
pub use array::{Array, ArrayIter, Element, Items};
#[cfg(feature = "alloc")]
pub use array::{ElementPlace, EncodeWith, WrittenElement};
pub(crate) use buffer::Buffer;
#[cfg(feature = "alloc")]
pub(crate) use buffer::append_with;
pub use fixed::Fixed;
pub use pieces::Pieces;
pub(crate) use reader::SMALL;
pub use reader::{Read, Reader};
pub use records_field::Records;
pub use short_structs::FlatLayout;
pub use string::Str;
pub use tagged::{TaggedField, TaggedFields, TaggedFieldsIter};
pub use uuid::{ParseUuidError, Uuid};
pub use writer::{Transcode, Write, Writer};
