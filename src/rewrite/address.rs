//! Pairs the host and the port of a broker.
//!
//! They are adjacent fields in every message, but UpdateMetadata has the port first. A test checks all messages.

use crate::Str;
use crate::error::FieldId;
use crate::schema::{FieldType, Value};
use core::ops::Range;

/// The address of a broker or controller, from [`Field::address`](super::Field::address).
#[derive(Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub struct Address<'a> {
    /// The node ID. `None` if it is negative or belongs to another struct, as in DescribeQuorum.
    pub broker_id: Option<i32>,
    /// The host name or IP address, which is never empty.
    pub host: Str<'a>,
    /// The port, or 0 if the message has a number that is not a valid port.
    pub port: u16,
}

impl<'a> Address<'a> {
    /// Combines a host and a port, in either order.
    pub(super) fn new(broker_id: Option<i32>, values: [Value<'a>; 2]) -> Option<Self> {
        let ([Value::String(host), Value::Int(port)] | [Value::Int(port), Value::String(host)]) = values else {
            return None;
        };
        let (broker_id, port) = (broker_id.filter(|id| *id >= 0), u16::try_from(port).unwrap_or(0));
        (!host.is_empty()).then_some(Address { broker_id, host, port })
    }
}

show!(Address<'_>, |address| { broker_id, host, port });

/// The first field of an address, kept until the second one is edited.
pub(super) struct FirstHalf<'a> {
    pub(super) value: Value<'a>,
    pub(super) field: FieldId,
    pub(super) field_type: FieldType,
    /// Its position in the original, and its place in the copy.
    pub(super) at: Range<usize>,
    pub(super) place: usize,
}

impl FirstHalf<'_> {
    /// Whether the field that starts at position `start` completes this address.
    pub(super) fn precedes(&self, field: FieldId, start: usize) -> bool {
        self.at.end == start && self.field.struct_id == field.struct_id && self.field.field < field.field
    }
}
