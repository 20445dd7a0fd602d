//! A response that repeats the elements of a request, each with an error. It reads the request while it is encoded.

use crate::fields::{FieldName, field};
use kafka_view::ErrorCode;
use kafka_view::messages::Message;
use kafka_view::messages::alter_client_quotas::ResponseEntryData;
use kafka_view::messages::delete_records::DeleteRecordsPartitionResult;
use kafka_view::messages::describe_user_scram_credentials::{DescribeUserScramCredentialsResult, UserName};
use kafka_view::messages::fetch::{FetchPartition, PartitionData};
use kafka_view::messages::find_coordinator::Coordinator;
use kafka_view::messages::offset_fetch::OffsetFetchResponsePartition;
use kafka_view::schema::{DefaultValue, Entity, Event, Field, FieldInfo, FieldType, Tree, Value, Walk};
use std::cell::RefCell;

/// Keys that have one name in a response, and another in its request.
const RENAMED: [(FieldName, FieldName); 2] = [
    (field!(PartitionData.partition_index), field!(FetchPartition.partition)),
    (field!(DescribeUserScramCredentialsResult.user), field!(UserName.name)),
];

/// The only key that is an array.
const QUOTA_ENTITY: FieldName = field!(ResponseEntryData.entity);

/// Numbers that are -1 after an error. Their default, 0, would be a valid value.
const UNKNOWN: [FieldName; 5] = [
    field!(Coordinator.node_id),
    field!(Coordinator.port),
    field!(PartitionData.high_watermark),
    field!(DeleteRecordsPartitionResult.low_watermark),
    field!(OffsetFetchResponsePartition.committed_offset),
];

/// Makes a response of the request's parts, and holds only one element at each depth.
pub struct Mirror<'a> {
    pub request: Message,
    pub response: Message,
    pub version: i16,
    pub code: ErrorCode,
    pub reason: &'a str,
    /// Whether the entries get the error even if the response has a code of its own.
    pub repeats_code: bool,
    /// The request, and the elements in it that are being answered, outermost first.
    pub open: RefCell<Vec<Element<'a>>>,
}

/// A struct of the request, or a value in an array.
#[derive(Default)]
pub struct Element<'a> {
    /// The element itself, if it has no fields.
    key: Option<Value<'a>>,
    values: Vec<(&'static FieldInfo, Value<'a>)>,
    arrays: Vec<Array<'a>>,
}

/// An array of the request, with walks that stand before its first element and its next one.
struct Array<'a> {
    field: &'static Field,
    len: usize,
    first: Walk<'a>,
    next: Walk<'a>,
}

/// A part of the response. `depth` is the index of the open element that it answers, and `array` that of an array in it.
#[derive(Clone, Copy)]
enum Node<'m, 'a> {
    Value(Value<'a>),
    Struct { mirror: &'m Mirror<'a>, struct_id: u8, depth: usize },
    Array { mirror: &'m Mirror<'a>, struct_id: u8, depth: usize, array: usize, len: usize },
}

impl<'a> Mirror<'a> {
    /// The response to a valid request.
    pub fn answer(&self, mut request: Walk<'a>) -> impl Tree<'a> {
        self.open.replace(vec![self.read(&mut request)]);
        Node::Struct { mirror: self, struct_id: 0, depth: 0 }
    }

    /// Reads the next element, and notes where its arrays are.
    fn read(&self, walk: &mut Walk<'a>) -> Element<'a> {
        let (mut element, mut depth) = (Element::default(), 0);
        while let Some(Ok(step)) = walk.next() {
            let field = |id| self.request.schema().field(id).zip(self.request.names().field_info(id));
            match (step.event, depth, step.field.and_then(field)) {
                (Event::Value(value), 0, _) => element.key = Some(value),
                (Event::Value(value), 1, Some((_, info))) => element.values.push((info, value)),
                (Event::BeginArray { len }, 1, Some((field, _))) => {
                    element.arrays.push(Array { field, len: len as usize, first: walk.clone(), next: walk.clone() });
                }
                _ => {}
            }
            depth += i32::from(matches!(step.event, Event::BeginStruct { .. } | Event::BeginArray { .. }));
            depth -= i32::from(matches!(step.event, Event::EndStruct { .. } | Event::EndArray));
            if depth == 0 {
                break;
            }
        }
        element
    }

    /// A field of the response's struct that answers the element at this depth.
    fn field(&self, struct_id: u8, depth: usize, name: &str) -> Option<Node<'_, 'a>> {
        let fields = || self.fields(self.response, struct_id);
        let (field, info) = fields().find(|(_, info)| info.name == name)?;
        let open = self.open.borrow();
        let asked = open.get(depth)?;
        let needs_entries = !self.has_own_code(struct_id) || (self.repeats_code && depth == 0);
        let value = match (field.struct_id(), field.is_array(), asked.key) {
            (Some(inner), true, _) if (needs_entries && self.has_code(inner)) || QUOTA_ENTITY.is(info) => {
                let array = asked.arrays.iter().position(|array| self.answers(inner, array)).unwrap_or(0);
                let len = asked.arrays.get(array).map_or(0, |array| array.len);
                return Some(Node::Array { mirror: self, struct_id: inner, depth, array, len });
            }
            (Some(_), ..) | (_, true, _) => return None,
            _ if field.tag().is_some() => return None,
            _ if field.field_type() == FieldType::ErrorCode => Value::Int(self.code.0.into()),
            _ if field.entity() == Some(Entity::ErrorMessage) => Value::String(self.reason.into()),
            _ if info.default == DefaultValue::Int(-1) || UNKNOWN.iter().any(|name| name.is(info)) => Value::Int(-1),
            // Only entries have keys.
            _ if depth == 0 => return None,
            // An element without fields is the key of its answer, which is the first field that can hold it.
            (.., Some(key)) => (fields().find(|(field, _)| fits(key, field))?.1.name == name).then_some(key)?,
            _ => match asked.values.iter().find(|(asked, _)| repeats(info, asked))?.1 {
                Value::Null if !field.is_nullable_in(self.version) => return None,
                Value::Bytes(_) => return None,
                value => value,
            },
        };
        Some(Node::Value(value))
    }

    /// Whether a struct of the response has a field name or an entity in common with the array's elements.
    fn answers(&self, struct_id: u8, array: &Array<'_>) -> bool {
        self.fields(self.response, struct_id).any(|(field, info)| match array.field.struct_id() {
            Some(asked) => self.fields(self.request, asked).any(|(_, key)| key.name == info.name),
            None => field.entity().is_some() && field.entity() == array.field.entity(),
        })
    }

    pub fn has_own_code(&self, struct_id: u8) -> bool {
        self.fields(self.response, struct_id).any(|(field, _)| field.field_type() == FieldType::ErrorCode)
    }

    /// Whether a struct of the response, or one inside it, has an error code.
    fn has_code(&self, struct_id: u8) -> bool {
        let mut inner = self.fields(self.response, struct_id).filter_map(|(field, _)| field.struct_id());
        self.has_own_code(struct_id) || inner.any(|inner| self.has_code(inner))
    }

    /// The fields of a struct in this version.
    fn fields(&self, message: Message, struct_id: u8) -> impl Iterator<Item = (&'static Field, &'static FieldInfo)> {
        let infos = message.names().struct_info(struct_id).map_or(&[][..], |info| info.fields);
        message.schema().fields(struct_id).iter().zip(infos).filter(|(field, _)| field.is_in(self.version))
    }
}

/// Whether a field of the response repeats this one of the request.
fn repeats(answer: &FieldInfo, asked: &FieldInfo) -> bool {
    answer.name == asked.name || RENAMED.iter().any(|(new, old)| new.is(answer) && old.is(asked))
}

fn fits(key: Value<'_>, field: &Field) -> bool {
    match (key, field.field_type()) {
        _ if field.is_array() || field.entity() == Some(Entity::ErrorMessage) => false,
        (Value::String(_), FieldType::String)
        | (Value::Uuid(_), FieldType::Uuid)
        | (Value::Int(_), FieldType::Int32) => true,
        _ => false,
    }
}

impl<'a> Tree<'a> for Node<'_, 'a> {
    fn value(self) -> Option<Value<'a>> {
        if let Node::Value(value) = self { Some(value) } else { None }
    }

    fn elements(self) -> Option<usize> {
        if let Node::Array { len, .. } = self { Some(len) } else { None }
    }

    /// The encoder asks for the elements in order, and finishes each before the next.
    fn item(self, index: usize) -> Option<Self> {
        let Node::Array { mirror, struct_id, depth, array, .. } = self else { return None };
        let mut open = mirror.open.borrow_mut();
        open.truncate(depth + 1);
        let array = open.get_mut(depth)?.arrays.get_mut(array)?;
        if index == 0 {
            array.next = array.first.clone();
        }
        let element = mirror.read(&mut array.next);
        open.push(element);
        Some(Node::Struct { mirror, struct_id, depth: depth + 1 })
    }

    fn field(self, info: &'static FieldInfo) -> Option<Self> {
        let Node::Struct { mirror, struct_id, depth } = self else { return None };
        mirror.field(struct_id, depth, info.name)
    }
}
