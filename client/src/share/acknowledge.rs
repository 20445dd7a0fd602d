//! Queues acknowledgements, and reports their results.

use super::state::{Receipt, SESSION_LOST, ShareConsumer, SharePartition};
use crate::error::{Error, Invalid};
use kafka_view::ApiKey;
use kafka_view::share::AcknowledgeType;

/// The result of acknowledging a range of offsets, which may include some without a record.
///
/// The consumer adds its own: gaps for offsets without a record, and releases for first deliveries that have left their
/// broker, or whose locks would not last at the pace of the application. If such a lock has expired, the release is a
/// failed one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
#[non_exhaustive]
pub struct Acknowledged<'a> {
    /// The name of the topic.
    pub topic: &'a str,
    /// The index of the partition.
    pub partition: i32,
    /// The first offset.
    pub first_offset: i64,
    /// The last offset, inclusive.
    pub last_offset: i64,
    /// How they were acknowledged.
    pub kind: AcknowledgeType,
    /// After an error, expect the records to be delivered again. If only the response was lost, they are not.
    /// A broker's error names ShareFetch, whichever request carried the acknowledgement.
    pub result: Result<(), Error>,
}

impl ShareConsumer<'_> {
    /// Queues an acknowledgement. It is sent before the next record is handed over. If recent jobs took under a
    /// millisecond, it waits for the next fetch instead, or for at most 200 ms if none is in flight.
    ///
    /// Accept, release or reject each receipt once, in any order. Before that, you can renew its lock. An acknowledgement
    /// replaces one for the same offset that is still queued, and only the later one gets a result.
    ///
    /// # Errors
    ///
    /// `kind` is none of these four, or the broker cannot renew. If you hold several receipts or have left a result, it
    /// can also be [`Error::Full`]: advance the consumer, take the results, and repeat the call.
    #[inline(never)]
    pub fn acknowledge(&mut self, receipt: Receipt, kind: AcknowledgeType) -> Result<(), Error> {
        if !(AcknowledgeType::ACCEPT.0..=AcknowledgeType::RENEW.0).contains(&kind.0) {
            return Err(Invalid::AcknowledgeType.into());
        }
        let partition = self.partitions.get_mut(receipt.slot).filter(|partition| partition.lease == receipt.lease);
        let Some((session, partition)) =
            partition.and_then(|found| Some((self.sessions.get_mut(found.socket?)?, found)))
        else {
            if self.unsent.is_some() {
                return Err(Error::Full);
            }
            self.unsent = Some((receipt, kind, SESSION_LOST));
            return Ok(());
        };
        let renews = kind == AcknowledgeType::RENEW;
        if renews && !session.can_renew {
            return Err(Error::Unsupported(ApiKey::SHARE_FETCH));
        }
        partition.queued.add(receipt.first_offset..=receipt.last_offset, kind).map_err(|_| Error::Full)?;
        partition.renews |= renews;
        partition.held = if renews { partition.held.max(1) } else { partition.held.saturating_sub(1) };
        Ok(())
    }

    /// Takes the next result. A session waits until all of its results have been taken.
    #[inline(never)]
    pub fn acknowledged(&mut self) -> Option<Acknowledged<'_>> {
        let topics = &self.fetcher.cluster.topics;
        if let Some((Receipt { topic, partition, first_offset, last_offset, .. }, kind, error)) = self.unsent.take() {
            return Some(Acknowledged {
                topic: topics.name(topic),
                partition,
                first_offset,
                last_offset,
                kind,
                result: Err(error),
            });
        }
        let (found, partition) = topics
            .partitions()
            .iter()
            .zip(self.partitions.iter_mut())
            .find(|(_, partition)| partition.result.is_some())?;
        let (result, (offsets, kind)) = (partition.result?, partition.sent.iter().nth(partition.reported)?);
        partition.reported += 1;
        if partition.reported == partition.sent.len() {
            partition.result = None;
            partition.sent.clear();
        }
        let (first_offset, last_offset) = offsets.into_inner();
        Some(Acknowledged {
            topic: topics.name(found.topic),
            partition: found.index,
            first_offset,
            last_offset,
            kind,
            result,
        })
    }

    /// Sends the queued acknowledgements without delay, and acquires no records until the next poll.
    pub fn flush(&mut self) {
        (self.is_flushing, self.wants_records) = (true, false);
    }

    /// Whether the result of every acknowledgement has been taken.
    #[must_use]
    #[inline(never)]
    pub fn is_flushed(&self) -> bool {
        self.unsent.is_none() && self.used().iter().all(SharePartition::is_flushed)
    }
}
