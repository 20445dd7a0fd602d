//! Changes responses: addresses always, and names for tenants.

use crate::config::Address;
use crate::fields::{FieldName, field};
use crate::listener::Listener;
use crate::tenant::ResponseEditor;
use kafka_view::messages::describe_configs::*;
use kafka_view::rewrite::{Field, Rewriter};
use kafka_view::schema::{Entity, Select, Value};
use kafka_view::{Decode, Encode, Str};
use std::borrow::Cow;
use std::sync::Arc;

/// What changes in a response, besides the addresses of brokers.
pub enum ResponseRules<'s> {
    OnlyAddresses,
    Tenant(ResponseEditor<'s>),
    BrokerConfig(HiddenListeners),
}

impl ResponseRules<'_> {
    /// The fields to pass to `edit`. `is_whole` tells whether all of the response has arrived.
    pub fn entities(&self, is_whole: bool) -> Cow<'static, [Entity]> {
        match self {
            ResponseRules::OnlyAddresses => Entity::ADDRESSES.into(),
            ResponseRules::Tenant(tenant) => [Entity::ADDRESSES, tenant.entities(is_whole)].concat().into(),
            ResponseRules::BrokerConfig(_) => Cow::Borrowed(&[Entity::OtherString, Entity::Bool]),
        }
    }

    pub fn edit(&mut self, listener: &Arc<Listener>, field: &mut Field<'_, '_>) {
        match self {
            ResponseRules::Tenant(tenant) if !Entity::ADDRESSES.contains(&field.entity()) => tenant.edit(field),
            ResponseRules::BrokerConfig(hidden) => hidden.edit(field),
            _ => advertise(listener, field),
        }
    }

    pub fn into_rewriter(
        mut self,
        listener: &Arc<Listener>,
        is_whole: bool,
    ) -> Rewriter<impl FnMut(&mut Field<'_, '_>)> {
        Rewriter::new(&self.entities(is_whole), move |field| self.edit(listener, field))
    }
}

/// Replaces a broker's address by the gateway's. Remembers where the broker is.
fn advertise(listener: &Arc<Listener>, field: &mut Field<'_, '_>) {
    // A spool's broker is the gateway itself.
    let Some(address) = field.address().filter(|_| listener.config.spool.is_none()) else { return };
    let port = match address.broker_id {
        Some(node) => listener.node(node, Some(Address { host: address.host.to_string(), port: address.port })),
        None => listener.bootstrap_port(),
    };
    field.replace_address(&listener.host(address.broker_id), port);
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

/// Hides the addresses in the configuration of brokers, as Kafka hides passwords.
#[derive(Default)]
pub struct HiddenListeners {
    /// Whether the latest name is that of a configuration or synonym with an address.
    is_hidden: bool,
}

impl HiddenListeners {
    fn edit(&mut self, field: &mut Field<'_, '_>) {
        let is = |name: FieldName| name.is_at(DescribeConfigsResponseView::NAMES, field.id());
        match field.value() {
            Value::String(name) if is(field!(DescribeConfigsResourceResult.name)) => {
                self.is_hidden = holds_address(name)
            }
            _ if self.is_hidden && is(field!(DescribeConfigsResourceResult.value)) => field.replace(Value::Null),
            _ if self.is_hidden && is(field!(DescribeConfigsResourceResult.is_sensitive)) => field.replace(true),
            _ => {}
        }
    }
}
