//! When `run` flushes its writers, and when it drops them.

use super::{Socket, advertise, request, response};
use embedded_io_async::{ErrorType, Write};
use kafka_view::messages::heartbeat::{HeartbeatRequest, HeartbeatResponse};
use kafka_view::relay::{Memory, Peer, Relay};
use std::cell::RefCell;
use std::convert::Infallible;
use std::pin::pin;
use std::task::{Context, Poll, Waker};

/// Notes what happens to it.
struct Writer<'l> {
    name: &'static str,
    log: &'l RefCell<Vec<String>>,
}

impl Writer<'_> {
    fn note(&self, what: &str) {
        self.log.borrow_mut().push(format!("{what} {}", self.name));
    }
}

impl ErrorType for Writer<'_> {
    type Error = Infallible;
}

impl Write for Writer<'_> {
    async fn write(&mut self, buf: &[u8]) -> Result<usize, Infallible> {
        self.note("write");
        Ok(buf.len())
    }

    async fn flush(&mut self) -> Result<(), Infallible> {
        self.note("flush");
        Ok(())
    }
}

impl Drop for Writer<'_> {
    fn drop(&mut self) {
        self.note("drop");
    }
}

enum Event {
    Request,
    Response,
    Close(Peer),
}

/// Returns what each event does to the writers. The last one has to end the relay.
fn effects(unbuffered: &[Peer], events: &[Event]) -> Vec<String> {
    let (client, broker, log) = (Socket::default(), Socket::default(), RefCell::default());
    let writer = |name| Writer { name, log: &log };
    let mut memory = Memory::new();
    let relay = unbuffered.iter().copied().fold(Relay::new(&mut memory, advertise, |_| {}), Relay::unbuffered);
    let mut run = pin!(relay.run((&client, writer("client")), (&broker, writer("broker"))));
    let mut poll = Poll::Pending;
    let mut effects = Vec::new();
    for event in events {
        assert_eq!(poll, Poll::Pending);
        match event {
            Event::Request => client.unread.borrow_mut().extend(request(&HeartbeatRequest::default(), 4)),
            Event::Response => broker.unread.borrow_mut().extend(response(&HeartbeatResponse::default(), 4)),
            Event::Close(Peer::Client) => _ = client.is_closed.replace(true),
            Event::Close(Peer::Broker) => _ = broker.is_closed.replace(true),
        }
        poll = run.as_mut().poll(&mut Context::from_waker(Waker::noop()));
        let mut noted = log.take();
        // Both writers go when the relay ends, in any order.
        noted.retain(|note| poll.is_pending() || !note.starts_with("drop"));
        effects.push(noted.join(", "));
    }
    assert_eq!(poll, Poll::Ready(Ok(())));
    effects
}

#[test]
fn an_unbuffered_writer_is_flushed_only_at_the_end() {
    let events = [Event::Request, Event::Response, Event::Close(Peer::Broker)];
    let end = "flush client, flush broker";
    assert_eq!(effects(&[], &events), ["write broker, flush broker", "write client, flush client", end]);
    assert_eq!(effects(&[Peer::Client], &events), ["write broker, flush broker", "write client", end]);
    assert_eq!(effects(&[Peer::Broker], &events), ["write broker", "write client, flush client", end]);
}

#[test]
fn a_silent_broker_learns_that_the_client_has_closed() {
    let events = [Event::Request, Event::Close(Peer::Client), Event::Response];
    let expected = ["write broker", "flush broker, drop broker", "write client, flush client"];
    assert_eq!(effects(&[Peer::Client, Peer::Broker], &events), expected);
}

#[test]
fn the_relay_ends_with_the_client_if_nothing_is_in_flight() {
    assert_eq!(effects(&[Peer::Broker], &[Event::Close(Peer::Client)]), ["flush broker, flush client"]);
}
