//! Fetches records for a member of a share group: `async`, without a heap or the standard library, through a buffer
//! that may be much smaller than the response.

use embedded_io_async::{Read, Write};
use kafka_view::events::{ChunkedEvents, Next};
use kafka_view::messages::share_fetch::{ShareFetchRequest, ShareFetchResponseEvent as Event, ShareFetchResponseView};
use kafka_view::records::BatchEvent;
use kafka_view::share::{AcknowledgeType, Acknowledgements, AcquiredRange, ChunkedAcquiredReader, ShareError};
use kafka_view::{ApiKey, EncodeError, ReadError, Uuid, Window, frame, io};

/// How many ranges of offsets a partition can acknowledge.
pub const RANGES: usize = 16;

/// Larger responses are refused. This costs no memory: a response is never in memory as a whole.
const MAX_RESPONSE: usize = 50 << 20;

/// Processes records in two steps, because a response lists the acquired offsets after the records.
pub trait Worker {
    /// Keeps what is needed of a record, or of a piece of a large one, without acting on it.
    fn stage(&mut self, event: BatchEvent<'_>);
    /// Acts on the staged records in a range, which this member has acquired.
    fn commit(&mut self, partition: i32, range: AcquiredRange) -> AcknowledgeType;
    /// Drops the other staged records, and keeps the acknowledgements for the next request.
    fn finish(&mut self, topic_id: Uuid, partition: i32, acks: Acknowledgements<RANGES>);
}

/// Why a fetch failed. After `Share` the connection remains usable: the response was read to its end.
#[allow(dead_code, reason = "the details are for callers that print them")]
#[derive(Debug)]
pub enum FetchError<E> {
    /// The request does not fit into its buffer, or has a value that its version cannot express.
    Encode(EncodeError),
    /// The connection failed, or the received bytes are not a frame.
    Io(io::IoError<E>),
    /// The response is damaged, or the window is too small for it.
    Response(ReadError),
    /// The response belongs to another request.
    CorrelationId,
    /// The broker reported an error, or a batch was damaged or compressed. Such a batch is released.
    Share(ShareError),
}

impl<E> From<EncodeError> for FetchError<E> {
    fn from(error: EncodeError) -> Self {
        FetchError::Encode(error)
    }
}

impl<E> From<io::IoError<E>> for FetchError<E> {
    fn from(error: io::IoError<E>) -> Self {
        FetchError::Io(error)
    }
}

impl<E> From<ReadError> for FetchError<E> {
    fn from(error: ReadError) -> Self {
        FetchError::Response(error)
    }
}

/// Sends a request, and passes the records of the response to `worker`.
pub async fn fetch<S: Read + Write>(
    socket: &mut S,
    window: &mut Window<'_>,
    request: &ShareFetchRequest<'_>,
    version: i16,
    correlation_id: i32,
    worker: &mut impl Worker,
) -> Result<(), FetchError<S::Error>> {
    let mut buf = [0; 256];
    let len = frame::encode_request(request, version, correlation_id, Some("device".into()), &mut buf)?;
    io::send_async(socket, &mut buf.get(..len).unwrap_or_default()).await?;

    let preamble = io::read_response_preamble_async(socket, window, ApiKey::SHARE_FETCH, version, MAX_RESPONSE).await?;
    if preamble.correlation_id != correlation_id {
        return Err(FetchError::CorrelationId);
    }
    let mut events =
        ChunkedEvents::<ShareFetchResponseView<'_>>::new(preamble.body_len, version).map_err(ReadError::Decode)?;
    let (mut acquired, mut acks) = (ChunkedAcquiredReader::<RANGES>::new(), Acknowledgements::new());
    let mut result = Ok(());
    loop {
        let next = events.next(window)?;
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
            Next::More => {
                io::fill_async(socket, window).await?;
            }
            Next::Event(Event::PartitionData(data)) if data.is_end() => {
                worker.finish(acquired.topic_id(), acquired.partition_index(), core::mem::take(&mut acks));
            }
            Next::End => return result.map_err(FetchError::Share),
            _ => {}
        }
    }
}
