//! The registry of all spooled topics and their workers. When a topic is removed from the configuration, it is *retired*: its
//! worker continues until the backlog has drained, and then ends.

use super::folder::{OutboxVersion, TopicFolder};
use super::link_budget::LinkBudget;
use super::topic::{TopicHandle, TopicReadiness};
use super::worker;
use super::worker_config::{ForwardingSettings, TopicRole, WorkerConfig};
use crate::config::Config;
use crate::sync::lock;
use crate::telemetry::metrics::AllMetrics;
use crate::upstream::{Description, Upstream};
use kafka_view::ErrorCode;
use std::collections::{BTreeMap, HashMap};
use std::io;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex};
use tokio::sync::watch;
use tracing::warn;

/// The topics of a listener, by their names in the cluster.
pub type ListenerTopics = BTreeMap<String, TopicHandle>;

/// The workers of all spooled topics, and the topics that each listener offers.
#[derive(Default)]
pub struct Spools {
    workers: Arc<Mutex<Workers>>,
    listeners: Mutex<HashMap<SocketAddr, Arc<ListenerTopics>>>,
    link_budget: Arc<LinkBudget>,
}

#[derive(Default)]
struct Workers {
    running: BTreeMap<TopicFolder, WorkerHandle>,
    /// The files of the retired topics whose workers have ended. Such a topic needs no worker until its file changes.
    drained: BTreeMap<TopicFolder, OutboxVersion>,
}

/// What a configuration wants of a topic's worker.
#[derive(PartialEq)]
struct WantedTopic {
    name: String,
    forwarding: ForwardingSettings,
    role: TopicRole,
}

/// The registry's end of a topic's worker.
struct WorkerHandle {
    topic_name: String,
    topic: TopicHandle,
    config: watch::Sender<WorkerConfig>,
    /// The partition count or error that the cluster last reported under the current configuration. It keeps the warning about a
    /// mismatch from being repeated.
    found_partitions: Option<Result<i32, ErrorCode>>,
}

/// Why a gateway cannot accept records.
#[derive(Debug, thiserror::Error)]
#[error("the spool of {0} takes no records: {1}")]
pub struct Unready(String, TopicReadiness);

impl Spools {
    /// Applies a configuration. Starts a worker for each configured topic, and for each other topic that has an outbox in a
    /// spool's `dir`. Every topic that is not configured is retired.
    ///
    /// After an error, the previous configuration's topics work as before.
    pub fn configure(&self, config: &Config, upstream: &Upstream, metrics: &Arc<AllMetrics>) -> io::Result<()> {
        let mut workers = lock(&self.workers);
        workers.drained.retain(|folder, version| folder.outbox_version().as_ref() == Some(version));
        let wanted = wanted_topics(config)?;
        let mut started = BTreeMap::new();
        let mut renamed = Vec::new();
        for (folder, topic) in &wanted {
            let is_drained = topic.role == TopicRole::Retired && workers.drained.contains_key(folder);
            if is_drained || workers.running.contains_key(folder) {
                continue;
            }
            if let Some(old) = workers.running.keys().find(|old| old.is_same_as(folder)) {
                renamed.push((old.clone(), folder.clone()));
            } else {
                started.insert(folder.clone(), self.start_worker(folder, topic, upstream, metrics)?);
            }
        }
        for (old, new) in renamed {
            if let Some(handle) = workers.running.remove(&old) {
                workers.running.insert(new, handle);
            }
        }
        for (folder, handle) in &mut workers.running {
            let is_being_retired = handle.config.borrow().role != TopicRole::Retired && !wanted.contains_key(folder);
            let has_moved = is_being_retired && wanted.values().any(|topic| topic.name == handle.topic_name);
            if has_moved && handle.topic.state.borrow().has_backlog {
                warn!(
                    topic = handle.topic_name,
                    dir = %folder.spool_dir().display(),
                    "the topic has moved to another dir, whose records can overtake the backlog in the old one: \
                     keep the gateway running until that backlog has drained"
                );
            }
            handle.reconfigure(folder, wanted.get(folder), upstream);
        }
        workers.running.append(&mut started);

        let mut listeners = HashMap::new();
        for listener in &config.listeners {
            let Some(spool) = &listener.spool else { continue };
            let dir = std::path::absolute(spool.path())?;
            let mut topics = ListenerTopics::new();
            for (name, _) in listener.spooled_topics() {
                upstream.spooled.add(&name);
                let own = TopicFolder::new(&dir, &name);
                let folder = wanted.keys().find(|folder| folder.is_same_as(&own));
                let handle = folder.and_then(|folder| workers.running.get(folder));
                topics.extend(handle.map(|handle| (name, handle.topic.clone())));
            }
            listeners.insert(listener.listen, Arc::new(topics));
        }
        *lock(&self.listeners) = listeners;
        Ok(())
    }

    fn start_worker(
        &self,
        folder: &TopicFolder,
        wanted: &WantedTopic,
        upstream: &Upstream,
        metrics: &Arc<AllMetrics>,
    ) -> io::Result<WorkerHandle> {
        let (config, config_updates) = watch::channel(WorkerConfig {
            folder: folder.clone(),
            upstream: upstream.clone(),
            forwarding: wanted.forwarding.clone(),
            role: wanted.role,
            facts: None,
            found_cluster_id: None,
        });
        let workers = self.workers.clone();
        let topic = worker::spawn(worker::Setup {
            topic_name: wanted.name.clone(),
            config_updates,
            metrics: metrics.clone(),
            link_budget: self.link_budget.clone(),
            deregister: Box::new(move |folder, config_updates| lock(&workers).remove_drained(folder, config_updates)),
        })?;
        Ok(WorkerHandle { topic_name: wanted.name.clone(), topic, config, found_partitions: None })
    }

    /// The topics that a listener has now.
    pub(super) fn listener_topics(&self, listener: SocketAddr) -> Arc<ListenerTopics> {
        lock(&self.listeners).get(&listener).cloned().unwrap_or_default()
    }

    /// Whether all configured topics accept records. `None` if no listener has a spool.
    pub fn health(&self) -> Option<Result<(), Unready>> {
        let listeners = lock(&self.listeners);
        let check = |(name, topic): (&String, &TopicHandle)| match &topic.state.borrow().readiness {
            TopicReadiness::Open => Ok(()),
            other => Err(Unready(name.clone(), other.clone())),
        };
        (!listeners.is_empty()).then(|| listeners.values().flat_map(|topics| topics.iter()).try_for_each(check))
    }

    /// Why a topic's records do not reach the cluster, if the link or a broker is to blame.
    pub fn forwarding_outage(&self) -> Option<String> {
        lock(&self.workers).running.values().find_map(|handle| {
            let outage = handle.topic.state.borrow().outage.clone()?;
            Some(format!("the spool of {} cannot forward its records: {outage}", handle.topic_name))
        })
    }

    /// Passes the cluster's description of a configured topic to the topic's workers, and warns if it contradicts the
    /// configuration.
    pub fn on_topic_described(&self, description: &Description) {
        let Description { topic, cluster_id, facts } = description;
        for handle in lock(&self.workers).running.values_mut().filter(|handle| handle.topic_name == *topic) {
            let TopicRole::Configured(settings) = handle.config.borrow().role else { continue };
            let partitions = facts.map(|facts| facts.partitions);
            if handle.found_partitions != Some(partitions) {
                handle.found_partitions = Some(partitions);
                warn_of_topic_mismatch(topic, settings.partitions.into(), partitions);
            }
            handle.config.send_if_modified(|worker_config| {
                let has_changed = worker_config.facts != facts.ok() || worker_config.found_cluster_id != *cluster_id;
                worker_config.facts = facts.ok();
                worker_config.found_cluster_id.clone_from(cluster_id);
                has_changed
            });
        }
    }

    /// Lets the workers finish their open rounds, and waits until they have closed their files.
    pub async fn stop(&self) {
        let mut states = Vec::new();
        for handle in lock(&self.workers).running.values() {
            handle.config.send_modify(|worker_config| worker_config.role = TopicRole::Stopping);
            states.push(handle.topic.state.clone());
        }
        for mut state in states {
            while state.changed().await.is_ok() {}
        }
    }
}

impl Workers {
    /// Removes a worker that has nothing left to do, unless a reload has changed its configuration meanwhile.
    fn remove_drained(&mut self, folder: &TopicFolder, config_updates: &watch::Receiver<WorkerConfig>) -> bool {
        if config_updates.has_changed().unwrap_or(true) {
            return false;
        }
        self.running.remove(folder);
        self.drained.extend(folder.outbox_version().map(|version| (folder.clone(), version)));
        true
    }
}

impl WorkerHandle {
    /// Without `wanted`, the topic is retired, and keeps its settings for forwarding.
    fn reconfigure(&mut self, folder: &TopicFolder, wanted: Option<&WantedTopic>, upstream: &Upstream) {
        self.found_partitions = None;
        self.config.send_modify(|config| {
            config.folder = folder.clone();
            config.upstream = upstream.clone();
            config.role = wanted.map_or(TopicRole::Retired, |wanted| wanted.role);
            if let Some(wanted) = wanted {
                config.forwarding = wanted.forwarding.clone();
            }
        });
    }
}

/// The configured topics, and as retired ones the other topics that have an outbox in a spool's `dir`. A folder with several paths
/// appears once, under the path of the first listener that has its topic.
fn wanted_topics(config: &Config) -> io::Result<BTreeMap<TopicFolder, WantedTopic>> {
    let mut configured = Vec::new();
    let mut found = Vec::new();
    for listener in &config.listeners {
        let Some(spool) = &listener.spool else { continue };
        let dir = std::path::absolute(spool.path())?;
        let forwarding = ForwardingSettings {
            compress: listener.compress,
            cluster_id: spool.cluster_id.clone(),
            producer_expiry_seconds: spool.producer_expiry_seconds,
        };
        let topic = |name, role| WantedTopic { name, forwarding: forwarding.clone(), role };
        for (name, settings) in listener.spooled_topics() {
            configured.push((TopicFolder::new(&dir, &name), topic(name, TopicRole::Configured(*settings))));
        }
        for name in TopicFolder::topics_in(&dir) {
            found.push((TopicFolder::new(&dir, &name), topic(name, TopicRole::Retired)));
        }
    }
    let mut wanted: BTreeMap<TopicFolder, WantedTopic> = BTreeMap::new();
    for (folder, topic) in configured.into_iter().chain(found) {
        let Some((_, first)) = wanted.iter().find(|(known, _)| folder.is_same_as(known)) else {
            wanted.insert(folder, topic);
            continue;
        };
        if topic.role != TopicRole::Retired && topic != *first {
            warn!(
                topic = topic.name,
                "listeners share this topic's folder with different settings: the first listener's apply"
            );
        }
    }
    Ok(wanted)
}

/// Warns if the topic is missing or inaccessible in the cluster, or its partition count differs from the configured one.
fn warn_of_topic_mismatch(topic: &str, configured: i32, found: Result<i32, ErrorCode>) {
    match found {
        Ok(partitions) if partitions == configured => {}
        Ok(partitions) => {
            warn!(
                topic,
                configured, partitions, "the topic has another number of partitions: correct the spool's setting"
            );
        }
        Err(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION) => {
            warn!(topic, "the cluster does not have the spool's topic: create it, or correct its name");
        }
        Err(code) if code.is_retriable() => {}
        Err(code) => warn!(topic, "the cluster does not show the spool's topic: {code}"),
    }
}
