//! Relays a connection between a client and a broker, and replaces the addresses of brokers.
//!
//! Only responses with addresses, and those of ApiVersions, are changed. The answer to a Produce with acks=0 is dropped.
//! Everything else passes as it arrives, whether it is understood or not.

use crate::names::api_and_version;
use crate::traffic::{Connection, Dir, judge::MAX_LENGTH};
use kafka_view::frame::{self, FrameKind, PREFIX};
use kafka_view::in_flight::{CorrelationError, InFlight, Received, Response};
use kafka_view::messages::Message;
use kafka_view::messages::header::RequestHeaderView;
use kafka_view::rewrite::{
    Address, ChunkedRewrite, Field, Piece, RewriteError, Rewriter, mask_api_versions, narrow_api_versions,
};
use kafka_view::schema::{Entity, MessageKind};
use kafka_view::{ApiKey, Window};
use std::cell::RefCell;
use std::io::{self, Read, Write};
use std::net::{Shutdown, TcpStream};
use std::ops::RangeInclusive;
use std::sync::{Condvar, Mutex, MutexGuard, OnceLock, PoisonError};
use std::thread;

/// The memory for each direction. Longer messages pass in pieces.
const WINDOW: usize = 1 << 18;

/// The acks of a Produce request come after two strings of at most 32 KiB.
const LONGEST_START: usize = 1 << 17;

/// Maximum number of requests in flight. The next one waits for a response.
const MAX_IN_FLIGHT: usize = 1024;

/// A connection through the tap.
pub struct Relay<'r> {
    /// The socket of the client, and the one of the broker.
    client: TcpStream,
    broker: TcpStream,
    /// `None` after the end of the connection, or after bytes that are not responses.
    in_flight: Mutex<Option<Table>>,
    /// Wakes the requests when there is room in `in_flight`.
    answered: Condvar,
    /// The direction that ended first, or `None` if the tap closed the connection.
    ended: OnceLock<Option<Dir>>,
    hooks: Hooks<'r>,
}

type Table = Box<InFlight<MAX_IN_FLIGHT>>;

/// The callbacks of a relay.
#[derive(Clone, Copy)]
pub struct Hooks<'r> {
    /// Receives all bytes before they are forwarded.
    pub observe: &'r (dyn Fn(Dir, &[u8]) + Sync),
    /// Receives the reason why the tap closes the connection.
    pub refuse: &'r (dyn Fn(&str) + Sync),
    /// Is called when no more responses can come, with the direction that ended first unless the tap is the cause.
    pub close: &'r (dyn Fn(Option<Dir>) + Sync),
    /// Returns the port of the tap that forwards to a broker's host and port.
    pub port: &'r (dyn Fn(&str, u16) -> io::Result<u16> + Sync),
}

/// Why a connection ends early.
pub enum End {
    /// One of the two has closed it.
    Closed,
    /// The tap closes it, for this reason.
    Refused(String),
}

impl From<io::Error> for End {
    fn from(_: io::Error) -> Self {
        End::Closed
    }
}

impl<'r> Relay<'r> {
    /// Connects two sockets.
    pub fn new(client: TcpStream, broker: TcpStream, hooks: Hooks<'r>) -> Self {
        Relay {
            client,
            broker,
            in_flight: Mutex::new(Some(Box::default())),
            answered: Condvar::new(),
            ended: OnceLock::new(),
            hooks,
        }
    }

    /// Forwards what both send, until either of them closes the connection, or the tap has to.
    pub fn run(&self) {
        thread::scope(|scope| {
            scope.spawn(|| {
                let result = self.requests();
                // The broker still answers what it has received, and then closes the connection.
                let how = if result.is_ok() { Shutdown::Write } else { Shutdown::Both };
                self.report(result);
                let _ = self.broker.shutdown(how);
            });
            self.report(self.responses());
            (self.hooks.close)(self.ended.get().copied().flatten());
            let _ = self.client.shutdown(Shutdown::Both);
            let _ = self.broker.shutdown(Shutdown::Both);
            self.give_up();
        });
    }

    /// Says why the tap closes the connection, before it does.
    fn report(&self, result: Result<(), End>) {
        if let Err(End::Refused(why)) = result {
            self.ended.get_or_init(|| None);
            (self.hooks.refuse)(&why);
        }
    }

    /// Forwards requests, and remembers them for their responses.
    fn requests(&self) -> Result<(), End> {
        let stream = Stream {
            from: &self.client,
            to: &self.broker,
            dir: Dir::C2s,
            observe: self.hooks.observe,
            ended: &self.ended,
        };
        let mut memory = vec![0; WINDOW];
        let mut window = Window::new(&mut memory);
        if stream.is_encrypted(&mut window)? {
            return Err(End::Refused(
                "the client uses TLS, which a tap cannot read: set security.protocol to PLAINTEXT or SASL_PLAINTEXT"
                    .to_owned(),
            ));
        }
        while stream.wait_for(PREFIX, &mut window)? {
            let kind = self.table().as_ref().map(|in_flight| in_flight.request_kind());
            let Some(kind) = kind else { break };
            let Ok(length) = frame::length(window.unread(), kind, MAX_LENGTH) else { break };
            let is_complete = stream.wait_for(PREFIX.saturating_add(kind.min_len()), &mut window)?;
            let preamble = RequestHeaderView::preamble(window.unread().get(PREFIX..).unwrap_or_default());
            let is_produce = preamble.is_ok_and(|preamble| preamble.api_key == ApiKey::PRODUCE);
            let needed = if is_produce || kind == FrameKind::Raw { length.min(LONGEST_START) } else { 0 };
            if !is_complete || !stream.wait_for(PREFIX.saturating_add(needed), &mut window)? {
                break;
            }
            let mut left = PREFIX.saturating_add(length);
            let start = window.unread();
            self.remember(start.get(PREFIX..left.min(start.len())).unwrap_or_default());
            if let Some(start) = mask_api_versions(start) {
                (&self.broker).write_all(&start)?;
                window.consume(start.len());
                left = left.saturating_sub(start.len());
            }
            if !stream.pass(left, &mut window)? {
                return Ok(());
            }
        }
        // The remaining bytes are not complete requests.
        stream.pass(usize::MAX, &mut window)?;
        Ok(())
    }

    /// Forwards responses with the addresses of the tap.
    fn responses(&self) -> Result<(), End> {
        let stream = Stream {
            from: &self.broker,
            to: &self.client,
            dir: Dir::S2c,
            observe: self.hooks.observe,
            ended: &self.ended,
        };
        let mut memory = vec![0; WINDOW];
        let mut window = Window::new(&mut memory);
        let tap = self.client.local_addr()?.ip().to_canonical().to_string();
        let failure = RefCell::new(None);
        let rewriter = Rewriter::new(Entity::ADDRESSES, |field| {
            let Some(Address { host, port, .. }) = field.address() else { return };
            match (self.hooks.port)(&host.to_string(), port) {
                Ok(port) => field.replace_address(&tap, port),
                Err(error) => *failure.borrow_mut() = Some(format!("no port for the broker {host}: {error}")),
            }
        });
        let mut changes = Changes { stream, rewriter, out: vec![0; 4 * WINDOW], failure: &failure };
        if stream.is_encrypted(&mut window)? {
            return Err(End::Refused("the broker expects TLS, which a tap does not speak".to_owned()));
        }
        while stream.wait_for(PREFIX, &mut window)? {
            let kind = self.table().as_ref().map(|in_flight| in_flight.response_kind());
            let Some(kind) = kind else { break };
            let Ok(length) = frame::length(window.unread(), kind, MAX_LENGTH) else { break };
            // Up to the error code.
            if !stream.wait_for(PREFIX.saturating_add(length.min(6)), &mut window)? {
                break;
            }
            let size = PREFIX.saturating_add(length);
            let start = window.unread();
            let start = start.get(PREFIX..size.min(start.len())).unwrap_or_default();
            let received = self.table().as_mut().map(|in_flight| in_flight.response(start));
            self.answered.notify_one();
            let has_more = match received {
                Some(Ok(Received::Response(response))) if response.request.api_key == ApiKey::API_VERSIONS => {
                    pass_api_versions(&stream, response.version, size, &mut window)?
                }
                Some(Ok(Received::Response(response))) if has_address(response.request.api_key, response.version) => {
                    changes.pass(&response, size, &mut window)?
                }
                // It may contain the addresses of brokers.
                Some(Err(CorrelationError::UnwantedResponse(_))) => stream.copy(size, &mut window, io::sink())?,
                _ => stream.pass(size, &mut window)?,
            };
            if !has_more {
                return Ok(());
            }
        }
        self.give_up();
        stream.pass(usize::MAX, &mut window)?;
        Ok(())
    }

    fn table(&self) -> MutexGuard<'_, Option<Table>> {
        self.in_flight.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Adds a request to those in flight, as soon as there is room.
    fn remember(&self, content: &[u8]) {
        let is_full = |table: &mut Option<Table>| table.as_ref().is_some_and(|table| table.len() == MAX_IN_FLIGHT);
        let mut table = self.answered.wait_while(self.table(), is_full).unwrap_or_else(PoisonError::into_inner);
        if let Some(table) = table.as_mut() {
            // It has room, and the header is complete.
            let _ = table.request(content);
        }
    }

    /// Stops matching responses to requests.
    fn give_up(&self) {
        *self.table() = None;
        self.answered.notify_one();
    }
}

/// The number of bytes that tell whether a stream is encrypted. The first message is always longer.
const MIN_START: usize = 5;

/// One direction of a connection.
#[derive(Clone, Copy)]
struct Stream<'s> {
    from: &'s TcpStream,
    to: &'s TcpStream,
    dir: Dir,
    observe: &'s (dyn Fn(Dir, &[u8]) + Sync),
    ended: &'s OnceLock<Option<Dir>>,
}

impl Stream<'_> {
    /// Receives bytes. Returns `false` at the end of the stream.
    fn receive(&self, window: &mut Window<'_>) -> io::Result<bool> {
        let space = window.space();
        let count = loop {
            match { self.from }.read(space) {
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                Ok(count @ 1..) => break count,
                end => {
                    self.ended.get_or_init(|| Some(self.dir));
                    break end?;
                }
            }
        };
        if count > 0 {
            (self.observe)(self.dir, space.get(..count).unwrap_or_default());
        }
        window.filled(count);
        Ok(count > 0)
    }

    /// Whether the first bytes are those of TLS. Only others are observed.
    fn is_encrypted(&self, window: &mut Window<'_>) -> io::Result<bool> {
        let unseen = Stream { observe: &|_, _| {}, ..*self };
        let is_encrypted = unseen.wait_for(MIN_START, window)? && Connection::is_encrypted(window.unread());
        if !is_encrypted {
            (self.observe)(self.dir, window.unread());
        }
        Ok(is_encrypted)
    }

    /// Receives until the window has this many bytes. Returns `false` if the stream ends before.
    fn wait_for(&self, count: usize, window: &mut Window<'_>) -> io::Result<bool> {
        while window.unread().len() < count {
            if !self.receive(window)? {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Forwards this many bytes as they arrive. Returns `false` if the stream ends before.
    fn pass(&self, count: usize, window: &mut Window<'_>) -> io::Result<bool> {
        self.copy(count, window, self.to)
    }

    /// The same with any destination.
    fn copy(&self, mut count: usize, window: &mut Window<'_>, mut to: impl Write) -> io::Result<bool> {
        while count > 0 {
            if window.unread().is_empty() && !self.receive(window)? {
                return Ok(false);
            }
            let unread = window.unread();
            let bytes = unread.get(..count).unwrap_or(unread);
            to.write_all(bytes)?;
            let passed = bytes.len();
            window.consume(passed);
            count = count.saturating_sub(passed);
        }
        Ok(true)
    }
}

/// Forwards responses with other addresses.
struct Changes<'c, F> {
    stream: Stream<'c>,
    rewriter: Rewriter<F>,
    /// Memory for a changed piece.
    out: Vec<u8>,
    /// Why there is no other address for a broker.
    failure: &'c RefCell<Option<String>>,
}

impl<F: FnMut(&mut Field<'_, '_>)> Changes<'_, F> {
    /// Forwards a response of this size. Returns `false` if the stream ends before.
    fn pass(&mut self, response: &Response, size: usize, window: &mut Window<'_>) -> Result<bool, End> {
        let (api_key, version) = (response.request.api_key, response.version);
        let refused = |why: &dyn std::fmt::Display| {
            let name = api_and_version(api_key, version);
            End::Refused(format!("the addresses in a response cannot be replaced: {name}: {why}"))
        };
        let is_known = Message::of(api_key, MessageKind::Response).is_some_and(|of| of.schema().has_version(version));
        if !is_known {
            return Err(refused(&"unknown version"));
        }
        let mut frame = loop {
            match ChunkedRewrite::response(api_key, version, window.unread(), MAX_LENGTH) {
                Ok(frame) => break frame,
                Err(error) if error.is_incomplete() => {
                    if !self.stream.receive(window)? {
                        return Ok(false);
                    }
                }
                Err(error) => return Err(refused(&error)),
            }
        };
        loop {
            let can_start_again = frame.left() == size && window.capacity() < size;
            let piece = frame.next(&mut self.rewriter, window, &mut self.out);
            if let Some(why) = self.failure.borrow_mut().take() {
                return Err(refused(&why));
            }
            match piece {
                Ok(Piece::Send(bytes)) => { self.stream.to }.write_all(bytes)?,
                Ok(Piece::End) => return Ok(true),
                Ok(Piece::More) => {
                    if !self.stream.receive(window)? {
                        return Ok(false);
                    }
                }
                Err(RewriteError::WindowTooSmall { .. }) if can_start_again => {
                    return self.pass_whole(response, size, window);
                }
                Err(error) => return Err(refused(&error)),
            }
        }
    }

    /// Forwards a response that has to be in memory as a whole. None of it has left yet.
    fn pass_whole(&mut self, response: &Response, size: usize, window: &mut Window<'_>) -> Result<bool, End> {
        // The memory ends with the frame, so it receives nothing of the next one.
        let mut memory = vec![0; size];
        let mut whole = Window::new(&mut memory);
        let received = window.unread().len();
        if let Some(space) = whole.space().get_mut(..received) {
            space.copy_from_slice(window.unread());
        }
        whole.filled(received);
        window.consume(received);
        self.out.resize(size.saturating_mul(4), 0);
        let result = self.pass(response, size, &mut whole);
        self.out.truncate(4 * WINDOW);
        self.out.shrink_to_fit();
        result
    }
}

/// Whether a response contains the addresses of brokers. Unknown versions are like the newest known one.
fn has_address(api_key: ApiKey, version: i16) -> bool {
    let schema = Message::of(api_key, MessageKind::Response).map(Message::schema);
    schema.is_some_and(|schema| schema.has_entity(Entity::Host, version.min(*schema.versions().end())))
}

/// Forwards an ApiVersions response. Returns `false` if the stream ends before.
fn pass_api_versions(stream: &Stream<'_>, version: i16, size: usize, window: &mut Window<'_>) -> io::Result<bool> {
    if size > window.capacity() || !stream.wait_for(size, window)? {
        return stream.pass(size, window);
    }
    let (content, mut out) = (window.unread().get(PREFIX..size).unwrap_or_default(), vec![0; size]);
    let Ok(len) = narrow_api_versions(content, version, relayed_versions, &mut out) else {
        return stream.pass(size, window);
    };
    out.truncate(len);
    { stream.to }.write_all(&out)?;
    window.consume(size);
    Ok(true)
}

/// The versions that clients may use. The tap only has to read responses with addresses.
fn relayed_versions(api_key: ApiKey) -> Option<RangeInclusive<i16>> {
    if has_address(api_key, i16::MAX) { api_key.versions() } else { Some(i16::MIN..=i16::MAX) }
}
