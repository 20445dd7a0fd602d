//! Fetches records for a member of a share group: `async`, without a heap or the standard library, through a buffer
//! that may be much smaller than the response, or than a record. It reads only uncompressed batches, and the worker
//! has to keep what it needs of a partition's records until their acquired ranges arrive.
//!
//! The client's `ShareConsumer` does this for you, and keeps the membership and the session too.

use kafka_view::events::Next;
use kafka_view::messages::share_fetch::{ShareFetchRequest, ShareFetchResponseEvent as Event};
use kafka_view::records::BatchEvent;
use kafka_view::share::{AcknowledgeType, Acknowledgements, AcquiredRange, ChunkedAcquiredReader, ShareError};
use kafka_view::{ErrorScope, ReadError, Uuid};
use kafka_view_client::Error;
use kafka_view_client::adapters::{Connection, Network};

/// How many ranges of offsets are acknowledged at a time.
pub const RANGES: usize = 16;

/// Processes records in two steps, because a response lists the acquired offsets after the records.
pub trait Worker {
    /// Keeps what is needed of a record, or of a piece of a large one, without acting on it.
    fn stage(&mut self, event: BatchEvent<'_>);
    /// Acts on the staged records in a range, which this member has acquired.
    fn commit(&mut self, partition: i32, range: AcquiredRange) -> AcknowledgeType;
    /// Drops the staged records at the end of a partition.
    fn discard(&mut self);
    /// Keeps acknowledgements for the next request. A partition with many ranges has several sets, in ascending order. Join
    /// them, because a request that lists a partition twice fails to encode.
    fn queue(&mut self, topic_id: Uuid, partition: i32, acks: Acknowledgements<RANGES>);
    /// Notes a partition whose fetch or acknowledgements have failed, or a damaged batch, which is released.
    fn report(&mut self, partition: i32, error: ShareError);
}

/// Why a fetch failed.
#[allow(dead_code, reason = "the details are for callers that print them")]
#[derive(Debug)]
pub enum FetchError {
    /// The request cannot be sent, or the connection failed.
    Client(Error),
    /// The response is damaged, or the window is too small for it.
    Response(ReadError),
    /// The broker refused or throttled the request, or a batch was compressed, which this program cannot read.
    Share(ShareError),
}

/// Sends a request, and passes the records of the response to `worker`.
///
/// After an error, send the queued acknowledgements with ShareAcknowledge, if the connection allows it. Stop fetching if the error
/// is a [configuration error](ShareError::is_configuration), and do not restart automatically.
pub async fn fetch(
    connection: &mut Connection<'_, impl Network>,
    request: &ShareFetchRequest<'_>,
    worker: &mut impl Worker,
) -> Result<(), FetchError> {
    let mut events = connection.call_chunked(request).await.map_err(FetchError::Client)?.allow_large_records();
    let mut acquired = ChunkedAcquiredReader::<RANGES>::new();
    let mut acks = Acknowledgements::new();
    let mut failure = None;
    let result = loop {
        let next = match events.next(connection.window()) {
            Ok(next) => next,
            Err(error) => break Err(FetchError::Response(error)),
        };
        match acquired.observe(&events, &next) {
            Ok(Some(event)) => worker.stage(event),
            Ok(None) => {}
            Err(ShareError::Broker(error)) if error.scope == ErrorScope::Request => failure = Some(error.into()),
            Err(error) if error.is_configuration() => failure = Some(error),
            Err(error) => worker.report(acquired.partition_index(), error),
        }
        while let Some(range) = acquired.next_range(&mut acks) {
            let kind = worker.commit(acquired.partition_index(), range);
            if !acks.has_room() {
                flush(&acquired, &mut acks, worker);
            }
            failure = failure.or(acks.add(range.offsets(), kind).err());
        }
        if !acks.has_room() {
            flush(&acquired, &mut acks, worker);
        }
        match next {
            Next::More => {
                if let Err(error) = connection.fill().await {
                    break Err(FetchError::Client(error));
                }
            }
            Next::Event(Event::PartitionData(data)) if data.is_end() => {
                flush(&acquired, &mut acks, worker);
                worker.discard();
            }
            Next::End => break failure.map_or(Ok(()), |error| Err(FetchError::Share(error))),
            _ => {}
        }
    };
    // The response may have ended inside a partition.
    flush(&acquired, &mut acks, worker);
    worker.discard();
    result
}

/// Moves the current partition's acknowledgements to the worker.
fn flush(acquired: &ChunkedAcquiredReader<RANGES>, acks: &mut Acknowledgements<RANGES>, worker: &mut impl Worker) {
    if !acks.is_empty() {
        worker.queue(acquired.topic_id(), acquired.partition_index(), core::mem::take(acks));
    }
}
