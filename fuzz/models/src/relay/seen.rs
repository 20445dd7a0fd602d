//! Reports that own their data, and a log that collects them.

use kafka_view::relay::{JobCounter, JobCounts, MissCause, Observer, Report};
use kafka_view::{ApiKey, ErrorCode, Str, Uuid};
use std::cell::RefCell;
use std::rc::Rc;

/// Collects the reports and the counts since the latest step. Its clones share them.
#[derive(Clone, Default)]
pub struct Log(Rc<RefCell<(Vec<Observed>, Vec<Counted>)>>);

/// Counts with their group.
pub type Counted = (Option<Vec<u8>>, JobCounts);

impl Log {
    pub fn take(&self) -> (Vec<Observed>, Vec<Counted>) {
        self.0.take()
    }
}

impl Observer for Log {
    fn observe(&mut self, group_id: Option<Str<'_>>, report: Report<'_>) {
        self.0.borrow_mut().0.push(Observed { group_id: group_id.map(owned), report: report.into() });
    }
}

impl JobCounter for Log {
    fn add(&self, group_id: Option<Str<'_>>, counts: JobCounts) {
        self.0.borrow_mut().1.push((group_id.map(owned), counts));
    }
}

#[derive(Debug, PartialEq)]
pub struct Observed {
    pub group_id: Option<Vec<u8>>,
    pub report: Seen,
}

/// A topic ID and a partition index.
pub type Partition = (Uuid, i32);

#[derive(Debug, PartialEq)]
pub enum Seen {
    Acquired(Partition, [i64; 3]),
    Acknowledged(Partition, [i64; 2], i8),
    FetchFailed(Partition, ErrorCode),
    AcknowledgementFailed(Partition, ErrorCode),
    ShareFetchFailed(ErrorCode),
    ShareAcknowledgeFailed(ErrorCode),
    Throttled(i32),
    Committed {
        group_id: Vec<u8>,
        topic: Topic,
        index: i32,
        offset: Result<Option<i64>, ErrorCode>,
        leader_epoch: Option<i32>,
        metadata: Option<Vec<u8>>,
    },
    OffsetFetchFailed(Vec<u8>, ErrorCode),
    Topic(Topic),
    Missed(ApiKey, MissCause),
}

#[derive(Debug, PartialEq)]
pub struct Topic(Option<Vec<u8>>, Option<Uuid>);

impl Topic {
    /// An empty name and a zero ID identify no topic.
    pub fn on_wire(name: Str<'_>, id: Uuid) -> Self {
        Topic((!name.is_empty()).then(|| owned(name)), (id != Uuid::ZERO).then_some(id))
    }
}

pub fn owned(text: Str<'_>) -> Vec<u8> {
    text.as_bytes().to_vec()
}

impl From<Report<'_>> for Seen {
    fn from(report: Report<'_>) -> Self {
        match report {
            Report::Acquired { topic_id, partition_index, range } => {
                let range = [range.first_offset, range.last_offset, range.delivery_count.into()];
                Seen::Acquired((topic_id, partition_index), range)
            }
            Report::Acknowledged { topic_id, partition_index, range } => {
                let offsets = [range.first_offset, range.last_offset];
                Seen::Acknowledged((topic_id, partition_index), offsets, range.acknowledge_type.0)
            }
            Report::FetchFailed { topic_id, partition_index, code } => {
                Seen::FetchFailed((topic_id, partition_index), code)
            }
            Report::AcknowledgementFailed { topic_id, partition_index, code } => {
                Seen::AcknowledgementFailed((topic_id, partition_index), code)
            }
            Report::ShareFetchFailed { code } => Seen::ShareFetchFailed(code),
            Report::ShareAcknowledgeFailed { code } => Seen::ShareAcknowledgeFailed(code),
            Report::Throttled { throttle_time_ms } => Seen::Throttled(throttle_time_ms),
            Report::Committed(committed) => Seen::Committed {
                group_id: owned(committed.group_id.expect("every version reports its group")),
                topic: Topic(committed.topic_name.map(owned), committed.topic_id),
                index: committed.partition_index,
                offset: committed.offset.map_err(|error| error.code),
                leader_epoch: committed.leader_epoch,
                metadata: committed.metadata.map(owned),
            },
            Report::OffsetFetchFailed { group_id, code } => Seen::OffsetFetchFailed(owned(group_id), code),
            Report::Topic { topic_name, topic_id } => Seen::Topic(Topic(topic_name.map(owned), topic_id)),
            Report::Missed { api_key, cause } => Seen::Missed(api_key, cause),
            other => panic!("the model does not know {other:?}"),
        }
    }
}
