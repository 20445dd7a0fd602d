//! What a group consumer commits, and when. The application's commits and the automatic ones join each other.

use crate::consumer::Consumer;
use crate::error::Error;
use crate::fetched::Position;
use crate::slot::PartitionSlot;

pub(super) struct Commits {
    /// The partition of the record that the application is working on, and the position before that record.
    unfinished: Option<(PartitionSlot, Position)>,
    /// `None` leaves commits to the application.
    interval_ms: Option<u32>,
    due_at: u64,
    own: OwnCommit,
}

/// The commit that the application has asked for.
#[derive(Clone, Copy)]
enum OwnCommit {
    None,
    Running,
    Ended(Result<(), Error>),
}

impl Commits {
    pub fn new(interval_ms: Option<u32>) -> Self {
        Commits { unfinished: None, interval_ms, due_at: 0, own: OwnCommit::None }
    }

    /// Keeps the record that is about to be handed over out of the commits.
    #[inline]
    pub fn begin_record(&mut self, consumer: &mut Consumer<'_>) {
        self.unfinished = consumer.before_record();
    }

    #[inline]
    pub fn finish_record(&mut self) {
        self.unfinished = None;
    }

    /// Forgets the unfinished record if `is_obsolete` is true for its partition.
    pub fn forget_record_if(&mut self, is_obsolete: impl FnOnce(PartitionSlot) -> bool) {
        self.unfinished.take_if(|(slot, _)| is_obsolete(*slot));
    }

    /// Starts the application's commit, to which the partitions are then added. It fails if the member `has_lost` some.
    pub fn start_own(&mut self, consumer: &mut Consumer<'_>, has_lost: bool) {
        self.own = OwnCommit::Running;
        consumer.offsets().start_commit();
        if has_lost {
            consumer.offsets().fail_commit(Error::PartitionsLost);
        }
    }

    pub fn take_own_result(&mut self) -> Option<Result<(), Error>> {
        let OwnCommit::Ended(result) = self.own else { return None };
        self.own = OwnCommit::None;
        Some(result)
    }

    pub fn is_automatic(&self) -> bool {
        self.interval_ms.is_some()
    }

    /// Commits the finished records, unless that is left to the application.
    pub fn commit_finished(&mut self, consumer: &mut Consumer<'_>) {
        let Some(interval_ms) = self.interval_ms else { return };
        if !consumer.offsets().has_commit() {
            consumer.offsets().start_commit();
        }
        consumer.commit_moved(self.unfinished);
        self.due_at = consumer.context().after(interval_ms);
    }

    /// Starts the periodic commit if it is due. It lets an earlier one end, which may take several requests.
    pub fn check_timer(&mut self, consumer: &mut Consumer<'_>) {
        if self.is_automatic()
            && !consumer.offsets().has_commit()
            && consumer.context().poll_timer(self.due_at).is_ready()
        {
            self.commit_finished(consumer);
        }
    }

    /// Passes on the result of a commit that has ended. Returns whether none is under way.
    pub fn settle(&mut self, consumer: &mut Consumer<'_>) -> bool {
        let Some(result) = consumer.offsets().take_result() else { return !consumer.offsets().has_commit() };
        match (self.own, result) {
            (OwnCommit::Running, _) => self.own = OwnCommit::Ended(result),
            (_, Ok(()) | Err(Error::PartitionsLost)) => {} // a loss has its events
            (_, Err(error)) => consumer.context().report(error),
        }
        if self.is_automatic() {
            consumer.context().wake_at(self.due_at);
        }
        true
    }
}
