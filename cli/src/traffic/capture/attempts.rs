//! Follows attempts to connect to advertised addresses, and reports those that fail.

use super::segment::{Path, Segment};
use crate::traffic::advertised::Advertisement;
use crate::traffic::failure::{Failure, Unreached};
use crate::traffic::observation::{Observation, Observe, Outcome, Peers};
use lru::LruCache;
use std::collections::HashSet;
use std::io;
use std::net::SocketAddr;
use std::rc::Rc;

/// The time to wait for an answer, in microseconds. It allows for two lost SYNs, and clients wait twice as long or more.
const MAX_WAIT: u64 = 5_000_000;

/// The wait that counts as a failure if the capture ends sooner. TCP itself takes a SYN for lost after this time.
const MIN_WAIT: u64 = 1_000_000;

/// The attempts whose result is not known yet.
pub struct Attempts {
    /// By their addresses from the client to the broker, oldest first.
    open: LruCache<Path, Attempt>,
    /// The kinds of address that have accepted a connection.
    accepting: HashSet<Listener>,
    /// The time of the latest packet.
    now: u64,
}

struct Attempt {
    advertisement: Rc<Advertisement>,
    /// The time and the sequence number of the first SYN.
    began: u64,
    seq: u32,
    /// How and when it failed, if the client may still succeed with IPv4.
    failed: Option<(Unreached, u64)>,
}

/// What the addresses of one name and port have in common within an address family.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
struct Listener {
    port: u16,
    is_loopback: bool,
    is_ipv6: bool,
}

impl Attempts {
    pub fn new() -> Self {
        Attempts { open: LruCache::unbounded(), accepting: HashSet::new(), now: 0 }
    }

    /// Takes the first SYN of a connection.
    pub fn begin(&mut self, syn: &Segment<'_>, to: Rc<Advertisement>, observe: &mut Observe<'_>) -> io::Result<()> {
        self.end(syn.path, observe)?;
        self.open.put(syn.path, Attempt { advertisement: to, began: syn.time, seq: syn.seq, failed: None });
        Ok(())
    }

    /// Takes any segment.
    pub fn add(&mut self, segment: &Segment<'_>, observe: &mut Observe<'_>) -> io::Result<()> {
        let path = segment.path;
        if segment.syn && segment.ack.is_some() {
            self.accepting.insert(Listener::of(path.from));
        }
        if self.open.is_empty() || segment.is_opening() {
            return Ok(());
        }
        if segment.rst && self.open.contains(&path.reversed()) {
            return self.fail(path.reversed(), Unreached::Refused, observe);
        }
        // The capture may lack the SYN-ACK, so any other segment proves that there was one.
        self.open.pop(&path);
        self.open.pop(&path.reversed());
        Ok(())
    }

    /// Takes an ICMP error about the segment with these addresses and this sequence number.
    pub fn add_unreachable(&mut self, path: Path, seq: u32, observe: &mut Observe<'_>) -> io::Result<()> {
        if self.open.peek(&path).is_some_and(|attempt| attempt.seq == seq) {
            self.fail(path, Unreached::Unreachable, observe)?;
        }
        Ok(())
    }

    /// Ends the attempts that have waited long enough at this time.
    pub fn advance(&mut self, now: u64, observe: &mut Observe<'_>) -> io::Result<()> {
        self.now = now;
        while let Some((&path, _)) = self.open.peek_lru().filter(|(_, of)| now.saturating_sub(of.began) >= MAX_WAIT) {
            self.end(path, observe)?;
        }
        Ok(())
    }

    /// Whether a connection with these addresses, in either order, waits for an answer to its SYN.
    pub fn is_open(&self, path: Path) -> bool {
        self.open.contains(&path) || self.open.contains(&path.reversed())
    }

    /// Ends the attempt of a connection that is no longer followed.
    pub fn forget(&mut self, path: Path, observe: &mut Observe<'_>) -> io::Result<()> {
        self.end(path, observe)?;
        self.end(path.reversed(), observe)
    }

    /// Ends all attempts, because the capture ends.
    pub fn finish(&mut self, observe: &mut Observe<'_>) -> io::Result<()> {
        while let Some((&path, _)) = self.open.peek_lru() {
            self.end(path, observe)?;
        }
        Ok(())
    }

    fn fail(&mut self, path: Path, how: Unreached, observe: &mut Observe<'_>) -> io::Result<()> {
        let Some(attempt) = self.open.peek_mut(&path) else { return Ok(()) };
        attempt.failed.get_or_insert((how, self.now));
        if path.to.is_ipv6() && attempt.advertisement.is_name() { Ok(()) } else { self.end(path, observe) }
    }

    /// Forgets an attempt, and reports it if it has failed.
    fn end(&mut self, path: Path, observe: &mut Observe<'_>) -> io::Result<()> {
        let Some(Attempt { advertisement, began, failed, .. }) = self.open.pop(&path) else { return Ok(()) };
        let waited = self.now.saturating_sub(began).min(MAX_WAIT);
        let unanswered = (waited >= MIN_WAIT).then_some((Unreached::Unanswered, began.saturating_add(waited)));
        let Some((how, time)) = failed.or(unanswered) else { return Ok(()) };
        if advertisement.is_name() && self.prefers_other_family(path.to) {
            return Ok(());
        }
        let outcome = Outcome { time, failure: Some(Failure::unreached(how, advertisement)), ..Outcome::default() };
        observe(&Peers { client: path.from, broker: path.to }, Observation::End(&outcome))
    }

    /// Whether the broker seems to listen only in the other address family. Clients try both, as for `localhost`.
    fn prefers_other_family(&self, address: SocketAddr) -> bool {
        let this = Listener::of(address);
        !self.accepting.contains(&this) && self.accepting.contains(&Listener { is_ipv6: !this.is_ipv6, ..this })
    }
}

impl Listener {
    const fn of(address: SocketAddr) -> Self {
        Listener { port: address.port(), is_loopback: address.ip().is_loopback(), is_ipv6: address.is_ipv6() }
    }
}
