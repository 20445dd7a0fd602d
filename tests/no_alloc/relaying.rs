//! A relay in a poll loop, and with its `async` adapter, which the panic proof leaves out.

use crate::armed;
use embedded_io_async::{ErrorType, Read};
use kafka_view::events::{ChunkedEvents, Next};
use kafka_view::messages::find_coordinator::{Coordinator, FindCoordinatorRequest, FindCoordinatorResponse};
use kafka_view::messages::share_fetch::{
    AcknowledgeType, AcknowledgementBatch, FetchPartition, FetchTopic, ShareFetchRequest, ShareFetchResponseView,
};
use kafka_view::records::BatchEvent;
use kafka_view::relay::{
    self, JobCounts, JobMemory, Memory, MessageHead, Observer, Relay, Report, RequestStep, ResponseStep, Tap,
};
use kafka_view::rewrite::Address;
use kafka_view::{Str, Window, frame};
use std::cell::Cell;
use std::convert::Infallible;
use std::future::{pending, poll_fn};
use std::pin::pin;
use std::task::{Context, Poll, Waker};

const RESPONSE: &[u8] = include_bytes!("../../examples/data/share-fetch-response.bin");

/// A peer that sends its bytes at the first or the second poll, and then stays connected.
struct Peer<'b> {
    bytes: &'b [u8],
    is_late: bool,
}

impl ErrorType for Peer<'_> {
    type Error = embedded_io::SliceWriteError;
}

impl Read for Peer<'_> {
    async fn read(&mut self, buf: &mut [u8]) -> Result<usize, Self::Error> {
        poll_fn(|_| if std::mem::take(&mut self.is_late) { Poll::Pending } else { Poll::Ready(()) }).await;
        if self.bytes.is_empty() {
            pending::<Infallible>().await;
        }
        Ok(std::io::Read::read(&mut self.bytes, buf).unwrap())
    }
}

/// Counts the acquired ranges and the rejected jobs of the group `g`.
#[derive(Default)]
struct Counts {
    ranges: Cell<u64>,
    rejected: Cell<u64>,
}

impl Observer for &Counts {
    fn observe(&mut self, group_id: Option<Str<'_>>, report: Report<'_>) {
        assert_eq!(group_id, Some("g".into()));
        match report {
            Report::Acquired { .. } => self.ranges.set(self.ranges.get() + 1),
            Report::Acknowledged { range, .. } if range.acknowledge_type == AcknowledgeType::REJECT => {
                self.rejected.set(self.rejected.get() + range.offset_count());
            }
            _ => {}
        }
    }
}

fn advertise(_: Address<'_>) -> Option<(&'static str, u16)> {
    Some(("gateway", 1))
}

/// The request of `RESPONSE`. It rejects 100 of 700 jobs.
fn share_fetch() -> Vec<u8> {
    let types = [1, 1, 1, 1, 1, 1, 3].repeat(100);
    let batches =
        [AcknowledgementBatch { last_offset: 699, acknowledge_types: (&types[..]).into(), ..Default::default() }];
    let partitions = [FetchPartition { acknowledgement_batches: (&batches).into(), ..Default::default() }];
    let topics = [FetchTopic { partitions: (&partitions).into(), ..Default::default() }];
    let correlation_id = i32::from_be_bytes(RESPONSE[4..8].try_into().unwrap());
    let mut request = Vec::new();
    frame::append_request(&ShareFetchRequest::new("g", "m", 1, &topics), 1, correlation_id, None, &mut request)
        .unwrap();
    request
}

#[test]
fn relays_a_response_that_is_larger_than_its_buffers() {
    let request = share_fetch();
    let mut to_client = vec![0; RESPONSE.len()];
    let mut to_broker = vec![0; request.len()];
    let counts = Counts::default();
    armed(|| {
        let mut memory = Memory::<64, 64, 64>::with_sizes();
        let mut buffer = [0; 64];
        let relay = Relay::with_observer(&mut memory, advertise, &counts).observe_requests(&mut buffer, &counts);
        let client = (Peer { bytes: &request, is_late: false }, &mut to_client[..]);
        let broker = (Peer { bytes: RESPONSE, is_late: true }, &mut to_broker[..]);
        let mut run = pin!(relay.unbuffered(relay::Peer::Client).run(client, broker));
        for _ in 0..2 {
            assert!(run.as_mut().poll(&mut Context::from_waker(Waker::noop())).is_pending());
        }
    });
    assert_eq!(to_broker, request);
    assert_eq!(to_client, RESPONSE);
    assert_eq!((counts.ranges.get(), counts.rejected.get()), (1, 100));
}

/// Counts the records and the intact batches of ShareFetch responses.
struct Records<'m> {
    window: Window<'m>,
    events: Option<ChunkedEvents<ShareFetchResponseView<'static>>>,
    records: usize,
    batches: usize,
}

impl Tap for Records<'_> {
    fn begin(&mut self, head: &MessageHead<'_>) {
        self.events = head.events(&mut self.window).map(ChunkedEvents::allow_large_records);
    }

    fn read(&mut self, piece: &[u8]) {
        let result = self.events.as_mut().unwrap().feed(piece, &mut self.window, |_, next| match next {
            Next::Records(Ok(BatchEvent::Record(_) | BatchEvent::LargeRecord { .. })) => self.records += 1,
            Next::Records(Ok(BatchEvent::End)) => self.batches += 1,
            _ => {}
        });
        assert_eq!(result, Ok(()));
    }
}

#[test]
fn a_tap_reads_records_while_jobs_are_counted() {
    let request = share_fetch();
    let mut to_client = vec![0; RESPONSE.len()];
    let mut to_broker = vec![0; request.len()];
    let mut buffer = [0; 64];
    let mut tap = Records { window: Window::new(&mut buffer), events: None, records: 0, batches: 0 };
    let sum = std::cell::RefCell::new(JobCounts::ZERO);
    let count = |_: Option<Str<'_>>, counts: JobCounts| *sum.borrow_mut() += counts;
    armed(|| {
        let mut memory = Memory::<64, 64, 0>::with_sizes();
        let mut job_memory = JobMemory::new();
        let relay = Relay::with_taps(&mut memory, advertise, (), &mut tap).count_jobs(&mut job_memory, &count);
        let client = (Peer { bytes: &request, is_late: false }, &mut to_client[..]);
        let broker = (Peer { bytes: RESPONSE, is_late: true }, &mut to_broker[..]);
        let mut run = pin!(relay.run(client, broker));
        for _ in 0..2 {
            assert!(run.as_mut().poll(&mut Context::from_waker(Waker::noop())).is_pending());
        }
    });
    assert_eq!(to_client, RESPONSE);
    assert!(tap.records == 8 && tap.batches > 0);
    let sum = sum.take();
    assert_eq!((sum.acquired, sum.accepted, sum.rejected, sum.in_doubt()), (8, 600, 100, 0));
}

/// Forwards one message through a half, and writes only one byte of each `Send`. `to` has room for all of them.
macro_rules! forward {
    ($half:ident, $step:ident, $in_flight:ident, $from:expr, $to:ident) => {
        let mut from: &[u8] = $from;
        loop {
            match $half.next(|| &mut $in_flight).unwrap() {
                $step::Receive => {
                    let len = std::io::Read::read(&mut from, $half.space()).unwrap();
                    $half.filled(len);
                }
                $step::Send(bytes) => {
                    $to.push(bytes[0]);
                    let unsent = bytes.len() - 1;
                    $half.unsent(unsent);
                }
                _ => break,
            }
        }
    };
}

#[test]
fn a_slot_serves_several_connections_with_partial_writes() {
    let request = share_fetch();
    let mut to_client = Vec::with_capacity(3 * RESPONSE.len());
    let mut to_broker = Vec::with_capacity(3 * request.len());
    let counts = Counts::default();
    armed(|| {
        let mut memory = Memory::<64, 64, 64, 1>::with_sizes();
        let mut buffer = [0; 64];
        let relay = Relay::with_observer(&mut memory, advertise, &counts).observe_requests(&mut buffer, &counts);
        let (mut requests, mut responses, mut in_flight) = relay.split();
        // The first connection ends with a request in flight.
        forward!(requests, RequestStep, in_flight, &request, to_broker);
        for _ in 0..2 {
            relay::reset(&mut requests, &mut responses, &mut in_flight);
            forward!(requests, RequestStep, in_flight, &request, to_broker);
            forward!(responses, ResponseStep, in_flight, RESPONSE, to_client);
        }
    });
    assert_eq!(to_broker, request.repeat(3));
    assert_eq!(to_client, RESPONSE.repeat(2));
    assert_eq!((counts.ranges.get(), counts.rejected.get()), (2, 300));
}

#[test]
fn pads_a_long_list_of_addresses() {
    let coordinators = [Coordinator { host: "broker".into(), port: 9092, ..Default::default() }; 20];
    let found = FindCoordinatorResponse { coordinators: (&coordinators).into(), ..Default::default() };
    let mut request = Vec::new();
    let mut response = Vec::new();
    frame::append_request(&FindCoordinatorRequest::default(), 4, 7, None, &mut request).unwrap();
    frame::append_response(&found, 4, 7, &mut response).unwrap();
    let mut to_client = Vec::with_capacity(10_000);
    let mut to_broker = Vec::with_capacity(request.len());
    armed(|| {
        let mut memory = Memory::<64, 64, 64>::with_sizes();
        let (mut requests, mut responses, mut in_flight) = Relay::new(&mut memory, advertise, |_| {}).split();
        forward!(requests, RequestStep, in_flight, &request, to_broker);
        forward!(responses, ResponseStep, in_flight, &response, to_client);
    });
    assert_eq!(to_client.windows(7).filter(|bytes| bytes == b"gateway").count(), 20);
    assert!(to_client.ends_with(&[0; 254]));
}
