//! Generates what the client and the broker of one connection send, and how the connection ends.

use super::exchange::Exchange;
use super::setup::Setup;
use crate::Input;
use kafka_view::in_flight::CorrelationError;
use kafka_view::relay::{Peer, RelayError};

/// No request has this correlation ID.
const STRAY_ID: i32 = -1;

const CLIENT_HELLO: &[u8] = b"\x16\x03\x03\x01\x00";

pub struct Connection {
    pub exchanges: Vec<Exchange>,
    pub ending: Ending,
    /// Chooses the turns, the chunks and the partial writes.
    pub seed: u64,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Ending {
    /// The client closes after its last request, and the broker after its last response.
    Orderly,
    /// The user gives up after this many turns.
    Abandoned { turns: usize },
    /// The client sends only this many bytes of its last request.
    TruncatedRequest { len: usize },
    /// The broker sends only this many bytes of its last response.
    TruncatedResponse { len: usize },
    /// The client starts a TLS handshake after its last request.
    Tls,
    /// The broker answers a request that was never sent, before it closes.
    StrayResponse,
}

impl Connection {
    pub fn new(input: &mut Input<'_>, setup: &Setup) -> Self {
        let [count, ending, point, seed] = input.chunk();
        let count = 1 + i32::from(count.wrapping_add(3) % 8);
        let id_count = [count, 1, 2][usize::from(seed % 3)];
        let exchanges: Vec<_> = (0..count).map(|index| Exchange::new(input, index, id_count, setup)).collect();
        let last = exchanges.last().unwrap();
        let part_of = |frame: &[u8]| 1 + (frame.len() - 1) * usize::from(point) / 256;
        let ending = match (ending % 8, &last.response) {
            (1 | 2, _) => Ending::Abandoned { turns: 1 + usize::from(point) },
            (3, _) => Ending::TruncatedRequest { len: part_of(&last.request.frame) },
            (4, Some(response)) => Ending::TruncatedResponse { len: part_of(&response.frame) },
            (5, _) => Ending::Tls,
            (6 | 7, _) => Ending::StrayResponse,
            _ => Ending::Orderly,
        };
        // Many choices are 0, and would all get the same turns.
        let seed = u64::from(seed) + 256 * input.0.len() as u64;
        Connection { exchanges, ending, seed }
    }

    /// All bytes that the client sends.
    pub fn client_bytes(&self) -> Vec<u8> {
        let mut frames: Vec<_> = self.exchanges.iter().map(|exchange| &exchange.request.frame[..]).collect();
        match self.ending {
            Ending::TruncatedRequest { len } => {
                let last = frames.last_mut().unwrap();
                *last = &last[..len];
            }
            Ending::Tls => frames.push(CLIENT_HELLO),
            _ => {}
        }
        frames.concat()
    }

    /// The bytes that the broker sends once it has the request with this index.
    pub fn answer(&self, index: usize) -> &[u8] {
        let Some(response) = &self.exchanges[index].response else { return &[] };
        match self.ending {
            Ending::TruncatedResponse { len } if index + 1 == self.exchanges.len() => &response.frame[..len],
            _ => &response.frame,
        }
    }

    /// The bytes that the broker sends once the client has closed its connection.
    pub fn last_broker_bytes(&self) -> Vec<u8> {
        match self.ending {
            Ending::StrayResponse => [4, STRAY_ID].map(i32::to_be_bytes).concat(),
            _ => Vec::new(),
        }
    }

    /// The exchanges that have a response, in the order of the responses.
    pub fn answered(&self) -> impl Iterator<Item = &Exchange> {
        self.exchanges.iter().filter(|exchange| exchange.response.is_some())
    }

    /// The error that the ending has to cause.
    pub fn expected_error(&self) -> Option<RelayError> {
        match self.ending {
            Ending::Orderly | Ending::Abandoned { .. } => None,
            Ending::TruncatedRequest { .. } => Some(RelayError::Truncated(Peer::Client)),
            Ending::TruncatedResponse { .. } => Some(RelayError::Truncated(Peer::Broker)),
            Ending::Tls => Some(RelayError::TlsClient),
            Ending::StrayResponse if self.exchanges.iter().any(Exchange::is_one_way) => None,
            Ending::StrayResponse => {
                Some(RelayError::Correlation(Peer::Broker, CorrelationError::UnknownCorrelationId(STRAY_ID)))
            }
        }
    }
}
