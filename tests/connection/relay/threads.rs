//! Drives a relay with a blocking thread for each direction. `benches/relay.rs` includes this file too.

use kafka_view::relay::{Relay, RequestStep, ResponseStep, Tap};
use kafka_view::rewrite::Address;
use std::io::{Read, Write};
use std::net::{Shutdown, TcpListener, TcpStream};
use std::sync::{Mutex, mpsc};

/// The two ends of a connection on loopback.
pub fn connected() -> (TcpStream, TcpStream) {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let near = TcpStream::connect(listener.local_addr().unwrap()).unwrap();
    let (far, _) = listener.accept().unwrap();
    near.set_nodelay(true).unwrap();
    far.set_nodelay(true).unwrap();
    (near, far)
}

/// Relays until both peers have closed their connections.
pub fn relay<A>(mut client: &TcpStream, mut broker: &TcpStream, relay: Relay<'_, A, impl Tap, impl Tap + Send>)
where
    A: FnMut(Address<'_>) -> Option<(&'static str, u16)>,
{
    let (mut requests, mut responses, in_flight) = relay.split();
    let in_flight = &Mutex::new(in_flight);
    let (wake, woken) = mpsc::sync_channel(1);
    std::thread::scope(move |scope| {
        scope.spawn(move || {
            loop {
                match requests.next(|| in_flight.lock().unwrap()).unwrap() {
                    RequestStep::Receive => {
                        let len = client.read(requests.space()).unwrap();
                        requests.filled(len);
                    }
                    RequestStep::Send(bytes) => broker.write_all(bytes).unwrap(),
                    RequestStep::Flush => {}
                    RequestStep::Wait => woken.recv().unwrap(),
                    RequestStep::Closed => return broker.shutdown(Shutdown::Write).unwrap(),
                }
            }
        });
        loop {
            match responses.next(|| in_flight.lock().unwrap()).unwrap() {
                ResponseStep::Receive => {
                    let len = broker.read(responses.space()).unwrap();
                    responses.filled(len);
                }
                ResponseStep::Send(bytes) => client.write_all(bytes).unwrap(),
                ResponseStep::Flush => _ = wake.try_send(()),
                ResponseStep::Closed => return,
            }
        }
    });
}
