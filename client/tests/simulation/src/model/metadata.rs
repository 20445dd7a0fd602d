//! ApiVersions, Metadata and FindCoordinator.

use super::cluster::{Cluster, HOSTS};
use super::request::{Reply, Request, code, each, require};
use kafka_view::messages::api_versions::{ApiVersion, ApiVersionsResponse};
use kafka_view::messages::find_coordinator::{FindCoordinatorRequestView, FindCoordinatorResponse};
use kafka_view::messages::metadata::*;
use kafka_view::{ApiKey, ErrorCode, Uuid};

impl Cluster {
    pub(super) fn api_versions(&self, request: &Request<'_>) -> Reply {
        let offered = ApiKey::ALL.iter().filter_map(|api| Some((*api, self.versions(*api)?.into_inner())));
        let apis = each(offered, |(api_key, (min_version, max_version))| ApiVersion {
            api_key,
            min_version,
            max_version,
            ..Default::default()
        });
        request.reply(&match request.check() {
            Ok(()) => ApiVersionsResponse { api_keys: (&apis).into(), ..Default::default() },
            Err(error_code) => ApiVersionsResponse { error_code, ..Default::default() },
        })
    }

    pub(super) fn metadata(&mut self, request: &Request<'_>) -> Reply {
        let view: MetadataRequestView = request.decode();
        let names = each(view.topics.into_iter().flatten(), |topic| topic.name.unwrap_or_default().to_string());
        if !names.is_empty() {
            self.described = names;
        }
        if request.check() == Err(ErrorCode::REBOOTSTRAP_REQUIRED) && request.version >= 13 {
            event!("rebootstrap required", "c{}", request.connection);
            return request.reply(&MetadataResponse { error_code: code(&request.check()), ..Default::default() });
        } else if self.now < self.nodes[request.node as usize].is_blank_until {
            event!("blank metadata", "c{}", request.connection);
            return request.reply(&MetadataResponse::default());
        }
        // A fenced node does not know that it is missing from the others' metadata.
        let is_known = |id: usize| self.is_fenced(request.node) || !self.is_fenced(id as i32);
        let listed = self.nodes.iter().enumerate().filter(|(id, node)| node.is_up && is_known(*id));
        let brokers = each(listed, |(id, node)| MetadataResponseBroker {
            node_id: id as i32,
            host: self.advertised_host.unwrap_or(&HOSTS[id]).into(),
            port: node.port.into(),
            ..Default::default()
        });
        let found = each(view.topics.expect("a client should name its topics"), |topic| {
            let first = request.check().and(self.find(topic.name.unwrap_or_default(), 0));
            let range = first.map_or(0..0, |first| first..first + self.partitions[first].topic.partitions as usize);
            // Kafka promises no order.
            (topic.name, first, each(range.rev(), |partition| self.describe(request, partition)))
        });
        let topics = each(&found, |(name, first, partitions)| MetadataResponseTopic {
            error_code: code(first),
            name: *name,
            topic_id: first.map_or(Uuid::ZERO, |first| self.partitions[first].topic_id),
            partitions: partitions.into(),
            ..Default::default()
        });
        request.reply(&MetadataResponse {
            throttle_time_ms: request.throttle_ms(),
            brokers: (&brokers).into(),
            cluster_id: Some(self.id.into()),
            topics: (&topics).into(),
            // Before version 13, only the topics have error codes.
            error_code: if request.version >= 13 { code(&request.check()) } else { ErrorCode::NONE },
            ..Default::default()
        })
    }

    fn describe(&self, request: &Request<'_>, at: usize) -> MetadataResponsePartition<'static> {
        let partition = &self.partitions[at];
        let (leader, leader_epoch) = match (self.stale_leadership(request.node, at), partition.stale) {
            (Some(leadership), _) => (leadership.leader, leadership.epoch),
            (None, (leader, epoch, until)) if self.now < until && request.node != partition.leader => (leader, epoch),
            _ => (partition.leader, partition.log.epoch()),
        };
        let is_up = self.nodes.get(leader as usize).is_some_and(|node| node.is_up);
        let result = request.check_partition(at).and(require(is_up, ErrorCode::LEADER_NOT_AVAILABLE));
        let replicas = &[0, 1, 2][..self.nodes.len().min(3)];
        MetadataResponsePartition {
            error_code: code(&result),
            partition_index: partition.index,
            leader_id: result.map_or(-1, |()| leader),
            leader_epoch,
            replica_nodes: replicas.into(),
            isr_nodes: replicas.into(),
            ..Default::default()
        }
    }

    pub(super) fn find_coordinator(&self, request: &Request<'_>) -> Reply {
        let view: FindCoordinatorRequestView = request.decode();
        assert_eq!(view.key_type, 0, "share groups have a group coordinator too");
        let node_id = self.cut_off_view(request.node).map_or(self.coordinator, |view| view.coordinator);
        let node = self.nodes[node_id as usize];
        request.reply(&match request.check().and(require(node.is_up, ErrorCode::COORDINATOR_NOT_AVAILABLE)) {
            Ok(()) => FindCoordinatorResponse {
                throttle_time_ms: request.throttle_ms(),
                node_id,
                host: self.advertised_host.unwrap_or(&HOSTS[node_id as usize]).into(),
                port: node.port.into(),
                ..Default::default()
            },
            Err(error_code) => FindCoordinatorResponse { error_code, node_id: -1, port: -1, ..Default::default() },
        })
    }
}
