//! A share consumer reads where its group starts, through every restricted listener that lets it join.

use crate::guards::{READ_ONLY, TENANT};
use crate::support::{Broker, Gateway, NONE, Reply, Scratch, body_of};
use kafka_view::messages::describe_configs::*;
use kafka_view::{ApiKey, Decode, ErrorCode, Str};

const KEY: &str = "share.auto.offset.reset";
const SHARE_APIS: &str = "apis = 'Metadata, FindCoordinator, ShareGroupHeartbeat, ShareFetch, ShareAcknowledge'";
const TOPIC: i8 = 2;
const BROKER: i8 = 4;
const GROUP: i8 = 32;
const REFUSED: ErrorCode = ErrorCode::CLUSTER_AUTHORIZATION_FAILED;

/// A broker that answers with the resource's name as the value of the setting.
fn broker() -> Broker {
    let broker = Broker::start();
    broker.set_handler(|request| {
        if request.api != ApiKey::DESCRIBE_CONFIGS {
            return None;
        }
        let asked = DescribeConfigsRequestView::decode(request.body, request.version).unwrap().resources;
        let DescribeConfigsResourceView { resource_type, resource_name, .. } = asked.iter().next()?;
        let configs =
            [DescribeConfigsResourceResult { name: KEY.into(), value: Some(resource_name), ..Default::default() }];
        let results =
            [DescribeConfigsResult { resource_type, resource_name, configs: (&configs).into(), ..Default::default() }];
        let response = DescribeConfigsResponse { results: (&results).into(), ..Default::default() };
        Some(Reply::Body(body_of(&response, request.version)))
    });
    broker
}

/// Asks for these keys of resources that are all named `g`. Returns the first result's error, name and value.
fn describe(gateway: &Gateway, version: i16, resources: &[(i8, Option<&[Str<'_>]>)]) -> (ErrorCode, String, String) {
    let resources = resources.iter().map(|&(resource_type, keys)| DescribeConfigsResource {
        resource_type,
        resource_name: "g".into(),
        configuration_keys: keys.map(Into::into),
        ..Default::default()
    });
    let resources: Vec<_> = resources.collect();
    let request = DescribeConfigsRequest { resources: resources.as_slice().into(), ..Default::default() };
    gateway.client().call(&request, version, |response| {
        let result = response.results.iter().next().unwrap();
        let value = result.configs.iter().next().and_then(|config| config.value).unwrap_or_default();
        (result.error_code, result.resource_name.to_string(), value.to_string())
    })
}

#[test]
fn a_share_consumer_reads_its_own_groups_setting() {
    let broker = broker();
    for (settings, group) in
        [(TENANT, "a.g"), (READ_ONLY, "g"), (SHARE_APIS, "g"), (&format!("{TENANT}\n{READ_ONLY}\n{SHARE_APIS}"), "a.g")]
    {
        let gateway = Gateway::start(&broker.address, settings);
        for version in 1..=4 {
            let result = describe(&gateway, version, &[(GROUP, Some(&[KEY.into()]))]);
            assert_eq!(result, (NONE, "g".into(), group.into()), "{settings}");
        }
    }
}

#[test]
fn a_list_of_apis_opens_no_other_setting() {
    let broker = broker();
    let key: &[Str<'_>] = &[KEY.into()];
    let both: &[Str<'_>] = &[KEY.into(), "share.isolation.level".into()];
    let gateway = Gateway::start(&broker.address, SHARE_APIS);
    for resources in [
        &[(GROUP, None)][..],
        &[(GROUP, Some(&[][..]))],
        &[(GROUP, Some(both))],
        &[(GROUP, Some(&both[1..]))],
        &[(TOPIC, Some(key))],
        &[(BROKER, Some(key))],
        &[(GROUP, Some(key)), (TOPIC, None)],
        // The last resource comes after more bytes than the gateway reads at once.
        &[vec![(GROUP, Some(key)); 3000], vec![(GROUP, None)]].concat(),
    ] {
        assert_eq!(describe(&gateway, 4, resources).0, REFUSED, "{:?}", resources.last());
    }
    let scratch = Scratch::new();
    let spool =
        format!("spool = {{ dir = {:?}, topics.t = {{ size = '16MiB', partitions = 1 }} }}", scratch.path("spool"));
    for settings in ["apis = 'Metadata, Fetch'", &format!("apis = 'Metadata, Produce, ShareGroupHeartbeat'\n{spool}")] {
        let gateway = Gateway::start(&broker.address, settings);
        assert_eq!(describe(&gateway, 4, &[(GROUP, Some(key))]).0, REFUSED, "{settings}");
    }
    assert!(broker.requests_to(ApiKey::DESCRIBE_CONFIGS).is_empty());
}
