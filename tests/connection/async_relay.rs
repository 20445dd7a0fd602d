//! The example for devices relays a conversation: the client sees the device's address, and a response larger than memory.

#[path = "../../examples/async_relay/device.rs"]
mod device;

use device::{Memory, RelayError};
use embedded_io_async::{ErrorType, Read, Write};
use kafka_view::messages::fetch::{FetchRequest, FetchResponse, FetchableTopicResponse, NodeEndpoint, PartitionData};
use kafka_view::messages::find_coordinator::{Coordinator, FindCoordinatorRequest, FindCoordinatorResponse};
use kafka_view::messages::metadata::{MetadataRequest, MetadataResponse, MetadataResponseBroker};
use kafka_view::{Request, Response, frame};
use std::cell::{Cell, RefCell};
use std::convert::Infallible;
use std::future::poll_fn;
use std::pin::pin;
use std::task::{Context, Poll, Waker};

/// What a peer sends, in pieces.
struct Bytes<'b> {
    bytes: &'b [u8],
    at: Cell<usize>,
    /// The broker waits for a request of this length. The client waits for ever at its end.
    after: Option<(&'b RefCell<Vec<u8>>, usize)>,
}

impl ErrorType for &Bytes<'_> {
    type Error = Infallible;
}

impl Read for &Bytes<'_> {
    async fn read(&mut self, buf: &mut [u8]) -> Result<usize, Infallible> {
        let is_ready = || match self.after {
            Some((sent, len)) => sent.borrow().len() >= len,
            None => self.at.get() < self.bytes.len(),
        };
        poll_fn(|_| if is_ready() { Poll::Ready(()) } else { Poll::Pending }).await;
        let rest = &self.bytes[self.at.get()..];
        let n = rest.len().min(buf.len()).min(1000);
        buf[..n].copy_from_slice(&rest[..n]);
        self.at.set(self.at.get() + n);
        Ok(n)
    }
}

struct Sent<'b>(&'b RefCell<Vec<u8>>);

impl ErrorType for Sent<'_> {
    type Error = Infallible;
}

impl Write for Sent<'_> {
    async fn write(&mut self, buf: &[u8]) -> Result<usize, Infallible> {
        self.0.borrow_mut().extend(buf);
        Ok(buf.len())
    }
    async fn flush(&mut self) -> Result<(), Infallible> {
        Ok(())
    }
}

/// What the client receives for a request, through a relay at `device:100`.
fn relayed<R: Request>(request: &R, response: &impl Response, version: i16) -> Result<Vec<u8>, RelayError> {
    let mut asked = Vec::new();
    frame::append_request(request, version, 5, None, &mut asked).unwrap();
    let mut answered = Vec::new();
    frame::append_response(response, version, 5, &mut answered).unwrap();
    let (to_broker, to_client) = exchange(&asked, &answered)?;
    assert_eq!(to_broker, asked);
    Ok(to_client)
}

/// What the broker and the client receive.
fn exchange(asked: &[u8], answered: &[u8]) -> Result<(Vec<u8>, Vec<u8>), RelayError> {
    let (to_broker, to_client) = (RefCell::default(), RefCell::default());
    let client = Bytes { bytes: asked, at: Cell::new(0), after: None };
    let broker = Bytes { bytes: answered, at: Cell::new(0), after: Some((&to_broker, asked.len())) };
    let mut memory = Memory::new();
    let peers = ((&client, Sent(&to_client)), (&broker, Sent(&to_broker)));
    let mut relay = pin!(device::relay(peers.0, peers.1, "device", 100, &mut memory));
    // The broker closes the connection after the response.
    while relay.as_mut().poll(&mut Context::from_waker(Waker::noop()))?.is_pending() {}
    Ok((to_broker.take(), to_client.take()))
}

#[test]
fn clients_see_the_device() {
    let brokers = [MetadataResponseBroker { node_id: 1, host: "far.away".into(), port: 9092, ..Default::default() }];
    let response = MetadataResponse { brokers: (&brokers).into(), ..Default::default() };
    let received = relayed(&MetadataRequest::default(), &response, 12).unwrap();
    let (_, response) = frame::decode_response::<MetadataRequest>(&received[4..], 12).unwrap();
    let broker = response.brokers.iter().next().unwrap();
    assert_eq!((broker.host.to_string().as_str(), broker.port), ("device", 101));
}

#[test]
fn messages_can_be_larger_than_memory() {
    let records = vec![7; 300_000];
    let partitions = [PartitionData { records: Some(records[..].into()), ..Default::default() }];
    let topics = [FetchableTopicResponse { partitions: (&partitions).into(), ..Default::default() }];
    let nodes = [NodeEndpoint { node_id: 2, host: "far.away".into(), port: 9092, ..Default::default() }];
    let response = FetchResponse { responses: (&topics).into(), node_endpoints: (&nodes).into(), ..Default::default() };
    let received = relayed(&FetchRequest::default(), &response, 17).unwrap();
    let (_, response) = frame::decode_response::<FetchRequest>(&received[4..], 17).unwrap();
    let topic = response.responses.iter().next().unwrap();
    assert_eq!(topic.partitions.iter().next().unwrap().records.unwrap().as_bytes(), records);
    let node = response.node_endpoints.iter().next().unwrap();
    assert_eq!((node.host.to_string().as_str(), node.port), ("device", 102));
}

#[test]
fn a_newer_client_learns_a_version_that_the_relay_can_read() {
    let refusal = b"\0\0\0\x10\0\0\0\x07\0\x23\0\0\0\x01\0\x12\0\0\0\x63";
    let (to_broker, to_client) = exchange(b"\0\0\0\x0b\0\x12\0\x63\0\0\0\x07\xff\xff\0", refusal).unwrap();
    assert_eq!(to_broker, b"\0\0\0\x0b\0\x12\x7f\xff\0\0\0\x07\xff\xff\0");
    let newest = *kafka_view::ApiKey::API_VERSIONS.versions().unwrap().end();
    assert_eq!(to_client, [&refusal[..18], &newest.to_be_bytes()].concat());
}

#[test]
fn about_200_coordinators_fit() {
    let coordinator = Coordinator {
        key: "billing-service-1".into(),
        host: "broker.example.org".into(),
        port: 9092,
        ..Default::default()
    };
    let find = |count| {
        let coordinators = vec![coordinator; count];
        let response = FindCoordinatorResponse { coordinators: (&coordinators).into(), ..Default::default() };
        relayed(&FindCoordinatorRequest::default(), &response, 4)
    };
    find(200).unwrap();
    assert!(matches!(find(220), Err(RelayError::Rewrite(_))));
}
