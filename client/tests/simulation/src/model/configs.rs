//! DescribeConfigs for the share group, as in `ConfigHelper`.

use super::cluster::Cluster;
use super::profile::Quirk;
use super::request::{Reply, Request, code, each};
use kafka_view::messages::describe_configs::*;

const GROUP_RESOURCE_TYPE: i8 = 32;
const START_OFFSET: &str = "share.auto.offset.reset";
const UNKNOWN_SOURCE: i8 = 0;
const DEFAULT_SOURCE: i8 = 5;
const GROUP_SOURCE: i8 = 8;

impl Cluster {
    pub(super) fn describe_configs(&self, request: &Request<'_>) -> Reply {
        let view: DescribeConfigsRequestView = request.decode();
        let [resource] = each(view.resources, |resource| resource)[..] else { panic!("a member has one group") };
        assert_eq!(resource.resource_type, GROUP_RESOURCE_TYPE);
        let keys = each(resource.configuration_keys.into_iter().flatten(), |key| key.to_string());
        assert_eq!(keys, [START_OFFSET], "more configs might not fit into a device's window");
        assert!(!view.include_synonyms && !view.include_documentation);

        let start_offset = DescribeConfigsResourceResult {
            name: START_OFFSET.into(),
            value: Some(self.group.start_offset.unwrap_or("latest").into()),
            config_source: match self.group.start_offset {
                _ if self.quirk == Some(Quirk::OmitsConfigSources) => UNKNOWN_SOURCE,
                Some(_) => GROUP_SOURCE,
                None => DEFAULT_SOURCE,
            },
            ..Default::default()
        };
        let other = DescribeConfigsResourceResult {
            name: "share.record.lock.duration.ms".into(),
            config_source: DEFAULT_SOURCE,
            ..Default::default()
        };
        let result = request.check();
        let configs = match (result, self.quirk) {
            (Err(_), _) => Vec::new(),
            (Ok(()), Some(Quirk::AddsConfigs(count))) => [vec![other; count], vec![start_offset]].concat(),
            (Ok(()), _) => vec![start_offset],
        };
        let results = [DescribeConfigsResult {
            error_code: code(&result),
            resource_type: GROUP_RESOURCE_TYPE,
            resource_name: resource.resource_name,
            configs: (&configs).into(),
            ..Default::default()
        }];
        request.reply(&DescribeConfigsResponse {
            throttle_time_ms: request.throttle_ms(),
            results: (&results).into(),
            ..Default::default()
        })
    }
}
