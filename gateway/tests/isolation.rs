//! A tenant that has the names and IDs of two others tries every API of a real broker.
//!
//! `KAFKA_BROKER=host:port` names a cluster of one node. `tests/kafka/run gateway` starts one.

use crate::support::{self, Client, Gateway, NONE, retry};
use kafka_view::messages::Message;
use kafka_view::messages::api_versions::ApiVersionsRequest;
use kafka_view::messages::create_topics::*;
use kafka_view::messages::describe_configs::*;
use kafka_view::messages::describe_transactions::DescribeTransactionsRequest;
use kafka_view::messages::find_coordinator::FindCoordinatorRequest;
use kafka_view::messages::header::ResponseHeaderView;
use kafka_view::messages::init_producer_id::InitProducerIdRequest;
use kafka_view::messages::list_offsets::*;
use kafka_view::messages::metadata::*;
use kafka_view::messages::offset_commit::*;
use kafka_view::messages::offset_fetch::*;
use kafka_view::messages::produce::*;
use kafka_view::records::{BatchSettings, NewRecord, RecordBatchBuilder};
use kafka_view::schema::{Entity, FieldInfo, FieldType, MessageKind, Select, Tree, Value};
use kafka_view::{ApiKey, ErrorCode, Uuid};
use std::collections::BTreeMap;
use std::time::Duration;

const SECRET: &str = "the secret of a tenant";

/// The names of more things that the intruder does not know.
const HIDDEN: &str = "hidden";

/// What belongs to a tenant, with its names in the cluster.
#[derive(Clone, Debug)]
struct Belongings {
    topic: String,
    group: String,
    transaction: String,
    topic_id: Uuid,
    producer_id: i64,
}

impl Belongings {
    /// Things that do not exist, with names of the same lengths.
    fn of_nobody(&self) -> Self {
        let other = |name: &String| name.replace(|char: char| char.is_alphanumeric(), "z");
        Belongings {
            topic: other(&self.topic),
            group: other(&self.group),
            transaction: other(&self.transaction),
            topic_id: Uuid([0x5a; 16]),
            producer_id: self.producer_id + 1_000_000,
        }
    }
}

fn good<T>(error: ErrorCode, value: T) -> Result<T, ErrorCode> {
    if error == NONE { Ok(value) } else { Err(error) }
}

/// Makes a topic with a record, a group with an offset, and a transactional ID.
fn settle(client: &mut Client, prefix: &str) -> Belongings {
    let configs =
        [CreatableTopicConfig { name: "retention.ms".into(), value: Some("77777777".into()), ..Default::default() }];
    let topics = ["orders", HIDDEN].map(|name| CreatableTopic {
        name: name.into(),
        num_partitions: 1,
        replication_factor: 1,
        configs: (&configs).into(),
        ..Default::default()
    });
    let create = CreateTopicsRequest { topics: (&topics).into(), ..Default::default() };
    // It exists already if the test runs again.
    client.call(&create, 7, |_| ());
    let topics = [MetadataRequestTopic { name: Some("orders".into()), ..Default::default() }];
    let metadata = MetadataRequest { topics: Some((&topics).into()), ..Default::default() };
    let topic_id = retry(|| {
        client.call(&metadata, 12, |response| {
            let topic = response.topics.iter().next().unwrap();
            good(topic.error_code, topic.topic_id)
        })
    });

    let mut scratch = [0; 1000];
    let mut builder = RecordBatchBuilder::new(&mut scratch, BatchSettings::default()).unwrap();
    builder.push(&NewRecord { value: Some(SECRET.as_bytes()), ..Default::default() }).unwrap();
    let batch = builder.finish().unwrap().as_bytes();
    let partitions = [PartitionProduceData { records: Some(batch.into()), ..Default::default() }];
    let topics =
        [TopicProduceData { name: "orders".into(), partition_data: (&partitions).into(), ..Default::default() }];
    let produce = ProduceRequest { acks: -1, timeout_ms: 5000, topic_data: (&topics).into(), ..Default::default() };
    retry(|| {
        client.call(&produce, 9, |response| {
            let topic = response.responses.iter().next().unwrap();
            good(topic.partition_responses.iter().next().unwrap().error_code, ())
        })
    });

    for (key, key_type) in [("readers", 0), ("payments", 1)] {
        let find = FindCoordinatorRequest { key: key.into(), key_type, ..Default::default() };
        retry(|| client.call(&find, 3, |response| good(response.error_code, ())));
    }
    let partitions = [OffsetCommitRequestPartition { committed_offset: 1, ..Default::default() }];
    let topics =
        [OffsetCommitRequestTopic { name: "orders".into(), partitions: (&partitions).into(), ..Default::default() }];
    for group_id in [HIDDEN, "readers"] {
        let commit = OffsetCommitRequest { group_id: group_id.into(), topics: (&topics).into(), ..Default::default() };
        retry(|| {
            client.call(&commit, 8, |response| {
                let topic = response.topics.iter().next().unwrap();
                good(topic.partitions.iter().next().unwrap().error_code, ())
            })
        });
    }
    let [_, producer_id] = [HIDDEN, "payments"].map(|id| {
        let start = InitProducerIdRequest {
            transactional_id: Some(id.into()),
            transaction_timeout_ms: 60_000,
            ..Default::default()
        };
        retry(|| client.call(&start, 4, |response| good(response.error_code, response.producer_id)))
    });
    let name = |name: &str| format!("{prefix}{name}");
    Belongings { topic: name("orders"), group: name("readers"), transaction: name("payments"), topic_id, producer_id }
}

/// What the cluster itself knows about a tenant.
fn state(cluster: &mut Client, of: &Belongings) -> String {
    let topics = [MetadataRequestTopic { name: Some(of.topic.as_str().into()), ..Default::default() }];
    let metadata =
        MetadataRequest { topics: Some((&topics).into()), allow_auto_topic_creation: false, ..Default::default() };
    let mut state = cluster.call(&metadata, 12, |response| format!("{:?}\n", response.topics.iter().next()));
    let partitions = [ListOffsetsPartition { timestamp: -1, ..Default::default() }];
    let topics =
        [ListOffsetsTopic { name: of.topic.as_str().into(), partitions: (&partitions).into(), ..Default::default() }];
    let offsets = ListOffsetsRequest { replica_id: -1, topics: (&topics).into(), ..Default::default() };
    state += &cluster.call(&offsets, 5, |response| format!("{:?}\n", response.topics.iter().next()));
    let resources =
        [DescribeConfigsResource { resource_type: 2, resource_name: of.topic.as_str().into(), ..Default::default() }];
    let configs = DescribeConfigsRequest { resources: (&resources).into(), ..Default::default() };
    state += &cluster.call(&configs, 4, |response| {
        let configs = response.results.iter().next().unwrap().configs;
        configs.iter().map(|config| format!("{} {:?}\n", config.name, config.value)).collect::<String>()
    });
    let groups = [OffsetFetchRequestGroup { group_id: of.group.as_str().into(), topics: None, ..Default::default() }];
    let offsets = OffsetFetchRequest { groups: (&groups).into(), ..Default::default() };
    state += &cluster.call(&offsets, 8, |response| format!("{:?}\n", response.groups.iter().next()));
    let ids = [of.transaction.as_str().into()];
    let transactions = DescribeTransactionsRequest { transactional_ids: (&ids).into(), ..Default::default() };
    state + &cluster.call(&transactions, 0, |response| format!("{:?}", response.transaction_states.iter().next()))
}

/// A request that names somebody's belongings wherever it can, in one of several ways.
enum Node<'b> {
    Value(Value<'b>),
    Array(Vec<Node<'b>>),
    Struct(Vec<(&'static str, Node<'b>)>),
}

const WAYS: usize = 5;

impl<'b> Node<'b> {
    fn request(message: Message, struct_id: u8, version: i16, of: &'b Belongings, way: usize) -> Self {
        let infos = message.names().struct_info(struct_id).unwrap().fields;
        let mut fields = Vec::new();
        for (field, info) in message.schema().fields(struct_id).iter().zip(infos) {
            if !field.is_in(version) {
                continue;
            }
            let node = match field.struct_id() {
                Some(inner) => Self::request(message, inner, version, of, way),
                None => match Self::value(field.field_type(), field.entity(), info, of, way) {
                    Some(value) => Node::Value(value),
                    None => continue,
                },
            };
            fields.push((info.name, if field.is_array() { Node::Array(vec![node]) } else { node }));
        }
        Node::Struct(fields)
    }

    fn value(
        field_type: FieldType,
        entity: Option<Entity>,
        info: &FieldInfo,
        of: &'b Belongings,
        way: usize,
    ) -> Option<Value<'b>> {
        Some(match (field_type, entity, info.name) {
            (FieldType::Uuid, Some(Entity::TopicId), _) => of.topic_id.into(),
            (FieldType::Int64, Some(Entity::ProducerId), _) => of.producer_id.into(),
            // Topics, groups, brokers, loggers and metrics; groups, transactions and share partitions.
            (_, Some(Entity::ConfigResourceType), _) => Value::Int([2, 32, 4, 8, 16][way]),
            (_, Some(Entity::AclResourceType), _) => Value::Int([2, 3, 5, 1, 4][way]),
            (_, Some(Entity::CoordinatorType), _) => Value::Int([0, 1, 2, 0, 1][way]),
            (FieldType::String | FieldType::ClassicString, Some(entity), _) => match entity {
                Entity::TopicName => of.topic.as_str().into(),
                Entity::GroupId => of.group.as_str().into(),
                Entity::TransactionalId => of.transaction.as_str().into(),
                Entity::TopicPattern | Entity::TransactionalIdPattern => ".*".into(),
                _ => [&of.topic, &of.group, &of.transaction, &of.topic, &of.group][way].as_str().into(),
            },
            (_, _, "Acks" | "ReplicaId" | "BrokerId" | "NodeId") => Value::Int(-1),
            (_, _, "MaxBytes" | "PartitionMaxBytes" | "ResponsePartitionLimit") => Value::Int(1 << 20),
            (_, _, "SessionTimeoutMs" | "RebalanceTimeoutMs") => Value::Int(6000),
            (_, _, "timeoutMs" | "TimeoutMs" | "TransactionTimeoutMs") => Value::Int(1000),
            (_, _, "NumPartitions" | "ReplicationFactor" | "MaxNumOffsets") => Value::Int(1),
            (_, _, "Count") => Value::Int(2),
            (_, _, "Timestamp") => Value::Int(-2),
            _ => return None,
        })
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
        fields.iter().find(|(name, _)| *name == info.name).map(|(_, node)| node)
    }
}

/// The length and the error codes of an answer.
fn outline(api: ApiKey, version: i16, answer: Option<&[u8]>) -> Option<(usize, Vec<i64>)> {
    let answer = answer?;
    let (_, body) = ResponseHeaderView::split(answer, api, version).unwrap();
    let schema = Message::of(api, MessageKind::Response).unwrap().schema();
    let codes = Select::new(schema, body, version, &[Entity::ErrorCode]).unwrap();
    let codes = codes.filter_map(|code| if let Value::Int(code) = code.unwrap().value { Some(code) } else { None });
    Some((answer.len(), codes.collect()))
}

#[test]
#[ignore = "needs a broker"]
fn a_tenant_cannot_tell_whether_names_of_others_exist() {
    let address = std::env::var("KAFKA_BROKER").expect("KAFKA_BROKER must name a broker");
    let start = |prefix: &str| Gateway::start(&address, &format!("prefix = {prefix:?}"));
    let gateways = [start("red."), start("blue_")];
    let others = [settle(&mut gateways[0].client(), "red."), settle(&mut gateways[1].client(), "blue_")];
    let port = address.rsplit(':').next().unwrap().parse().unwrap();
    let mut cluster = Client::connect(port);
    let before = others.each_ref().map(|of| state(&mut cluster, of));
    assert!(before[0].contains("77777777") && before[0].contains("Empty"), "{}", before[0]);

    let intruder = start("intruder-");
    let ask = ApiVersionsRequest {
        client_software_name: "intruder".into(),
        client_software_version: "1".into(),
        ..Default::default()
    };
    let apis: Vec<_> = intruder.client().call(&ask, 4, |response| {
        response.api_keys.iter().map(|api| (api.api_key, api.min_version..=api.max_version)).collect()
    });
    let (mut asked, mut answered) = (0, 0);
    for (api, versions) in apis {
        let message = Message::of(api, MessageKind::Request).unwrap();
        for version in versions {
            let body = |of: &Belongings, way| {
                let request = Node::request(message, 0, version, of, way);
                let mut body = vec![0; 4096];
                let len = message.encode(version, &request, &mut body).unwrap();
                body.truncate(len);
                body
            };
            for way in 0..WAYS {
                for of in &others {
                    if (0..way).any(|earlier| body(of, way) == body(of, earlier)) {
                        continue;
                    }
                    let ask = |of| support::ask(&mut intruder.client(), api, version, &body(of, way));
                    let nobody = of.of_nobody();
                    // Some answers depend on what the broker still does for the request before.
                    let mut tries = 0;
                    loop {
                        let (answer, expected) = (ask(of), ask(&nobody));
                        let found = outline(api, version, answer.as_deref());
                        asked += 1;
                        answered += usize::from(found.is_some());
                        let has = |answer: &Option<Vec<u8>>, text: &[u8]| {
                            answer.as_ref().is_some_and(|answer| answer.windows(text.len()).any(|part| part == text))
                        };
                        for secret in [SECRET, HIDDEN, "77777777"] {
                            assert!(!has(&answer, secret.as_bytes()), "{api} {version}, way {way}: {answer:?}");
                        }
                        for of in &others {
                            assert!(!has(&expected, &of.topic_id.0), "{api} {version}, way {way}: {expected:?}");
                        }
                        if found == outline(api, version, expected.as_deref()) {
                            break;
                        }
                        tries += 1;
                        assert!(tries < 10, "{api} {version}, way {way}:\n{answer:?}\n{expected:?}");
                        std::thread::sleep(Duration::from_millis(100));
                    }
                }
            }
        }
    }
    println!("{asked} questions, {answered} answers");
    assert!(asked > 700 && answered > asked / 2, "{asked} {answered}");
    for (of, before) in others.iter().zip(before) {
        assert_eq!(state(&mut cluster, of), before);
    }
}

/// The error codes of an answer, by the topic ID before them. Brokers answer topics in any order.
fn errors_by_topic(api: ApiKey, version: i16, answer: &[u8]) -> BTreeMap<Uuid, Vec<i64>> {
    let (_, body) = ResponseHeaderView::split(answer, api, version).unwrap();
    let schema = Message::of(api, MessageKind::Response).unwrap().schema();
    let fields = Select::new(schema, body, version, &[Entity::TopicId, Entity::ErrorCode]).unwrap();
    let mut fields: Vec<_> = fields.map(Result::unwrap).collect();
    if api == ApiKey::METADATA {
        // Here a topic's code comes before its ID.
        for at in 1..fields.len() {
            if fields[at].entity == Entity::TopicId {
                fields.swap(at - 1, at);
            }
        }
    }
    let (mut errors, mut topic) = (BTreeMap::<_, Vec<_>>::new(), Uuid::ZERO);
    for field in fields {
        match field.value {
            Value::Uuid(id) => topic = id,
            Value::Int(code) => errors.entry(topic).or_default().extend((code != 0).then_some(code)),
            _ => {}
        }
    }
    errors
}

/// Uses two topic IDs in every API that answers them, and deletes the topics. Returns the errors of each, and of the whole request.
fn use_topic_ids(client: &mut Client, group: &str, ids: [Uuid; 2]) -> Vec<(ApiKey, [Option<Vec<i64>>; 3])> {
    use kafka_view::messages::{delete_topics, fetch, share_acknowledge, share_fetch, txn_offset_commit};
    let mut transcript = Vec::new();
    /// A struct whose other fields have their defaults.
    macro_rules! with {
        ($($name:ident)::+ { $($field:ident: $value:expr),* }) => { $($name)::+ { $($field: $value,)* ..Default::default() } };
    }
    macro_rules! call {
        ($api:ident $version:literal, $request:expr) => {{
            client.send(&$request, $version);
            let answer = client.receive();
            let mut errors = errors_by_topic(ApiKey::$api, $version, &answer);
            transcript.push((ApiKey::$api, [ids[0], ids[1], Uuid::ZERO].map(|id| errors.remove(&id))));
            assert!(errors.is_empty(), "{} names other topics: {errors:?}", ApiKey::$api);
            answer
        }};
    }

    // The batch is large enough for responses to stream.
    let (mut scratch, value) = (vec![0; 101_000], vec![7; 100_000]);
    let mut builder = RecordBatchBuilder::new(&mut scratch, BatchSettings::default()).unwrap();
    builder.push(&with!(NewRecord { value: Some(&value) })).unwrap();
    let partitions = [with!(PartitionProduceData { records: Some(builder.finish().unwrap().as_bytes().into()) })];
    let topics = ids.map(|id| with!(TopicProduceData { topic_id: id, partition_data: (&partitions).into() }));
    call!(PRODUCE 13, with!(ProduceRequest { acks: 1, topic_data: (&topics).into() }));

    let topics = ids.map(|id| with!(MetadataRequestTopic { topic_id: id, name: None }));
    call!(METADATA 12, with!(MetadataRequest { topics: Some((&topics).into()) }));

    // A session starts, continues, forgets the second topic, and continues.
    let partitions = [with!(fetch::FetchPartition { partition_max_bytes: 1 << 20 })];
    let topics = ids.map(|id| with!(fetch::FetchTopic { topic_id: id, partitions: (&partitions).into() }));
    let answer = call!(FETCH 17, with!(fetch::FetchRequest { session_epoch: 0, topics: (&topics).into() }));
    let session = kafka_view::frame::decode_response::<fetch::FetchRequest>(&answer, 17).unwrap().1.session_id;
    let forgotten = [with!(fetch::ForgottenTopic { topic_id: ids[1], partitions: (&[0]).into() })];
    for epoch in 1..5 {
        let forgotten = forgotten[..usize::from(epoch == 3)].into();
        call!(FETCH 17, with!(fetch::FetchRequest { session_id: session, session_epoch: epoch, forgotten_topics_data: forgotten }));
    }

    let member = ids[0].to_string();
    let (share, member) = (Some("share".into()), Some(member.as_str().into()));
    let partitions = [Default::default()];
    // The live topic is left out: without a heartbeat it has no share state, and fails at no fixed time.
    let topics = [with!(share_fetch::FetchTopic { topic_id: ids[1], partitions: (&partitions).into() })];
    let forgotten = [with!(share_fetch::ForgottenTopic { topic_id: ids[1], partitions: (&[0]).into() })];
    for epoch in 0..5 {
        let mut request =
            with!(share_fetch::ShareFetchRequest { group_id: share, member_id: member, share_session_epoch: epoch });
        (request.max_records, request.batch_size, request.max_wait_ms) = (1, 1, 100);
        request.topics = topics[..usize::from(epoch == 0)].into();
        request.forgotten_topics_data = forgotten[..usize::from(epoch == 3)].into();
        call!(SHARE_FETCH 1, request);
    }
    let partitions = [Default::default()];
    let topics = [with!(share_acknowledge::AcknowledgeTopic { topic_id: ids[1], partitions: (&partitions).into() })];
    let mut request = with!(share_acknowledge::ShareAcknowledgeRequest { group_id: share, member_id: member });
    (request.share_session_epoch, request.topics) = (5, (&topics).into());
    call!(SHARE_ACKNOWLEDGE 1, request);

    let partitions = [Default::default()];
    let topics = ids.map(|id| with!(OffsetCommitRequestTopic { topic_id: id, partitions: (&partitions).into() }));
    call!(OFFSET_COMMIT 10, with!(OffsetCommitRequest { group_id: group.into(), topics: (&topics).into() }));

    let topics = ids.map(|id| with!(OffsetFetchRequestTopics { topic_id: id, partition_indexes: (&[0]).into() }));
    let groups = [with!(OffsetFetchRequestGroup { group_id: group.into(), topics: Some((&topics).into()) })];
    call!(OFFSET_FETCH 10, with!(OffsetFetchRequest { groups: (&groups).into() }));

    let partitions = [Default::default()];
    let topic =
        |id| with!(txn_offset_commit::TxnOffsetCommitRequestTopic { topic_id: id, partitions: (&partitions).into() });
    let topics = [topic(ids[1])];
    let mut request = with!(txn_offset_commit::TxnOffsetCommitRequest { topics: (&topics).into() });
    (request.transactional_id, request.group_id) = ("payments".into(), group.into());
    call!(TXN_OFFSET_COMMIT 6, request);

    let topics = ids.map(|id| with!(delete_topics::DeleteTopicState { topic_id: id }));
    call!(DELETE_TOPICS 6, with!(delete_topics::DeleteTopicsRequest { topics: (&topics).into(), timeout_ms: 15_000 }));
    transcript
}

#[test]
#[ignore = "needs a broker"]
fn foreign_and_unknown_topic_ids_get_the_brokers_answers() {
    let address = std::env::var("KAFKA_BROKER").expect("KAFKA_BROKER must name a broker");
    let start = |prefix: &str| Gateway::start(&address, &format!("prefix = {prefix:?}"));
    let [direct, one, two, foreign] =
        ["direct.", "one.", "two.", "foreign."].map(|prefix| settle(&mut start(prefix).client(), prefix));
    let mut cluster = Client::connect(address.rsplit(':').next().unwrap().parse().unwrap());
    let (unknown, before) = (foreign.of_nobody().topic_id, state(&mut cluster, &foreign));

    let expected = use_topic_ids(&mut cluster, &direct.group, [direct.topic_id, unknown]);
    let code = ErrorCode::UNKNOWN_TOPIC_ID.0.into();
    assert_eq!(expected[0], (ApiKey::PRODUCE, [Some(vec![]), Some(vec![code]), None]));
    for (prefix, ids) in [("one.", [one.topic_id, unknown]), ("two.", [two.topic_id, foreign.topic_id])] {
        // A new gateway knows none of the IDs.
        assert_eq!(use_topic_ids(&mut start(prefix).client(), "readers", ids), expected, "{prefix}");
    }
    assert_eq!(state(&mut cluster, &foreign), before);
}
