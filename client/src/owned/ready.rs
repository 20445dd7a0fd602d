//! The check behind `ready`: the cluster answers, the client's topics exist, and a broker is reachable at its advertised address.

use crate::adapters::{Network, drive};
use crate::cluster::{Brokers, ClusterClient};
use crate::error::Error;
use core::task::Poll;

/// How often a pending check is polled at least. A check asks for connections between two steps of the client, and also has to
/// notice that its time is up.
pub(super) const READY_POLL_INTERVAL_MS: u64 = 20;

/// One call of `ready`.
pub(super) struct ReadyCheck {
    started_at: u64,
    has_metadata: bool,
}

/// What keeps a client from being ready.
enum ReadyObstacle {
    /// An answer or a connection is outstanding.
    Waiting,
    /// The client has tried everything, and has found this error. It keeps trying for `patience_ms` from the start of the check.
    Failing { error: Error, patience_ms: u32 },
}

impl ReadyCheck {
    pub fn start(brokers: &mut Brokers<'_>, now: u64) -> Self {
        brokers.forget_connection_failures();
        brokers.request_metadata_refresh();
        ReadyCheck { started_at: now, has_metadata: false }
    }

    /// Call this after each step of the client.
    pub fn poll(&mut self, brokers: &mut Brokers<'_>, now: u64) -> Poll<Result<(), Error>> {
        if let Some(error) = brokers.context.take_error().or(brokers.lasting_connection_error()) {
            return Poll::Ready(Err(error));
        }
        let has_passed = |ms: u32| now >= self.started_at + u64::from(ms);
        let timeout_ms = brokers.context.config().request_timeout_ms.max(brokers.context.grace_period_ms());
        self.has_metadata |= !brokers.is_refreshing_metadata();
        match self.find_obstacle(brokers) {
            None => Poll::Ready(Ok(())),
            Some(ReadyObstacle::Failing { error, patience_ms }) if has_passed(patience_ms) => Poll::Ready(Err(error)),
            Some(_) if has_passed(timeout_ms) => Poll::Ready(Err(brokers.context.last_error_or_timeout())),
            Some(_) => Poll::Pending,
        }
    }

    fn find_obstacle(&self, brokers: &mut Brokers<'_>) -> Option<ReadyObstacle> {
        let missing_topic = brokers.topics.slots().find(|topic| brokers.topics.is_missing(*topic));
        if let Some(error) = missing_topic.and_then(|topic| brokers.topics.error(topic)) {
            return Some(ReadyObstacle::Failing { error, patience_ms: brokers.context.new_topic_timeout_ms() });
        }
        let error = if self.has_metadata {
            match brokers.poll_advertised_address() {
                Poll::Ready(result) => Some(result.err()?),
                Poll::Pending => None,
            }
        } else {
            brokers.bootstrap_error()
        };
        let patience_ms = brokers.context.grace_period_ms();
        Some(error.map_or(ReadyObstacle::Waiting, |error| ReadyObstacle::Failing { error, patience_ms }))
    }
}

/// Drives a client until a new check has ended.
pub(super) async fn check_cluster<'m, M: ClusterClient<'m>>(
    network: &mut impl Network,
    client: &mut M,
) -> Result<(), Error> {
    let mut check = ReadyCheck::start(client.as_brokers_mut(), network.now().uptime());
    loop {
        let deadline = network.now().uptime() + READY_POLL_INTERVAL_MS;
        let poll_check = |client: &mut M| {
            let brokers = client.as_brokers_mut();
            match check.poll(brokers, brokers.context.now()) {
                Poll::Ready(result) => Some(result),
                Poll::Pending => None,
            }
        };
        if let Some(result) = drive(network, client, deadline, poll_check).await {
            return result;
        }
    }
}
