//! Takes the outcomes of a shared producer to the tasks that await them.
//!
//! Consecutive records share a page, so a record costs no allocation, and reading a known outcome takes no lock.

use crate::error::Error;
use crate::producer::{Delivery, Outcome, ProduceError};
use core::fmt;
use core::pin::Pin;
use core::task::{Context, Poll, Waker};
use slab::Slab;
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};
use std::vec::Vec;

const PAGE_LEN: usize = 64;

/// The future of a record's outcome. The record is sent whether or not you await it.
pub struct Queued {
    page: Arc<Page>,
    index: usize,
}

/// Where a record is [stored](Outcome::Stored).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Stored {
    /// The index of the partition.
    pub partition: i32,
    /// The offset, unless the broker left it out.
    pub offset: Option<i64>,
}

/// Why a record was not confirmed: its other [outcomes](Outcome).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DeliveryError {
    /// The partition does not have the record.
    Refused(Error),
    /// The partition has the record once or not at all. Sending it again may duplicate it.
    Unknown(Error),
}

impl Future for Queued {
    type Output = Result<Stored, DeliveryError>;

    fn poll(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Self::Output> {
        if let Some(outcome) = self.page.outcome(self.index) {
            return Poll::Ready(outcome);
        }
        let mut waiting = lock(&self.page.waiting);
        if !waiting.iter().any(|(index, waker)| *index == self.index && waker.will_wake(context.waker())) {
            waiting.push((self.index, context.waker().clone()));
        }
        // The outcome may have come before the lock.
        self.page.outcome(self.index).map_or(Poll::Pending, Poll::Ready)
    }
}

impl fmt::Debug for Queued {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Queued").field(&self.page.outcome(self.index)).finish()
    }
}

impl fmt::Display for DeliveryError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            DeliveryError::Refused(cause) => write!(f, "the record was refused: {cause}"),
            DeliveryError::Unknown(cause) => write!(f, "the record may or may not be stored: {cause}"),
        }
    }
}

impl core::error::Error for DeliveryError {}

struct Page {
    outcomes: [OnceLock<Result<Stored, DeliveryError>>; PAGE_LEN],
    waiting: Mutex<Vec<(usize, Waker)>>,
}

impl Page {
    fn outcome(&self, index: usize) -> Option<Result<Stored, DeliveryError>> {
        self.outcomes.get(index)?.get().copied()
    }

    fn wake(&self) {
        lock(&self.waiting).retain(|(index, waker)| self.outcome(*index).inspect(|_| waker.wake_by_ref()).is_none());
    }
}

/// The pages that still lack outcomes. A record's ID is `key * PAGE_LEN + index`.
#[derive(Default)]
pub(super) struct Outcomes {
    pages: Slab<Entry>,
    /// The page of the next record.
    open: Option<usize>,
    /// The pages with new outcomes.
    changed: Vec<usize>,
    failures: Failures,
}

/// Counts the records that were not confirmed, from the producer's start on.
#[derive(Clone, Copy, Default)]
pub(super) struct Failures {
    refused: usize,
    unknown: usize,
    latest: Option<Error>,
}

impl Failures {
    /// Fails if there are more than at an `earlier` time.
    pub fn since(self, earlier: Failures) -> Result<(), ProduceError> {
        let (refused, unknown) =
            (self.refused.wrapping_sub(earlier.refused), self.unknown.wrapping_sub(earlier.unknown));
        let cause = self.latest.filter(|_| refused > 0 || unknown > 0);
        cause.map_or(Ok(()), |cause| Err(ProduceError::Undelivered { refused, unknown, cause }))
    }

    fn add(&mut self, error: DeliveryError) {
        let (count, cause) = match error {
            DeliveryError::Refused(cause) => (&mut self.refused, cause),
            DeliveryError::Unknown(cause) => (&mut self.unknown, cause),
        };
        (*count, self.latest) = (count.wrapping_add(1), Some(cause));
    }
}

struct Entry {
    page: Arc<Page>,
    queued: usize,
    finished: usize,
    is_changed: bool,
}

impl Outcomes {
    /// Offers the next ID to `send`, and returns the future for it if that succeeds.
    pub fn queue(&mut self, send: impl FnOnce(u32) -> Result<(), Error>) -> Result<Queued, Error> {
        let key = *self.open.get_or_insert_with(|| {
            let page = Page { outcomes: [const { OnceLock::new() }; PAGE_LEN], waiting: Mutex::default() };
            self.pages.insert(Entry { page: page.into(), queued: 0, finished: 0, is_changed: false })
        });
        let entry = self.pages.get_mut(key).ok_or(Error::Full)?;
        let index = entry.queued;
        send(u32::try_from(key * PAGE_LEN + index).map_err(|_| Error::Full)?)?;
        entry.queued += 1;
        self.open.take_if(|_| entry.queued == PAGE_LEN);
        Ok(Queued { page: Arc::clone(&entry.page), index })
    }

    /// Records the outcome of each record. [`wake`](Self::wake) then announces them.
    pub fn deliver(&mut self, delivery: &Delivery<'_, '_>) {
        let (outcome, partition) = (delivery.outcome(), delivery.partition().unwrap_or(-1));
        for (id, delta) in delivery.ids().zip(0..) {
            let outcome = match outcome {
                Outcome::Stored { base_offset } => {
                    Ok(Stored { partition, offset: base_offset.and_then(|base| base.checked_add(delta)) })
                }
                Outcome::Refused(cause) => Err(DeliveryError::Refused(cause)),
                Outcome::Unknown(cause) => Err(DeliveryError::Unknown(cause)),
            };
            self.finish(id as usize, outcome);
        }
    }

    /// Ends all records that have no outcome, because the producer no longer runs.
    pub fn abandon(&mut self, cause: Error) {
        for id in Vec::from_iter(self.unfinished().map(|(key, _, index)| key * PAGE_LEN + index)) {
            self.finish(id, Err(DeliveryError::Unknown(cause)));
        }
        self.wake();
    }

    /// Wakes the tasks whose outcomes have come, and lets go of complete pages.
    pub fn wake(&mut self) {
        for key in self.changed.drain(..) {
            let Some(entry) = self.pages.get_mut(key) else { continue };
            entry.is_changed = false;
            entry.page.wake();
            if entry.finished == PAGE_LEN {
                self.pages.remove(key);
            }
        }
    }

    /// A future for each record that has no outcome yet.
    pub fn pending(&self) -> Vec<Queued> {
        self.unfinished().map(|(_, page, index)| Queued { page: Arc::clone(page), index }).collect()
    }

    pub fn failures(&self) -> Failures {
        self.failures
    }

    fn unfinished(&self) -> impl Iterator<Item = (usize, &Arc<Page>, usize)> {
        let queued = self.pages.iter().flat_map(|(key, it)| (0..it.queued).map(move |index| (key, &it.page, index)));
        queued.filter(|(_, page, index)| page.outcome(*index).is_none())
    }

    fn finish(&mut self, id: usize, outcome: Result<Stored, DeliveryError>) {
        let (key, index) = (id / PAGE_LEN, id % PAGE_LEN);
        let entry = self.pages.get_mut(key);
        let entry =
            entry.filter(|entry| entry.page.outcomes.get(index).is_some_and(|place| place.set(outcome).is_ok()));
        debug_assert!(entry.is_some(), "each record has one outcome");
        let Some(entry) = entry else { return };
        entry.finished += 1;
        if !core::mem::replace(&mut entry.is_changed, true) {
            self.changed.push(key);
        }
        if let Err(error) = outcome {
            self.failures.add(error);
        }
    }
}

/// Only a waker or a token source can panic under a lock, and the waiting tasks must still get their outcomes.
pub(super) fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
