//! Breaks out of retry loops that are stuck.
//!
//! After a few failures, each retry loop changes the connection, the broker or the metadata:
//!
//! | what keeps happening | what changes |
//! |---|---|
//! | a broker denies that it is the leader or coordinator | the connection, which may lead to another broker |
//! | the coordinator that a lookup names refuses requests | the broker that gets the next lookup |
//! | a request that any broker can answer fails | the broker |
//! | new metadata does not help | the broker |
//! | the metadata has an earlier leader epoch | the broker, and in the end the epoch |
//! | `REBOOTSTRAP_REQUIRED`, or another cluster at a bootstrap address | all brokers and connections |
//!
//! A leader that is cut off from its cluster causes no failure. The client learns of it from the periodic refresh, or sooner
//! if the same broker was its coordinator.

use super::{Brokers, ClusterIdState};
use crate::cluster::backoff::Backoff;
use crate::cluster::connect_queue::ConnectionKind;
use crate::cluster::nodes::SocketPeer;
use crate::cluster::refresh::RefreshEscalation;
use crate::error::Error;
use crate::slot::SocketSlot;
use kafka_view::ErrorCode;

impl Brokers<'_> {
    /// Refreshes the metadata after the broker at `socket` has returned an error for a partition, and replaces the connection
    /// if the broker keeps denying that it is the leader. `backoff` is the partition's backoff, which has not counted this
    /// failure yet.
    pub fn on_leader_error(&mut self, socket: Option<SocketSlot>, code: ErrorCode, backoff: &Backoff) {
        self.start_metadata_refresh();
        self.refresh_schedule.on_request_failed();
        let is_wrong_broker = matches!(code, ErrorCode::NOT_LEADER_OR_FOLLOWER | ErrorCode::UNKNOWN_TOPIC_OR_PARTITION);
        if is_wrong_broker && backoff.has_failed_repeatedly() {
            self.sockets.reconnect_unless_pinned(socket);
        }
    }

    /// Leaves the former coordinator, and refreshes the metadata at its successor.
    ///
    /// The former coordinator may be cut off from its cluster. It has then lost its partitions too, but neither its Fetch responses
    /// nor its metadata say so.
    pub(in crate::cluster) fn on_coordinator_moved(&mut self, former: i32, successor: i32) {
        // Closing abandons the heartbeat or commit that waits there. A control connection never has a share session.
        if let Some(socket) = self.sockets.find_open_to_node(former, ConnectionKind::Control) {
            debug!("closing socket {:?} to the former coordinator", socket);
            self.sockets[socket].connection.close();
        }
        self.refresh_schedule.on_coordinator_moved(successor);
        self.context.wake_now();
    }

    /// Backs off after the failure of a request that any broker can answer. After a few failures, changes the broker instead.
    pub(in crate::cluster) fn back_off_or_change_broker(&mut self, backoff: &mut Backoff) {
        let is_stuck = backoff.has_failed_repeatedly();
        self.context.back_off(backoff);
        if !is_stuck {
            return;
        }
        // The retry does not wait, because the new broker might lose its socket again during a backoff.
        backoff.pause_until(self.context.now());
        self.context.wake_now();
        self.reconnect_random_suspects();
        self.switch_to_another_broker();
        // The client may not know another broker yet.
        self.start_metadata_refresh();
    }

    /// Chooses at random whether to replace the any-broker connection, the connection that got the latest request, the idle
    /// control connections, or none.
    ///
    /// Each of them may lead to the wrong broker. A fixed order could repeat the same unhelpful choices forever.
    fn reconnect_random_suspects(&mut self) {
        let choice = self.context.random() % 4;
        let last_used_peer = self.any_broker.last_used_peer();
        for socket in self.sockets.slots() {
            let pooled = &self.sockets[socket];
            let is_chosen = match choice {
                0 => pooled.is_for_any_broker(),
                1 => pooled.peer() == last_used_peer,
                2 => {
                    matches!(pooled.peer(), SocketPeer::Node(_, ConnectionKind::Control)) && pooled.connection.is_idle()
                }
                _ => false,
            };
            if is_chosen && pooled.is_established() {
                self.sockets.reconnect_unless_pinned(Some(socket));
            }
        }
    }

    /// Switches to a different broker for the requests that any broker can answer.
    pub(in crate::cluster) fn switch_to_another_broker(&mut self) {
        self.any_broker.change_broker(&mut self.sockets, &self.connect_queue);
    }

    /// Starts the backoff before the next refresh, and changes the broker if refreshes have stopped helping.
    ///
    /// Call it when the first request of a refresh has succeeded, or any of its requests has failed.
    pub(in crate::cluster) fn on_refresh_attempt_ended(&mut self, backoff: &mut Backoff) {
        let quiet_ms = 2 * u64::from(self.context.config().request_timeout_ms);
        backoff.reset_failures_if_quiet(quiet_ms, self.context.now());
        self.context.extend_backoff(backoff);
        let has_missing_topic = self.topics.slots().any(|topic| self.topics.is_missing(topic));
        match self.refresh_schedule.count_attempt_and_escalate(has_missing_topic) {
            RefreshEscalation::KeepBackoff => backoff.uncount_failure(),
            RefreshEscalation::IncreaseBackoff => {}
            RefreshEscalation::ChangeBroker => self.switch_to_another_broker(),
            RefreshEscalation::ChangeBrokerAndReconnect => {
                self.switch_to_another_broker();
                // The client does not see the errors in the responses to the application's own requests. Their connection may
                // be the one that leads to the wrong broker, so it is replaced too.
                let routed_socket =
                    self.last_routed_node.and_then(|node| self.sockets.find_open_to_node(node, ConnectionKind::Data));
                self.sockets.reconnect_unless_pinned(routed_socket);
            }
        }
    }

    /// Closes all connections, forgets all brokers, and starts again from the bootstrap list (KIP-1102).
    pub fn rebootstrap(&mut self, reason: Error) {
        for socket in self.sockets.slots() {
            self.sockets[socket].connection.close();
        }
        self.nodes.clear();
        if let ClusterIdState::Known(previous) = self.cluster_id {
            self.cluster_id = ClusterIdState::Rebootstrapping { previous };
        }
        self.any_broker.rebootstrap();
        self.context.set_last_error(reason);
        self.refresh_schedule.start();
    }
}
