//! Remembers the addresses that brokers advertise, and finds the response that led a client to an address.
//!
//! A capture shows IP addresses, but most brokers advertise host names. Looking those up here would give the answer of
//! another network, so a name matches any address with its port, for the client that received it.

use super::cache::Cache;
use super::entry::{ClientId, Entry, What};
use crate::limits;
use crate::names::api_and_version;
use kafka_view::ApiKey;
use kafka_view::messages::Message;
use kafka_view::messages::header::{RequestPreamble, ResponseHeaderView};
use kafka_view::schema::{Entity, Event, MessageKind, Value, Walk};
use serde_json::json;
use std::collections::BTreeMap;
use std::fmt;
use std::net::{IpAddr, SocketAddr};
use std::rc::Rc;

/// The approximate memory for an advertisement, without its names and its client ID.
const ADVERTISEMENT_SIZE: usize = 320;

/// Maximum number of names to remember for one port, and the longest name in DNS.
const MAX_NAMES: usize = 8;
const MAX_NAME: usize = 253;

/// The advertised addresses, by what they match. An entry without a client matches for all clients.
#[derive(Default)]
pub struct Advertised(Cache<(Target, u16, Option<IpAddr>), Rc<Advertisement>>);

/// An address in a response.
#[derive(Debug)]
pub struct Advertisement {
    target: Target,
    /// The host, or all names that the response has with this port.
    hosts: Vec<String>,
    port: u16,
    /// The request that the response answers, and its connection.
    pub request: RequestPreamble,
    pub client_id: ClientId,
    client: SocketAddr,
    broker: SocketAddr,
    time: u64,
}

/// The IP addresses that an advertised host may have.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
enum Target {
    Ip(IpAddr),
    Loopback,
    Any,
}

impl Advertised {
    /// Says so if addresses were forgotten.
    pub fn limit_note(&self) -> Option<String> {
        self.0.limit_note("advertised addresses", "failed attempts to reach them may be missing")
    }

    /// Takes any entry of the connection between a client and a broker.
    pub fn learn(&mut self, client: SocketAddr, broker: SocketAddr, entry: &Entry<'_>) {
        let What::Response { request, version, ref context, .. } = entry.what else { return };
        if !matches!(request.api_key, ApiKey::METADATA | ApiKey::FIND_COORDINATOR | ApiKey::DESCRIBE_CLUSTER) {
            return;
        }
        for ((target, port), hosts) in addresses(request.api_key, version, entry.content()).unwrap_or_default() {
            let key = (target, port, Some(client.ip()));
            // A coordinator is one of the brokers, so it does not rule out the other names with its port.
            let has_more = |old: &Rc<Advertisement>| {
                old.hosts.len() > hosts.len() && hosts.iter().all(|host| old.hosts.contains(host))
            };
            if request.api_key == ApiKey::FIND_COORDINATOR && self.0.get(&key).is_some_and(has_more) {
                continue;
            }
            let (client_id, time) = (context.client.id.clone(), entry.time.unwrap_or(0));
            let names: usize = hosts.iter().map(|host| size_of::<String>() + host.len()).sum();
            let size = ADVERTISEMENT_SIZE + names + client_id.as_deref().map_or(0, <[u8]>::len);
            let new = Rc::new(Advertisement { target, hosts, port, request, client_id, client, broker, time });
            // The client may have another address of its own on the way there, such as a loopback address.
            if target != Target::Any {
                self.0.put((target, port, None), Rc::clone(&new), size);
            }
            self.0.put(key, new, size);
        }
    }

    /// The latest advertisement that may have led a client to an address.
    pub fn find(&self, client: IpAddr, address: SocketAddr) -> Option<Rc<Advertisement>> {
        let loopback = address.ip().is_loopback().then_some(Target::Loopback);
        let targets = [Some(Target::Ip(address.ip())), loopback, Some(Target::Any)].into_iter().flatten();
        let mut keys = targets.flat_map(|target| [Some(client), None].map(|client| (target, address.port(), client)));
        keys.find_map(|key| self.0.peek(&key)).cloned()
    }
}

impl Advertisement {
    /// Whether it is a name, which may have both an IPv4 and an IPv6 address.
    pub const fn is_name(&self) -> bool {
        !matches!(self.target, Target::Ip(_))
    }

    pub fn json(&self) -> serde_json::Value {
        let RequestPreamble { api_key, api_version, correlation_id, .. } = self.request;
        json!({
            "hosts": self.hosts, "port": self.port,
            "api_key": api_key.0, "api_version": api_version, "api": api_key.name(), "correlation_id": correlation_id,
            "t_us": self.time, "client": self.client.to_string(), "broker": self.broker.to_string(),
        })
    }
}

impl fmt::Display for Advertisement {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.target == Target::Any {
            f.write_str("probably ")?;
        }
        for (i, host) in self.hosts.iter().enumerate() {
            let or = if i > 0 { " or " } else { "" };
            let (open, close) = if host.contains(':') && !host.starts_with('[') { ("[", "]") } else { ("", "") };
            write!(f, "{or}{open}{}{close}:{}", host.escape_debug(), self.port)?;
        }
        if self.hosts.len() == MAX_NAMES {
            f.write_str(" or another name")?;
        }
        let api = api_and_version(self.request.api_key, self.request.api_version);
        write!(f, ", which {} advertised in {api} #{}", self.broker, self.request.correlation_id)
    }
}

impl Target {
    fn of(host: &str) -> Self {
        let bare = host.trim_start_matches('[').split([']', '%']).next().unwrap_or(host);
        match bare.parse::<IpAddr>().map(|ip| ip.to_canonical()) {
            // A connection to 0.0.0.0 goes to the client's own host.
            Ok(ip) if ip.is_unspecified() => Target::Loopback,
            Ok(ip) => Target::Ip(ip),
            Err(_) if host.eq_ignore_ascii_case("localhost") => Target::Loopback,
            Err(_) => Target::Any,
        }
    }
}

/// The hosts in a response, which may be cut off.
fn addresses(api: ApiKey, version: i16, content: &[u8]) -> Option<BTreeMap<(Target, u16), Vec<String>>> {
    let schema = Message::of(api, MessageKind::Response)?.schema();
    let (_, body) = ResponseHeaderView::split(content, api, version).ok()?;
    let (mut all, mut last_host) = (BTreeMap::<_, Vec<_>>::new(), None);
    for step in Walk::new(schema, body, version).ok()?.map_while(Result::ok) {
        let Event::Value(value) = step.event else { continue };
        match (step.field.and_then(|field| schema.field(field)?.entity()), value) {
            (Some(Entity::Host), Value::String(host)) => {
                last_host = host.to_str().ok().filter(|host| (1..=MAX_NAME).contains(&host.len()));
            }
            (Some(Entity::Port), Value::Int(port)) => {
                let (Some(host), Ok(port)) = (last_host.take(), u16::try_from(port)) else { continue };
                let hosts = all.entry((Target::of(host), port)).or_default();
                if hosts.len() < MAX_NAMES && !hosts.iter().any(|known| known == host) {
                    hosts.push(host.to_owned());
                }
            }
            // Metadata has the brokers before the topics, of which there may be many.
            (Some(Entity::TopicName), _) => break,
            // These overfill the cache, which then says so.
            _ if all.len() * ADVERTISEMENT_SIZE > limits::CACHE.most => break,
            _ => {}
        }
    }
    Some(all)
}
