//! A round of the consumer: which partition belongs to which share session, and when sessions end.

use super::state::{Locks, SESSION_LOST, Session, ShareConsumer};
use crate::cluster::Lane;
use crate::error::Error;
use crate::machine::{Machine, Socket};
use crate::time::Time;

impl<'m> Machine<'m> for ShareConsumer<'m> {
    fn advance(&mut self, now: Time) -> u64 {
        self.fetcher.begin(now, false);
        self.finish_round()
    }

    fn socket(&mut self, index: usize) -> Option<Socket<'_, 'm>> {
        self.fetcher.cluster.socket(index)
    }
}

impl ShareConsumer<'_> {
    /// Does the work of a round that the fetcher has begun.
    #[inline(never)]
    pub(super) fn finish_round(&mut self) -> u64 {
        self.pace.update(self.fetcher.cluster.now(), self.wants_records);
        for socket in 0..self.sessions.len() {
            self.read_response(socket);
            self.check_session(socket);
        }
        self.heartbeat();
        for slot in 0..self.len() {
            self.check_locks(slot);
        }
        self.prepare();
        self.is_flushing &= !self.is_flushed();
        for slot in 0..self.len() {
            self.place(slot);
        }
        let (first, count) = (self.pace.next_socket(), self.sessions.len());
        self.is_held_back = false;
        for socket in (first..count).chain(0..first) {
            self.send_request(socket);
            self.guard_session(socket);
        }
        if self.unsent.is_some() || self.used().iter().any(|partition| partition.result.is_some()) {
            self.fetcher.cluster.wake_at(0); // work continues once the application has taken the results
        }
        self.fetcher.cluster.end()
    }

    /// Keeps the connection open while the session holds records, and the next job from delaying its requests.
    fn guard_session(&mut self, socket: usize) -> Option<()> {
        let (session, holds_records) = (self.sessions.get(socket)?, self.holds_records(socket));
        let connection = self.fetcher.cluster.connection(socket)?;
        let mut has_unsent = session.request.is_some() && !connection.outgoing.is_empty();
        for partition in self.partitions.iter().filter(|partition| partition.socket == Some(socket)) {
            has_unsent |= !partition.queued.is_empty();
            self.is_held_back |= partition.locks.await_renewal();
            if holds_records {
                connection.keep_open_until(session.held_until.max(partition.locked_until));
            }
        }
        self.is_held_back |= has_unsent && self.pace.is_slow();
        self.fetcher.cluster.pin(socket, holds_records);
        Some(())
    }

    /// Ends a session whose connection has closed, or that has nothing to close.
    fn check_session(&mut self, socket: usize) -> Option<()> {
        let session = self.sessions.get(socket).filter(|session| session.request.is_none())?;
        let ((node, generation), cluster) = (session.peer?, &mut self.fetcher.cluster);
        let is_connected = cluster.find_socket(node, Lane::Data) == Some(socket)
            && cluster.connection(socket)?.generation() == generation;
        if !is_connected || self.is_closing && session.epoch == 0 {
            self.end_session(socket, SESSION_LOST);
        }
        Some(())
    }

    /// Fails the acknowledgements in flight. The broker releases the records.
    #[inline(never)]
    pub(super) fn end_session(&mut self, socket: usize, cause: Error) -> Option<()> {
        *self.sessions.get_mut(socket)? = Session::default();
        for slot in 0..self.len() {
            let partition = self.partitions.get_mut(slot)?;
            if partition.socket == Some(socket) {
                partition.settle(Err(cause));
                self.fetcher.cluster.backoff(&mut self.fetcher.cursors.get_mut(slot)?.backoff);
                self.detach(slot);
            }
        }
        Some(())
    }

    #[inline(never)]
    fn detach(&mut self, slot: usize) -> Option<()> {
        let partition = self.partitions.get_mut(slot)?;
        (partition.socket, partition.is_in_session, partition.held) = (None, false, 0);
        (partition.lease, partition.locks, partition.locked_until) = (partition.lease.wrapping_add(1), Locks::Lost, 0);
        self.fetcher.cluster.wake_at(0);
        Some(())
    }

    /// Whether the partition's session is with its leader, and the topic has not been created anew.
    #[inline(never)]
    pub(super) fn is_at_leader(&self, slot: usize) -> bool {
        let check = || {
            let (partition, topics) = (self.partitions.get(slot)?, &self.fetcher.cluster.topics);
            let ((node, _), found) = (self.sessions.get(partition.socket?)?.peer?, topics.partitions().get(slot)?);
            Some(found.leader == node && topics.get(found.topic)?.id == partition.topic_id)
        };
        check() == Some(true)
    }

    /// Moves a partition out of a session that is done with it, and into its leader's session.
    #[inline(never)]
    fn place(&mut self, slot: usize) -> Option<()> {
        let is_at_leader = self.is_at_leader(slot);
        let (partition, cluster) = (self.partitions.get_mut(slot)?, &mut self.fetcher.cluster);
        let is_in_use = partition.is_assigned || !partition.unread.is_empty();
        if let Some(socket) = partition.socket {
            let session = self.sessions.get(socket)?;
            if partition.held > 0 && cluster.is_due(session.held_until) {
                partition.held = 0;
            }
            let is_needed = is_at_leader && (is_in_use || partition.held > 0);
            if !is_needed && !partition.is_in_session && partition.is_flushed() && session.request.is_none() {
                self.detach(slot);
            }
        } else if !partition.is_flushed() {
            if partition.sent.is_empty() {
                partition.send_queued();
                partition.settle(Err(SESSION_LOST));
            }
        } else if is_in_use && self.wants_records && !self.is_closing {
            let found = *cluster.topics.partitions().get(slot)?;
            cluster.is_due(self.fetcher.cursors.get(slot)?.backoff.until).then_some(())?;
            let socket = cluster.socket_to(found.leader, Lane::Data)?;
            self.sessions.get_mut(socket)?.peer = Some((found.leader, cluster.connection(socket)?.generation()));
            let topic_id = cluster.topics.get(found.topic)?.id;
            if core::mem::replace(&mut partition.topic_id, topic_id) != topic_id {
                partition.unread = 0..0; // they were deleted with their topic
            }
            partition.socket = Some(socket);
        }
        Some(())
    }

    /// Whether closing the socket would release records.
    #[inline(never)]
    pub(super) fn holds_records(&self, socket: usize) -> bool {
        let mut partitions = self.used().iter().filter(|partition| partition.socket == Some(socket));
        partitions.any(|partition| {
            let has_prefetched = !partition.unread.is_empty() && partition.locked_until > self.fetcher.cluster.now();
            partition.held > 0 || has_prefetched || !partition.queued.is_empty()
        })
    }
}
