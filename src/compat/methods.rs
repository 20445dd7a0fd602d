//! Methods, constants and fields under their names in release `701ee05`.

use crate::codec::Codec;
use crate::frame::FrameKind;
use crate::messages::Message;
use crate::messages::api_versions::ApiVersionsResponseView;
use crate::messages::header::{RequestHeaderView, RequestPreamble};
use crate::records::{BatchHeader, RecordBatch, TimestampType};
use crate::schema::{Field, FieldInfo, Names, Schema, StructInfo};
use crate::{ApiKey, Decode, DecodeError, FieldId, Visit, Visitor, WithLifetime};

#[doc(hidden)]
impl ApiVersionsResponseView<'_> {
    #[deprecated = "use `common_version`"]
    pub fn highest_common_version(&self, api_key: ApiKey) -> Option<i16> {
        self.common_version(api_key)
    }
}

#[doc(hidden)]
impl BatchHeader<'_> {
    #[deprecated = "use `codec`"]
    pub fn compression(&self) -> Codec {
        self.codec()
    }
}

#[doc(hidden)]
impl Codec {
    #[deprecated = "use `can_decompress`"]
    pub const fn is_available(self) -> bool {
        self.can_decompress()
    }
}

#[doc(hidden)]
impl Field {
    #[deprecated = "use `struct_id`"]
    pub fn holds(&self) -> Option<u8> {
        self.struct_id()
    }
}

#[doc(hidden)]
impl FrameKind {
    #[deprecated = "use `min_len`"]
    pub const fn least(self) -> usize {
        self.min_len()
    }
}

#[doc(hidden)]
impl Names {
    #[deprecated = "use `struct_info`"]
    pub fn node(&self, node: u8) -> Option<&'static StructInfo> {
        self.struct_info(node)
    }

    #[deprecated = "use `field_info`"]
    pub fn info(&self, id: FieldId) -> Option<&'static FieldInfo> {
        self.field_info(id)
    }
}

#[doc(hidden)]
impl RequestHeaderView<'_> {
    #[deprecated = "use `preamble`"]
    pub fn peek(bytes: &[u8]) -> Result<RequestPreamble, DecodeError> {
        Self::preamble(bytes)
    }
}

#[doc(hidden)]
impl Schema {
    #[deprecated = "use `struct_ids`"]
    pub fn nodes(&self) -> impl Iterator<Item = u8> + use<> {
        self.struct_ids()
    }
}

#[cfg(feature = "storage")]
#[doc(hidden)]
#[allow(non_upper_case_globals, reason = "they replace variants")]
impl crate::storage::Topic {
    #[deprecated = "use `ShareGroupState`"]
    pub const ShareState: Self = Self::ShareGroupState;
    #[deprecated = "use `RemoteLogMetadata`"]
    pub const RemoteLog: Self = Self::RemoteLogMetadata;
}

/// `Deref` finds `batch.size()`, but not the path `RecordBatch::size`. These are not deprecated, because they also take
/// the method calls.
macro_rules! of_header {
    ($($name:ident: $type:ty,)+) => { $(
        #[doc = concat!("See [`BatchHeader::", stringify!($name), "`].")]
        #[must_use]
        #[inline]
        pub fn $name(&self) -> $type {
            BatchHeader::$name(self)
        }
    )+ };
}

#[doc(hidden)]
impl RecordBatch<'_> {
    of_header! {
        attributes: i16, base_offset: i64, base_sequence: i32, base_timestamp: i64, batch_length: i32, crc: u32,
        delete_horizon: Option<i64>, is_control: bool, is_transactional: bool, last_offset: i64, last_offset_delta: i32,
        magic: i8, max_timestamp: i64, next_offset: i64, partition_leader_epoch: i32, producer_epoch: i16,
        producer_id: i64, records_count: Option<i32>, size: usize, start: usize, timestamp_type: TimestampType,
    }

    #[deprecated = "use `codec`"]
    #[inline]
    pub fn compression(&self) -> Codec {
        self.codec()
    }
}

/// Lets a program read `id.node`. A third field would break the struct literals of release `fc2d489`.
#[derive(zerocopy::FromBytes, zerocopy::Immutable, zerocopy::KnownLayout)]
#[repr(transparent)]
pub struct Node {
    #[deprecated = "use `struct_id`"]
    pub node: u8,
}

#[doc(hidden)]
impl core::ops::Deref for FieldId {
    type Target = Node;

    fn deref(&self) -> &Node {
        zerocopy::transmute_ref!(&self.struct_id)
    }
}

#[doc(hidden)]
impl Message {
    #[deprecated = "use `schema::Walk`, or `Visit::visit` on a view"]
    #[inline] // Only a program that calls it compiles all views.
    pub fn visit<'a>(self, bytes: &'a [u8], version: i16, visitor: &mut dyn Visitor) -> Result<&'a [u8], DecodeError> {
        type Rest<'a> = Result<&'a [u8], DecodeError>;
        type VisitView = for<'a> fn(&'a [u8], i16, &mut dyn Visitor) -> Rest<'a>;

        fn visit<'a, M: WithLifetime>(bytes: &'a [u8], version: i16, visitor: &mut dyn Visitor) -> Rest<'a> {
            let (view, rest) = M::View::decode_prefix(bytes, version)?;
            view.visit(version, visitor);
            Ok(rest)
        }
        macro_rules! table {
            ($($module:ident: $($view:ident),+;)+) => { &[$($(visit::<crate::messages::$module::$view<'static>>),+),+] };
        }
        let table: &[VisitView] = crate::__for_each_message!(table! {});
        let found = Message::all().zip(table).find(|(message, _)| *message == self);
        found.map_or(Ok(bytes), |(_, visit)| visit(bytes, version, visitor))
    }
}
