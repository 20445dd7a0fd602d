//! Reads and writes the fields of messages.

#[cfg(feature = "alloc")]
mod append;
mod array;
mod array_iter;
mod buffer;
mod element;
mod encode_with;
mod fixed;
mod from_fn;
mod from_iter;
mod generator;
mod items;
mod numbers;
mod pieces;
mod reader;
mod records_field;
mod repeat_search;
mod search;
mod short_structs;
mod string;
mod tagged;
mod tagged_field;
mod uuid;
mod writer;

pub(crate) use crate::show::{DebugBytes, DebugFloat, debug_bounded};
#[cfg(feature = "alloc")]
pub(crate) use append::{Pass, append_encoded, append_message};
pub use array::Array;
pub use array_iter::ArrayIter;
pub(crate) use array_iter::debug_list;
pub(crate) use buffer::Buffer;
#[cfg(feature = "alloc")]
pub(crate) use buffer::append_with;
pub(crate) use element::ElementFns;
pub use element::{Element, Transcode};
pub use encode_with::{ElementPlace, EncodeWith, WrittenElement};
pub use fixed::Fixed;
pub use from_fn::{ArrayFromFn, ArrayWriter, array_from_fn};
pub use from_iter::{ArrayFromIter, array_from_iter};
pub(crate) use generator::{ElementSink, Generator};
pub use items::Items;
pub use pieces::Pieces;
pub(crate) use reader::SMALL;
pub use reader::{Read, Reader};
pub use records_field::Records;
pub use repeat_search::RepeatSearch;
pub use search::Search;
pub use short_structs::FlatLayout;
pub use string::Str;
pub use tagged::{TaggedFields, TaggedFieldsIter};
pub use tagged_field::TaggedField;
pub use uuid::{ParseUuidError, Uuid};
pub use writer::{Write, Writer};
