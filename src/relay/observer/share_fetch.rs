//! The reports of a ShareFetch response.

use super::stream::{Observe, Reporter};
use crate::messages::share_fetch::{ShareFetchResponseEvent as Event, ShareFetchResponseView, check_throttle};
use crate::relay::report::{MissCause, Report};
use crate::{ErrorCode, Uuid};

#[derive(Default)]
pub(super) struct ShareFetch {
    throttle_time_ms: i32,
    has_failed: bool,
    has_acquired: bool,
    /// The current partition.
    topic_id: Uuid,
    partition_index: i32,
}

impl Reporter for ShareFetch {
    type Message = ShareFetchResponseView<'static>;

    fn event(&mut self, event: Event<'_>, observe: Observe<'_>) -> Result<(), MissCause> {
        let is_error = |code: &ErrorCode| !code.is_ok();
        let topic_id = self.topic_id;
        match event {
            Event::ShareFetchResponse(response) => {
                let throttle_time_ms = response.throttle_time_ms().unwrap_or(self.throttle_time_ms);
                self.throttle_time_ms = throttle_time_ms;
                if let Some(code) = response.error_code().filter(is_error) {
                    self.has_failed = true;
                    observe(Report::ShareFetchFailed { code });
                }
                if response.is_end() && !self.has_failed && check_throttle(throttle_time_ms, self.has_acquired).is_err()
                {
                    observe(Report::Throttled { throttle_time_ms });
                }
            }
            Event::ShareFetchableTopicResponse(topic) => self.topic_id = topic.topic_id().unwrap_or(topic_id),
            Event::PartitionData(partition) => {
                let partition_index = partition.partition_index().unwrap_or(self.partition_index);
                self.partition_index = partition_index;
                if let Some(code) = partition.error_code().filter(is_error) {
                    observe(Report::FetchFailed { topic_id, partition_index, code });
                }
                if let Some(code) = partition.acknowledge_error_code().filter(is_error) {
                    observe(Report::AcknowledgementFailed { topic_id, partition_index, code });
                }
            }
            Event::AcquiredRecords(range) => {
                if let Some(range) = range.whole() {
                    self.has_acquired = true;
                    observe(Report::Acquired { topic_id, partition_index: self.partition_index, range });
                }
            }
            _ => {}
        }
        Ok(())
    }
}
