//! A round of the consumer: which partition belongs to which share session, and when sessions end.

use super::state::{SESSION_LOST, Session, ShareConsumer};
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
        self.prepare();
        self.is_flushing &= !self.is_flushed();
        for slot in 0..self.len() {
            self.place(slot);
        }
        let (first, count) = (self.pace.next_socket, self.sessions.len());
        for socket in (first..count).chain(0..first) {
            self.send_request(socket);
            let holds_records = self.holds_records(socket);
            self.fetcher.cluster.pin(socket, holds_records);
        }
        if self.unsent.is_some() || self.used().iter().any(|partition| partition.result.is_some()) {
            self.fetcher.cluster.wake_at(0); // work continues once the application has taken the results
        }
        self.fetcher.cluster.end()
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

    /// Fails the acknowledgements in flight, and forgets the records. The broker delivers them again.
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
        (partition.socket, partition.is_in_session, partition.unread, partition.held) = (None, false, 0..0, 0);
        partition.lease = partition.lease.wrapping_add(1);
        self.fetcher.field.buffer.discard(slot);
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
        if let Some(socket) = partition.socket {
            let session = self.sessions.get(socket)?;
            if partition.held > 0 && cluster.is_due(session.held_until) {
                partition.held = 0;
            }
            let is_needed = is_at_leader && (partition.is_assigned || partition.held > 0);
            let is_busy = partition.is_in_session || !partition.unread.is_empty() || !partition.is_flushed();
            if !is_needed && !is_busy && session.request.is_none() {
                cluster.wake_at(0);
                self.detach(slot);
            }
        } else if !partition.is_flushed() {
            if partition.sent.is_empty() {
                partition.send_queued();
                partition.settle(Err(SESSION_LOST));
            }
        } else if partition.is_assigned && self.wants_records && !self.is_closing {
            let found = *cluster.topics.partitions().get(slot)?;
            cluster.is_due(self.fetcher.cursors.get(slot)?.backoff.until).then_some(())?;
            let socket = cluster.socket_to(found.leader, Lane::Data)?;
            self.sessions.get_mut(socket)?.peer = Some((found.leader, cluster.connection(socket)?.generation()));
            (partition.socket, partition.topic_id) = (Some(socket), cluster.topics.get(found.topic)?.id);
        }
        Some(())
    }

    /// Whether closing the socket would release records.
    #[inline(never)]
    pub(super) fn holds_records(&self, socket: usize) -> bool {
        let mut partitions = self.used().iter().filter(|partition| partition.socket == Some(socket));
        partitions.any(|partition| partition.held > 0 || !partition.unread.is_empty() || !partition.queued.is_empty())
    }
}
