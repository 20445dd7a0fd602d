//! Notices when a broker that was chosen for a request has failed.

use super::brokers::Brokers;

/// A broker that is used until a connection to it fails.
#[derive(Clone, Copy, Debug)]
pub(super) struct WatchedNode {
    pub id: i32,
    /// The end of the broker's reconnect backoff when it was chosen. If the backoff now ends later, a connection has failed.
    backoff_end: u64,
}

impl WatchedNode {
    pub fn new(brokers: &Brokers<'_>, id: i32) -> Self {
        WatchedNode { id, backoff_end: brokers.reconnect_backoff_until(id).unwrap_or(0) }
    }

    /// Whether the broker has had a failed connection since it was chosen, or has left the metadata.
    pub fn is_lost(&self, brokers: &Brokers<'_>) -> bool {
        brokers.reconnect_backoff_until(self.id).is_none_or(|until| until > self.backoff_end)
    }

    /// The known broker after `previous`, wrapping around.
    pub fn after(brokers: &Brokers<'_>, previous: Option<i32>) -> Option<Self> {
        let next = brokers.nodes.ids().skip_while(|id| Some(*id) != previous).nth(1);
        Some(Self::new(brokers, next.or(brokers.nodes.ids().next())?))
    }
}
