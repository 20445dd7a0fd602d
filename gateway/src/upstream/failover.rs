//! Which addresses to try, in which order, and how soon.

use super::error::{Error, Misconfiguration};
use super::nodes::MAX_NODES;
use crate::config::Address;
use kafka_view_client::adapters::dial::MIN_STAGGER;
use std::collections::HashMap;
use std::time::Duration;
use tokio::time::Instant;

/// After a failure, clients make no attempt for a while, so that their retries do not flood a thin link.
const MIN_PAUSE: Duration = Duration::from_millis(100);
const MAX_PAUSE: Duration = Duration::from_secs(4);

/// The longest head start that an attempt to connect gets before the next address is tried too.
const MAX_STAGGER: Duration = Duration::from_secs(2);

/// The addresses that one connection tries. The next connection starts with those that were left out.
const MAX_ATTEMPTS: usize = 8;

/// The results of earlier attempts.
#[derive(Default)]
pub struct Failover {
    suspects: HashMap<Address, Suspect>,
    /// How long the last two successful probes took. The shorter counts, because one may have lost a packet.
    latencies: [Option<Duration>; 2],
}

/// An address that has not answered since it failed or was slow.
struct Suspect {
    since: Instant,
    failure: Option<Failure>,
}

struct Failure {
    error: Error,
    pause: Duration,
    retry_at: Instant,
}

impl Failover {
    /// The best addresses: the healthy ones in their given order, then the suspects, oldest first.
    pub fn rank<'a>(&self, addresses: impl Iterator<Item = &'a Address>) -> Vec<Address> {
        let mut addresses: Vec<_> = addresses.collect();
        addresses.sort_by_cached_key(|address| self.suspects.get(address).map(|suspect| suspect.since));
        let mut best = Vec::new();
        for address in addresses {
            if best.len() < MAX_ATTEMPTS && !best.contains(address) {
                best.push(address.clone());
            }
        }
        best
    }

    /// Returns the last error of an address until its pause is over.
    pub fn check_pause(&self, address: &Address) -> Result<(), Error> {
        let paused = self.failure(address).filter(|failure| failure.retry_at > Instant::now());
        paused.map_or(Ok(()), |failure| Err(failure.error.clone()))
    }

    pub fn has_failed(&self, address: &Address) -> bool {
        self.failure(address).is_some()
    }

    /// The latest failure of an address, if one of them needs an operator.
    pub fn misconfiguration(&self) -> Option<Misconfiguration> {
        let mut failures = self.suspects.values().flat_map(|suspect| &suspect.failure);
        failures.find_map(|failure| Misconfiguration::of(&failure.error))
    }

    /// Moves an address to the end of the order, and pauses it. Attempts that fail together count once.
    pub fn failed(&mut self, address: &Address, error: Error) {
        if self.check_pause(address).is_ok() {
            let pause = self.failure(address).map_or(MIN_PAUSE, |failure| (failure.pause * 2).min(MAX_PAUSE));
            self.suspect(address).failure = Some(Failure { error, pause, retry_at: Instant::now() + pause });
        }
    }

    /// Moves an address to the end of the order. There is no pause, because a client may be to blame.
    pub fn demote(&mut self, address: &Address) {
        self.suspect(address);
    }

    /// Marks an address as healthy. Accepting a connection is not enough: a load balancer does that for a dead broker.
    pub fn answered(&mut self, address: &Address) {
        self.suspects.remove(address);
    }

    /// Ends all pauses, because an outage is over.
    pub fn resume(&mut self) {
        self.suspects.values_mut().for_each(|suspect| suspect.failure = None);
    }

    /// Notes how long it took to connect and get an answer.
    pub fn measured(&mut self, latency: Duration) {
        let [_, previous] = self.latencies;
        self.latencies = [previous, Some(latency)];
    }

    /// Whether any probe has succeeded.
    pub fn has_ever_answered(&self) -> bool {
        self.latencies.iter().any(Option::is_some)
    }

    /// The head start of an attempt. It grows with the latency, so that a slow link carries no needless handshakes.
    pub fn stagger(&self) -> Duration {
        (self.latency() * 2).clamp(MIN_STAGGER, MAX_STAGGER)
    }

    /// How long it normally takes to connect, log in and get an answer. It is zero before the first answer.
    pub fn latency(&self) -> Duration {
        self.latencies.into_iter().flatten().min().unwrap_or_default()
    }

    fn failure(&self, address: &Address) -> Option<&Failure> {
        self.suspects.get(address)?.failure.as_ref()
    }

    fn suspect(&mut self, address: &Address) -> &mut Suspect {
        if self.suspects.len() >= 2 * MAX_NODES {
            self.suspects.clear();
        }
        let since = Instant::now();
        let suspect = self.suspects.entry(address.clone()).or_insert(Suspect { since, failure: None });
        suspect.since = since;
        suspect
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tokio::time::advance;

    fn at(port: u16) -> Address {
        Address { host: "broker".into(), port }
    }

    fn order(failover: &Failover, ports: impl IntoIterator<Item = u16>) -> Vec<u16> {
        let addresses: Vec<_> = ports.into_iter().map(at).collect();
        failover.rank(addresses.iter()).iter().map(|address| address.port).collect()
    }

    #[tokio::test(start_paused = true)]
    async fn suspects_come_last_until_they_answer() {
        let mut failover = Failover::default();
        assert_eq!(order(&failover, [1, 2, 1, 3]), [1, 2, 3]);
        failover.demote(&at(2));
        assert!(failover.check_pause(&at(2)).is_ok());
        advance(MIN_PAUSE).await;
        failover.failed(&at(1), Error::Silent);
        assert_eq!(order(&failover, 1..=3), [3, 2, 1]);
        assert_eq!(order(&failover, 1..=100), [3, 4, 5, 6, 7, 8, 9, 10]);
        failover.answered(&at(1));
        assert_eq!(order(&failover, 1..=3), [1, 3, 2]);
    }

    #[tokio::test(start_paused = true)]
    async fn pauses_double_and_end_with_the_outage() {
        let mut failover = Failover::default();
        for ms in [100, 200, 400, 800, 1600, 3200, 4000, 4000] {
            (0..3).for_each(|_| failover.failed(&at(1), Error::Silent));
            advance(Duration::from_millis(ms - 1)).await;
            assert!(failover.check_pause(&at(1)).is_err());
            advance(Duration::from_millis(1)).await;
            assert!(failover.check_pause(&at(1)).is_ok());
        }
        failover.failed(&at(1), Error::Silent);
        failover.resume();
        assert!(failover.check_pause(&at(1)).is_ok());
    }

    #[test]
    fn the_stagger_follows_the_link_but_not_an_outlier() {
        let mut failover = Failover::default();
        for (latency, stagger) in [(5, 250), (3000, 250), (600, 1200), (3000, 1200), (3000, 2000)] {
            failover.measured(Duration::from_millis(latency));
            assert_eq!(failover.stagger().as_millis(), stagger);
        }
    }
}
