//! The reports of a ShareFetch response.

use super::stream::{Reporter, Reports, failure};
use crate::Uuid;
use crate::messages::share_fetch::{ShareFetchResponseEvent as Event, ShareFetchResponseView, check_throttle};
use crate::relay::report::{MissCause, Report};

#[derive(Default)]
pub(in crate::relay) struct ShareFetch {
    throttle_time_ms: i32,
    has_failed: bool,
    has_acquired: bool,
    /// The current partition.
    topic_id: Uuid,
    partition_index: i32,
}

impl Reporter for ShareFetch {
    type Message = ShareFetchResponseView<'static>;

    #[inline]
    fn event(&mut self, event: &Event<'_>, reports: &mut Reports<'_>) -> Result<(), MissCause> {
        let topic_id = self.topic_id;
        match event {
            Event::ShareFetchResponse(response) => {
                let throttle_time_ms = response.throttle_time_ms().unwrap_or(self.throttle_time_ms);
                self.throttle_time_ms = throttle_time_ms;
                if let Some(code) = failure(response.error_code()) {
                    self.has_failed = true;
                    reports.send(Report::ShareFetchFailed { code });
                }
                if response.is_end() && !self.has_failed && check_throttle(throttle_time_ms, self.has_acquired).is_err()
                {
                    reports.send(Report::Throttled { throttle_time_ms });
                }
            }
            Event::ShareFetchableTopicResponse(topic) => self.topic_id = topic.topic_id().unwrap_or(topic_id),
            Event::PartitionData(partition) => {
                let partition_index = partition.partition_index().unwrap_or(self.partition_index);
                self.partition_index = partition_index;
                if let Some(code) = failure(partition.error_code()) {
                    reports.send(Report::FetchFailed { topic_id, partition_index, code });
                }
                if let Some(code) = failure(partition.acknowledge_error_code()) {
                    reports.send(Report::AcknowledgementFailed { topic_id, partition_index, code });
                }
            }
            Event::AcquiredRecords(range) => {
                if let Some(range) = range.whole() {
                    self.has_acquired = true;
                    reports.send(Report::Acquired { topic_id, partition_index: self.partition_index, range });
                }
            }
            _ => {}
        }
        Ok(())
    }
}
