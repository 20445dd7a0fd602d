//! A share consumer's loop. It needs neither the standard library nor a heap.

use kafka_view::messages::share_acknowledge::{AcknowledgePartition, AcknowledgeTopic};
use kafka_view::messages::share_fetch::ShareFetchRequest;
use kafka_view::share::{AcknowledgeType, AcquiredRecord, ShareDelivery, ShareError, Step};
use kafka_view::{Uuid, compression::Decompressor, frame};

/// Works through a ShareFetch response, which comes without its four-byte length.
/// Stop fetching after an error that `is_configuration`, such as a missing codec or an exceeded quota, and do not restart automatically.
/// After `MemoryTooSmall`, restart with at least the largest size that `report` received. The returned error has only the first size.
pub fn work(
    response: &[u8],
    version: i16,
    decompressor: &mut Decompressor<'_>,
    mut process: impl FnMut(&AcquiredRecord<'_>) -> AcknowledgeType,
    mut report: impl FnMut(Uuid, i32, ShareError),
    mut send: impl FnMut(AcknowledgeTopic<'_>),
) -> Result<(), ShareError> {
    let (_correlation_id, response) = frame::decode_response::<ShareFetchRequest>(response, version)?;
    let mut delivery = ShareDelivery::<32>::new(&response, decompressor); // at most 32 ranges of offsets per request
    while let Some((topic_id, partition, step)) = delivery.next_step()? {
        match step {
            Step::Process(record) => {
                let outcome = process(&record);
                delivery.acknowledge(outcome);
            }
            Step::Report(error) => report(topic_id, partition, error),
            Step::Send(acks) => send(AcknowledgeTopic::new(topic_id, &[AcknowledgePartition::new(partition, acks)])),
        }
    }
    Ok(())
}
