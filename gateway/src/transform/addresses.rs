//! Changes responses: addresses always, and names for tenants.

use crate::config::Address;
use crate::failure::Failure;
use crate::listener::Listener;
use crate::tenant::ResponseEditor;
use kafka_view::messages::describe_configs::*;
use kafka_view::messages::header::ResponseHeaderView;
use kafka_view::rewrite::{Field, Rewriter};
use kafka_view::schema::{Entity, Select};
use kafka_view::{ApiKey, Decode, Encode, frame};
use std::sync::Arc;

/// The rewriter for one response. `is_whole` tells whether all of the response has arrived.
pub fn rewriter(
    listener: &Arc<Listener>,
    mut tenant: Option<ResponseEditor<'_>>,
    is_whole: bool,
) -> Rewriter<impl FnMut(&mut Field<'_, '_>)> {
    let with_names = tenant.as_ref().map(|tenant| [Entity::ADDRESSES, tenant.entities(is_whole)].concat());
    Rewriter::new(with_names.as_deref().unwrap_or(Entity::ADDRESSES), move |field| match &mut tenant {
        Some(tenant) if !Entity::ADDRESSES.contains(&field.entity()) => tenant.edit(field),
        _ => advertise(listener, field),
    })
}

/// Replaces a broker's address by the gateway's, and remembers where the broker is.
fn advertise(listener: &Arc<Listener>, field: &mut Field<'_, '_>) {
    let Some(address) = field.address() else { return };
    let port = match address.broker_id {
        Some(node) => listener.node(node, Some(Address { host: address.host.to_string(), port: address.port })),
        None => listener.bootstrap_port(),
    };
    field.replace_address(&listener.host(address.broker_id), port);
}

/// The ends of the names of broker configurations whose values are addresses.
const ADDRESSES: [&str; 6] = ["listeners", "voters", "bootstrap.servers", "host.name", ".port", "zookeeper.connect"];

/// Whether a DescribeConfigs request asks for the configuration of a broker, or may do so in a part that has not arrived.
pub fn asks_for_broker(version: i16, body: &[u8]) -> bool {
    let brokers = Select::new(DescribeConfigsRequest::SCHEMA, body, version, &[Entity::BrokerId]);
    brokers.map_or(true, |mut brokers| brokers.next().is_some())
}

/// A DescribeConfigs response without the addresses in the configuration of brokers. They are hidden as passwords are.
pub fn without_listeners(content: &[u8], version: i16) -> Result<Vec<u8>, Failure> {
    let (header, body) = ResponseHeaderView::split(content, ApiKey::DESCRIBE_CONFIGS, version)?;
    let (response, _) = DescribeConfigsResponseView::decode_prefix(body, version)?;
    let results = response.results.encode_with(|result, place| {
        let configs = result.configs.encode_with(|config, place| {
            let name = config.name.to_string();
            if !ADDRESSES.iter().any(|end| name.ends_with(end)) && name != "port" {
                return place.write(config.into());
            }
            place.write(DescribeConfigsResourceResult {
                value: None,
                is_sensitive: true,
                synonyms: Default::default(),
                ..config.into()
            })
        });
        place.write(DescribeConfigsResult { configs: (&configs).into(), ..result.into() })
    });
    let mut frame = Vec::new();
    let response = DescribeConfigsResponse { results: (&results).into(), ..response.into() };
    frame::append_response(&response, version, header.correlation_id, &mut frame)?;
    Ok(frame)
}
