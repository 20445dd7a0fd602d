//! The one thing that goes wrong in a trial.

use crate::choose::Choose;
use crate::incident::Incident;
use crate::model::Fault;
use crate::world::World;
use kafka_view::ApiKey;
use test_support::rng::Rng;

/// How long a broker or a partition stays unavailable.
pub(super) const OUTAGE_MS: u64 = 30_000;
/// The default `request_timeout_ms`. Only a timeout reveals a silent connection.
const REQUEST_TIMEOUT_MS: u64 = 30_000;

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Event {
    /// A broker handles the next request for records, and then its connection breaks.
    LostResponse,
    /// The connections to a node are reset.
    Reset(i32),
    /// The connections to a node fall silent. New ones work.
    SilentConnections(i32),
    /// New connections to the node are silent too.
    SilentBroker(i32),
    Restart(i32),
    /// Partition 0 has no leader.
    Election,
    /// Partition 0 has too few in-sync replicas.
    UnderReplication,
}

impl Event {
    pub fn draw(brokers: usize, rng: &mut Rng) -> Self {
        let node = rng.below(brokers) as i32;
        rng.choose(&[
            Event::LostResponse,
            Event::Reset(node),
            Event::SilentConnections(node),
            Event::SilentBroker(node),
            Event::Restart(node),
            Event::Election,
            Event::UnderReplication,
        ])
    }

    pub fn begin(self, world: &mut World) {
        trace!("{self:?} begins");
        match self {
            Event::LostResponse => {
                for api in [ApiKey::PRODUCE, ApiKey::FETCH, ApiKey::SHARE_FETCH] {
                    world.cluster.faults.script(api, [Fault::LoseResponse]);
                }
            }
            Event::Reset(node) => world.cause(Incident::Reset(node)),
            Event::SilentConnections(node) => world.cause(Incident::DropSilently(node)),
            Event::SilentBroker(node) => {
                world.network.silent_node = Some(node);
                world.cause(Incident::DropSilently(node));
            }
            Event::Restart(node) => world.cause(Incident::Stop(node)),
            Event::Election => world.cause(Incident::MoveLeader { partition: 0, node: -1, lag_ms: 0 }),
            Event::UnderReplication => world.cluster.under_replicated = Some(0),
        }
    }

    pub fn end(self, world: &mut World) {
        trace!("{self:?} is over");
        match self {
            Event::LostResponse | Event::Reset(_) | Event::SilentConnections(_) => {}
            Event::SilentBroker(_) => world.network.silent_node = None,
            Event::Restart(node) => world.cause(Incident::Start(node)),
            Event::Election => world.cause(Incident::MoveLeader { partition: 0, node: 0, lag_ms: 0 }),
            Event::UnderReplication => world.cluster.under_replicated = None,
        }
    }

    pub fn can_lose_request(self) -> bool {
        self != Event::UnderReplication
    }

    /// For how long even a perfect client may be unable to use a partition.
    pub fn downtime_ms(self, partition: usize, leader: i32) -> u64 {
        match self {
            // The connection may be idle at first, or in a long poll.
            Event::SilentConnections(node) | Event::SilentBroker(node) if node == leader => {
                OUTAGE_MS + REQUEST_TIMEOUT_MS
            }
            Event::Restart(node) if node == leader => OUTAGE_MS,
            Event::Election | Event::UnderReplication if partition == 0 => OUTAGE_MS,
            _ => 0,
        }
    }
}
