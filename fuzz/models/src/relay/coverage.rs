//! Counts what an input has exercised, so that a test notices if its inputs no longer reach something.

use std::collections::BTreeMap;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Situation {
    /// A valid response is larger than the relay's window, and is reported in full.
    StreamedResponse,
    /// A batch has more types than the observer's buffer has bytes, and is reported in full.
    StreamedTypes,
    /// A valid request has a batch that gives no report.
    InvalidBatch,
    FailedShareAcknowledge,
    MissedRequest,
    MissedResponse,
    /// A share report comes without its group.
    UnknownGroup,
    WaitForRoom,
    /// A request is sent while one for another group is in flight.
    OtherGroup,
    ConfirmedJobs,
    /// Jobs stay in doubt, because their response has an error.
    RefusedJobs,
    /// Jobs stay in doubt, because their connection ends.
    UnansweredJobs,
    PaddedAddresses,
    /// The answer to a Produce request with `acks` 0 is dropped.
    DroppedAnswer,
    /// Bytes that were handed back are handed back again.
    RepeatedHandBack,
    /// Bytes arrive between a `Send` and its hand-back.
    ReadBeforeHandBack,
    ResetAfterClose,
    ResetAfterError,
    ResetMidway,
}

#[derive(Debug, Default)]
pub struct Coverage(BTreeMap<Situation, usize>);

impl Coverage {
    pub fn count(&self, situation: Situation) -> usize {
        self.0.get(&situation).copied().unwrap_or(0)
    }

    pub(super) fn add(&mut self, situation: Situation) {
        self.add_if(true, situation);
    }

    pub(super) fn add_if(&mut self, has_occurred: bool, situation: Situation) {
        if has_occurred {
            *self.0.entry(situation).or_default() += 1;
        }
    }
}
