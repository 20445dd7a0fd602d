//! The delivery state of each offset, as in `SharePartition`.

use super::request::require;
use kafka_view::ErrorCode;
use kafka_view::messages::share_fetch::AcknowledgeType;
use std::ops::Range;

/// The shortest lock that Kafka allows by default.
pub const LOCK_MS: u64 = 15_000;
/// A member outside the simulation.
pub const RIVAL: &str = "rival";

pub struct SharePartition {
    /// By offset, with the delivery count.
    states: Vec<(State, i16)>,
    pub(super) deadline: u64,
    /// The offset at which the latest ShareFetch started to read.
    pub(super) latest_fetch_offset: Option<i64>,
    /// Every offset that a simulated member acquired, with its delivery count.
    pub acquired: Vec<(i64, i16)>,
    /// Every acknowledgement of a simulated member that succeeded.
    pub acknowledged: Vec<(i64, AcknowledgeType)>,
    pub expired_locks: usize,
    /// The bytes of batches in ShareFetch responses.
    pub transferred: usize,
    /// After this many deliveries, a record that is not finished is archived. By default there is no limit.
    pub delivery_limit: i16,
    pub archived: Vec<i64>,
    /// The group's `share.renew.acknowledge.enable`.
    pub allows_renewal: bool,
    /// The group's `share.record.lock.duration.ms`. Responses state that of the first partition.
    pub lock_ms: u64,
    /// The offsets of an aborted transaction, in a group that reads only committed records.
    pub aborted: Range<i64>,
}

#[derive(Clone, PartialEq)]
enum State {
    Available,
    Acquired { member: String, until: u64 },
    Finished,
}

impl Default for SharePartition {
    fn default() -> Self {
        SharePartition {
            states: Vec::new(),
            deadline: u64::MAX,
            latest_fetch_offset: None,
            acquired: Vec::new(),
            acknowledged: Vec::new(),
            expired_locks: 0,
            transferred: 0,
            delivery_limit: i16::MAX,
            archived: Vec::new(),
            allows_renewal: true,
            lock_ms: LOCK_MS,
            aborted: 0..0,
        }
    }
}

impl SharePartition {
    /// The share-partition start offset: all before it are finished.
    pub fn start(&self) -> i64 {
        self.states.iter().take_while(|(state, _)| *state == State::Finished).count() as i64
    }

    pub fn has_locks(&self) -> bool {
        self.states.iter().any(|(state, _)| matches!(state, State::Acquired { .. }))
    }

    pub fn first_available(&self) -> i64 {
        self.states.iter().take_while(|(state, _)| *state != State::Available).count() as i64
    }

    /// Locks an offset if it is available, and returns its delivery count.
    pub fn acquire(&mut self, member: &str, offset: i64, now: u64) -> Option<i16> {
        self.states.resize(self.states.len().max(offset as usize + 1), (State::Available, 0));
        let (state @ State::Available, count) = &mut self.states[offset as usize] else { return None };
        *state = State::Acquired { member: member.into(), until: now + self.lock_ms };
        *count = count.saturating_add(1);
        self.deadline = self.deadline.min(now + self.lock_ms);
        if member != RIVAL {
            self.acquired.push((offset, *count));
        }
        Some(*count)
    }

    /// Finishes an acquired offset if it is aborted. Returns whether it is.
    pub(super) fn skip_if_aborted(&mut self, offset: i64) -> bool {
        let is_aborted = self.aborted.contains(&offset);
        if is_aborted {
            self.states[offset as usize].0 = State::Finished;
        }
        is_aborted
    }

    /// Applies all acknowledgements or none. Those before the start offset succeed without effect.
    pub fn acknowledge(&mut self, member: &str, acks: &[(i64, AcknowledgeType)], now: u64) -> Result<(), ErrorCode> {
        let start = self.start();
        let effective = acks.iter().filter(|(offset, _)| *offset >= start);
        for (offset, kind) in effective.clone() {
            require(self.allows_renewal || *kind != AcknowledgeType::RENEW, ErrorCode::INVALID_RECORD_STATE)?;
            let (state, _) = self.states.get(*offset as usize).ok_or(ErrorCode::INVALID_REQUEST)?;
            require(state.is_held_by(member), ErrorCode::INVALID_RECORD_STATE)?;
        }
        for (offset, kind) in effective {
            let offset = *offset as usize;
            match *kind {
                AcknowledgeType::RELEASE => self.end_delivery(offset),
                AcknowledgeType::RENEW => {
                    self.states[offset].0 = State::Acquired { member: member.into(), until: now + self.lock_ms };
                    self.deadline = self.deadline.min(now + self.lock_ms);
                }
                _ => self.states[offset].0 = State::Finished,
            }
        }
        if member != RIVAL {
            self.acknowledged.extend(acks);
        }
        Ok(())
    }

    pub fn release(&mut self, member: &str) {
        for offset in 0..self.states.len() {
            if self.states[offset].0.is_held_by(member) {
                self.end_delivery(offset);
            }
        }
    }

    /// Releases a member's records without counting their delivery, as Kafka did for a closed session until KAFKA-19972.
    pub(super) fn undo_deliveries(&mut self, member: &str) {
        self.undo_deliveries_if(|state| state.is_held_by(member));
    }

    fn undo_deliveries_if(&mut self, is_undone: impl Fn(&State) -> bool) {
        for (state, count) in self.states.iter_mut().filter(|(state, _)| is_undone(state)) {
            (*state, *count) = (State::Available, *count - 1);
        }
    }

    /// Makes an offset available again, or archives it after its last delivery.
    fn end_delivery(&mut self, offset: usize) {
        let (state, count) = &mut self.states[offset];
        *state = State::Available;
        if *count >= self.delivery_limit {
            event!("archived", "offset {offset}");
            *state = State::Finished;
            self.archived.push(offset as i64);
        }
    }

    /// A new leader knows nothing of acquisitions, because they are not persisted.
    pub(super) fn reload(&mut self) {
        self.undo_deliveries_if(|state| matches!(state, State::Acquired { .. }));
    }

    pub(super) fn expire_locks(&mut self, now: u64) {
        self.deadline = u64::MAX;
        for offset in 0..self.states.len() {
            let State::Acquired { until, .. } = self.states[offset].0 else { continue };
            if until <= now {
                event!("lock expired", "offset {offset}");
                self.expired_locks += 1;
                self.end_delivery(offset);
            } else {
                self.deadline = self.deadline.min(until);
            }
        }
    }
}

impl State {
    fn is_held_by(&self, holder: &str) -> bool {
        matches!(self, State::Acquired { member, .. } if member == holder)
    }
}
