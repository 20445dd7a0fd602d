//! Refuses the requests that Kafka's serializers wrote, in every API and version.

use super::tests::response;
use crate::vectors;
use kafka_view::frame::PREFIX;
use kafka_view::messages::Message;
use kafka_view::messages::header::ResponseHeaderView;
use kafka_view::schema::{Entity, Event, FieldType, MessageKind, Value, Walk};
use kafka_view::{ApiKey, ErrorCode};
use std::collections::BTreeSet;

const CODE: ErrorCode = ErrorCode::CLUSTER_AUTHORIZATION_FAILED;

/// The fields by which a client matches an entry of a response to its request.
const KEYS: &str = "Name Topic TopicName TopicNames TopicId GroupId GroupIds Groups GroupsNames TransactionalIds TransactionalId \
    Key CoordinatorKeys ResourceType ResourceName User EntityType EntityName Partition Partitions PartitionId PartitionIndex \
    PartitionIndexes";

/// The arrays of a request that only give details of an entry.
const DETAILS: &str = "Configs Assignments Ops ForgottenTopicsData";

/// What a message has in its arrays, and its error codes.
#[derive(Default)]
struct Outline {
    keys: BTreeSet<String>,
    codes: Vec<i64>,
    has_entries: bool,
}

fn outline(message: Message, version: i16, body: &[u8]) -> Outline {
    let is_in = |list: &str, name: &str| list.split(' ').any(|entry| entry == name);
    let (mut outline, mut arrays) = (Outline::default(), Vec::<&str>::new());
    for step in Walk::new(message.schema(), body, version).unwrap().map(Result::unwrap) {
        let Some(id) = step.field else { continue };
        let (field, name) = (message.schema().field(id).unwrap(), message.names().field_info(id).unwrap().name);
        outline.has_entries |= step.index.is_some();
        // A group's error covers its topics.
        let is_detail = arrays.iter().any(|name| is_in(DETAILS, name)) || arrays.starts_with(&["Groups", "Topics"]);
        match step.event {
            Event::BeginArray { .. } => arrays.push(name),
            Event::EndArray => _ = arrays.pop(),
            Event::Value(Value::Int(code)) if field.entity() == Some(Entity::ErrorCode) => outline.codes.push(code),
            Event::Value(value) if !arrays.is_empty() && !is_detail && is_in(KEYS, name) => match value {
                Value::String(text) if !text.is_empty() => _ = outline.keys.insert(text.to_string()),
                Value::Uuid(id) if id != Default::default() => _ = outline.keys.insert(id.to_string()),
                Value::Int(number) => _ = outline.keys.insert(number.to_string()),
                _ => {}
            },
            _ => {}
        }
    }
    outline
}

#[test]
fn a_refusal_has_the_error_and_the_keys_of_its_request() {
    let (mut refused, mut faults) = (BTreeSet::new(), BTreeSet::new());
    for (api, version, body) in vectors::bodies("Request") {
        let (request, content) =
            (Message::of(api, MessageKind::Request).unwrap(), vectors::request(api, version, &body));
        let frame = response(&content, CODE, "no").unwrap_or_else(|error| panic!("{api} {version}: {error}"));
        let (_, answer) = ResponseHeaderView::split(&frame[PREFIX..], api, version).unwrap();
        let message = Message::of(api, MessageKind::Response).unwrap();
        let (asked, answered) = (outline(request, version, &body), outline(message, version, answer));

        assert!(answered.codes.iter().all(|code| *code == i64::from(CODE.0)), "{api} {version}");
        refused.extend(answered.codes.first().map(|_| (api.0, version)));
        let mut fields = message.schema().fields(0).iter().filter(|field| field.is_in(version));
        let is_one_error = !answered.has_entries && fields.any(|field| field.field_type() == FieldType::ErrorCode);
        // The results for ACLs are matched by position, and those for log directories not at all.
        let has_keys = !matches!(api, ApiKey::CREATE_ACLS | ApiKey::DESCRIBE_LOG_DIRS);
        if has_keys && !is_one_error && asked.keys != answered.keys {
            faults.insert(format!("{api} {version}: other keys"));
        }
    }
    for &api in ApiKey::ALL {
        let missing = api.versions().into_iter().flatten().filter(|version| !refused.contains(&(api.0, *version)));
        faults.extend(missing.map(|version| format!("{api} {version}: no error")));
    }
    assert!(faults.is_empty(), "{faults:#?}");
}
