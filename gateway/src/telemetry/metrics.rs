//! What the gateway counts, for Prometheus.

use super::spool::SpoolFamilies;
use crate::sync::lock;
use kafka_view::{ApiKey, ErrorCode};
use prometheus_client::encoding::{EncodeLabelSet, text};
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::metrics::histogram::Histogram;
use prometheus_client::registry::{Registry, Unit};
use std::collections::{BTreeMap, HashMap, HashSet};
use std::net::{IpAddr, SocketAddr};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, OnceLock};
use std::time::Duration;

/// The metrics of all listeners. They outlive configurations, as connections do.
pub struct AllMetrics {
    registry: Mutex<Registry>,
    listeners: Mutex<HashMap<SocketAddr, Arc<Metrics>>>,
    spools: OnceLock<SpoolFamilies>,
}

impl Default for AllMetrics {
    fn default() -> Self {
        let registry = Mutex::new(Registry::with_prefix("kafka_gateway"));
        AllMetrics { registry, listeners: Mutex::default(), spools: OnceLock::new() }
    }
}

impl AllMetrics {
    /// The metrics of the listener at this address.
    pub fn of(&self, listener: SocketAddr) -> Arc<Metrics> {
        let new = || Arc::new(Metrics::new(&mut lock(&self.registry), listener));
        lock(&self.listeners).entry(listener).or_insert_with(new).clone()
    }

    /// The metrics of the spools, which appear with the first one.
    pub fn spools(&self) -> &SpoolFamilies {
        self.spools.get_or_init(|| SpoolFamilies::new(&mut lock(&self.registry)))
    }

    /// All metrics in the OpenMetrics format.
    pub fn text(&self) -> Result<String, std::fmt::Error> {
        let mut text = String::new();
        text::encode_registry(&mut text, &lock(&self.registry))?;
        let mut text = merge_families(&text);
        text::encode_eof(&mut text).map(|()| text)
    }
}

/// OpenMetrics allows each family once, but the encoder repeats it for every listener's sub-registry.
///
/// The encoder escapes line breaks in labels, so a user's text can appear anywhere except at the start of a line.
fn merge_families(text: &str) -> String {
    let mut families = BTreeMap::<&str, String>::new();
    let mut name = "";
    let mut is_repeated = false;
    for line in text.split_inclusive('\n') {
        if let Some(help) = line.strip_prefix("# HELP ") {
            name = help.split(' ').next().unwrap_or(help);
            is_repeated = families.contains_key(name);
        }
        if !(is_repeated && line.starts_with('#')) {
            families.entry(name).or_default().push_str(line);
        }
    }
    families.into_values().collect()
}

/// What a listener counts.
pub struct Metrics {
    pub connections: Gauge,
    pub refused_connections: Counter,
    pub failed_connections: Counter,
    pub saved_bytes: Counter,
    seconds: Family<Api, Histogram>,
    request_bytes: Family<Api, Counter>,
    response_bytes: Family<Api, Counter>,
    one_way: Family<Api, Counter>,
    errors: Family<ApiError, Counter>,
    client_bytes: Family<Client, Counter>,
    clients: Mutex<HashSet<IpAddr>>,
}

/// Counts the bytes of a connection in one direction, and adds them to those of the client.
#[derive(Default)]
pub struct Traffic {
    bytes: AtomicU64,
    client: Counter,
}

impl Traffic {
    pub fn add(&self, bytes: usize) {
        self.bytes.fetch_add(bytes as u64, Ordering::Relaxed);
        self.client.inc_by(bytes as u64);
    }

    pub fn bytes(&self) -> u64 {
        self.bytes.load(Ordering::Relaxed)
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, EncodeLabelSet)]
struct Client {
    client: String,
    direction: &'static str,
}

/// The clients that are counted by themselves.
const MAX_CLIENTS: usize = 1000;

#[derive(Clone, Debug, PartialEq, Eq, Hash, EncodeLabelSet)]
struct Api {
    api: &'static str,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, EncodeLabelSet)]
struct ApiError {
    api: &'static str,
    error: &'static str,
}

/// From a cache nearby to a link that is almost unusable.
const SECONDS: [f64; 8] = [0.001, 0.005, 0.025, 0.1, 0.5, 1.0, 5.0, 30.0];

impl Metrics {
    fn new(registry: &mut Registry, listener: SocketAddr) -> Self {
        let metrics = Metrics {
            connections: Gauge::default(),
            refused_connections: Counter::default(),
            failed_connections: Counter::default(),
            saved_bytes: Counter::default(),
            seconds: Family::new_with_constructor(|| Histogram::new(SECONDS)),
            request_bytes: Family::default(),
            response_bytes: Family::default(),
            one_way: Family::default(),
            errors: Family::default(),
            client_bytes: Family::default(),
            clients: Mutex::default(),
        };
        let registry = registry.sub_registry_with_label(("listener".into(), listener.to_string().into()));
        registry.register("connections", "Open connections of clients", metrics.connections.clone());
        let refused = metrics.refused_connections.clone();
        registry.register("refused_connections", "Connections above a limit", refused);
        let failed = metrics.failed_connections.clone();
        registry.register("failed_connections", "Connections that ended with a warning in the log", failed);
        let saved = metrics.saved_bytes.clone();
        registry.register_with_unit(
            "saved",
            "What compression and the cache save on the link to the cluster",
            Unit::Bytes,
            saved,
        );
        let seconds = metrics.seconds.clone();
        registry.register_with_unit("request", "Time from a request to its response", Unit::Seconds, seconds);
        let bytes = [("request", &metrics.request_bytes), ("response", &metrics.response_bytes)];
        for (name, bytes) in bytes {
            registry.register_with_unit(name, format!("Size of each {name}"), Unit::Bytes, bytes.clone());
        }
        let one_way = metrics.one_way.clone();
        registry.register("one_way_requests", "Requests that get no response: Produce with acks=0", one_way);
        let clients = metrics.client_bytes.clone();
        registry.register_with_unit("client", "Bytes by the address of the client", Unit::Bytes, clients);
        registry.register("errors", "Responses with an error, by the first one", metrics.errors.clone());
        metrics
    }

    /// Counts a request that gets no response.
    pub fn sent_one_way(&self, api: ApiKey, len: usize) {
        let api = api.name().unwrap_or("unknown");
        self.one_way.get_or_create(&Api { api }).inc();
        self.request_bytes.get_or_create(&Api { api }).inc_by(len as u64);
    }

    /// Counts a connection of the client at this address: what goes to the cluster, and what comes from it.
    pub fn client(&self, address: IpAddr) -> [Traffic; 2] {
        let mut clients = lock(&self.clients);
        let is_counted = clients.contains(&address) || clients.len() < MAX_CLIENTS && clients.insert(address);
        let client = if is_counted { address.to_string() } else { "others".into() };
        ["to_cluster", "to_client"].map(|direction| {
            let client = self.client_bytes.get_or_create_owned(&Client { client: client.clone(), direction });
            Traffic { bytes: AtomicU64::new(0), client }
        })
    }

    /// Counts a request and its response.
    pub fn answered(&self, api: ApiKey, time: Duration, sizes: (usize, usize), error: Option<ErrorCode>) {
        let api = api.name().unwrap_or("unknown");
        self.seconds.get_or_create(&Api { api }).observe(time.as_secs_f64());
        self.request_bytes.get_or_create(&Api { api }).inc_by(sizes.0 as u64);
        self.response_bytes.get_or_create(&Api { api }).inc_by(sizes.1 as u64);
        if let Some(error) = error {
            let error = error.name().unwrap_or("unknown");
            self.errors.get_or_create(&ApiError { api, error }).inc();
        }
    }
}
