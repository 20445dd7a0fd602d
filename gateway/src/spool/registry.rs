//! The topics of all spools. They outlive configurations: one that is removed goes on until its backlog has drained.

use super::folder::Folder;
use super::plan::{Forwarding, Plan, Role};
use super::topic::{Readiness, Topic};
use super::worker;
use crate::config::Config;
use crate::sync::lock;
use crate::telemetry::metrics::AllMetrics;
use crate::upstream::Upstream;
use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::io;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex};
use std::time::Duration;
use tokio::sync::watch;
use tokio::time::sleep;

/// The time between two questions about the topics' settings, and the longest while the cluster does not answer.
const FOLLOW_INTERVAL: Duration = Duration::from_secs(60);
const MAX_RETRY: Duration = Duration::from_secs(8);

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
                        entry.insert(Handle { name: name.clone(), topic, plan })
                    }
                };
                if role == Role::Retired {
                    wanted.entry(folder).or_insert((forwarding.clone(), role));
                } else {
                    topics.insert(name, handle.topic.clone());
                    wanted.insert(folder, (forwarding.clone(), role));
                }
            }
            listeners.insert(listener.listen, Arc::new(topics));
        }
        *lock(&self.listeners) = listeners;
        for (folder, handle) in workers.iter() {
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

    /// Keeps asking the cluster for the partitions and settings of the configured topics. It ends if there are none.
    pub async fn follow(&self, upstream: &Upstream) {
        let mut retry = Duration::ZERO;
        loop {
            let is_configured = |handle: &&Handle| matches!(handle.plan.borrow().role, Role::Configured(_));
            let names: BTreeSet<_> =
                lock(&self.workers).values().filter(is_configured).map(|it| it.name.clone()).collect();
            if names.is_empty() {
                return;
            }
            // Discovery reports an outage.
            let found = upstream.describe(&names).await.ok();
            if let Some(found) = &found {
                // A change also wakes a worker whose backlog has drained, and makes it read its file again.
                for handle in lock(&self.workers).values().filter(is_configured) {
                    handle.plan.send_modify(|plan| {
                        (plan.facts, plan.found_cluster) =
                            (found.topics.get(&handle.name).copied(), found.cluster_id.clone());
                    });
                }
            }
            let is_complete = found.is_some_and(|found| found.topics.len() == names.len());
            retry = if is_complete { Duration::ZERO } else { (retry * 2).clamp(Duration::from_secs(1), MAX_RETRY) };
            sleep(if is_complete { FOLLOW_INTERVAL } else { retry }).await;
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
