//! Says which partitions need attention, so that a round does not have to visit all of them.
//!
//! Only a memory on the heap keeps an agenda. Without one, every round is a *sweep*, which visits each partition. With one,
//! the usual events put a partition on a list: a new batch, a request, an answer, an outcome that is taken. Anything else,
//! such as a lost request, new metadata or a timeout, starts a sweep.

use crate::cluster::{Links, Ticket};
use crate::connection::MAX_IN_FLIGHT;
use crate::error::Error;
use crate::platform::HostOnly;
use crate::slot::{InvalidSlotFlag, PartitionSlot, Reserved, SocketSlot, Table, TableStorage};
use crate::time::NEVER;

/// For this long after an answer, the next one counts as imminent.
pub(super) const FLOWING_MS: u64 = 100;

pub(super) struct Agenda<'m>(HostOnly<Lists<'m>>);

struct Lists<'m> {
    chains: Chains<'m>,
    /// The partitions whose state has changed.
    changed: List<0>,
    /// Those whose oldest batch may have its outcome.
    finished: List<1>,
    leaders: &'m mut Reserved<Leader>,
    requests: Table<'m, SocketSlot, Requests>,
    sweep_at: u64,
    flows_until: u64,
}

/// The partitions that have a batch for a leader. An entry without any is free for another leader.
struct Leader {
    node: i32,
    waiting: List<2>,
    /// When the first of the batches stops lingering.
    ready_at: u64,
}

/// A socket's requests in flight, with the number of batches in each that have no answer.
type Requests = heapless::Vec<(Ticket, usize), MAX_IN_FLIGHT>;

pub(super) struct Memory {
    chains: TableStorage<Successors, 1>,
    requests: TableStorage<Requests, 1>,
    leaders: Reserved<Leader>,
}

#[cfg(feature = "alloc")]
impl Memory {
    pub fn new() -> Self {
        use crate::limits;
        let (mut chains, mut requests) = (TableStorage::filled([None; 3]), TableStorage::from_fn(Requests::new));
        chains.reserve(limits::PARTITIONS, || [None; 3]);
        requests.reserve(limits::SOCKETS, Requests::new);
        Memory { chains, requests, leaders: Reserved::new(limits::BROKERS) }
    }
}

impl<'m> Agenda<'m> {
    pub fn new(memory: Option<&'m mut Memory>, invalid_slot: &'m InvalidSlotFlag) -> Result<Self, Error> {
        let Some(memory) = memory else { return Ok(Agenda(HostOnly::NONE)) };
        let lists = Lists {
            chains: memory.chains.table(invalid_slot)?,
            changed: List::EMPTY,
            finished: List::EMPTY,
            leaders: &mut memory.leaders,
            requests: memory.requests.table(invalid_slot)?,
            sweep_at: NEVER,
            flows_until: 0,
        };
        Ok(Agenda(HostOnly::new(|| lists)))
    }

    pub fn is_kept(&self) -> bool {
        self.0.get().is_some()
    }

    fn with<T>(&mut self, change: impl FnOnce(&mut Lists<'m>) -> T) -> Option<T> {
        self.0.get_mut().map(change)
    }

    // Sweeps

    /// Asks for a sweep at an uptime.
    pub fn sweep_at(&mut self, time: u64) {
        self.with(|lists| lists.sweep_at = lists.sweep_at.min(time));
    }

    pub fn next_sweep(&self) -> u64 {
        self.0.get().map_or(NEVER, |lists| lists.sweep_at)
    }

    /// Returns whether this round is a sweep. That has to ask for the next one again.
    pub fn take_sweep(&mut self, links: &Links<'_>, now: u64) -> bool {
        self.with(|lists| {
            let mut is_due = lists.sweep_at <= now;
            lists.requests.for_each(|requests| {
                requests.retain(|(ticket, unanswered)| {
                    let is_over = ticket.is_over(links);
                    is_due |= is_over && *unanswered > 0;
                    !is_over
                });
            });
            if is_due {
                lists.sweep_at = NEVER;
            }
            is_due
        })
        .unwrap_or(true)
    }

    // Changes and outcomes

    pub fn push_changed(&mut self, slot: PartitionSlot) {
        self.with(|lists| lists.changed.push(&mut lists.chains, slot));
    }

    pub fn pop_changed(&mut self) -> Option<PartitionSlot> {
        self.with(|lists| lists.changed.pop(&mut lists.chains))?
    }

    pub fn push_finished(&mut self, slot: PartitionSlot) {
        self.with(|lists| lists.finished.push(&mut lists.chains, slot));
    }

    pub fn pop_finished(&mut self) -> Option<PartitionSlot> {
        self.with(|lists| lists.finished.pop(&mut lists.chains))?
    }

    // Batches that wait for their leader

    /// Adds a partition to those of a leader, unless it is among them.
    pub fn push_waiting(&mut self, slot: PartitionSlot, node: i32, ready_at: u64) {
        self.with(|Lists { chains, leaders, sweep_at, .. }| {
            let known = leaders.iter().position(|leader| leader.node == node);
            let index = known.or_else(|| leaders.iter().position(|leader| leader.waiting.is_empty()));
            let index = index.or_else(|| {
                leaders.push(Leader { node, waiting: List::EMPTY, ready_at }).ok()?;
                Some(leaders.len() - 1)
            });
            let Some(leader) = index.and_then(|index| leaders.get_mut(index)) else { return *sweep_at = 0 };
            leader.node = node;
            leader.ready_at = if leader.waiting.is_empty() { ready_at } else { leader.ready_at.min(ready_at) };
            leader.waiting.push(chains, slot);
        });
    }

    /// The leader at an index, and when a request to it is due, if ever.
    pub fn leader(&self, index: usize) -> Option<(i32, u64)> {
        let leader = self.0.get()?.leaders.get(index)?;
        Some((leader.node, if leader.waiting.is_empty() { NEVER } else { leader.ready_at }))
    }

    /// The partition that has waited longest for the leader at an index.
    pub fn first_waiting(&self, index: usize) -> Option<PartitionSlot> {
        self.0.get()?.leaders.get(index)?.waiting.first
    }

    pub fn pop_waiting(&mut self, index: usize) {
        self.with(|lists| lists.leaders.get_mut(index)?.waiting.pop(&mut lists.chains));
    }

    /// Moves the partitions that no longer wait for the same leader to the changed ones. The others keep their order.
    pub fn retain_waiting(&mut self, mut waits_for: impl FnMut(PartitionSlot, i32) -> bool) {
        self.with(|Lists { chains, leaders, changed, .. }| {
            for leader in leaders.iter_mut() {
                let mut old = core::mem::replace(&mut leader.waiting, List::EMPTY);
                while let Some(slot) = old.pop(chains) {
                    if waits_for(slot, leader.node) {
                        leader.waiting.push(chains, slot);
                    } else {
                        changed.push(chains, slot);
                    }
                }
            }
        });
    }

    /// Ends all lingering.
    pub fn flush(&mut self) {
        self.with(|lists| lists.leaders.iter_mut().for_each(|leader| leader.ready_at = 0));
    }

    // Requests

    pub fn sent(&mut self, ticket: Ticket, batches: usize) {
        let result = self.with(|lists| lists.requests[ticket.socket()].push((ticket, batches)));
        debug_assert!(!matches!(result, Some(Err(_))), "each round forgets the requests that are over");
    }

    /// Takes the answer for one batch of a request.
    pub fn answered(&mut self, ticket: Ticket, slot: PartitionSlot, now: u64) {
        self.with(|lists| {
            let request = lists.requests[ticket.socket()].iter_mut().find(|(sent, _)| *sent == ticket);
            request.into_iter().for_each(|(_, unanswered)| *unanswered -= 1);
            lists.changed.push(&mut lists.chains, slot);
            lists.flows_until = now + FLOWING_MS;
        });
    }

    /// Whether an answer is imminent.
    pub fn is_flowing(&self, now: u64) -> bool {
        self.0.get().is_some_and(|lists| now < lists.flows_until && lists.requests.iter().any(|sent| !sent.is_empty()))
    }

    /// Whether a round is going to visit a partition, or send its batch, by an uptime.
    pub fn attends_to(&self, slot: PartitionSlot, time: u64) -> bool {
        self.0.get().is_none_or(|lists| {
            let [changed, _, waiting] = lists.chains[slot];
            changed.is_some() || waiting.is_some() || lists.sweep_at <= time
        })
    }
}

/// A partition's successor in each kind of list that it is in. The last one is its own.
type Successors = [Option<PartitionSlot>; 3];

type Chains<'m> = Table<'m, PartitionSlot, Successors>;

/// A queue of partitions. Each is in at most one list of a `KIND`, and only once.
struct List<const KIND: usize> {
    first: Option<PartitionSlot>,
    last: Option<PartitionSlot>,
}

impl<const KIND: usize> List<KIND> {
    const EMPTY: Self = List { first: None, last: None };

    fn is_empty(&self) -> bool {
        self.first.is_none()
    }

    #[allow(clippy::indexing_slicing, reason = "the compiler checks a constant index")]
    fn successor<'t>(chains: &'t mut Chains<'_>, slot: PartitionSlot) -> &'t mut Option<PartitionSlot> {
        &mut chains[slot][KIND]
    }

    fn push(&mut self, chains: &mut Chains<'_>, slot: PartitionSlot) {
        if Self::successor(chains, slot).is_none() {
            *Self::successor(chains, slot) = Some(slot);
            *self.last.replace(slot).map_or(&mut self.first, |last| Self::successor(chains, last)) = Some(slot);
        }
    }

    fn pop(&mut self, chains: &mut Chains<'_>) -> Option<PartitionSlot> {
        let slot = self.first?;
        self.first = Self::successor(chains, slot).take().filter(|next| *next != slot);
        self.last = self.first.and(self.last);
        Some(slot)
    }
}

#[cfg(all(test, feature = "alloc"))]
mod tests {
    use super::*;
    use crate::platform::IS_HOST;
    use crate::slot::Slot;

    fn with_agenda(test: impl FnOnce(&mut Agenda<'_>)) {
        let mut memory = Memory::new();
        let mut agenda = Agenda::new(Some(&mut memory), InvalidSlotFlag::for_test()).unwrap();
        assert_eq!(agenda.is_kept(), IS_HOST);
        if IS_HOST {
            test(&mut agenda);
        }
    }

    #[test]
    fn a_partition_is_listed_once_and_in_order() {
        with_agenda(|agenda| {
            [9, 2, 9, 5, 2].into_iter().for_each(|index| agenda.push_changed(Slot::at(index)));
            assert!(core::iter::from_fn(|| agenda.pop_changed()).map(Slot::index).eq([9, 2, 5]));
            assert_eq!(agenda.pop_finished(), None);
        });
    }

    #[test]
    fn a_leader_is_due_with_its_earliest_batch_and_its_entry_is_used_again() {
        with_agenda(|agenda| {
            for (index, node, ready_at) in [(0, 7, 30), (1, 8, 40), (2, 7, 20)] {
                agenda.push_waiting(Slot::at(index), node, ready_at);
            }
            assert_eq!([0, 1, 2].map(|index| agenda.leader(index)), [Some((7, 20)), Some((8, 40)), None]);
            agenda.retain_waiting(|_, node| node == 7);
            assert_eq!((agenda.leader(1), agenda.pop_changed()), (Some((8, NEVER)), Some(Slot::at(1))));
            agenda.push_waiting(Slot::at(1), 9, 50);
            assert_eq!((agenda.leader(1), agenda.first_waiting(0)), (Some((9, 50)), Some(Slot::at(0))));
        });
    }
}
