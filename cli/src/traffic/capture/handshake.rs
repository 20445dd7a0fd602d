//! Watches a TLS handshake for a fatal alert that is not encrypted.

use super::segment::Path;
use crate::traffic::alert::Alert;
use crate::traffic::observation::Peers;
use crate::traffic::stream::Dir;
use std::net::SocketAddr;

/// A handshake ends within this many bytes of each direction.
const MAX_HANDSHAKE: usize = 1 << 16;

/// A ClientHello ends within this many bytes.
const MAX_HELLO: usize = 1 << 12;

/// Browsers and HTTP libraries offer this in ALPN, and Kafka's clients do not.
const HTTP: &[u8] = b"\x08http/1.1";

/// The beginning of a TLS connection.
pub struct Handshake {
    /// `None` if an alert is of no interest, or was already returned.
    peers: Option<Peers>,
    c2s: Stream,
    s2c: Stream,
}

#[derive(Default)]
struct Stream {
    seen: usize,
    /// The latest bytes, because a record may span packets.
    latest: u64,
}

impl Handshake {
    /// Begins with the first TLS record, which goes along `path`. `opener` is the client, if that is known.
    pub fn new(path: Path, opener: Option<SocketAddr>, record: &[u8]) -> Self {
        // A server that answers a plaintext request with an alert is another kind of failure.
        let is_from_client = match record {
            [0x16, _, _, _, _, 1, ..] => Some(true),
            [0x16, _, _, _, _, 2, ..] => Some(false),
            [0x16, ..] => opener.map(|opener| opener == path.from),
            _ => None,
        };
        let path = is_from_client.map(|is_from_client| if is_from_client { path } else { path.reversed() });
        let peers = path.map(|path| Peers { client: path.from, broker: path.to });
        Handshake { peers, c2s: Stream::default(), s2c: Stream::default() }
    }

    /// Takes the next bytes of one end. Returns the first fatal alert when it is complete.
    pub fn add(&mut self, from: SocketAddr, bytes: &[u8]) -> Option<(Peers, Alert)> {
        let (dir, stream) =
            if from == self.peers?.client { (Dir::C2s, &mut self.c2s) } else { (Dir::S2c, &mut self.s2c) };
        if dir == Dir::C2s && stream.seen < MAX_HELLO && bytes.windows(HTTP.len()).any(|bytes| bytes == HTTP) {
            self.peers = None;
        }
        let code = stream.add(bytes)?;
        Some((self.peers.take()?, Alert { dir, code }))
    }
}

impl Stream {
    /// An alert's record has six nearly constant bytes, so it is recognized even if packets before it are lost.
    fn add(&mut self, bytes: &[u8]) -> Option<u8> {
        let room = MAX_HANDSHAKE.saturating_sub(self.seen);
        self.seen = self.seen.saturating_add(bytes.len());
        bytes.iter().take(room).find_map(|&byte| {
            self.latest = (self.latest << 8) | u64::from(byte);
            // The type, the version, a length of 2, and the level "fatal". An encrypted alert is longer.
            matches!(self.latest.to_be_bytes(), [_, 0x15, 3, 0..=4, 0, 2, 2, _]).then_some(byte)
        })
    }
}
