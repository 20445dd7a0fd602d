//! The APIs that a spool lists.

use super::site::{READINGS, Site};
use crate::support::{NONE, Row, ask, defaults, rows};
use kafka_view::messages::Message;
use kafka_view::messages::api_versions::ApiVersionsRequest;
use kafka_view::messages::describe_cluster::DescribeClusterRequest;
use kafka_view::messages::header::ResponseHeaderView;
use kafka_view::messages::init_producer_id::InitProducerIdRequest;
use kafka_view::messages::produce::ProduceRequest;
use kafka_view::schema::{Entity, Event, MessageKind, Value, Walk};
use kafka_view::{ApiKey, Encode, ErrorCode};
use std::collections::BTreeSet;

/// Each API and version that ApiVersions lists.
fn listed(site: &Site) -> Vec<(ApiKey, i16)> {
    site.gateway.client().call(&ApiVersionsRequest::default(), 0, |response| {
        let apis = response.api_keys.iter();
        apis.flat_map(|api| (api.min_version..=api.max_version).map(move |version| (api.api_key, version))).collect()
    })
}

/// The error codes in the content of a response's frame.
fn error_codes(api: ApiKey, version: i16, content: &[u8]) -> BTreeSet<i64> {
    let (_, body) = ResponseHeaderView::split(content, api, version).unwrap();
    let schema = Message::of(api, MessageKind::Response).unwrap().schema();
    let mut codes = BTreeSet::new();
    for step in Walk::new(schema, body, version).unwrap().map(Result::unwrap) {
        let entity = step.field.and_then(|id| schema.field(id).unwrap().entity());
        if let (Some(Entity::ErrorCode), Event::Value(Value::Int(code))) = (entity, step.event) {
            codes.insert(code);
        }
    }
    codes
}

/// The error for a request, or `None` if it ends the connection.
fn expected(api: ApiKey, version: i16) -> Option<ErrorCode> {
    match (api, version) {
        // librdkafka compresses and logs in only if these are listed, and then uses later versions.
        (ApiKey::PRODUCE, ..3) | (ApiKey::SASL_HANDSHAKE, 0) => None,
        (ApiKey::API_VERSIONS | ApiKey::METADATA | ApiKey::DESCRIBE_CLUSTER, _) => Some(NONE),
        (ApiKey::INIT_PRODUCER_ID | ApiKey::PRODUCE, _) => Some(NONE),
        (ApiKey::SASL_HANDSHAKE, _) => Some(ErrorCode::UNSUPPORTED_SASL_MECHANISM),
        (ApiKey::FETCH | ApiKey::LIST_OFFSETS, _) => Some(ErrorCode::TOPIC_AUTHORIZATION_FAILED),
        _ => Some(ErrorCode::CLUSTER_AUTHORIZATION_FAILED),
    }
}

/// Requests to try. A refusal repeats the entries of its request, so it takes Kafka's samples, which have some.
fn bodies(api: ApiKey, version: i16, samples: &[Row]) -> Vec<Vec<u8>> {
    let mut body = Vec::new();
    match api {
        ApiKey::PRODUCE => ProduceRequest { acks: 1, ..Default::default() }.append_to(version, &mut body).unwrap(),
        ApiKey::INIT_PRODUCER_ID => InitProducerIdRequest::idempotent().append_to(version, &mut body).unwrap(),
        _ if expected(api, version) == Some(NONE) => return vec![defaults(api, version)],
        _ => {
            let own = samples.iter().filter(|row| row.api == api && row.version == version);
            return own.map(|row| row.body.clone()).chain([defaults(api, version)]).collect();
        }
    };
    vec![body]
}

#[test]
fn each_listed_version_is_served_or_refused_with_an_error_that_clients_do_not_retry() {
    let site = Site::offline(READINGS);
    let listed = listed(&site);
    assert!(listed.len() > 250, "{}", listed.len());
    // A client that sees these does not fall back to what the spool serves.
    for api in [ApiKey::DESCRIBE_TOPIC_PARTITIONS, ApiKey::GET_TELEMETRY_SUBSCRIPTIONS] {
        assert!(!listed.contains(&(api, 0)), "{api}");
    }

    let samples = rows("Request");
    let mut client = site.gateway.client();
    for (api, version) in listed {
        let Some(expected) = expected(api, version) else {
            assert_eq!(ask(&mut site.gateway.client(), api, version, &defaults(api, version)), None, "{api} {version}");
            continue;
        };
        let mut codes = BTreeSet::new();
        for body in bodies(api, version, &samples) {
            let response = ask(&mut client, api, version, &body).unwrap_or_else(|| panic!("{api} {version}"));
            codes.extend(error_codes(api, version, &response));
            // `ask` has sent a second request.
            client.receive();
        }
        let errors = Vec::from_iter(codes.into_iter().filter(|code| *code != 0));
        assert_eq!(errors, Vec::from_iter((expected != NONE).then_some(i64::from(expected.0))), "{api} {version}");
    }
}

/// Kafka's `RequestContext` does not look at what follows a request's last field.
#[test]
fn bytes_after_a_request_are_ignored() {
    for listener in [READINGS.into(), format!("{READINGS}\nprefix = 'plant.'")] {
        let site = Site::offline(&listener);
        let mut client = site.gateway.client();
        for (api, version) in listed(&site).into_iter().filter(|&(api, version)| expected(api, version) == Some(NONE)) {
            let body = [&bodies(api, version, &[])[0][..], b"trailing"].concat();
            let response = ask(&mut client, api, version, &body).unwrap_or_else(|| panic!("{api} {version}"));
            assert!(error_codes(api, version, &response).iter().all(|code| *code == 0), "{api} {version}");
            client.receive();
        }
    }
}

#[test]
fn describe_cluster_agrees_with_metadata() {
    for listener in [READINGS.into(), format!("{READINGS}\nprefix = 'plant.'\nadvertise = 'spool.test:19092'")] {
        let site = Site::offline(&listener);
        let mut client = site.gateway.client();
        let metadata = client.call(&crate::relay::all_topics(), 12, |response| {
            let brokers = Vec::from_iter(response.brokers.iter().map(|it| (it.node_id, it.host.to_string(), it.port)));
            (NONE, response.cluster_id.unwrap().to_string(), response.controller_id, brokers)
        });
        for version in ApiKey::DESCRIBE_CLUSTER.versions().unwrap() {
            let described = client.call(&DescribeClusterRequest::default(), version, |response| {
                let brokers = response.brokers.iter().map(|it| (it.broker_id, it.host.to_string(), it.port));
                (response.error_code, response.cluster_id.to_string(), response.controller_id, brokers.collect())
            });
            assert_eq!(described, metadata);
        }
        let errors = [2, 3].map(|endpoint_type| {
            client.call(&DescribeClusterRequest { endpoint_type, ..Default::default() }, 1, |it| it.error_code)
        });
        assert_eq!(errors, [ErrorCode::MISMATCHED_ENDPOINT_TYPE, ErrorCode::UNSUPPORTED_ENDPOINT_TYPE]);
    }
}
