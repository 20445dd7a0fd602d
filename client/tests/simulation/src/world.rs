//! The cluster, the network and the clock around one client.

use crate::incident::Incident;
use crate::model::Cluster;
use crate::network::Network;
use kafka_view::ApiKey;
use kafka_view_client::{Machine, Time};
use test_support::rng::Rng;

/// The first address never answers.
pub const BOOTSTRAP: &str = "retired,broker-0,broker-1:9092";

/// A client that asks for more calls without I/O or a pause would keep a CPU busy.
const MAX_IDLE_CALLS: usize = 1000;
const MAX_CALLS_PER_MS: usize = 200_000;

pub struct World {
    pub cluster: Cluster,
    pub network: Network,
    pub rng: Rng,
    /// Whether the client knows the date.
    pub has_clock: bool,
    /// What the client's wall clock shows while it does not know the date.
    pub unset_clock: Option<i64>,
    /// The client's uptime when the simulation starts.
    pub uptime_offset: u64,
    deadline: u64,
    idle_calls: usize,
    calls: usize,
}

impl World {
    pub fn new(seed: u64, nodes: usize) -> Self {
        crate::trace::NOW.set(0);
        World {
            cluster: Cluster::new(seed, nodes),
            network: Network::new(seed),
            rng: Rng::new(seed),
            has_clock: true,
            unset_clock: (seed % 2 == 1).then_some(600_000),
            uptime_offset: 0,
            deadline: 0,
            idle_calls: 0,
            calls: 0,
        }
    }

    pub fn now(&self) -> u64 {
        self.cluster.now
    }

    pub fn time(&self) -> Time {
        Time::new(
            self.uptime_offset + self.now(),
            if self.has_clock { Some(self.cluster.unix_ms()) } else { self.unset_clock },
        )
    }

    /// The timestamp that the client has to give a record that has none.
    pub fn default_timestamp(&self) -> i64 {
        if self.has_clock { self.cluster.unix_ms() } else { -1 }
    }

    pub fn entropy(&mut self) -> [u8; 32] {
        std::array::from_fn(|_| self.rng.byte())
    }

    /// Whether responses say what the cluster did. Otherwise the client's reports cannot be compared with it.
    pub fn is_honest(&self) -> bool {
        self.network.tamper.is_none()
    }

    pub fn cause(&mut self, incident: Incident) {
        incident.apply(&mut self.cluster, &mut self.network);
    }

    /// Checks that the client did no more than to ask other clusters who they are.
    pub fn check_other_clusters(&self) {
        use ApiKey as A;
        for (api, ..) in self.network.other_clusters.iter().flat_map(|other| &other.requests) {
            let is_harmless = matches!(*api, A::API_VERSIONS | A::SASL_HANDSHAKE | A::SASL_AUTHENTICATE | A::METADATA);
            assert!(is_harmless, "another cluster got {api}");
        }
    }

    /// Calls the client once.
    pub fn advance<'m>(&mut self, client: &mut impl Machine<'m>) {
        self.deadline = client.advance(self.time()).saturating_sub(self.uptime_offset);
        self.count_call();
    }

    pub(crate) fn count_call(&mut self) {
        self.calls += 1;
        assert!(self.calls < MAX_CALLS_PER_MS, "the client works without end");
    }

    /// Returns after some I/O, at the client's deadline, or at `until`. It never returns early, so a client that names
    /// too late a deadline gets stuck.
    pub fn wait<'m>(&mut self, client: &mut impl Machine<'m>, until: u64) {
        let until = until.min(self.deadline);
        self.idle_calls += 1;
        assert!(self.idle_calls < MAX_IDLE_CALLS, "the client spins: its deadline stays in the past");
        loop {
            let next = self.network.serve(&mut self.cluster);
            let (mut index, mut has_io) = (0, false);
            while let Some(mut socket) = client.socket(index) {
                has_io |= self.network.drive(&mut self.cluster, index, &mut socket);
                index += 1;
            }
            if has_io {
                self.idle_calls = 0;
            }
            if has_io || self.now() >= until {
                return;
            }
            self.tick(next.min(until));
        }
    }

    /// Lets time pass without calling the client, as when a device sleeps.
    pub fn sleep(&mut self, ms: u64) {
        event!("sleep", "{ms} ms");
        let until = self.now() + ms;
        while self.now() < until {
            let next = self.network.serve(&mut self.cluster);
            self.tick(next.min(until));
        }
    }

    pub(crate) fn tick(&mut self, until: u64) {
        self.cluster.advance(until.min(self.cluster.deadline()));
        (self.idle_calls, self.calls) = (0, 0);
    }
}
