//! Fetches records for a member of a share group: `async`, without a heap or the standard library, through a buffer
//! that may be much smaller than the response, or than a record. The client's
//! `ShareConsumer` does this for you, and keeps the membership and the session too.

use kafka_view::events::Next;
use kafka_view::messages::share_fetch::{ShareFetchRequest, ShareFetchResponseEvent as Event};
use kafka_view::records::BatchEvent;
use kafka_view::share::{AcknowledgeType, Acknowledgements, AcquiredRange, ChunkedAcquiredReader, ShareError};
use kafka_view::{ReadError, Uuid};
use kafka_view_client::Error;
use kafka_view_client::adapters::{Connection, Network};

/// How many ranges of offsets a partition can acknowledge.
pub const RANGES: usize = 16;

/// Processes records in two steps, because a response lists the acquired offsets after the records.
pub trait Worker {
    /// Keeps what is needed of a record, or of a piece of a large one, without acting on it.
    fn stage(&mut self, event: BatchEvent<'_>);
    /// Acts on the staged records in a range, which this member has acquired.
    fn commit(&mut self, partition: i32, range: AcquiredRange) -> AcknowledgeType;
    /// Drops the other staged records, and keeps the acknowledgements for the next request.
    fn finish(&mut self, topic_id: Uuid, partition: i32, acks: Acknowledgements<RANGES>);
}

/// Why a fetch failed.
#[allow(dead_code, reason = "the details are for callers that print them")]
#[derive(Debug)]
pub enum FetchError {
    /// The request cannot be sent, or the connection failed.
    Client(Error),
    /// The response is damaged, or the window is too small for it.
    Response(ReadError),
    /// The broker reported an error, or a batch was damaged or compressed. Such a batch is released.
    Share(ShareError),
}

/// Sends a request, and passes the records of the response to `worker`.
pub async fn fetch(
    connection: &mut Connection<'_, impl Network>,
    request: &ShareFetchRequest<'_>,
    worker: &mut impl Worker,
) -> Result<(), FetchError> {
    let mut events = connection.call_chunked(request).await.map_err(FetchError::Client)?;
    let (mut acquired, mut acks) = (ChunkedAcquiredReader::<RANGES>::new(), Acknowledgements::new());
    let mut result = Ok(());
    loop {
        let next = events.next(connection.window()).map_err(FetchError::Response)?;
        match acquired.observe(&events, &next) {
            Ok(Some(event)) => worker.stage(event),
            Ok(None) => {}
            Err(error) => result = result.and(Err(error)),
        }
        while let Some(range) = acquired.next_range(&mut acks) {
            let kind = worker.commit(acquired.partition_index(), range);
            result = result.and(acks.add(range.offsets(), kind));
        }
        match next {
            Next::More => connection.fill().await.map_err(FetchError::Client)?,
            Next::Event(Event::PartitionData(data)) if data.is_end() => {
                worker.finish(acquired.topic_id(), acquired.partition_index(), core::mem::take(&mut acks));
            }
            Next::End => return result.map_err(FetchError::Share),
            _ => {}
        }
    }
}
