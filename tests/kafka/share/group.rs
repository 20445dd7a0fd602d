//! Joins share groups, and asks the broker how far they are.

use super::connection::{Connection, eventually};
use kafka_view::messages::describe_share_group_offsets::{
    DescribeShareGroupOffsetsRequest, DescribeShareGroupOffsetsRequestGroup,
    DescribeShareGroupOffsetsResponsePartitionView,
};
use kafka_view::messages::find_coordinator::CoordinatorType;
use kafka_view::messages::incremental_alter_configs::{
    AlterConfigsResource, AlterableConfig, IncrementalAlterConfigsRequest,
};
use kafka_view::messages::share_group_heartbeat::ShareGroupHeartbeatRequest;
use kafka_view::{Str, Uuid};

pub const MEMBER: &str = "S2Fma2EtVmlldy1EZXZpYw";

/// Joins a group that starts at the earliest offsets. Returns the IDs of the topics once all are assigned.
pub fn join(broker: &mut Connection, group: &str, topics: &[&str], isolation: &str) -> Vec<Uuid> {
    const GROUP_RESOURCE: i8 = 32;
    const LEAVE_EPOCH: i32 = -1;
    let configs = [("share.auto.offset.reset", "earliest"), ("share.isolation.level", isolation)]
        .map(|(name, value)| AlterableConfig { name: name.into(), value: Some(value.into()), ..Default::default() });
    let resources = [AlterConfigsResource {
        resource_type: GROUP_RESOURCE,
        resource_name: group.into(),
        configs: (&configs).into(),
        ..Default::default()
    }];
    let altered = broker.call(&IncrementalAlterConfigsRequest { resources: (&resources).into(), ..Default::default() });
    assert!(altered.responses.iter().all(|result| result.error_code.is_ok()), "{altered:?}");

    broker.await_coordinator(CoordinatorType::GROUP, group);
    let names: Vec<_> = topics.iter().copied().map(Str::from).collect();
    let mut heartbeat = ShareGroupHeartbeatRequest {
        group_id: group.into(),
        member_id: MEMBER.into(),
        subscribed_topic_names: Some((&names).into()),
        ..Default::default()
    };
    // Kafka 4.1 fences a known member that joins again (KAFKA-19233), so a restarted member leaves first.
    broker.call(&ShareGroupHeartbeatRequest { member_epoch: LEAVE_EPOCH, subscribed_topic_names: None, ..heartbeat });
    eventually("the topics are assigned", || {
        let response = broker.call(&heartbeat);
        heartbeat.member_epoch = response.member_epoch;
        (response.assignment?.topic_partitions.len() == topics.len()).then_some(())
    });
    topics.iter().map(|topic| broker.topic_id(topic)).collect()
}

/// The group's start offset and lag in a topic with one partition.
pub fn state(
    broker: &mut Connection,
    group: &str,
    topic_id: Uuid,
) -> Option<DescribeShareGroupOffsetsResponsePartitionView<'static>> {
    let groups = [DescribeShareGroupOffsetsRequestGroup::all_topics(group)];
    let response = broker.call(&DescribeShareGroupOffsetsRequest { groups: (&groups).into(), ..Default::default() });
    let topic = response.groups.iter().flat_map(|group| group.topics).find(|topic| topic.topic_id == topic_id)?;
    topic.partitions.iter().next()
}
