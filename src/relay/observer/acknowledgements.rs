//! The reports of a ShareFetch or ShareAcknowledge request.

use super::stream::{Reporter, Reports};
use crate::messages::share_acknowledge::{ShareAcknowledgeRequestEvent, ShareAcknowledgeRequestView};
use crate::messages::share_fetch::{
    AcknowledgeType, AcknowledgementBatchView, ShareFetchRequestEvent, ShareFetchRequestView,
};
use crate::relay::report::{AcknowledgedRange, MissCause, Report};
use crate::{Part, Uuid};

#[derive(Default)]
pub(super) struct InShareFetch(Acknowledgements);

impl Reporter for InShareFetch {
    type Message = ShareFetchRequestView<'static>;

    #[inline]
    fn event(&mut self, event: &ShareFetchRequestEvent<'_>, _: &mut Reports<'_>) -> Result<(), MissCause> {
        match event {
            ShareFetchRequestEvent::FetchTopic(topic) => self.0.enter_topic(topic.topic_id()),
            ShareFetchRequestEvent::FetchPartition(partition) => self.0.enter_partition(partition.partition_index()),
            ShareFetchRequestEvent::AcknowledgementBatch(batch) => self.0.enter_batch(batch),
            ShareFetchRequestEvent::ShareFetchRequest(_) | ShareFetchRequestEvent::ForgottenTopic(_) => {}
        }
        Ok(())
    }

    /// The forgotten partitions have no reports, and need not fit into the window.
    #[inline]
    fn is_last(event: &ShareFetchRequestEvent<'_>) -> bool {
        matches!(event, ShareFetchRequestEvent::ShareFetchRequest(request) if request.forgotten_topics_data().is_some())
    }

    #[inline]
    fn content(&mut self, bytes: &[u8], left: usize, reports: &mut Reports<'_>) {
        self.0.read_types(bytes, left, reports);
    }
}

#[derive(Default)]
pub(super) struct InShareAcknowledge(Acknowledgements);

impl Reporter for InShareAcknowledge {
    type Message = ShareAcknowledgeRequestView<'static>;

    #[inline]
    fn event(&mut self, event: &ShareAcknowledgeRequestEvent<'_>, _: &mut Reports<'_>) -> Result<(), MissCause> {
        use ShareAcknowledgeRequestEvent as Event;
        match event {
            Event::AcknowledgeTopic(topic) => self.0.enter_topic(topic.topic_id()),
            Event::AcknowledgePartition(partition) => self.0.enter_partition(partition.partition_index()),
            Event::AcknowledgementBatch(batch) => self.0.enter_batch(batch),
            Event::ShareAcknowledgeRequest(_) => {}
        }
        Ok(())
    }

    #[inline]
    fn content(&mut self, bytes: &[u8], left: usize, reports: &mut Reports<'_>) {
        self.0.read_types(bytes, left, reports);
    }
}

/// The current partition, and its current batch of acknowledgements.
#[derive(Default)]
struct Acknowledgements {
    topic_id: Uuid,
    partition_index: i32,
    batch: Batch,
}

#[derive(Clone, Copy, Default)]
enum Batch {
    /// The broker refuses this batch, so it acknowledges nothing.
    #[default]
    Invalid,
    /// The first type comes next.
    Start { first_offset: i64, last_offset: i64 },
    /// The next type may continue this run.
    InRun(AcknowledgedRange),
}

impl Acknowledgements {
    fn enter_topic(&mut self, topic_id: Option<Uuid>) {
        self.topic_id = topic_id.unwrap_or(self.topic_id);
    }

    fn enter_partition(&mut self, partition_index: Option<i32>) {
        self.partition_index = partition_index.unwrap_or(self.partition_index);
    }

    fn enter_batch(&mut self, batch: &Part<AcknowledgementBatchView<'_>>) {
        self.batch = match batch.first_offset().zip(batch.last_offset()) {
            Some((first_offset, last_offset)) if 0 <= first_offset && first_offset <= last_offset => {
                Batch::Start { first_offset, last_offset }
            }
            _ => Batch::Invalid,
        };
    }

    /// Reads the next types of the batch, after which `left` more follow.
    fn read_types(&mut self, types: &[u8], left: usize, reports: &mut Reports<'_>) {
        let type_count = types.len().saturating_add(left);
        for byte in types {
            self.read_type(AcknowledgeType(byte.cast_signed()), type_count, reports);
        }
        if let (Batch::InRun(run), 0) = (self.batch, left) {
            self.report(run, reports);
        }
    }

    /// `type_count` has to be right only for the first type of a batch.
    #[expect(clippy::arithmetic_side_effects, reason = "a batch with several types has an offset for each")]
    fn read_type(&mut self, acknowledge_type: AcknowledgeType, type_count: usize, reports: &mut Reports<'_>) {
        self.batch = match self.batch {
            Batch::Invalid => Batch::Invalid,
            Batch::Start { first_offset, last_offset } => {
                let whole = AcknowledgedRange { first_offset, last_offset, acknowledge_type };
                if type_count == 1 {
                    Batch::InRun(whole)
                } else if type_count as u64 == whole.offset_count() {
                    Batch::InRun(AcknowledgedRange { last_offset: first_offset, ..whole })
                } else {
                    Batch::Invalid
                }
            }
            Batch::InRun(run) if run.acknowledge_type == acknowledge_type => {
                Batch::InRun(AcknowledgedRange { last_offset: run.last_offset + 1, ..run })
            }
            Batch::InRun(run) => {
                self.report(run, reports);
                let offset = run.last_offset + 1;
                Batch::InRun(AcknowledgedRange { first_offset: offset, last_offset: offset, acknowledge_type })
            }
        };
    }

    fn report(&self, range: AcknowledgedRange, reports: &mut Reports<'_>) {
        reports.send(Report::Acknowledged { topic_id: self.topic_id, partition_index: self.partition_index, range });
    }
}
