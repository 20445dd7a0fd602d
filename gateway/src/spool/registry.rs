//! The registry of all spooled topics and their workers. When a topic is removed from the configuration, it is *retired*: its
//! worker continues until the backlog has drained.

use super::folder::TopicFolder;
use super::topic::{TopicHandle, TopicReadiness};
use super::worker;
use super::worker_config::{ForwardingSettings, TopicRole, WorkerConfig};
use crate::config::Config;
use crate::sync::lock;
use crate::telemetry::metrics::AllMetrics;
use crate::upstream::{Description, Upstream};
use kafka_view::ErrorCode;
use std::collections::btree_map::Entry;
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
    workers: Mutex<BTreeMap<TopicFolder, WorkerHandle>>,
    listeners: Mutex<HashMap<SocketAddr, Arc<ListenerTopics>>>,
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
        let mut listeners = HashMap::new();
        let mut wanted = BTreeMap::new();
        for listener in &config.listeners {
            let Some(spool) = &listener.spool else { continue };
            let dir = std::path::absolute(spool.path())?;
            let mut topics = ListenerTopics::new();
            let forwarding = ForwardingSettings {
                compress: listener.compress,
                cluster_id: spool.cluster_id.clone(),
                producer_expiry_seconds: spool.producer_expiry_seconds,
            };
            let configured = listener.spooled_topics().map(|(name, settings)| (name, TopicRole::Configured(*settings)));
            for (name, role) in configured.chain(TopicFolder::topics_in(&dir).map(|name| (name, TopicRole::Retired))) {
                let folder = TopicFolder::new(&dir, &name);
                let handle = match workers.entry(folder.clone()) {
                    Entry::Occupied(entry) => entry.into_mut(),
                    Entry::Vacant(entry) => {
                        let initial = WorkerConfig {
                            upstream: upstream.clone(),
                            forwarding: forwarding.clone(),
                            role,
                            facts: None,
                            found_cluster_id: None,
                        };
                        let (sender, updates) = watch::channel(initial);
                        let topic = worker::spawn(&name, folder.clone(), updates, metrics.clone())?;
                        entry.insert(WorkerHandle {
                            topic_name: name.clone(),
                            topic,
                            config: sender,
                            found_partitions: None,
                        })
                    }
                };
                if role == TopicRole::Retired {
                    wanted.entry(folder).or_insert((forwarding.clone(), role));
                } else {
                    upstream.spooled.add(&name);
                    topics.insert(name, handle.topic.clone());
                    wanted.insert(folder, (forwarding.clone(), role));
                }
            }
            listeners.insert(listener.listen, Arc::new(topics));
        }
        *lock(&self.listeners) = listeners;
        for (folder, handle) in workers.iter_mut() {
            handle.found_partitions = None;
            handle.config.send_modify(|worker_config| {
                match wanted.remove(folder) {
                    Some((forwarding, role)) => {
                        worker_config.forwarding = forwarding;
                        worker_config.role = role;
                    }
                    None => worker_config.role = TopicRole::Retired,
                }
                worker_config.upstream = upstream.clone();
            });
        }
        Ok(())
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
        lock(&self.workers).values().find_map(|handle| {
            let outage = handle.topic.state.borrow().outage.clone()?;
            Some(format!("the spool of {} cannot forward its records: {outage}", handle.topic_name))
        })
    }

    /// Passes the cluster's description of a configured topic to the topic's workers, and warns if it contradicts the
    /// configuration.
    pub fn on_topic_described(&self, description: &Description) {
        let Description { topic, cluster_id, facts } = description;
        for handle in lock(&self.workers).values_mut().filter(|handle| handle.topic_name == *topic) {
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
        for handle in lock(&self.workers).values() {
            handle.config.send_modify(|worker_config| worker_config.role = TopicRole::Stopping);
            states.push(handle.topic.state.clone());
        }
        for mut state in states {
            while state.changed().await.is_ok() {}
        }
    }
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
