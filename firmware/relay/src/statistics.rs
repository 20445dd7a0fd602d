//! What all slots count and log together.

use crate::batches::BatchCounts;
use crate::jobs::Jobs;
use crate::offsets::Offsets;
use crate::throttles::Throttles;
use core::cell::RefCell;
use kafka_view::relay::{JobCounts, MissCause, Observer, Report};
use kafka_view::{ApiKey, Str};
use log::{info, warn};

#[derive(Default)]
pub struct Statistics {
    pub(crate) jobs: Jobs,
    pub(crate) produced: RefCell<BatchCounts>,
    pub(crate) delivered: RefCell<BatchCounts>,
    pub(crate) throttles: RefCell<Throttles>,
    offsets: RefCell<Offsets>,
}

impl Observer for &Statistics {
    #[deny(clippy::wildcard_enum_match_arm)] // `Report` is non-exhaustive, so only clippy notices a new variant
    fn observe(&mut self, group_id: Option<Str<'_>>, report: Report<'_>) {
        let group = group_id.unwrap_or_default();
        match report {
            Report::Committed(committed) => self.offsets.borrow_mut().keep(committed),
            Report::AcknowledgementFailed { topic_id, partition_index, code } => {
                warn!("refused: acknowledgements of {group} for {topic_id} {partition_index}: {code}");
            }
            Report::ShareFetchFailed { code } | Report::ShareAcknowledgeFailed { code } => {
                warn!("refused: a request of {group}, with any acknowledgements in it: {code}");
            }
            Report::Throttled { .. } => self.throttles.borrow_mut().add(group),
            Report::Missed { api_key, cause } => log_miss(api_key, cause),
            // `Jobs` counts these.
            Report::Acquired { .. } | Report::Acknowledged { .. } => {}
            // These cost no job a delivery.
            Report::FetchFailed { .. } | Report::OffsetFetchFailed { .. } | Report::Topic { .. } => {}
            unknown => warn!("{unknown:?}"),
        }
    }

    fn wants(api_key: ApiKey) -> bool {
        matches!(api_key, ApiKey::OFFSET_FETCH | ApiKey::SHARE_FETCH | ApiKey::SHARE_ACKNOWLEDGE)
    }
}

impl Statistics {
    /// Logs a summary.
    pub fn log(&self) {
        for (group, counts) in self.jobs.groups.borrow().iter() {
            log_jobs(group, counts);
        }
        log_jobs("other groups", &self.jobs.others.borrow());
        log_batches(ApiKey::PRODUCE, &self.produced.borrow());
        log_batches(ApiKey::SHARE_FETCH, &self.delivered.borrow());
        self.throttles.borrow().log();
        self.offsets.borrow().log();
    }
}

#[deny(clippy::wildcard_enum_match_arm)]
fn log_miss(api_key: ApiKey, cause: MissCause) {
    match cause {
        MissCause::Invalid(error) => warn!("missed: {api_key}: {error}"),
        MissCause::UnknownGroup => warn!("missed: {api_key}: the group is unknown"),
        MissCause::Hidden(cause) => warn!("missed: {api_key}: {cause}"),
        MissCause::ObserverBufferTooSmall { .. } | MissCause::NameTooLong => {
            warn!("missed: {api_key}: a value is too long");
        }
        unknown => warn!("missed: {api_key}: {unknown:?}"),
    }
}

fn log_jobs(group: &str, counts: &JobCounts) {
    let JobCounts { acquired, accepted, released, rejected, missed_messages, .. } = counts;
    let in_doubt = counts.in_doubt();
    info!(
        "jobs of {group}: {acquired} acquired, {accepted} accepted, {released} released, {rejected} rejected, {in_doubt} in doubt"
    );
    if *missed_messages > 0 {
        warn!("missed: the jobs in {missed_messages} messages of {group}");
    }
}

fn log_batches(api_key: ApiKey, counts: &BatchCounts) {
    let BatchCounts { batches, records, damaged } = counts;
    info!("{api_key}: {batches} batches, {records} records, {damaged} damaged batches");
}
