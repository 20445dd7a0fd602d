//! Reads and writes numbers, booleans and UUIDs.

use super::{Fixed, Read, Reader, Search, Transcode, Uuid, Write, Writer};
use crate::{api_key::ApiKey, error_code::ErrorCode};
use zerocopy::big_endian::{F64, I16, I32, I64, U16, U32};

/// Each type, its form on the wire, and how one becomes the other. Last comes the search that finds it, if any.
macro_rules! fixed {
    ($($t:ty: $wire:ty, $w:ident => $from_wire:expr, $v:ident => $to_wire:expr $(, $search:path)?;)*) => { $(
        impl Fixed for $t {
            type Wire = $wire;
            #[inline]
            fn from_wire($w: $wire) -> Self { $from_wire }
            #[inline]
            fn to_wire(self) -> $wire { let $v = self; $to_wire }
        }
        impl<'a> Read<'a> for $t {
            const WIDTH: usize = size_of::<$wire>();
            #[inline]
            fn read(r: &mut Reader<'a>) -> Self { r.fixed() }
        }
        impl Write for $t {
            #[inline]
            fn write(&self, w: &mut Writer<'_>) { w.fixed(self.to_wire()); }
            #[inline]
            fn write_all(values: &[Self], w: &mut Writer<'_>) { w.fixed_all(values); }
            $( #[inline]
               fn is_found_by(&self, search: Search<'_>) -> bool { matches!(search, $search(wanted) if wanted == *self) } )?
        }
        impl Transcode for $t {
            type View<'a> = $t;
            type Value<'a> = $t;
        }
    )* };
}

fixed! {
    i8: i8, wire => wire, value => value, Search::Int8;
    bool: u8, wire => wire != 0, value => value.into(); // Kafka, too, reads any other byte as true
    i16: I16, wire => wire.get(), value => value.into();
    u16: U16, wire => wire.get(), value => value.into();
    i32: I32, wire => wire.get(), value => value.into();
    u32: U32, wire => wire.get(), value => value.into();
    i64: I64, wire => wire.get(), value => value.into();
    f64: F64, wire => wire.get(), value => value.into();
    Uuid: [u8; 16], wire => Uuid(wire), value => value.0;
    ApiKey: I16, wire => ApiKey(wire.get()), value => value.0.into();
    ErrorCode: I16, wire => ErrorCode(wire.get()), value => value.0.into();
}
