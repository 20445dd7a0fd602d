//! Changes responses: addresses always, and names for tenants.

use crate::config::Address;
use crate::failure::Failure;
use crate::fields::edit::{Edit, Seen};
use crate::fields::field;
use crate::listener::Listener;
use crate::tenant::ResponseEditor;
use kafka_view::messages::describe_configs::*;
use kafka_view::messages::header::ResponseHeaderView;
use kafka_view::rewrite::{Field, Rewriter};
use kafka_view::schema::{Entity, Select, Value};
use kafka_view::{ApiKey, Decode, Encode, Str, frame};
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

/// Replaces a broker's address by the gateway's.
fn advertise(listener: &Arc<Listener>, field: &mut Field<'_, '_>) {
    let Some(address) = field.address() else { return };
    let new = advertised(listener, address.broker_id, Address { host: address.host.to_string(), port: address.port });
    field.replace_address(&new.host, new.port);
}

/// The gateway's address for a broker's. Remembers where the broker is.
pub fn advertised(listener: &Arc<Listener>, node: Option<i32>, address: Address) -> Address {
    // A spool's broker is the gateway itself.
    if listener.config.spool.is_some() {
        return address;
    }
    let port = node.map_or_else(|| listener.bootstrap_port(), |node| listener.node(node, Some(address)));
    Address { host: listener.host(node), port }
}

/// The ends of the names of broker configurations whose values are addresses.
const ADDRESSES: [&str; 6] = ["listeners", "voters", "bootstrap.servers", "host.name", ".port", "zookeeper.connect"];

fn holds_address(name: Str<'_>) -> bool {
    name == "port" || ADDRESSES.iter().any(|end| name.as_bytes().ends_with(end.as_bytes()))
}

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
            if !holds_address(config.name) {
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

/// The same for a response that streams. Synonyms keep their names.
#[derive(Default)]
pub struct HiddenListeners {
    /// Whether the latest name is that of a configuration or synonym with an address.
    is_hidden: bool,
}

impl HiddenListeners {
    pub fn edit(&mut self, seen: Seen<'_>) -> Edit<'static> {
        match seen.value {
            Value::String(name) if seen.is(field!(DescribeConfigsResourceResult.name)) => {
                self.is_hidden = holds_address(name);
                Edit::Keep
            }
            _ if self.is_hidden && seen.is(field!(DescribeConfigsResourceResult.value)) => Edit::Null,
            _ if self.is_hidden && seen.is(field!(DescribeConfigsResourceResult.is_sensitive)) => Edit::Flag(true),
            _ => Edit::Keep,
        }
    }
}
