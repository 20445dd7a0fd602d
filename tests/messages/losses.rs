//! Encoding fails rather than lose a topic's identity, a failure or a value that changes what the broker does.

use crate::support::tree::Node;
use crate::support::values::{self, Filling};
use kafka_view::messages::Message;
use kafka_view::messages::delete_topics::{DeleteTopicState, DeleteTopicsRequest};
use kafka_view::messages::metadata::{MetadataRequest, MetadataRequestTopic};
use kafka_view::messages::offset_fetch::*;
use kafka_view::messages::share_fetch::ShareFetchRequest;
use kafka_view::messages::update_features::{UpdatableFeatureResult, UpdateFeaturesResponse};
use kafka_view::schema::{Entity, FieldType};
use kafka_view::{Encode, EncodeErrorKind, ErrorCode, FieldId, Request, Str, Uuid, array_from_iter};
use test_support::any_message::AnyMessage;

const ID: Uuid = Uuid([7; 16]);

/// The name of the field that the version would lose.
fn lost_field<M: Encode>(value: &M, version: i16) -> Option<&'static str> {
    let error = value.encoded_len(version).err()?;
    assert_eq!(error.kind, EncodeErrorKind::FieldNotInVersion);
    Some(error.named::<M>().field().unwrap().1)
}

#[test]
fn a_topic_keeps_its_name_or_its_id() {
    let (name, nothing) = (Str::from("orders"), Str::default());
    for (name, topic_id, expected) in [
        (name, Uuid::ZERO, [None, Some("Name")]),
        (nothing, ID, [Some("TopicId"), None]),
        (name, ID, [None, None]),
        (nothing, Uuid::ZERO, [None, None]),
    ] {
        let topics = [OffsetFetchRequestTopics { name, topic_id, ..Default::default() }];
        let groups = [OffsetFetchRequestGroup::new("g", &topics)];
        assert_eq!([9, 10].map(|version| lost_field(&OffsetFetchRequest::new(&groups), version)), expected);
    }
}

#[test]
fn no_other_topic_replaces_a_name_to_delete() {
    let names = ["a", "b"].map(Str::from);
    let named = |name: &'static str| DeleteTopicState { name: Some(name.into()), ..Default::default() };
    let by_id = DeleteTopicState { topic_id: ID, ..Default::default() };
    for (topics, is_kept) in [
        (&[][..], false),
        (&[named("a")], false),
        (&[by_id, by_id], false),
        (&[named("a"), by_id], false),
        (&[named("a"), named("c")], false),
        (&[named("a"), named("b")], true),
        (&[by_id, named("a"), named("c"), named("b")], true),
    ] {
        let request = DeleteTopicsRequest { topics: topics.into(), ..DeleteTopicsRequest::by_name(&names) };
        assert_eq!(lost_field(&request, 6), (!is_kept).then_some("TopicNames"), "{topics:?}");
        assert_eq!(request.best_version(6..=6).is_ok(), is_kept, "{topics:?}");
    }

    let generated = array_from_iter(names);
    let topics = [by_id; 2];
    let request = DeleteTopicsRequest { topics: (&topics).into(), ..DeleteTopicsRequest::by_name(&generated) };
    assert_eq!(lost_field(&request, 6), Some("TopicNames"));
}

#[test]
fn a_value_that_changes_what_the_broker_does_is_not_dropped() {
    for (name, field, from, to) in [
        ("ShareFetchRequest", "ShareAcquireMode", 2, 1),
        ("FetchRequest", "IsolationLevel", 4, 3),
        ("OffsetCommitRequest", "GenerationIdOrMemberEpoch", 1, 0),
        ("OffsetCommitRequest", "MemberId", 1, 0),
        ("OffsetCommitRequest", "RetentionTimeMs", 2, 1),
        ("OffsetCommitRequest", "RetentionTimeMs", 4, 5),
    ] {
        let message = Message::from_name(name).unwrap();
        let lost = convert(message, from, to, &|id| message.names().field(id) == Some((name, field)));
        assert_eq!(lost.and_then(|id| message.names().field(id)), Some((name, field)));
        assert_eq!(convert(message, from, to, &|_| false), None, "{name}");
    }
}

#[test]
fn a_safe_default_is_not_dropped() {
    assert_eq!([0, 1].map(|version| lost_field(&ShareFetchRequest::default(), version)), [Some("MaxRecords"), None]);

    let topics = [MetadataRequestTopic::by_name("misspelled")];
    let lookup = MetadataRequest { topics: Some((&topics).into()), ..Default::default() };
    assert_eq!([3, 4].map(|version| lost_field(&lookup, version)), [Some("AllowAutoTopicCreation"), None]);
    assert_eq!(lost_field(&MetadataRequest { allow_auto_topic_creation: true, ..lookup }, 3), None);
    assert_eq!([1, 3, 4].map(|version| lost_field(&MetadataRequest::all_topics(), version)), [None; 3]);
}

#[test]
fn an_error_of_the_request_needs_to_be_in_every_group() {
    let error_code = ErrorCode::NOT_COORDINATOR;
    let failed = OffsetFetchResponse { error_code, ..Default::default() };
    let lost = [1, 2, 7, 8, 9].map(|version| lost_field(&failed, version).is_some());
    assert_eq!(lost, [true, false, false, true, true]);
    for (codes, expected) in [([error_code, ErrorCode::NONE], Some("ErrorCode")), ([error_code; 2], None)] {
        let groups = codes.map(|error_code| OffsetFetchResponseGroup { error_code, ..Default::default() });
        assert_eq!(lost_field(&OffsetFetchResponse { groups: (&groups).into(), ..failed }, 9), expected);
        let generated = array_from_iter(groups);
        assert_eq!(lost_field(&OffsetFetchResponse { groups: (&generated).into(), ..failed }, 9), expected);
    }
}

#[test]
fn an_error_of_a_feature_needs_to_fail_the_request() {
    let (ok, failed) = (ErrorCode::NONE, ErrorCode::INVALID_UPDATE_VERSION);
    for (of_feature, error_code, expected) in [(failed, ok, Some("Results")), (failed, failed, None), (ok, ok, None)] {
        let results = [ok, of_feature].map(|error_code| UpdatableFeatureResult { error_code, ..Default::default() });
        let response = UpdateFeaturesResponse { error_code, results: (&results).into(), ..Default::default() };
        assert_eq!(lost_field(&response, 2), expected);
    }
}

/// Keeps only the arrays of structs, and the other fields for which `keeps` is true.
fn strip(message: Message, struct_id: u8, node: &mut Node<'_>, keeps: &dyn Fn(FieldId) -> bool) {
    match node {
        Node::Array(items) => items.iter_mut().for_each(|item| strip(message, struct_id, item, keeps)),
        Node::Struct { fields, unknown } => {
            unknown.clear();
            for (field, index) in message.schema().fields(struct_id).iter().zip(0..) {
                let id = FieldId { struct_id, field: index };
                let name = message.names().field_info(id).unwrap().name;
                match (fields.get_mut(name), field.struct_id()) {
                    (Some(inner), Some(inner_id)) if field.is_array() && keeps(id) => {
                        strip(message, inner_id, inner, keeps)
                    }
                    (Some(_), None) if keeps(id) => {}
                    _ => drop(fields.remove(name)),
                }
            }
        }
        _ => {}
    }
}

/// Whether a field is the wanted one, or an array on the way to it.
fn leads_to(message: Message, id: FieldId, wanted: FieldId) -> bool {
    let fields_of =
        |struct_id| (0..message.schema().fields(struct_id).len() as u8).map(move |field| FieldId { struct_id, field });
    let inner = message.schema().field(id).unwrap().struct_id();
    id == wanted || inner.into_iter().flat_map(fields_of).any(|id| leads_to(message, id, wanted))
}

/// Sets only the kept fields in one version, and encodes the result in another. Returns the field of the error, on which the value
/// and the table have to agree.
fn convert(message: Message, from: i16, to: i16, keeps: &dyn Fn(FieldId) -> bool) -> Option<FieldId> {
    let mut tree = values::filled(message, from, Filling { text: "t", bytes: b"b", len: 2, tagged_defaults: false });
    strip(message, 0, &mut tree, keeps);
    let body = tree.encode(message, from).unwrap();
    let by_value = AnyMessage::from(message).encoded_len(&body, from, to).err().map(|error| (error.kind, error.field));
    let by_table = tree.encode(message, to).err().map(|error| (error.kind, error.field));
    assert_eq!(by_value, by_table, "{message:?} from {from} to {to}");
    by_value.map(|(_, field)| field)
}

/// A field of this kind that a Kafka release adds needs `replaced_by` or `repeated_in` in its declaration.
#[test]
fn no_message_drops_its_only_identity_or_failure() {
    let mut dropped = Vec::new();
    let mut refused = 0;
    for message in Message::all() {
        let schema = message.schema();
        for struct_id in schema.struct_ids() {
            for (field, index) in schema.fields(struct_id).iter().zip(0..) {
                let id = FieldId { struct_id, field: index };
                let matters = matches!(field.entity(), Some(Entity::TopicName | Entity::TopicId | Entity::ErrorCode));
                let Some(from) = schema.versions().rfind(|version| field.is_in(*version)) else { continue };
                let lacking = schema.versions().filter(|version| !field.is_in(*version));
                let Some(to) = lacking.min_by_key(|version| version.abs_diff(from)).filter(|_| matters) else {
                    continue;
                };
                match convert(message, from, to, &|other| leads_to(message, other, id)) {
                    Some(_) => refused += 1,
                    None => dropped.push(message.names().field(id).unwrap()),
                }
            }
        }
    }
    assert!(refused >= 35, "{refused}");
    // The first is about configs that the version lacks too. The key of the second has the topic's name.
    assert_eq!(dropped, [("CreatableTopicResult", "TopicConfigErrorCode"), ("OffsetCommitValue", "topicId")]);
}

#[test]
fn an_error_may_be_dropped_if_all_entries_repeat_it() {
    for (name, from, to) in [
        ("FetchResponse", 7, 6),
        ("MetadataResponse", 13, 12),
        ("DescribeLogDirsResponse", 3, 2),
        ("OffsetFetchResponse", 2, 1),
    ] {
        let message = Message::from_name(name).unwrap();
        let field = |id| message.schema().field(id).unwrap();
        let is_code = |id| field(id).field_type() == FieldType::ErrorCode;
        let is_array = |id| field(id).struct_id().is_some();
        assert_eq!(convert(message, from, to, &|id| is_array(id) || is_code(id)), None, "{name}");
        let lost = convert(message, from, to, &|id| is_array(id) || (is_code(id) && id.struct_id == 0));
        assert_eq!(message.names().field(lost.unwrap()), Some((name, "ErrorCode")));
    }
}
