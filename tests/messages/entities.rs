//! Checks that every field that identifies something says what it is.

use kafka_view::messages::Message;
use kafka_view::schema::{Field, FieldInfo, FieldType, StructInfo};
use std::collections::{BTreeMap, BTreeSet};

/// Words in the names of fields that identify something.
const IN_NAMES: [&str; 16] = [
    "topic",
    "group",
    "transactional",
    "producer",
    "broker",
    "controller",
    "node",
    "leader",
    "replica",
    "voter",
    "isr",
    "cluster",
    "host",
    "port",
    "resource",
    "errormessage",
];

/// Words in the docs of such fields, some of which are only called `Name` or `Id`.
const IN_DOCS: [&str; 9] = [
    "topic name",
    "topic id",
    "group id",
    "transactional id",
    "producer id",
    "broker id",
    "node id",
    "controller id",
    "host name",
];

/// Fields that identify something else, with or without their struct.
const EXCEPTIONS: [&str; 17] = [
    // Directories, members and kinds of groups.
    "ReplicaDirectoryId",
    "VoterDirectoryId",
    "GroupInstanceId",
    "JoinGroupResponse.Leader",
    "GroupMetadataValue.leader",
    "GroupState",
    "GroupType",
    // Hosts of clients.
    "ClientHost",
    "ClientHostAddress",
    "HostFilter",
    "AclCreation.Host",
    "AclDescription.Host",
    "DeleteAclsMatchingAcl.Host",
    "AccessControlEntryRecord.Host",
    // Addresses of streams applications.
    "Endpoint.Host",
    "Endpoint.Port",
    // A number of IDs.
    "ProducerIdLen",
];

/// All fields of all messages. A struct that two messages share comes once for each of them.
fn fields() -> impl Iterator<Item = (Message, &'static StructInfo, &'static Field, &'static FieldInfo)> {
    Message::all().flat_map(|message| {
        message.schema().struct_ids().flat_map(move |id| {
            let of = message.names().struct_info(id).unwrap();
            message.schema().fields(id).iter().zip(of.fields).map(move |(field, info)| (message, of, field, info))
        })
    })
}

#[test]
fn no_field_lacks_an_entity() {
    let mut unused: BTreeSet<_> = EXCEPTIONS.into();
    for (message, of, field, info) in fields() {
        let (name, docs) = (info.name.to_lowercase(), info.about.to_lowercase());
        let is_value =
            !matches!(field.field_type(), FieldType::Struct | FieldType::Bool | FieldType::Int8 | FieldType::Int16);
        let is_counter = name.ends_with("epoch") || name.ends_with("authorizedoperations");
        let is_hinted =
            IN_NAMES.iter().any(|word| name.contains(word)) || IN_DOCS.iter().any(|words| docs.contains(words));
        if field.entity().is_none() && is_value && !is_counter && is_hinted {
            let in_struct = format!("{}.{}", of.name, info.name);
            let exception = EXCEPTIONS
                .iter()
                .find(|exception| exception.eq_ignore_ascii_case(info.name) || **exception == in_struct);
            let exception = exception.unwrap_or_else(|| panic!("{message:?}: {in_struct} needs an entity"));
            unused.remove(exception);
        }
    }
    assert_eq!(unused, BTreeSet::new(), "these exceptions are not needed");
}

/// A mark that is lost or wrong changes these numbers. So does a new message or field.
#[test]
fn entities_are_complete() {
    let mut found: BTreeMap<_, (BTreeSet<_>, usize)> = BTreeMap::new();
    for (message, _, field, _) in fields() {
        if let Some(entity) = field.entity() {
            let (messages, count) = found.entry(format!("{entity:?}: {:?}", field.field_type())).or_default();
            messages.insert(message.name());
            *count += 1;
        }
    }
    let found: Vec<_> =
        found.iter().map(|(entity, (messages, fields))| (entity.as_str(), messages.len(), *fields)).collect();
    let expected = [
        ("AclResource: String", 6, 6),
        ("AclResourceType: Int8", 6, 6),
        ("BrokerId: Int32", 59, 118),
        ("ClusterId: String", 13, 13),
        ("ConfigResource: String", 8, 8),
        ("ConfigResourceType: Int8", 9, 9),
        ("ConsumerAssignment: Bytes", 4, 4),
        ("ConsumerSubscription: Bytes", 5, 5),
        ("CoordinatorKey: String", 2, 3),
        ("CoordinatorType: Int8", 1, 1),
        ("ErrorCode: ErrorCode", 95, 128),
        ("ErrorMessage: String", 47, 61),
        ("GroupId: String", 61, 62),
        ("Host: String", 24, 26),
        ("Port: Int32", 10, 12),
        ("Port: Uint16", 14, 14),
        ("ProducerId: Int64", 19, 23),
        ("Records: Records", 3, 3),
        ("TopicId: Uuid", 62, 65),
        ("TopicName: String", 94, 117),
        ("TopicPattern: String", 6, 6),
        ("TransactionalId: String", 11, 12),
        ("TransactionalIdPattern: String", 1, 1),
    ];
    assert_eq!(found, expected, "each entity with its type, and the numbers of messages and fields that have it");
}
