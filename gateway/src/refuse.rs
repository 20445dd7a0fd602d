//! Answers a request with an error: a Produce request while it passes, and one to any other API as a whole.

use crate::failure::Failure;
use kafka_view::events::{ChunkedEvents, Next};
use kafka_view::messages::Message;
use kafka_view::messages::header::{RequestHeaderView, ResponseHeader};
use kafka_view::messages::produce::*;
use kafka_view::schema::{Entity, Event, Field, FieldType, MessageKind, Tree, Value, Walk};
use kafka_view::schema::{FieldInfo, Names, Schema};
use kafka_view::{DecodeError, Encode, EncodeError, ErrorCode, FieldId, Uuid, Window, frame};

/// The smallest response that refuses a request.
///
/// If the API has one error code for the whole request, that is all. Otherwise, the response has an error for each thing that was
/// asked for: it repeats the arrays of the request.
pub struct Refusal<'a> {
    correlation_id: i32,
    header_version: i16,
    asked: Message,
    answered: Message,
    body: &'a [u8],
    mirror: Mirror<'a>,
}

impl<'a> Refusal<'a> {
    /// `reason` is for the users who see the error.
    pub fn new(request: &'a [u8], code: ErrorCode, reason: &'a str) -> Result<Self, Failure> {
        let (header, body) = RequestHeaderView::split(request)?;
        let (api_key, version) = (header.request_api_key, header.request_api_version);
        let unknown = || Failure::Protocol(format!("the gateway does not know {api_key} version {version}"));
        let message = |kind| Message::of(api_key, kind).ok_or_else(unknown);
        let (asked, answered) = (message(MessageKind::Request)?, message(MessageKind::Response)?);
        let header_version = api_key.response_header_version(version).ok_or_else(unknown)?;
        let mirror = Mirror { schema: answered.schema(), names: answered.names(), version, code, reason };
        Ok(Refusal { correlation_id: header.correlation_id, header_version, asked, answered, body, mirror })
    }

    /// An estimate of the memory that `response` takes.
    pub fn memory(&self) -> Result<usize, Failure> {
        let (max_depth, mut depth, mut parts, mut elements) = (self.max_depth(), 0, 0, 0);
        for step in Walk::new(self.asked.schema(), self.body, self.mirror.version)? {
            let step = step?;
            let begins = matches!(step.event, Event::BeginStruct { .. } | Event::BeginArray { .. });
            if depth <= max_depth && (begins || matches!(step.event, Event::Value(_))) {
                parts += 1;
                elements += usize::from(step.index.is_some());
            }
            depth += usize::from(begins);
            depth -= usize::from(matches!(step.event, Event::EndStruct { .. } | Event::EndArray));
        }
        if parts > MAX_PARTS {
            return Err(too_large());
        }
        // A vector may have twice the capacity that it needs, and the response repeats the request's names.
        Ok(parts * 2 * size_of::<Named<'_>>() + elements * MEMORY_PER_ERROR + self.body.len())
    }

    /// The response, as a frame.
    pub fn response(&self) -> Result<Vec<u8>, Failure> {
        let version = self.mirror.version;
        let answer = self.mirror.fields(0, &read(self.asked, version, self.body, self.max_depth())?);
        let header = ResponseHeader { correlation_id: self.correlation_id, ..Default::default() };
        let mut out = vec![0; frame::PREFIX];
        let len =
            header.append_to(self.header_version, &mut out)? + self.answered.append_to(version, &answer, &mut out)?;
        out.splice(..frame::PREFIX, i32::try_from(len).map_err(|_| too_large())?.to_be_bytes());
        Ok(out)
    }

    /// How deep to read the request. One error for everything needs no elements.
    fn max_depth(&self) -> usize {
        if self.mirror.has_own_code(0) { 1 } else { usize::MAX }
    }
}

/// The memory for one element of a response, as a value and encoded with the reason.
const MEMORY_PER_ERROR: usize = 384;

/// Maximum number of parts of a message to hold: arrays, structs and values. They take more memory than their bytes.
const MAX_PARTS: usize = 20_000;

fn too_large() -> Failure {
    Failure::Protocol("a request is too large to refuse it: it has more than 20,000 parts, or many long names".into())
}

/// Refuses a Produce request, which may be larger than memory: it reads the names and numbers, and skips the records.
pub struct ProduceRefusal {
    events: ChunkedEvents<ProduceRequestView<'static>>,
    version: i16,
    code: ErrorCode,
    topics: Vec<Topic>,
    parts: usize,
    /// The memory for more topics.
    room: usize,
}

/// The name and ID of a topic, and the indexes of its partitions.
type Topic = (Vec<u8>, Uuid, Vec<i32>);

impl ProduceRefusal {
    /// `len` is the length of the request's body, and `room` the memory for its names and numbers.
    pub fn new(version: i16, len: usize, code: ErrorCode, room: usize) -> Result<Self, DecodeError> {
        let events = ChunkedEvents::new(len, version)?.raw();
        Ok(ProduceRefusal { events, version, code, topics: Vec::new(), parts: 0, room })
    }

    /// Reads what is in the window. `None` if it needs more.
    pub fn next(&mut self, window: &mut Window<'_>) -> Result<Option<()>, Failure> {
        loop {
            let next = self.events.next(window);
            let size = match next.map_err(|error| Failure::Protocol(format!("a request cannot be refused: {error}")))? {
                Next::More => return Ok(None),
                Next::End => return Ok(self.events.skip_rest(window).then_some(())),
                Next::Event(ProduceRequestEvent::TopicProduceData(topic)) if topic.is_start() => {
                    let (name, id) = (topic.name().unwrap_or_default(), topic.topic_id().unwrap_or_default());
                    self.topics.push((name.as_bytes().to_vec(), id, Vec::new()));
                    size_of::<Topic>() + name.as_bytes().len()
                }
                Next::Event(ProduceRequestEvent::PartitionProduceData(partition)) if partition.is_start() => {
                    if let (Some((_, _, indexes)), Some(index)) = (self.topics.last_mut(), partition.index()) {
                        indexes.push(index);
                    }
                    size_of::<i32>()
                }
                Next::Event(_) => continue,
                _ => {
                    self.events.skip();
                    continue;
                }
            };
            self.parts += 1;
            self.room = self.room.checked_sub(size).ok_or_else(too_large)?;
            if self.parts > MAX_PARTS {
                return Err(too_large());
            }
        }
    }

    /// An estimate of the memory that the topics and `response` take together.
    pub fn memory(&self) -> usize {
        self.parts * MEMORY_PER_ERROR + self.topics.iter().map(|(name, ..)| 2 * name.len()).sum::<usize>()
    }

    /// The response, as a frame.
    pub fn response(&self, correlation_id: i32, reason: &str) -> Result<Vec<u8>, EncodeError> {
        let partition = |index: &i32| PartitionProduceResponse {
            index: *index,
            error_code: self.code,
            base_offset: -1,
            error_message: Some(reason.into()),
            ..Default::default()
        };
        let partitions: Vec<Vec<_>> =
            self.topics.iter().map(|(.., indexes)| indexes.iter().map(partition).collect()).collect();
        let topics: Vec<_> = { self.topics.iter().zip(&partitions) }
            .map(|((name, topic_id, _), partitions)| TopicProduceResponse {
                name: name.as_slice().into(),
                topic_id: *topic_id,
                partition_responses: partitions.as_slice().into(),
                ..Default::default()
            })
            .collect();
        let mut out = Vec::new();
        let response = ProduceResponse { responses: topics.as_slice().into(), ..Default::default() };
        frame::append_response(&response, self.version, correlation_id, &mut out)?;
        Ok(out)
    }
}

/// A part of a message.
#[derive(Debug, PartialEq)]
enum Node<'a> {
    Value(Value<'a>),
    Array(Vec<Node<'a>>),
    Struct(Vec<Named<'a>>),
}

#[derive(Debug, PartialEq)]
struct Named<'a> {
    name: &'static str,
    entity: Option<Entity>,
    node: Node<'a>,
}

/// Reads a message as a tree, down to this depth.
fn read<'a>(message: Message, version: i16, body: &'a [u8], max_depth: usize) -> Result<Node<'a>, Failure> {
    let (schema, names) = (message.schema(), message.names());
    // What the walk is inside of, and the field that holds it.
    let mut open: Vec<(Node<'a>, Option<FieldId>)> = Vec::new();
    let mut whole = Node::Struct(Vec::new());
    for step in Walk::new(schema, body, version)? {
        let step = step?;
        let (node, field) = match step.event {
            Event::BeginStruct { .. } => {
                open.push((Node::Struct(Vec::new()), step.field));
                continue;
            }
            Event::BeginArray { .. } => {
                open.push((Node::Array(Vec::new()), step.field));
                continue;
            }
            Event::EndStruct { .. } | Event::EndArray => match open.pop() {
                Some(part) => part,
                None => continue,
            },
            Event::Value(value) => (Node::Value(value), step.field),
            _ => continue,
        };
        if open.len() > max_depth {
            continue;
        }
        match open.last_mut() {
            Some((Node::Array(items), _)) => items.push(node),
            Some((Node::Struct(fields), _)) => {
                let name = field.and_then(|id| names.field_info(id)).map_or("", |info| info.name);
                let entity = field.and_then(|id| schema.field(id)).and_then(Field::entity);
                fields.push(Named { name, entity, node });
            }
            _ => whole = node,
        }
    }
    Ok(whole)
}

/// Makes a response of the request's parts.
struct Mirror<'r> {
    schema: &'static Schema,
    names: &'static Names,
    version: i16,
    code: ErrorCode,
    reason: &'r str,
}

impl<'a> Mirror<'a> {
    /// The fields of a response's struct. `asked` is the struct or the value in the request that it answers.
    fn fields(&self, struct_id: u8, asked: &Node<'a>) -> Node<'a> {
        let fields = self.fields_of(struct_id);
        let has_code = self.has_own_code(struct_id);
        let mut value_left = matches!(asked, Node::Value(_));
        let mut answer = Vec::new();
        for &(field, info) in &fields {
            let node = if field.field_type() == FieldType::ErrorCode && !field.is_array() {
                Some(Node::Value(Value::Int(self.code.0.into())))
            } else if let Some(inner) = field.struct_id().filter(|_| field.is_array()) {
                // One error for everything is enough.
                let is_needed = !has_code && self.has_code(inner);
                is_needed.then(|| Node::Array(self.elements(inner, asked)))
            } else if field.is_array() || field.struct_id().is_some() {
                None
            } else if field.entity() == Some(Entity::ErrorMessage) {
                Some(Node::Value(Value::String(self.reason.into())))
            } else {
                match asked {
                    Node::Struct(fields) => {
                        let asked = fields.iter().find(|asked| asked.name == info.name);
                        asked.and_then(|asked| copy(&asked.node, field.is_nullable_in(self.version)))
                    }
                    // An element without fields is the key of its answer, which is the first field that can hold it.
                    Node::Value(value) if value_left && fits(*value, field.field_type()) => {
                        value_left = false;
                        Some(Node::Value(*value))
                    }
                    _ => None,
                }
            };
            answer.extend(node.map(|node| Named { name: info.name, entity: None, node }));
        }
        Node::Struct(answer)
    }

    /// An answer for each element of the request's array that this array of the response belongs to.
    fn elements(&self, struct_id: u8, asked: &Node<'a>) -> Vec<Node<'a>> {
        let Node::Struct(fields) = asked else { return Vec::new() };
        let arrays = || {
            fields
                .iter()
                .filter_map(|field| if let Node::Array(items) = &field.node { Some((field, items)) } else { None })
        };
        let answered = self.fields_of(struct_id);
        let belongs = |field: &Named<'_>, items: &[Node<'_>]| match items.first() {
            Some(Node::Struct(keys)) => keys.iter().any(|key| answered.iter().any(|(_, info)| info.name == key.name)),
            _ => field.entity.is_some_and(|entity| answered.iter().any(|(field, _)| field.entity() == Some(entity))),
        };
        let array = arrays().find(|(field, items)| belongs(field, items)).or_else(|| arrays().next());
        array.map_or_else(Vec::new, |(_, items)| items.iter().map(|item| self.fields(struct_id, item)).collect())
    }

    fn has_own_code(&self, struct_id: u8) -> bool {
        self.fields_of(struct_id).iter().any(|(field, _)| field.field_type() == FieldType::ErrorCode)
    }

    /// Whether a struct, or one inside it, has an error code.
    fn has_code(&self, struct_id: u8) -> bool {
        self.fields_of(struct_id).iter().any(|(field, _)| {
            field.field_type() == FieldType::ErrorCode || field.struct_id().is_some_and(|inner| self.has_code(inner))
        })
    }

    /// The fields of a struct in this version.
    fn fields_of(&self, struct_id: u8) -> Vec<(&'static Field, &'static FieldInfo)> {
        let infos = self.names.struct_info(struct_id).map_or(&[][..], |info| info.fields);
        self.schema.fields(struct_id).iter().zip(infos).filter(|(field, _)| field.is_in(self.version)).collect()
    }
}

/// A plain value of the request. Bytes are not repeated.
fn copy<'a>(node: &Node<'a>, is_nullable: bool) -> Option<Node<'a>> {
    match node {
        Node::Value(Value::Null) if !is_nullable => None,
        Node::Value(Value::Bytes(_)) => None,
        Node::Value(value) => Some(Node::Value(*value)),
        _ => None,
    }
}

fn fits(value: Value<'_>, field_type: FieldType) -> bool {
    match value {
        Value::String(_) => matches!(field_type, FieldType::String | FieldType::ClassicString),
        Value::Uuid(_) => field_type == FieldType::Uuid,
        Value::Int(_) => field_type == FieldType::Int32,
        _ => false,
    }
}

impl<'t> Tree<'t> for &Node<'t> {
    fn value(self) -> Option<Value<'t>> {
        if let Node::Value(value) = self { Some(*value) } else { None }
    }

    fn elements(self) -> Option<usize> {
        if let Node::Array(items) = self { Some(items.len()) } else { None }
    }

    fn item(self, index: usize) -> Option<Self> {
        if let Node::Array(items) = self { items.get(index) } else { None }
    }

    fn field(self, info: &'static FieldInfo) -> Option<Self> {
        let Node::Struct(fields) = self else { return None };
        fields.iter().find(|field| field.name == info.name).map(|field| &field.node)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use kafka_view::messages::create_acls::{AclCreation, CreateAclsRequest};
    use kafka_view::messages::delete_groups::DeleteGroupsRequest;
    use kafka_view::messages::offset_fetch::OffsetFetchRequest;
    use kafka_view::{ApiKey, Request};

    const CODE: ErrorCode = ErrorCode::CLUSTER_AUTHORIZATION_FAILED;

    fn response(request: &[u8], code: ErrorCode, reason: &str) -> Result<Vec<u8>, Failure> {
        Refusal::new(request, code, reason)?.response()
    }

    fn refused<R: Request>(request: &R, version: i16, check: impl FnOnce(R::Response<'_>)) {
        let mut bytes = Vec::new();
        frame::append_request(request, version, 7, Some("c".into()), &mut bytes).unwrap();
        let answer = response(&bytes[frame::PREFIX..], CODE, "no").unwrap();
        let (id, response) = frame::decode_response::<R>(&answer[frame::PREFIX..], version).unwrap();
        assert_eq!(id, 7);
        check(response);
    }

    #[test]
    fn each_partition_of_a_produce_request_gets_its_error() {
        let records = [1; 70];
        let partitions =
            [3, 5].map(|index| PartitionProduceData { index, records: Some(records[..].into()), ..Default::default() });
        let (name, topic_id) = ("t".repeat(1000), Uuid([7; 16]));
        let topics = [TopicProduceData {
            name: name.as_str().into(),
            topic_id,
            partition_data: (&partitions).into(),
            ..Default::default()
        }];
        let request = ProduceRequest { acks: -1, topic_data: (&topics).into(), ..Default::default() };
        let refuse = |version, room| {
            let mut body = Vec::new();
            request.append_to(version, &mut body).unwrap();
            let mut refusal = ProduceRefusal::new(version, body.len(), CODE, room).unwrap();
            let mut window = Window::new(&mut body);
            window.filled(window.capacity());
            assert_eq!(refusal.next(&mut window)?, Some(()));
            Ok::<_, Failure>(refusal.response(7, "no").unwrap())
        };
        for version in ApiKey::PRODUCE.versions().unwrap() {
            let answer = refuse(version, 1200).unwrap();
            let (_, response) = frame::decode_response::<ProduceRequest>(&answer[frame::PREFIX..], version).unwrap();
            let topic = response.responses.iter().next().unwrap();
            assert!(if version < 13 { topic.name == name.as_str() } else { topic.topic_id == topic_id });
            let errors: Vec<_> = topic.partition_responses.iter().map(|p| (p.index, p.error_code)).collect();
            assert_eq!(errors, [(3, CODE), (5, CODE)]);
        }
        // Names count, too.
        assert!(refuse(12, 1000).is_err());
    }

    #[test]
    fn elements_without_a_name_in_common_are_counted() {
        let creations = [AclCreation::default(), AclCreation::default()];
        let request = CreateAclsRequest { creations: (&creations).into(), ..Default::default() };
        refused(&request, 3, |response| {
            assert_eq!(response.results.iter().filter(|r| r.error_code == CODE).count(), 2)
        });
        let names = ["a".into(), "b".into()];
        refused(&DeleteGroupsRequest { groups_names: (&names).into(), ..Default::default() }, 2, |response| {
            assert_eq!(response.results.iter().map(|r| r.group_id).collect::<Vec<_>>(), names);
        });
    }

    #[test]
    fn one_error_for_everything_is_enough() {
        refused(&OffsetFetchRequest { group_id: "g".into(), ..Default::default() }, 5, |response| {
            assert_eq!(response.error_code, CODE)
        });
    }

    /// Every other API can be refused in every version: the response decodes, and has the error if anything was asked for.
    #[test]
    fn any_request_can_be_refused() {
        for &api in ApiKey::ALL.iter().filter(|api| api.kafka_versions().is_some() && **api != ApiKey::PRODUCE) {
            let message = Message::of(api, MessageKind::Request).unwrap();
            for version in api.versions().unwrap() {
                let mut request = Vec::new();
                let header = kafka_view::messages::header::RequestHeader {
                    request_api_key: api,
                    request_api_version: version,
                    ..Default::default()
                };
                header.append_to(api.request_header_version(version).unwrap(), &mut request).unwrap();
                message.append_to(version, (), &mut request).unwrap();
                let answer = response(&request, CODE, "no").unwrap_or_else(|error| panic!("{api} {version}: {error}"));
                let (_, body) =
                    kafka_view::messages::header::ResponseHeaderView::split(&answer[frame::PREFIX..], api, version)
                        .unwrap();
                let answered = Message::of(api, MessageKind::Response).unwrap();
                read(answered, version, body, usize::MAX).unwrap();
            }
        }
    }
}
