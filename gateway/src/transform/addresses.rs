//! Changes responses: addresses always, and names for tenants.

use crate::config::Address;
use crate::failure::Failure;
use crate::server::listener::Listener;
use crate::tenant::ResponseEditor;
use kafka_view::messages::describe_configs::*;
use kafka_view::messages::header::ResponseHeaderView;
use kafka_view::rewrite::Field;
use kafka_view::schema::{Entity, Select, Value};
use kafka_view::{ApiKey, Decode, Encode, frame};
use std::sync::Arc;

/// Changes one response.
pub struct Editor<'l> {
    listener: &'l Arc<Listener>,
    tenant: Option<ResponseEditor<'l>>,
    /// The last host, until its port comes.
    host: String,
}

impl<'l> Editor<'l> {
    pub fn new(listener: &'l Arc<Listener>, tenant: Option<ResponseEditor<'l>>) -> Self {
        Editor { listener, tenant, host: String::new() }
    }

    /// The fields to change. `is_whole` tells whether all of the response has arrived.
    pub fn entities(&self, is_whole: bool) -> Vec<Entity> {
        let names = self.tenant.as_ref().map_or(&[][..], |tenant| tenant.entities(is_whole));
        [&[Entity::Host, Entity::Port], names].concat()
    }

    pub fn edit(&mut self, field: &mut Field<'_, '_>) {
        match (field.entity(), field.value()) {
            // Without a node, there is no address.
            (Entity::Host, Value::String(host)) if !host.is_empty() => {
                self.host = host.to_string();
                field.replace(self.listener.host(node(field)).as_str());
            }
            (Entity::Port, Value::Int(port)) if !self.host.is_empty() => {
                let host = std::mem::take(&mut self.host);
                let address = Address { host, port: u16::try_from(port).unwrap_or_default() };
                match node(field) {
                    Some(node) => field.replace(i32::from(self.listener.node(node, Some(address)))),
                    None => field.replace(i32::from(self.listener.config.advertised_port())),
                }
            }
            (Entity::Host | Entity::Port, _) => {}
            _ => {
                if let Some(tenant) = &mut self.tenant {
                    tenant.edit(field);
                }
            }
        }
    }
}

/// The node that an address belongs to.
fn node(field: &Field<'_, '_>) -> Option<i32> {
    field.broker_id().filter(|id| *id >= 0)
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
