//! A view of a group member for other tasks.

use super::error::{ClientError, ErrorFacts};
use super::explain::explain;
use crate::adapters::NetworkDiagnostics;
use crate::cluster::ClusterClient;
use crate::error::{Error, Invalid};
use std::string::String;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};
use std::vec::Vec;

/// Reports a group member's health while `serve` or a receive loop borrows the member. It is cheap to clone.
///
/// The member updates it up to ten times per second, during its own calls. A member that makes no call for about as long as
/// its session lasts counts as failed, and as having no partitions.
///
/// ```no_run
/// let mut orders = kafka_view_client::Client::new("localhost:9092").group_consumer("billing", &["orders"])?;
/// let monitor = orders.monitor();
/// std::thread::spawn(move || match monitor.last_failure() {
///     Some(failure) => println!("unhealthy: {failure}"),
///     None => println!("{} partitions, lag {:?}", monitor.assignment().len(), monitor.lag()),
/// });
/// # Ok::<(), kafka_view_client::ClientError>(())
/// ```
#[derive(Clone, Debug)]
pub struct Monitor(Arc<Mutex<MemberSnapshot>>);

#[derive(Debug, Default)]
struct MemberSnapshot {
    failure: Option<ClientError>,
    assignment: Vec<MonitoredPartition>,
    /// When the group removes the member, unless the member runs again.
    expires_at: Option<Instant>,
}

impl MemberSnapshot {
    fn of_failed_member(failure: ClientError) -> Self {
        MemberSnapshot { failure: Some(failure), assignment: Vec::new(), expires_at: None }
    }
}

/// A partition that is assigned to the member.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct MonitoredPartition {
    /// The name of the topic.
    pub topic: String,
    /// The index of the partition.
    pub partition: i32,
    /// The distance from the committed offset to the high watermark, as of the partition's latest fetch. It is `None` until both
    /// are known. It is always `None` in a share group, whose responses include neither.
    pub lag: Option<i64>,
    /// How many offsets cannot be read until an open transaction ends. It is `None` before the first fetch, and in a share group.
    pub held_back: Option<i64>,
}

impl Monitor {
    /// The failure that the member is waiting out, such as an unreachable broker or a partition without a leader. It is `None`
    /// again once the member has recovered, or its partitions and its coordinator have moved to working brokers.
    ///
    /// After the member has been dropped, it says that the client is closed. It is [`Error::TimedOut`] if the
    /// member has not been called for so long that its session has probably expired.
    #[must_use]
    pub fn last_failure(&self) -> Option<ClientError> {
        self.snapshot().failure.clone()
    }

    /// The member's partitions.
    #[must_use]
    pub fn assignment(&self) -> Vec<MonitoredPartition> {
        self.snapshot().assignment.clone()
    }

    /// The total [lag](MonitoredPartition::lag) of the member's partitions, or `None` while any partition's lag is unknown.
    #[must_use]
    pub fn lag(&self) -> Option<i64> {
        self.snapshot()
            .assignment
            .iter()
            .try_fold(0, |total: i64, partition| Some(total.saturating_add(partition.lag?)))
    }

    fn snapshot(&self) -> MutexGuard<'_, MemberSnapshot> {
        let mut snapshot = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if snapshot.expires_at.is_some_and(|expires_at| expires_at <= Instant::now()) {
            let facts = ErrorFacts { is_member_blocked: true, ..ErrorFacts::default() };
            *snapshot = MemberSnapshot::of_failed_member(ClientError::new(Error::TimedOut.into(), facts));
        }
        snapshot
    }
}

/// The member's end of a [`Monitor`].
pub(super) struct MonitorFeed {
    monitor: Monitor,
    network: NetworkDiagnostics<'static>,
    session_timeout_ms: u32,
}

impl MonitorFeed {
    pub fn new(network: &NetworkDiagnostics<'_>, session_timeout_ms: u32) -> (Self, Monitor) {
        let monitor = Monitor(Arc::default());
        let feed =
            MonitorFeed { monitor: monitor.clone(), network: network.without_socket_errors(), session_timeout_ms };
        (feed, monitor)
    }

    /// How often an idle member has to update the snapshot, which lasts for at least two thirds of a session.
    pub fn update_interval_ms(&self) -> u32 {
        self.session_timeout_ms / 3
    }

    pub fn update<'m>(
        &self,
        member: &impl ClusterClient<'m>,
        heartbeat_sent_at: u64,
        assignment: impl Iterator<Item = MonitoredPartition>,
    ) {
        let failure = member.current_error().map(|error| explain(error.into(), member, &self.network));
        // The session counts from the latest heartbeat. A running member whose heartbeat is much older is still joining, has a
        // failure of its own, or has a longer session.
        let heartbeat_age_ms = member.as_brokers().context.now().saturating_sub(heartbeat_sent_at);
        let remaining_ms = u64::from(self.session_timeout_ms) - heartbeat_age_ms.min(self.update_interval_ms().into());
        let expires_at = Instant::now().checked_add(Duration::from_millis(remaining_ms));
        *self.monitor.snapshot() = MemberSnapshot { failure, assignment: assignment.collect(), expires_at };
    }
}

impl Drop for MonitorFeed {
    fn drop(&mut self) {
        *self.monitor.snapshot() = MemberSnapshot::of_failed_member(Error::from(Invalid::Closed).into());
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::adapters::{Network, block_on};
    use crate::address::Address;
    use crate::error::NetworkError;
    use crate::group::{GroupConfig, GroupConsumer, Memory};
    use crate::machine::Machine;
    use crate::owned::{self, Client, runtime::HostNetwork};
    use crate::share::ShareConfig;
    use crate::time::Time;
    use std::cell::OnceCell;
    use std::rc::Rc;

    /// A network on a simulated clock, which checks the monitor whenever the member waits. No broker answers, so the member
    /// never joins, and no heartbeat or fetch wakes it.
    #[derive(Default)]
    struct IdleNetwork {
        monitor: Rc<OnceCell<Monitor>>,
        session_timeout_ms: u32,
        now: u64,
        updated_at: u64,
    }

    impl Network for IdleNetwork {
        fn now(&mut self) -> Time {
            Time::new(self.now, None)
        }

        fn entropy(&mut self) -> [u8; 32] {
            [0; 32]
        }

        fn prepare_connect(&mut self, _: &crate::Config<'_>) {}

        async fn connect(&mut self, _: usize, _: Address<'_>, _: u64) -> Result<(), NetworkError> {
            Ok(())
        }

        async fn write(&mut self, _: usize, _: &[&[u8]], _: u64) -> Result<usize, NetworkError> {
            Ok(0)
        }

        async fn read(&mut self, _: usize, _: &mut [u8]) -> Result<usize, NetworkError> {
            Ok(0)
        }

        fn close(&mut self, _: usize) {}

        async fn wait(&mut self, deadline_ms: u64) {
            let Some(monitor) = self.monitor.get() else {
                self.now = self.now.max(deadline_ms);
                return;
            };
            // Remove the expiry, which uses the real clock, and note the simulated time of the update.
            if monitor.0.lock().unwrap().expires_at.take().is_some() {
                self.updated_at = self.now;
            }
            // A snapshot lasts at least two thirds of a session.
            let expires_at = self.updated_at + u64::from(self.session_timeout_ms) * 2 / 3;
            self.now = self.now.max(deadline_ms);
            assert!(self.now < expires_at, "no update from {} to {} ms", self.updated_at, self.now);
            let failure = monitor.last_failure();
            assert!(failure.is_none(), "{failure:?}");
        }
    }

    impl HostNetwork for IdleNetwork {
        const IS_BLOCKING: bool = true;

        fn diagnostics(&self) -> NetworkDiagnostics<'_> {
            NetworkDiagnostics::default()
        }
    }

    const IDLE_TIME: Duration = Duration::from_secs(100);
    /// No timeout wakes the member while it is idle.
    const TIMEOUT_MS: u32 = 3_600_000;

    #[test]
    fn a_monitor_does_not_report_an_idle_member() {
        for session_timeout_ms in [3000, 45_000] {
            let mut config = GroupConfig::new("bootstrap", "group", &["t"]);
            config.session_timeout_ms = session_timeout_ms;
            config.consumer.client.connect_timeout_ms = TIMEOUT_MS;
            config.consumer.client.request_timeout_ms = TIMEOUT_MS;
            let network = IdleNetwork { session_timeout_ms, ..IdleNetwork::default() };
            let monitor = Rc::clone(&network.monitor);
            let mut member = owned::GroupConsumer::new(network, &config, &Client::new("").settings).unwrap();
            monitor.set(member.monitor()).unwrap();
            assert!(member.with(|client| block_on(client.recv_timeout(IDLE_TIME)).unwrap().is_none()));
        }
    }

    #[test]
    fn a_monitor_does_not_report_an_idle_share_worker() {
        let mut config = ShareConfig::new("bootstrap", "group", &["t"]);
        config.client.connect_timeout_ms = TIMEOUT_MS;
        config.client.request_timeout_ms = TIMEOUT_MS;
        // Kafka's default for `share.session.timeout.ms`.
        let network = IdleNetwork { session_timeout_ms: 45_000, ..IdleNetwork::default() };
        let monitor = Rc::clone(&network.monitor);
        let mut worker = owned::ShareConsumer::new(network, &config, &Client::new("").settings, |_| ()).unwrap();
        monitor.set(worker.monitor()).unwrap();
        assert!(worker.with(|client| block_on(client.recv_timeout(IDLE_TIME)).unwrap().is_none()));
    }

    #[test]
    fn a_blocking_member_that_cannot_leave_gives_up_after_a_second() {
        let config = GroupConfig::new("bootstrap", "group", &["t"]);
        let mut memory = Memory::on_heap(4 << 20);
        let mut member = GroupConsumer::new(&config, &mut memory, [0; 32]).unwrap();
        let mut network = IdleNetwork::default();
        owned::leave_on_drop::finish_leaving(&mut network, &mut member, |_| false);
        assert_eq!(network.now, 1000);
    }

    #[test]
    fn a_snapshot_outlasts_the_next_update_however_old_the_heartbeat_is() {
        let config = GroupConfig::new("bootstrap", "group", &["t"]);
        let mut memory = Memory::on_heap(4 << 20);
        let mut member = GroupConsumer::new(&config, &mut memory, [0; 32]).unwrap();
        Machine::advance(&mut member, Time::new(10_000, None));
        let (feed, monitor) = MonitorFeed::new(&NetworkDiagnostics::default(), 3000);
        assert_eq!(feed.update_interval_ms(), 1000);
        for (heartbeat_sent_at, lifetime_ms) in [(10_000, 3000), (9500, 2500), (0, 2000)] {
            let lifetime = Duration::from_millis(lifetime_ms);
            let earliest = Instant::now() + lifetime;
            feed.update(&member, heartbeat_sent_at, core::iter::empty());
            let latest = Instant::now() + lifetime;
            let expires_at = monitor.0.lock().unwrap().expires_at.unwrap();
            assert!((earliest..=latest).contains(&expires_at));
        }
    }
}
