//! Relays one connection after another between two sockets of smoltcp. docs/relay-firmware.md explains this code.

use core::cell::Cell;
use core::ops::Range;
use kafka_view::ApiKey;
use kafka_view::relay::{
    self, AcknowledgementTap, ConfirmationTap, JobCounter, JobMemory, Memory, MessageHead, Relay, RelayError,
    RequestStep, ResponseStep, Tap,
};
use kafka_view::rewrite::Address;
use smoltcp::iface::{Context, SocketHandle, SocketSet};
use smoltcp::socket::tcp::{self, Socket};
use smoltcp::time::Duration;
use smoltcp::wire::IpEndpoint;

const IN_FLIGHT: usize = 128;
const KEEP_ALIVE: Duration = Duration::from_secs(10);
const TIMEOUT: Duration = Duration::from_secs(40);

/// smoltcp announces a larger window only if it has doubled. So the last ACK of a burst waits until the slot has emptied the buffer.
const BROKER_ACK_DELAY: Duration = Duration::from_millis(5);

/// Returns the host and the port at which clients reach a broker.
pub type Advertise = fn(Address<'_>) -> Option<(&'static str, u16)>;

pub struct Buffers {
    relay: Memory<256, 2048, 0, IN_FLIGHT>,
    jobs: JobMemory<256, 1>,
    delivery: Delivery,
}

impl Buffers {
    pub const fn empty() -> Self {
        Buffers { relay: Memory::with_sizes(), jobs: JobMemory::with_sizes(), delivery: Delivery::new() }
    }
}

/// What looks at the messages of a slot. `()` is no tap.
pub struct Taps<R, O, C: 'static> {
    pub requests: R,
    pub responses: O,
    pub jobs: &'static C,
}

/// The sockets of a slot, and their addresses.
pub struct Route {
    pub client: SocketHandle,
    pub listen_port: u16,
    pub broker: SocketHandle,
    pub broker_address: IpEndpoint,
    /// Each connection to the broker uses the next of these ports. No other slot may use them.
    pub local_ports: Range<u16>,
}

pub struct Slot<R, O, C: 'static> {
    requests: relay::Requests<'static, (R, AcknowledgementTap<'static, C>)>,
    responses: relay::Responses<'static, Advertise, ((O, &'static Delivery), ConfirmationTap<'static, C>)>,
    in_flight: relay::RequestsInFlight<IN_FLIGHT>,
    delivery: &'static Delivery,
    route: Route,
    local_port: u16,
    state: State,
}

enum State {
    Listening,
    Connecting,
    Relaying,
    /// The requests have ended, and the remaining responses pass.
    HalfClosed,
    /// Both halves have ended, and the sockets send what they still hold.
    Closing,
}

pub enum Event {
    Opened,
    BrokerUnreachable,
    Failed(RelayError),
    Closed { has_cut_share_fetch: bool },
}

impl<R: Tap, O: Tap, C: JobCounter> Slot<R, O, C> {
    pub fn new(buffers: &'static mut Buffers, route: Route, advertise: Advertise, taps: Taps<R, O, C>) -> Self {
        let delivery = &buffers.delivery;
        let relay = Relay::with_taps(&mut buffers.relay, advertise, taps.requests, (taps.responses, delivery));
        let relay = relay.count_jobs(&mut buffers.jobs, taps.jobs);
        let (requests, responses, in_flight) = relay.split();
        let local_port = route.local_ports.start;
        Slot { requests, responses, in_flight, delivery, route, local_port, state: State::Listening }
    }

    /// Does all that is possible without waiting. Call it after each `Interface::poll`.
    pub fn poll(&mut self, context: &mut Context, sockets: &mut SocketSet<'_>) -> Option<Event> {
        match self.state {
            State::Listening => self.accept(context, sockets),
            State::Connecting => self.finish_connecting(sockets),
            State::Relaying | State::HalfClosed => self.forward(sockets).err().map(Event::Failed),
            State::Closing => self.finish_closing(sockets),
        }
    }

    fn accept(&mut self, context: &mut Context, sockets: &mut SocketSet<'_>) -> Option<Event> {
        let client: &mut Socket = sockets.get_mut(self.route.client);
        if !client.is_open() {
            configure(client, None);
            client.listen(self.route.listen_port).expect("the port is not 0");
        }
        if !client.may_send() {
            return None;
        }
        relay::reset(&mut self.requests, &mut self.responses, &mut self.in_flight);
        self.local_port += 1;
        if !self.route.local_ports.contains(&self.local_port) {
            self.local_port = self.route.local_ports.start;
        }
        let broker: &mut Socket = sockets.get_mut(self.route.broker);
        configure(broker, Some(BROKER_ACK_DELAY));
        // After an error, the socket is still closed, which the next poll reports.
        _ = broker.connect(context, self.route.broker_address, self.local_port);
        self.state = State::Connecting;
        Some(Event::Opened)
    }

    fn finish_connecting(&mut self, sockets: &mut SocketSet<'_>) -> Option<Event> {
        let broker: &Socket = sockets.get(self.route.broker);
        if broker.state() == tcp::State::Closed {
            self.close(sockets);
            return Some(Event::BrokerUnreachable);
        }
        if broker.may_send() {
            self.state = State::Relaying;
        }
        None
    }

    fn forward(&mut self, sockets: &mut SocketSet<'_>) -> Result<(), RelayError> {
        // Responses come first, because they let a waiting request continue.
        self.forward_responses(sockets).inspect_err(|_| self.close(sockets))?;
        self.forward_requests(sockets).inspect_err(|_| self.half_close(sockets))
    }

    fn forward_responses(&mut self, sockets: &mut SocketSet<'_>) -> Result<(), RelayError> {
        loop {
            match self.responses.next(|| &mut self.in_flight)? {
                ResponseStep::Receive => match receive(sockets.get_mut(self.route.broker), self.responses.space()) {
                    Some(len) => self.responses.filled(len),
                    None => return Ok(()),
                },
                ResponseStep::Send(bytes) => {
                    let client: &mut Socket = sockets.get_mut(self.route.client);
                    let unsent = send(client, bytes);
                    self.delivery.forwarded(bytes.len() - unsent, client);
                    if unsent > 0 {
                        self.responses.unsent(unsent);
                        return Ok(());
                    }
                }
                ResponseStep::Flush => self.delivery.end_response(),
                ResponseStep::Closed => {
                    self.close(sockets);
                    return Ok(());
                }
            }
        }
    }

    fn forward_requests(&mut self, sockets: &mut SocketSet<'_>) -> Result<(), RelayError> {
        while let State::Relaying = self.state {
            match self.requests.next(|| &mut self.in_flight)? {
                RequestStep::Receive => match receive(sockets.get_mut(self.route.client), self.requests.space()) {
                    Some(len) => self.requests.filled(len),
                    None => break,
                },
                RequestStep::Send(bytes) => {
                    let unsent = send(sockets.get_mut(self.route.broker), bytes);
                    if unsent > 0 {
                        self.requests.unsent(unsent);
                        break;
                    }
                }
                RequestStep::Flush => {}
                RequestStep::Wait if sockets.get::<Socket>(self.route.client).is_open() => break,
                // The response that the request waits for may never come, and no read would notice that the client is gone.
                RequestStep::Wait => self.half_close(sockets),
                RequestStep::Closed => self.half_close(sockets),
            }
        }
        Ok(())
    }

    fn half_close(&mut self, sockets: &mut SocketSet<'_>) {
        shut_down(sockets.get_mut(self.route.broker));
        self.state = State::HalfClosed;
    }

    fn close(&mut self, sockets: &mut SocketSet<'_>) {
        shut_down(sockets.get_mut(self.route.broker));
        shut_down(sockets.get_mut(self.route.client));
        self.state = State::Closing;
    }

    fn finish_closing(&mut self, sockets: &mut SocketSet<'_>) -> Option<Event> {
        let mut is_open = false;
        for handle in [self.route.client, self.route.broker] {
            let socket: &mut Socket = sockets.get_mut(handle);
            // Unread bytes would hold back the peer's FIN.
            _ = socket.recv(|bytes| (bytes.len(), ()));
            is_open |= socket.is_open();
        }
        if is_open {
            return None;
        }
        self.state = State::Listening;
        Some(Event::Closed { has_cut_share_fetch: self.delivery.is_cut(sockets.get(self.route.client)) })
    }
}

/// Finds out whether the client has received all of the latest ShareFetch response. It counts the bytes of responses.
struct Delivery {
    forwarded: Cell<u64>,
    /// The forwarded bytes that the client's socket has taken. The others were dropped.
    queued: Cell<u64>,
    share_fetch: Cell<ShareFetch>,
}

#[derive(Clone, Copy)]
enum ShareFetch {
    None,
    Passing,
    EndedAt(u64),
}

impl Tap for &Delivery {
    fn begin(&mut self, head: &MessageHead<'_>) {
        if head.api_key == ApiKey::SHARE_FETCH {
            self.share_fetch.set(ShareFetch::Passing);
        }
    }

    fn read(&mut self, _: &[u8]) {}

    fn reset(&mut self) {
        self.forwarded.set(0);
        self.queued.set(0);
        self.share_fetch.set(ShareFetch::None);
    }
}

impl Delivery {
    const fn new() -> Self {
        Delivery { forwarded: Cell::new(0), queued: Cell::new(0), share_fetch: Cell::new(ShareFetch::None) }
    }

    fn forwarded(&self, len: usize, client: &Socket<'_>) {
        self.forwarded.set(self.forwarded.get() + len as u64);
        if client.may_send() {
            self.queued.set(self.forwarded.get());
        }
    }

    fn end_response(&self) {
        if let ShareFetch::Passing = self.share_fetch.get() {
            self.share_fetch.set(ShareFetch::EndedAt(self.forwarded.get()));
        }
    }

    /// A closed socket keeps the bytes that its peer has not acknowledged.
    fn is_cut(&self, client: &Socket<'_>) -> bool {
        match self.share_fetch.get() {
            ShareFetch::None => false,
            ShareFetch::Passing => true,
            ShareFetch::EndedAt(end) => self.queued.get() - (client.send_queue() as u64) < end,
        }
    }
}

fn configure(socket: &mut Socket<'_>, ack_delay: Option<Duration>) {
    socket.set_nagle_enabled(false);
    socket.set_ack_delay(ack_delay);
    socket.set_keep_alive(Some(KEEP_ALIVE));
    socket.set_timeout(Some(TIMEOUT));
}

/// Returns `None` if no bytes have arrived yet, and `Some(0)` if the connection has ended.
fn receive(socket: &mut Socket<'_>, space: &mut [u8]) -> Option<usize> {
    match socket.recv_slice(space) {
        Ok(0) => None,
        Ok(len) => Some(len),
        Err(_) => Some(0),
    }
}

/// Returns the number of bytes that have to wait. Bytes for a lost peer are dropped, so that the other half can finish.
fn send(socket: &mut Socket<'_>, bytes: &[u8]) -> usize {
    match socket.send_slice(bytes) {
        Ok(len) => bytes.len() - len,
        Err(_) => 0,
    }
}

/// Sends a FIN after the queued bytes. Without keepalive, the timeout also ends a peer that never closes its side.
fn shut_down(socket: &mut Socket<'_>) {
    socket.close();
    socket.set_keep_alive(None);
}
