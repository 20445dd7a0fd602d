//! A rule on topic names refuses the topics that it cannot see.

use crate::support::cases::one_of;
use crate::support::rng::Rng;
use crate::support::{topic_ids, vectors};
use kafka_view::messages::Message;
use kafka_view::messages::metadata::{MetadataRequest, MetadataRequestTopic, MetadataResponse, MetadataResponseTopic};
use kafka_view::messages::produce::{ProduceRequest, TopicProduceData};
use kafka_view::messages::share_group_describe::{
    Assignment, DescribedGroup, Member, ShareGroupDescribeResponse, TopicPartitions,
};
use kafka_view::schema::{Entity, Select};
use kafka_view::{Encode, Str, Uuid};

const ID: Uuid = Uuid([7; 16]);

/// Whether all selectors and rewriters refuse the message. They and the model have to agree.
fn is_refused<M: Encode>(value: &M, version: i16) -> bool {
    let mut body = Vec::new();
    value.append_to(version, &mut body).unwrap();
    topic_ids::check(Message::from_name(M::NAMES.message()).unwrap(), version, &body, &mut Rng::new(1))
}

#[test]
fn every_message_agrees_with_the_model() {
    let mut rng = Rng::new(1);
    let bodies = vectors::bodies();
    let refused = bodies
        .iter()
        .step_by(one_of(5))
        .filter(|(message, version, body)| topic_ids::check(*message, *version, body, &mut rng));
    let count = refused.count();
    assert!(count >= 100 / one_of(5), "{count}");
}

#[test]
fn a_new_producer_does_not_pass_a_deny_list() {
    let topics = [TopicProduceData { name: "secret".into(), topic_id: ID, ..Default::default() }];
    let request = ProduceRequest::new(&topics);
    assert_eq!([12, 13].map(|version| is_refused(&request, version)), [false, true]);

    let mut body = Vec::new();
    request.append_to(13, &mut body).unwrap();
    let mut names = Select::new(ProduceRequest::SCHEMA, &body, 13, &[Entity::TopicName]).unwrap();
    let error = names.next().unwrap().unwrap_err();
    assert_eq!(
        error.to_string(),
        "unselected topic ID (select Entity::TopicId to check it; to only rename or observe, select Entity::UncheckedTopicId, as Entity::RENAMING does) at byte 8"
    );
    assert_eq!(names.path().with(ProduceRequest::NAMES).to_string(), "topicData[0].topicId");
}

#[test]
fn a_harmless_name_does_not_hide_the_id_that_the_broker_uses() {
    let by_name = MetadataRequestTopic::by_name("harmless");
    assert!(!is_refused(&MetadataRequest::new(&[by_name]), 12));
    assert!(is_refused(&MetadataRequest::new(&[by_name, MetadataRequestTopic { topic_id: ID, ..by_name }]), 12));
}

#[test]
fn a_response_needs_a_name_before_each_id() {
    let named = MetadataResponseTopic { name: Some("t".into()), topic_id: ID, ..Default::default() };
    for (name, expected) in [(named.name, false), (Some(Str::default()), true), (None, true)] {
        let topics = [named, MetadataResponseTopic { name, ..named }];
        assert_eq!(is_refused(&MetadataResponse { topics: (&topics).into(), ..Default::default() }, 12), expected);
    }
}

#[test]
fn the_name_may_follow_the_id() {
    let named = TopicPartitions { topic_id: ID, topic_name: "t".into(), ..Default::default() };
    for (topic_name, expected) in [(named.topic_name, false), (Str::default(), true)] {
        let topics = [named, TopicPartitions { topic_name, ..named }];
        let assignment = Assignment { topic_partitions: (&topics).into(), ..Default::default() };
        let members = [Member { assignment, ..Default::default() }];
        let groups = [DescribedGroup { members: (&members).into(), ..Default::default() }];
        let response = ShareGroupDescribeResponse { groups: (&groups).into(), ..Default::default() };
        assert_eq!(is_refused(&response, 1), expected);
    }
}
