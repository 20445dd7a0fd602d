//! What a group consumer commits, and when. The application's commits and the automatic ones join each other.

use crate::consumer::Consumer;
use crate::error::Error;
use crate::fetched::Position;
use crate::slot::PartitionSlot;

/// Positions that have not moved are committed again this often. Once a group is empty, a broker expires each offset by the
/// time of its commit, so a short restart could otherwise lose that of a quiet partition.
const REFRESH_MS: u32 = 60_000;

pub(super) struct Commits {
    /// The partition of the latest record that the application has taken, and the position before that record.
    latest: Option<(PartitionSlot, Position)>,
    is_finished: bool,
    /// `None` leaves commits to the application.
    interval_ms: Option<u32>,
    due_at: u64,
    refresh_at: u64,
    manual: ManualCommit,
}

/// The commit that the application has asked for.
#[derive(Clone, Copy)]
enum ManualCommit {
    None,
    Running,
    Ended(Result<(), Error>),
}

impl Commits {
    pub fn new(interval_ms: Option<u32>) -> Self {
        Commits { latest: None, is_finished: true, interval_ms, due_at: 0, refresh_at: 0, manual: ManualCommit::None }
    }

    /// Keeps the record that is about to be handed over out of the commits.
    pub fn begin_record(&mut self, consumer: &mut Consumer<'_>) {
        if let Some(record) = consumer.before_record() {
            self.latest = Some(record);
            self.is_finished = false;
        }
    }

    pub fn finish_record(&mut self) {
        self.is_finished = true;
    }

    pub fn latest(&self) -> Option<(PartitionSlot, Position)> {
        self.latest
    }

    /// The latest record, if the application is still working on it.
    pub fn unfinished(&self) -> Option<(PartitionSlot, Position)> {
        self.latest.filter(|_| !self.is_finished)
    }

    /// Forgets the latest record if `is_obsolete` is true for its partition.
    pub fn forget_record_if(&mut self, is_obsolete: impl FnOnce(PartitionSlot) -> bool) {
        self.latest.take_if(|(slot, _)| is_obsolete(*slot));
    }

    /// Starts the application's commit, to which the partitions are then added. It fails if the member `has_lost` some.
    pub fn start_manual(&mut self, consumer: &mut Consumer<'_>, has_lost: bool) {
        self.manual = ManualCommit::Running;
        consumer.offsets().start_commit();
        if has_lost {
            consumer.offsets().fail_commit(Error::PartitionsLost);
        }
    }

    pub fn take_manual_result(&mut self) -> Option<Result<(), Error>> {
        let ManualCommit::Ended(result) = self.manual else { return None };
        self.manual = ManualCommit::None;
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
        self.add_positions(consumer);
        self.due_at = consumer.context().after(interval_ms);
    }

    /// Adds the positions after the finished records to the commit that has been started.
    pub fn add_positions(&mut self, consumer: &mut Consumer<'_>) {
        let is_refresh = consumer.context().now() >= self.refresh_at;
        if is_refresh {
            self.refresh_at = consumer.context().after(REFRESH_MS);
        }
        consumer.commit_positions(self.unfinished(), is_refresh);
    }

    /// Makes the next commit include the positions that have not moved.
    pub fn refresh(&mut self) {
        self.refresh_at = 0;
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
        let Some(result) = consumer.offsets().take_result() else {
            return !consumer.offsets().has_commit() && !consumer.offsets().is_committing();
        };
        match (self.manual, result) {
            (ManualCommit::Running, _) => self.manual = ManualCommit::Ended(result),
            (_, Ok(()) | Err(Error::PartitionsLost)) => {} // a loss has its events
            (_, Err(error)) => consumer.context().report(error),
        }
        if self.is_automatic() {
            consumer.context().wake_at(self.due_at);
        }
        true
    }
}
