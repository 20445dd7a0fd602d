//! A relay with its `async` adapter, which the panic proof leaves out.

use crate::armed;
use embedded_io_async::{ErrorType, Read};
use kafka_view::frame;
use kafka_view::messages::share_fetch::ShareFetchRequest;
use kafka_view::relay::{Memory, Relay, Report};
use std::convert::Infallible;
use std::future::{pending, poll_fn};
use std::pin::pin;
use std::task::{Context, Poll, Waker};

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

#[test]
fn relays_a_response_that_is_larger_than_its_buffers() {
    let response = include_bytes!("../../examples/data/share-fetch-response.bin");
    let correlation_id = i32::from_be_bytes(response[4..8].try_into().unwrap());
    let mut request = Vec::new();
    frame::append_request(&ShareFetchRequest::new("g", "m", 0, &[]), 1, correlation_id, None, &mut request).unwrap();
    let (mut to_client, mut to_broker) = (vec![0; response.len()], vec![0; request.len()]);
    let mut ranges = 0;
    armed(|| {
        let mut memory = Memory::<64, 64, 64>::with_sizes();
        let observe = |report: Report<'_>| ranges += usize::from(matches!(report, Report::Acquired { .. }));
        let client = (Peer { bytes: &request, is_late: false }, &mut to_client[..]);
        let broker = (Peer { bytes: response, is_late: true }, &mut to_broker[..]);
        let mut run = pin!(Relay::new(&mut memory, |_| Some(("gateway", 1)), observe).run(client, broker));
        for _ in 0..2 {
            assert!(run.as_mut().poll(&mut Context::from_waker(Waker::noop())).is_pending());
        }
    });
    assert_eq!((to_broker, &to_client[..], ranges), (request, &response[..], 1));
}
