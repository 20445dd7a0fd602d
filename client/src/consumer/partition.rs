//! The application's position in one partition, and what the consumer has to look up for it.

use super::config::Start;
use crate::fetched::Position;
use kafka_view::messages::list_offsets::{EARLIEST, LATEST};

#[derive(Clone, Copy)]
pub(super) struct Partition {
    place: Place,
    /// The leader epoch of a committed start, until the metadata has reached it, or -1.
    min_leader_epoch: i32,
    /// When the partition last came first in a Fetch.
    turn: u32,
    is_paused: bool,
    /// Whether it is paused, and its end has not been looked up since.
    is_end_stale: bool,
    /// Whether it was assigned on its own, which overrides the start of its topic.
    is_explicit: bool,
    query: Query,
    /// What the latest ListOffsets asked for.
    listing: Listing,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Place {
    Vacant,
    /// The start has to be looked up. It is never [`Start::Offset`].
    Seeking(Start),
    /// After the last verified record that was handed over. This is what a commit stores.
    At(Position),
    /// The position belongs to an earlier topic of the same name.
    Orphaned(Position),
}

/// What the application's query of offsets still lacks. The end comes last, so that the lag is not too small.
#[derive(Clone, Copy, PartialEq)]
enum Query {
    Nothing,
    Committed,
    End,
    Both,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Listing {
    Start,
    End,
}

impl Partition {
    pub const VACANT: Self = Partition {
        place: Place::Vacant,
        min_leader_epoch: -1,
        turn: 0,
        is_paused: false,
        is_end_stale: false,
        is_explicit: false,
        query: Query::Nothing,
        listing: Listing::End,
    };

    pub fn place(&self) -> &Place {
        &self.place
    }

    pub fn position(&self) -> Option<Position> {
        if let Place::At(position) | Place::Orphaned(position) = self.place { Some(position) } else { None }
    }

    /// Moves within the same topic.
    pub fn move_to(&mut self, position: Position) {
        match &mut self.place {
            Place::At(old) | Place::Orphaned(old) => *old = position,
            place => *place = Place::At(position),
        }
    }

    /// Starts anew. Returns the position for the cursor.
    pub fn restart(&mut self, start: Start) -> Position {
        self.min_leader_epoch = -1;
        self.place =
            if let Start::Offset(offset) = start { Place::At(Position::at(offset)) } else { Place::Seeking(start) };
        self.position().unwrap_or(Position::at(0))
    }

    pub fn orphan(&mut self) {
        if let Place::At(position) = self.place {
            self.place = Place::Orphaned(position);
        }
    }

    /// Whether the application has to hear that its position belongs to an earlier topic.
    pub fn is_orphaned(&self) -> bool {
        matches!(self.place, Place::Orphaned(_)) && !self.is_paused
    }

    pub fn is_paused(&self) -> bool {
        self.is_paused
    }

    pub fn set_paused(&mut self, is_paused: bool) {
        self.is_paused = is_paused;
        self.is_end_stale = is_paused;
    }

    pub fn is_end_stale(&self) -> bool {
        self.is_end_stale
    }

    pub fn end_refreshed(&mut self) {
        self.is_end_stale = false;
    }

    pub fn is_explicit(&self) -> bool {
        self.is_explicit
    }

    pub fn set_explicit(&mut self, is_explicit: bool) {
        self.is_explicit = is_explicit;
    }

    pub fn turn(&self) -> u32 {
        self.turn
    }

    pub fn set_turn(&mut self, turn: u32) {
        self.turn = turn;
    }

    /// Whether the application gets its records.
    pub fn is_read(&self) -> bool {
        matches!(self.place, Place::At(_)) && !self.is_paused
    }

    pub fn require_leader_epoch(&mut self, leader_epoch: i32) {
        self.min_leader_epoch = leader_epoch;
    }

    /// Takes the leader epoch in the metadata. Returns whether it is older than the committed offset's epoch.
    pub fn take_leader_epoch(&mut self, known: i32) -> bool {
        if known >= self.min_leader_epoch {
            self.min_leader_epoch = -1;
        }
        (0..self.min_leader_epoch).contains(&known)
    }

    pub fn query(&mut self, has_group: bool) {
        self.query = if has_group { Query::Both } else { Query::End };
    }

    pub fn is_queried(&self) -> bool {
        self.query != Query::Nothing && !matches!(self.place, Place::Vacant)
    }

    pub fn needs_committed(&self) -> bool {
        self.is_queried() && self.query != Query::End
    }

    /// Returns whether the query lacked the committed offset.
    pub fn committed_found(&mut self) -> bool {
        let before = self.query;
        self.query = if matches!(before, Query::Both | Query::End) { Query::End } else { Query::Nothing };
        self.query != before
    }

    /// Returns whether the query lacked the end.
    pub fn end_found(&mut self) -> bool {
        let before = self.query;
        self.query = if matches!(before, Query::Both | Query::Committed) { Query::Committed } else { Query::Nothing };
        self.query != before
    }

    /// What to ask ListOffsets for, and the timestamp that encodes it.
    pub fn next_listing(&self) -> Option<(Listing, i64)> {
        match self.place {
            Place::Seeking(Start::Earliest) => Some((Listing::Start, EARLIEST)),
            Place::Seeking(Start::Latest) => Some((Listing::Start, LATEST)),
            Place::Seeking(Start::Timestamp(timestamp)) => Some((Listing::Start, timestamp)),
            Place::Vacant => None,
            _ => (self.query == Query::End).then_some((Listing::End, LATEST)),
        }
    }

    /// Notes that ListOffsets is asked, and returns the timestamp.
    pub fn start_listing(&mut self) -> i64 {
        debug_assert!(self.next_listing().is_some(), "only partitions that need ListOffsets should be selected");
        let timestamp;
        (self.listing, timestamp) = self.next_listing().unwrap_or((Listing::End, LATEST));
        timestamp
    }

    pub fn listing(&self) -> Listing {
        self.listing
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(start: Start) -> Partition {
        let mut partition = Partition::VACANT;
        partition.restart(start);
        partition
    }

    #[test]
    fn only_a_new_start_ends_an_orphaned_position() {
        let mut partition = at(Start::Offset(3));
        partition.orphan();
        partition.move_to(Position::at(4));
        assert_eq!((*partition.place(), partition.is_read()), (Place::Orphaned(Position::at(4)), false));
        partition.restart(Start::Offset(0));
        assert!(partition.is_read());
    }

    #[test]
    fn a_start_is_listed_first_and_the_end_after_the_committed_offset() {
        let mut partition = at(Start::Timestamp(7));
        partition.query(true);
        assert_eq!(partition.next_listing(), Some((Listing::Start, 7)));
        partition.move_to(Position::at(1));
        assert_eq!(partition.next_listing(), None);
        assert!(partition.committed_found() && !partition.committed_found());
        assert_eq!(partition.next_listing(), Some((Listing::End, LATEST)));
        assert!(partition.end_found() && !partition.is_queried());
    }

    #[test]
    fn a_query_waits_in_a_vacant_slot() {
        let mut partition = Partition::VACANT;
        partition.query(true);
        assert!(!partition.is_queried());
        partition.restart(Start::Committed);
        assert!(partition.needs_committed());
    }

    #[test]
    fn metadata_has_to_reach_the_committed_epoch_once() {
        let mut partition = at(Start::Offset(3));
        partition.require_leader_epoch(5);
        assert_eq!([-1, 4, 5, 4].map(|known| partition.take_leader_epoch(known)), [false, true, false, false]);
    }
}
