//! Fetch sessions (KIP-227), in which a request and its response name only the partitions that have changed.
//!
//! The broker goes on answering for a partition from the offset that it was last given. So each cursor remembers what the
//! broker knows, and an answer counts only while that is the cursor's position. Anything unforeseen ends the session.

use super::cursor::{Knowledge, Listed};
use super::fetch::{API, BY_ID, Step, newest_version};
use super::selection::Selection;
use crate::cluster::{Links, Partition};
use crate::slot::SocketSlot;

const FIRST_VERSION: i16 = 7;

/// The latest session of a socket.
#[derive(Clone, Copy)]
pub(crate) struct Session {
    node: i32,
    /// Of its connection. A session could outlast that, but a lost request leaves its epoch in doubt.
    generation: u32,
    /// All of its requests name their topics in the same way.
    version: i16,
    /// The broker's ID for it, or for the one that it replaces, or 0.
    id: i32,
    state: State,
}

#[derive(Clone, Copy, PartialEq)]
enum State {
    /// With the epoch of the next request. That is 0 until the broker has agreed.
    Open(i32),
    /// It has a partition that no request can remove. It ends with the request in flight.
    Spoiled,
    Closed,
}

impl Session {
    /// A session that starts with `selection`, if the broker has the version for it. Its first request closes `previous`.
    pub fn open(
        links: &Links<'_>,
        socket: SocketSlot,
        node: i32,
        selection: &Selection,
        previous: Option<&Session>,
    ) -> Option<Self> {
        let connection = &links[socket].connection;
        let version = connection.version(API, FIRST_VERSION..=newest_version(selection)).ok()?;
        let id = previous.filter(|previous| previous.node == node).map_or(0, |previous| previous.id);
        Some(Session { node, generation: connection.generation(), version, id, state: State::Open(0) })
    }

    pub fn node(&self) -> i32 {
        self.node
    }

    /// Whether cursors may be listed in it.
    pub fn is_open(&self) -> bool {
        self.state != State::Closed
    }

    /// Whether it can take another request.
    pub fn is_usable(&self, links: &Links<'_>, socket: SocketSlot) -> bool {
        let connection = &links[socket].connection;
        matches!(self.state, State::Open(_)) && connection.is_open() && connection.generation() == self.generation
    }

    /// Whether its requests can name the topics of `selection`.
    pub fn can_name(&self, selection: &Selection) -> bool {
        self.version < BY_ID || selection.has_topic_ids()
    }

    /// Whether a listed partition is still what the session takes it for.
    pub fn matches(&self, listed: &Listed, partition: Option<&Partition>) -> bool {
        listed.knowledge != Knowledge::Foreign
            && partition.is_some_and(|found| (found.leader, found.leader_epoch) == (self.node, listed.leader_epoch))
    }

    pub fn step<'a>(&self, forgotten: Option<&'a Selection>) -> Step<'a> {
        debug_assert!(matches!(self.state, State::Open(_)), "the session should be usable");
        let epoch = if let State::Open(epoch) = self.state { epoch } else { 0 };
        Step { id: self.id, epoch, version: self.version, forgotten }
    }

    /// Takes the end of a request, with the ID of the session that goes on, or 0.
    pub fn answered(&mut self, id: i32) {
        match self.state {
            State::Open(epoch) if id != 0 && (epoch == 0 || id == self.id) => {
                (self.id, self.state) = (id, State::Open(epoch.checked_add(1).unwrap_or(1)));
            }
            _ => self.spoil(),
        }
    }

    pub fn spoil(&mut self) {
        if self.is_open() {
            self.state = State::Spoiled;
        }
    }

    /// The caller unlists its cursors.
    pub fn close(&mut self) {
        self.state = State::Closed;
    }
}
