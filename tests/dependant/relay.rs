//! The relay replaces the addresses in DescribeCluster, although a build without `all-apis` has no view of it.

use embedded_io_async::{ErrorType, Read};
use kafka_view::relay::{Memory, Relay};
use kafka_view::rewrite::Address;
use std::future::poll_fn;
use std::pin::pin;
use std::task::{Context, Poll, Waker};

/// A DescribeCluster request in version 0.
const REQUEST: &[u8] = b"\0\0\0\x0d\0\x3c\0\0\0\0\0\x07\xff\xff\0\0\0";

/// The response to `REQUEST`, with one broker.
fn response(host: &str, port: i32) -> Vec<u8> {
    let start = b"\0\0\0\x07\0\0\0\0\0\0\0\0\x02c\0\0\0\x01\x02\0\0\0\x01";
    let host_len = u8::try_from(host.len() + 1).unwrap();
    let content = [&start[..], &[host_len], host.as_bytes(), &port.to_be_bytes(), b"\0\0\0\0\0\0\0"].concat();
    [&u32::try_from(content.len()).unwrap().to_be_bytes()[..], &content].concat()
}

/// A peer that sends its bytes at the first or the second poll, and then stays connected.
struct Peer<'b> {
    bytes: &'b [u8],
    is_late: bool,
}

impl ErrorType for Peer<'_> {
    type Error = <&'static mut [u8] as ErrorType>::Error;
}

impl Read for Peer<'_> {
    async fn read(&mut self, buf: &mut [u8]) -> Result<usize, Self::Error> {
        poll_fn(|_| {
            if std::mem::take(&mut self.is_late) || self.bytes.is_empty() {
                return Poll::Pending;
            }
            Poll::Ready(Ok(std::io::Read::read(&mut self.bytes, buf).unwrap()))
        })
        .await
    }
}

fn main() {
    let from_broker = response("broker.internal", 19092);
    let expected = response("gateway", 9092);
    let mut to_client = vec![0; expected.len()];
    let mut to_broker = vec![0; REQUEST.len()];
    {
        let mut memory = Memory::new();
        let relay = Relay::new(&mut memory, |_: Address<'_>| Some(("gateway", 9092)), |report| panic!("{report:?}"));
        let client = (Peer { bytes: REQUEST, is_late: false }, &mut to_client[..]);
        let broker = (Peer { bytes: &from_broker, is_late: true }, &mut to_broker[..]);
        let mut run = pin!(relay.run(client, broker));
        for _ in 0..2 {
            assert!(run.as_mut().poll(&mut Context::from_waker(Waker::noop())).is_pending());
        }
    }
    assert_eq!(to_broker, REQUEST);
    assert_eq!(to_client, expected);
}
