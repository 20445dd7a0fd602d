//! Keeps `fields.txt` complete: it classifies every field of every API that tenants may use.

use crate::guards::{DEAD_LETTER_TOPIC, TENANT};
use crate::support::{self, Broker, Gateway, NONE};
use kafka_view::ApiKey;
use kafka_view::messages::Message;
use kafka_view::messages::create_topics::{CreatableTopic, CreateTopicsRequest};
use kafka_view::messages::describe_configs::{DescribeConfigsRequest, DescribeConfigsResource};
use kafka_view::schema::{Entity, Field, FieldInfo, MessageKind};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::LazyLock;

/// The class of each field, by a path such as `FetchRequest.topics.topicId`.
pub static CLASSES: LazyLock<BTreeMap<String, &str>> = LazyLock::new(|| {
    let (mut classes, mut message) = (BTreeMap::new(), "");
    for line in include_str!("fields.txt").lines().filter(|line| !line.starts_with('#')) {
        let Some((class, paths)) = line.trim().split_once(':') else {
            message = line;
            continue;
        };
        for path in paths.split_whitespace() {
            assert_eq!(classes.insert(format!("{message}.{path}"), class), None, "{message} lists {path} twice");
        }
    }
    classes
});

/// Whether `fields.txt` has this message.
pub fn is_audited(message: Message) -> bool {
    let start = format!("{}.", message.name());
    CLASSES.range(start.clone()..).next().is_some_and(|(path, _)| path.starts_with(&start))
}

/// Extends a path by a field's key in Kafka's JSON.
pub fn join(path: &str, field: &FieldInfo) -> String {
    format!("{path}.{}{}", field.name[..1].to_lowercase(), &field.name[1..])
}

/// The fields of the struct at `path`, with their paths.
pub fn fields(message: Message, struct_id: u8, path: &str) -> impl Iterator<Item = (String, &'static Field)> {
    let infos = message.names().struct_info(struct_id).unwrap().fields;
    infos.iter().map(move |info| join(path, info)).zip(message.schema().fields(struct_id))
}

/// The fields that hold values, at any depth.
fn leaves(message: Message, struct_id: u8, path: &str) -> Vec<(String, &'static Field)> {
    let expand = |(path, field): (String, &'static Field)| match field.struct_id() {
        Some(inner) => leaves(message, inner, &path),
        None => vec![(path, field)],
    };
    fields(message, struct_id, path).flat_map(expand).collect()
}

/// The classes that a field may have. The gateway finds most fields by their entity.
fn classes_for(entity: Option<Entity>) -> &'static [&'static str] {
    use Entity::*;
    match entity {
        Some(TopicName | TransactionalId | ConfigResource | CoordinatorKey) => &["name"],
        Some(GroupId) => &["group"],
        Some(TopicId) => &["topic-id"],
        Some(TopicPattern | TransactionalIdPattern) => &["pattern"],
        Some(ConsumerSubscription) => &["subscription"],
        Some(ConsumerAssignment) => &["assignment"],
        Some(ConfigResourceType) => &["resource-type", "plain"],
        Some(Host | Port) => &["address"],
        Some(ErrorMessage) => &["message"],
        Some(BrokerId | ClusterId | ProducerId) => &["replica", "shared"],
        Some(Records) => &["records"],
        Some(ErrorCode | CoordinatorType) => &["plain"],
        Some(_) => &[],
        None => &["session", "setting", "setting-value", "auto-create", "shared", "scoped", "plain"],
    }
}

/// The APIs of which a tenant's requests reach a broker.
fn apis_of_tenants() -> Vec<ApiKey> {
    let broker = Broker::start();
    let gateway = Gateway::start(&broker.address, TENANT);
    let passes = |api: &ApiKey| {
        api.versions().unwrap().any(|version| {
            support::ask(&mut gateway.client(), *api, version, &support::defaults(*api, version));
            !broker.requests_to(*api).is_empty()
        })
    };
    ApiKey::ALL.iter().copied().filter(passes).collect()
}

#[test]
fn every_field_is_classified() {
    let both = |api| [MessageKind::Request, MessageKind::Response].map(|kind| Message::of(api, kind));
    let embedded = ["ConsumerProtocolSubscription", "ConsumerProtocolAssignment"].map(Message::from_name);
    let (mut unused, mut faults) = (CLASSES.clone(), Vec::new());
    for message in apis_of_tenants().into_iter().flat_map(both).chain(embedded).map(Option::unwrap) {
        for (path, field) in leaves(message, 0, message.name()) {
            let classes = classes_for(field.entity());
            if !unused.remove(&path).is_some_and(|class| classes.contains(&class)) {
                faults.push(format!("{path} ({}) needs one of: {}", field.field_type().name(), classes.join(" ")));
            }
        }
    }
    faults.extend(unused.keys().map(|path| format!("{path} is not a field that tenants can use")));
    assert!(faults.is_empty(), "update gateway/tests/guards/fields.txt:\n{}", faults.join("\n"));
}

/// A new setting that holds text may name a topic, and then needs a guard in `tenant/configs.rs`.
#[test]
#[ignore = "needs a broker"]
fn every_setting_that_holds_text_is_known() {
    const TOPIC_AND_GROUP: [i8; 2] = [2, 32];
    /// Kafka's types for booleans and numbers.
    const WITHOUT_TEXT: [i8; 5] = [1, 3, 4, 5, 6];
    let gateway = Gateway::start(&test_support::java::broker(), "prefix = \"audit.\"");
    let mut client = gateway.client();
    let topics = [CreatableTopic { name: "t".into(), num_partitions: 1, replication_factor: 1, ..Default::default() }];
    client.call(&CreateTopicsRequest { topics: (&topics).into(), ..Default::default() }, 7, |_| ());
    let resources = TOPIC_AND_GROUP.map(|resource_type| DescribeConfigsResource {
        resource_type,
        resource_name: "t".into(),
        configuration_keys: None,
        ..Default::default()
    });
    let request = DescribeConfigsRequest { resources: (&resources).into(), ..Default::default() };
    let found: BTreeSet<_> = support::retry(|| {
        client.call(&request, 4, |response| {
            let configs = response.results.iter().flat_map(|result| result.configs);
            let texts = configs.filter(|config| !WITHOUT_TEXT.contains(&config.config_type));
            let error = response.results.iter().map(|result| result.error_code).find(|error| *error != NONE);
            error.map_or(Ok(texts.map(|config| config.name.to_string()).collect()), Err)
        })
    });
    let known = [
        DEAD_LETTER_TOPIC,
        "cleanup.policy",
        "compression.type",
        "follower.replication.throttled.replicas",
        "leader.replication.throttled.replicas",
        "message.timestamp.type",
        "share.auto.offset.reset",
        "share.isolation.level",
        "streams.assignor.name",
        "streams.rack.aware.assignment.tags",
    ];
    assert_eq!(found, known.map(String::from).into());
}
