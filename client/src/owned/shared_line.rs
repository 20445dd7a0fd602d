//! The line of senders that wait for room in a shared producer.
//!
//! Each partition has a lane, in which only the first sender may try. So a stuck partition holds up no other.
//!
//! A large record needs the memory of many batches, which other lanes would take as soon as it is free. So it holds back
//! the later senders of all lanes, for as long as waiting can free more.

use crate::time::NEVER;
use core::task::Waker;
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::vec::Vec;

/// How long the other lanes have the memory to themselves after a large record has held them back in vain.
pub(super) const GIVE_WAY_MS: u64 = 100;

/// How long a sender has to answer a roll call.
const ROLL_CALL_MS: u64 = 250;

#[derive(Default)]
pub(super) struct WaitQueue {
    lanes: HashMap<PartitionHash, PartitionWaiters>,
    next_ticket: u64,
    /// The tickets of the large records that are first in their lane, and have found the memory full.
    large: BTreeSet<u64>,
    hold: Hold,
    next_roll_call: u64,
}

/// A hash of the topic and the partition.
pub(super) type PartitionHash = u64;

/// A sender's place in the line.
#[derive(Clone, Copy)]
pub(super) struct WaiterId {
    lane: PartitionHash,
    ticket: u64,
}

#[derive(Default)]
struct PartitionWaiters {
    /// By ticket.
    senders: BTreeMap<u64, Waiter>,
    /// A new sender cannot pass the tickets below this one, which have waited for memory.
    ///
    /// Later tickets have only waited for their turn. If they could not be passed either, busy senders would keep each
    /// other in the line forever, at one task switch per record.
    owed_below: u64,
}

struct Waiter {
    waker: Waker,
    /// Whether a roll call has woken the sender, and it has not been polled since.
    is_called: bool,
}

/// Whether the first large record holds back the later senders.
#[derive(Clone, Copy, PartialEq)]
enum Hold {
    /// It does not, and will not before this uptime.
    Off { until: u64 },
    /// It has found the memory full since the last release.
    Waiting,
    /// It has yet to try after a release.
    Retrying,
}

impl Default for Hold {
    fn default() -> Self {
        Hold::Off { until: 0 }
    }
}

impl WaitQueue {
    pub fn is_empty(&self) -> bool {
        self.lanes.is_empty()
    }

    /// Whether a sender without a place may try.
    pub fn admits_new(&self, lane: PartitionHash) -> bool {
        self.barrier().is_none() && !self.lanes.get(&lane).is_some_and(PartitionWaiters::is_owed)
    }

    /// Whether a waiting sender may try.
    pub fn admits(&self, place: WaiterId) -> bool {
        let is_held_back = self.barrier().is_some_and(|barrier| place.ticket > barrier);
        self.is_first(place) && (!is_held_back || self.large.contains(&place.ticket))
    }

    /// The place at the end of a lane. It is taken by [`wait`](Self::wait).
    pub fn next_place(&mut self, lane: PartitionHash) -> WaiterId {
        let ticket = self.next_ticket;
        self.next_ticket += 1;
        WaiterId { lane, ticket }
    }

    /// Takes or keeps a place.
    pub fn wait(&mut self, place: WaiterId, waker: &Waker) {
        let waiter = Waiter { waker: waker.clone(), is_called: false };
        self.lanes.entry(place.lane).or_default().senders.insert(place.ticket, waiter);
    }

    /// Removes the senders that nothing polls, and returns when to check again. Their task may be awaiting another `send`,
    /// which would wait for them forever. A removed sender gets its place back when it is polled.
    pub fn call_roll(&mut self, now: u64) -> u64 {
        if self.is_empty() {
            return NEVER;
        }
        if now < self.next_roll_call {
            return self.next_roll_call;
        }
        self.next_roll_call = now + ROLL_CALL_MS;
        let mut absent = Vec::new();
        for (hash, lane) in &mut self.lanes {
            // While the first sender answers, the others hold up no one.
            let is_stalled = lane.senders.first_key_value().is_some_and(|(_, first)| first.is_called);
            let count = if is_stalled { usize::MAX } else { 1 };
            for (ticket, waiter) in lane.senders.iter_mut().take(count) {
                if waiter.is_called {
                    absent.push(WaiterId { lane: *hash, ticket: *ticket });
                } else {
                    waiter.is_called = true;
                    waiter.waker.wake_by_ref();
                }
            }
        }
        for place in absent {
            self.leave(place);
        }
        self.next_roll_call
    }

    /// Notes that a waiting sender has found the memory full.
    pub fn found_full(&mut self, place: WaiterId, is_large: bool, now: u64) {
        if let Some(lane) = self.lanes.get_mut(&place.lane) {
            lane.owed_below = u64::MAX;
        }
        if is_large && self.is_first(place) {
            self.large.insert(place.ticket);
        }
        let gives_way = matches!(self.hold, Hold::Off { until } if now < until);
        if self.large.first() == Some(&place.ticket) && !gives_way {
            self.hold = Hold::Waiting;
        }
    }

    /// Gives up a place, and wakes the senders that have waited for that.
    pub fn leave(&mut self, place: WaiterId) {
        let was_first = self.is_first(place);
        let was_barrier = self.barrier() == Some(place.ticket);
        self.large.remove(&place.ticket);
        let Some(lane) = self.lanes.get_mut(&place.lane) else { return };
        lane.senders.remove(&place.ticket);
        match lane.senders.first_key_value() {
            Some((_, next)) if was_first => next.waker.wake_by_ref(),
            Some(_) => {}
            None => drop(self.lanes.remove(&place.lane)),
        }
        if was_barrier {
            if self.large.is_empty() {
                self.hold = Hold::default();
            }
            self.release();
        }
    }

    /// Wakes the first sender of each lane, oldest first, because there may be room.
    pub fn release(&mut self) {
        if self.hold == Hold::Waiting {
            self.hold = Hold::Retrying;
        }
        for lane in self.lanes.values_mut() {
            lane.owed_below = self.next_ticket;
        }
        let mut firsts = Vec::from_iter(self.lanes.values().filter_map(|lane| lane.senders.first_key_value()));
        firsts.sort_unstable_by_key(|(ticket, _)| **ticket);
        for (_, first) in firsts {
            first.waker.wake_by_ref();
        }
    }

    /// Whether a large record holds back the other lanes until more memory is free.
    pub fn awaits_memory(&self) -> bool {
        self.hold == Hold::Waiting
    }

    /// Lets the other lanes pass the large records until an uptime.
    pub fn give_way(&mut self, until: u64) {
        self.hold = Hold::Off { until };
        self.release();
    }

    pub fn wake_all(&self) {
        for waiter in self.lanes.values().flat_map(|lane| lane.senders.values()) {
            waiter.waker.wake_by_ref();
        }
    }

    /// The ticket after which all lanes are held back.
    fn barrier(&self) -> Option<u64> {
        match self.hold {
            Hold::Off { .. } => None,
            Hold::Waiting | Hold::Retrying => self.large.first().copied(),
        }
    }

    fn is_first(&self, place: WaiterId) -> bool {
        self.lanes.get(&place.lane).and_then(PartitionWaiters::first) == Some(place.ticket)
    }
}

impl PartitionWaiters {
    fn first(&self) -> Option<u64> {
        self.senders.keys().next().copied()
    }

    fn is_owed(&self) -> bool {
        self.first().is_some_and(|first| first < self.owed_below)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn join(line: &mut WaitQueue, lane: PartitionHash) -> WaiterId {
        let place = line.next_place(lane);
        line.wait(place, Waker::noop());
        place
    }

    #[test]
    fn a_new_sender_passes_only_those_that_have_not_waited_for_memory() {
        let mut line = WaitQueue::default();
        let [first, second] = [(); 2].map(|()| join(&mut line, 0));
        line.found_full(first, false, 0);
        assert!(!line.admits_new(0) && line.admits_new(1));
        line.release();
        let third = join(&mut line, 0);
        for place in [first, second] {
            assert!(line.admits(place) && !line.admits(third) && !line.admits_new(0));
            line.leave(place);
        }
        assert!(line.admits(third) && line.admits_new(0));
        line.leave(third);
        assert!(line.is_empty());
    }

    #[test]
    fn a_large_record_holds_back_later_senders_again_after_giving_way() {
        let mut line = WaitQueue::default();
        let [earlier, large, later] = [0, 1, 2].map(|lane| join(&mut line, lane));
        line.found_full(large, true, 0);
        assert!(line.admits(earlier) && !line.admits(later) && !line.admits_new(3));
        line.give_way(GIVE_WAY_MS);
        for (now, is_admitted) in [(GIVE_WAY_MS - 1, true), (GIVE_WAY_MS, false)] {
            line.found_full(large, true, now);
            assert_eq!(line.admits(later), is_admitted);
        }
        line.leave(large);
        assert!(line.admits(later) && line.admits_new(3));
    }
}
