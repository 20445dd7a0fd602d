//! Gets retries out of a rut. After a few rounds, each loop changes the connection, the broker or the metadata.
//!
//! | what keeps happening | what changes |
//! |---|---|
//! | a broker denies that it is the leader or coordinator | the connection, which may lead to another broker |
//! | a request that any broker can answer fails | the broker |
//! | new metadata does not help | the broker |
//! | the metadata has an earlier leader epoch | the broker, and in the end the epoch |
//! | `REBOOTSTRAP_REQUIRED`, or another cluster at a bootstrap address | all brokers and connections |

use super::backoff::Backoff;
use super::nodes::{Lane, Peer};
use super::state::{Cause, Cluster, Usage};
use crate::error::Error;
use kafka_view::ErrorCode;

/// After this many refreshes for a cause, the broker that answers them may be cut off from its cluster.
const REFRESHES_PER_BROKER: u8 = 8;

/// After this many refreshes in a row with an earlier leader epoch, the cluster has gone back, as after a restore.
const REFRESHES_PER_EPOCH: u8 = 16;

impl Cluster<'_> {
    /// Takes an error of a partition from the broker at `socket`. `backoff` has counted the partition's earlier failures.
    #[inline(never)]
    pub(crate) fn refused(&mut self, socket: Option<usize>, code: ErrorCode, backoff: &Backoff) {
        self.refresh();
        self.refresh.cause = Cause::Failure;
        let is_wrong_broker = matches!(code, ErrorCode::NOT_LEADER_OR_FOLLOWER | ErrorCode::UNKNOWN_TOPIC_OR_PARTITION);
        if is_wrong_broker && backoff.is_stuck() {
            self.reconnect(socket);
        }
    }

    /// Like `backoff`, after the failure of a request that any broker can answer.
    #[inline(never)]
    pub(crate) fn retry_anywhere(&mut self, backoff: &mut Backoff) {
        let is_stuck = backoff.is_stuck();
        self.backoff(backoff);
        if is_stuck {
            // After a pause, the new broker might have lost its socket again.
            (backoff.until, self.wake_at) = (self.now, self.now);
            // Either connection may lead to the wrong broker. A random choice avoids a cycle.
            let choice = self.random() % 4;
            let is_chosen = |usage: Usage| choice == 0 && usage.is_probe || choice == 1 && usage.peer == self.asked;
            self.reconnect(self.slots.iter().position(|slot| slot.is_established() && is_chosen(slot.usage)));
            self.change_broker();
            self.start_refresh(); // the client may know no other broker yet
        }
    }

    /// Replaces a connection that may lead to the wrong broker, unless that would release records.
    #[inline(never)]
    pub(super) fn reconnect(&mut self, socket: Option<usize>) {
        if let Some(slot) = socket.and_then(|socket| self.slots.get_mut(socket)).filter(|slot| !slot.usage.is_pinned) {
            slot.usage.retire();
        }
    }

    /// Leaves the next request that any broker can answer to another broker than the latest.
    #[inline(never)]
    fn change_broker(&mut self) {
        if !core::mem::replace(&mut self.is_changing_broker, true) {
            self.probe.turn = self.turns.wrapping_add(1); // it has waited longest
            self.end_probes();
        }
    }

    /// Counts a refresh whose first request has ended, and starts the pause before the next.
    #[inline(never)]
    pub(super) fn count_refresh(&mut self) {
        let refresh = &mut self.refresh;
        if self.now > refresh.backoff.until + 2 * u64::from(self.config.request_timeout_ms) {
            refresh.backoff.failures = 0;
        }
        refresh.backoff.extend(self.now, self.config, &mut self.random);
        let has_missing = self.topics.has_missing();
        if !has_missing {
            refresh.for_missing_topics = 0;
        }
        match core::mem::replace(&mut refresh.cause, Cause::Age) {
            Cause::Age => refresh.backoff.failures = refresh.backoff.failures.wrapping_sub(1),
            // That is mostly a typo. So a second broker is asked soon, but the next only when the count has wrapped.
            Cause::Doubt if has_missing => {
                refresh.for_missing_topics = refresh.for_missing_topics.wrapping_add(1);
                if refresh.for_missing_topics == REFRESHES_PER_BROKER {
                    self.change_broker();
                }
            }
            _ => {
                refresh.for_other_causes = refresh.for_other_causes.wrapping_add(1);
                if refresh.for_other_causes % REFRESHES_PER_BROKER == 0 {
                    self.change_broker();
                    // Only the application knows how its own requests were answered.
                    self.reconnect(self.routed.and_then(|node| self.find_socket(node, Lane::Data)));
                }
            }
        }
    }

    /// Takes a partition's leader from the metadata.
    ///
    /// An earlier epoch comes from a broker that lags (KIP-320), and its leader would find a valid position out of range.
    /// It counts only if no broker knows better, and the later leader is not just out of reach.
    pub(super) fn set_leader(&mut self, topic: usize, index: i32, leader: i32, epoch: i32) -> Option<()> {
        let partition = self.topics.partition_mut(self.topics.find_partition(topic, index)?)?;
        if !(0..partition.leader_epoch).contains(&epoch) || self.refresh.earlier_epochs >= REFRESHES_PER_EPOCH {
            (partition.leader, partition.leader_epoch) = (leader, epoch);
        } else if !self.nodes.iter().any(|node| node.id == partition.leader && node.candidate.backoff.failures > 0) {
            self.refresh.has_earlier_epoch = true;
        }
        Some(())
    }

    /// Counts the refreshes in a row that had an earlier leader epoch, and spreads them over the brokers.
    pub(super) fn count_earlier_epochs(&mut self) {
        let refresh = &mut self.refresh;
        let count = if core::mem::take(&mut refresh.has_earlier_epoch) { refresh.earlier_epochs + 1 } else { 0 };
        refresh.earlier_epochs = count;
        if count > 0 && count % 2 == 0 {
            self.change_broker();
        }
    }

    /// Closes all connections, forgets all brokers, and starts again from the bootstrap list (KIP-1102).
    #[inline(never)]
    pub(super) fn rebootstrap(&mut self, reason: Error) {
        self.slots.iter_mut().for_each(|slot| slot.connection.close());
        self.nodes.clear();
        (self.is_bound, self.asked, self.last_error) = (false, Peer::Retired, Some(reason));
        (self.refresh.is_wanted, self.refresh.next_topic) = (true, 0);
    }
}
