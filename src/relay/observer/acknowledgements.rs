//! The reports of a ShareFetch or ShareAcknowledge request.

use super::stream::{Reporter, Reports};
use crate::messages::share_acknowledge::{ShareAcknowledgeRequestEvent, ShareAcknowledgeRequestView};
use crate::messages::share_fetch::{
    AcknowledgeType, AcknowledgementBatchView, ShareFetchRequestEvent, ShareFetchRequestView,
};
use crate::relay::report::{AcknowledgedRange, MissCause, Report};
use crate::{Part, Uuid};

#[derive(Default)]
pub(in crate::relay) struct InShareFetch(Acknowledgements);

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
pub(in crate::relay) struct InShareAcknowledge(Acknowledgements);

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
    /// The batch is malformed, and has no report.
    #[default]
    Invalid,
    /// The first type comes next.
    Start { first_offset: i64, last_offset: i64 },
    /// The next type may continue this run.
    InRun(AcknowledgedRange),
}

impl Batch {
    /// `whole` has all offsets of the batch, and the first of its types.
    fn with_first_type(whole: AcknowledgedRange, type_count: usize) -> Self {
        if type_count == 1 {
            Batch::InRun(whole)
        } else if type_count as u64 == whole.offset_count() {
            Batch::InRun(AcknowledgedRange { last_offset: whole.first_offset, ..whole })
        } else {
            Batch::Invalid
        }
    }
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
        let mut types = types.iter().map(|byte| AcknowledgeType(byte.cast_signed()));
        if let Batch::Start { first_offset, last_offset } = self.batch
            && let Some(acknowledge_type) = types.next()
        {
            self.batch =
                Batch::with_first_type(AcknowledgedRange { first_offset, last_offset, acknowledge_type }, type_count);
        }
        let Batch::InRun(mut run) = self.batch else { return };
        for acknowledge_type in types {
            // A batch with several types has an offset for each.
            let offset = run.last_offset.wrapping_add(1);
            if acknowledge_type != run.acknowledge_type {
                self.report(run, reports);
                run.first_offset = offset;
                run.acknowledge_type = acknowledge_type;
            }
            run.last_offset = offset;
        }
        if left == 0 {
            self.report(run, reports);
        }
        self.batch = Batch::InRun(run);
    }

    fn report(&self, range: AcknowledgedRange, reports: &mut Reports<'_>) {
        reports.send(Report::Acknowledged { topic_id: self.topic_id, partition_index: self.partition_index, range });
    }
}
