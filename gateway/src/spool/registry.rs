//! The topics of all spools. They outlive configurations: one that is removed goes on until its backlog has drained.

use super::folder::Folder;
use super::plan::{Forwarding, Plan, Role};
use super::topic::{Readiness, Topic};
use super::worker;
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
pub type Topics = BTreeMap<String, Topic>;

#[derive(Default)]
pub struct Spools {
    workers: Mutex<BTreeMap<Folder, Handle>>,
    listeners: Mutex<HashMap<SocketAddr, Arc<Topics>>>,
}

struct Handle {
    name: String,
    topic: Topic,
    plan: watch::Sender<Plan>,
    /// What the cluster has last said under the present configuration.
    found_partitions: Option<Result<i32, ErrorCode>>,
}

/// Why a gateway cannot take records.
#[derive(Debug, thiserror::Error)]
#[error("the spool of {0} takes no records: {1}")]
pub struct Unready(String, Readiness);

impl Spools {
    /// Starts the topics of a configuration, and those that its folders have a backlog of. It retires all others.
    ///
    /// After an error, the previous configuration's topics work as before.
    pub fn configure(&self, config: &Config, upstream: &Upstream, metrics: &Arc<AllMetrics>) -> io::Result<()> {
        let (mut workers, mut listeners, mut wanted) = (lock(&self.workers), HashMap::new(), BTreeMap::new());
        for listener in &config.listeners {
            let Some(spool) = &listener.spool else { continue };
            let (dir, mut topics) = (std::path::absolute(spool.path())?, Topics::new());
            let forwarding = Forwarding {
                compress: listener.compress,
                cluster_id: spool.cluster_id.clone(),
                producer_expiry_seconds: spool.producer_expiry_seconds,
            };
            let configured = listener.spooled_topics().map(|(name, settings)| (name, Role::Configured(*settings)));
            for (name, role) in configured.chain(Folder::topics_in(&dir).map(|name| (name, Role::Retired))) {
                let folder = Folder::new(&dir, &name);
                let handle = match workers.entry(folder.clone()) {
                    Entry::Occupied(entry) => entry.into_mut(),
                    Entry::Vacant(entry) => {
                        let plan = Plan {
                            upstream: upstream.clone(),
                            forwarding: forwarding.clone(),
                            role,
                            facts: None,
                            found_cluster: None,
                        };
                        let (plan, plans) = watch::channel(plan);
                        let topic = worker::spawn(&name, folder.clone(), plans, metrics.clone())?;
                        entry.insert(Handle { name: name.clone(), topic, plan, found_partitions: None })
                    }
                };
                if role == Role::Retired {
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
            handle.plan.send_modify(|plan| {
                (plan.forwarding, plan.role) =
                    wanted.remove(folder).unwrap_or((plan.forwarding.clone(), Role::Retired));
                plan.upstream = upstream.clone();
            });
        }
        Ok(())
    }

    /// The topics that a listener has now.
    pub(super) fn topics(&self, listener: SocketAddr) -> Arc<Topics> {
        lock(&self.listeners).get(&listener).cloned().unwrap_or_default()
    }

    /// Whether all configured topics take records. `None` if no listener has a spool.
    pub fn health(&self) -> Option<Result<(), Unready>> {
        let listeners = lock(&self.listeners);
        let check = |(name, topic): (&String, &Topic)| match &topic.state.borrow().readiness {
            Readiness::Open => Ok(()),
            other => Err(Unready(name.clone(), other.clone())),
        };
        (!listeners.is_empty()).then(|| listeners.values().flat_map(|topics| topics.iter()).try_for_each(check))
    }

    /// Why a topic's records do not reach the cluster, if the link or a broker is to blame.
    pub fn outage(&self) -> Option<String> {
        lock(&self.workers).values().find_map(|handle| {
            let outage = handle.topic.state.borrow().outage.clone()?;
            Some(format!("the spool of {} cannot forward its records: {outage}", handle.name))
        })
    }

    /// Passes what the cluster has said about a configured topic to its workers.
    pub fn learn(&self, description: &Description) {
        let Description { topic, cluster_id, facts } = description;
        for handle in lock(&self.workers).values_mut().filter(|handle| handle.name == *topic) {
            let Role::Configured(settings) = handle.plan.borrow().role else { continue };
            let partitions = facts.map(|facts| facts.partitions);
            if handle.found_partitions.replace(partitions) != Some(partitions) {
                warn_of_mismatch(topic, settings.partitions.into(), partitions);
            }
            handle.plan.send_if_modified(|plan| {
                let has_changed = plan.facts != facts.ok() || plan.found_cluster != *cluster_id;
                plan.facts = facts.ok();
                plan.found_cluster.clone_from(cluster_id);
                has_changed
            });
        }
    }

    /// Lets the workers end their open rounds, and waits until they have closed their files.
    pub async fn stop(&self) {
        let stop = |handle: &Handle| {
            handle.plan.send_modify(|plan| plan.role = Role::Stopping);
            handle.topic.state.clone()
        };
        let states: Vec<_> = lock(&self.workers).values().map(stop).collect();
        for mut state in states {
            while state.changed().await.is_ok() {}
        }
    }
}

/// Warns if the cluster does not have a topic as it is configured.
fn warn_of_mismatch(topic: &str, configured: i32, found: Result<i32, ErrorCode>) {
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
