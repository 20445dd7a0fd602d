//! The delivery state of each offset, as in `SharePartition`. There is no delivery limit, which could hide a lost record.

use super::request::require;
use kafka_view::ErrorCode;
use kafka_view::messages::share_fetch::AcknowledgeType;

/// The shortest lock that Kafka allows by default.
pub const LOCK_MS: u64 = 15_000;
/// A member outside the simulation.
pub const RIVAL: &str = "rival";

pub struct SharePartition {
    /// By offset, with the delivery count.
    states: Vec<(State, i16)>,
    pub(super) deadline: u64,
    /// Every offset that a simulated member acquired, with its delivery count.
    pub acquired: Vec<(i64, i16)>,
    /// Every acknowledgement of a simulated member that succeeded.
    pub acknowledged: Vec<(i64, AcknowledgeType)>,
    pub expired_locks: usize,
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
            acquired: Vec::new(),
            acknowledged: Vec::new(),
            expired_locks: 0,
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
        *state = State::Acquired { member: member.into(), until: now + LOCK_MS };
        *count = count.saturating_add(1);
        self.deadline = self.deadline.min(now + LOCK_MS);
        if member != RIVAL {
            self.acquired.push((offset, *count));
        }
        Some(*count)
    }

    /// Applies all acknowledgements or none. Those before the start offset succeed without effect.
    pub fn acknowledge(&mut self, member: &str, acks: &[(i64, AcknowledgeType)], now: u64) -> Result<(), ErrorCode> {
        let start = self.start();
        let effective = acks.iter().filter(|(offset, _)| *offset >= start);
        for (offset, _) in effective.clone() {
            let (state, _) = self.states.get(*offset as usize).ok_or(ErrorCode::INVALID_REQUEST)?;
            require(state.is_held_by(member), ErrorCode::INVALID_RECORD_STATE)?;
        }
        for (offset, kind) in effective {
            self.states[*offset as usize].0 = match *kind {
                AcknowledgeType::RELEASE => State::Available,
                AcknowledgeType::RENEW => State::Acquired { member: member.into(), until: now + LOCK_MS },
                _ => State::Finished,
            };
        }
        if member != RIVAL {
            self.acknowledged.extend(acks);
        }
        Ok(())
    }

    pub fn release(&mut self, member: &str) {
        for (state, _) in self.states.iter_mut().filter(|(state, _)| state.is_held_by(member)) {
            *state = State::Available;
        }
    }

    /// A new leader knows nothing of acquisitions, because they are not persisted.
    pub(super) fn reload(&mut self) {
        for (state, count) in self.states.iter_mut().filter(|(state, _)| matches!(state, State::Acquired { .. })) {
            (*state, *count) = (State::Available, *count - 1);
        }
    }

    pub(super) fn expire_locks(&mut self, now: u64) {
        self.deadline = u64::MAX;
        for (offset, (state, _)) in self.states.iter_mut().enumerate() {
            let State::Acquired { until, .. } = *state else { continue };
            if until <= now {
                event!("lock expired", "offset {offset}");
                self.expired_locks += 1;
                *state = State::Available;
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
