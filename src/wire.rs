//! Reads and writes the fields of messages. No other code touches their bytes.

/// Inlines a function on hosts, and never on microcontrollers, where flash is scarce.
///
/// On hosts, reading and writing are fastest when a whole message is one piece of code with the position in a register.
macro_rules! inline_on_hosts {
    ($($function:tt)*) => {
        #[cfg_attr(not(kafka_view_small), inline)]
        #[cfg_attr(kafka_view_small, inline(never))]
        $($function)*
    };
}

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
