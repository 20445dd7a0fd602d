//! A narrow link behind a modem or tunnel, which accepts any number of bytes at once and sends them slowly.

use std::collections::VecDeque;
use std::io::Read;

const SEGMENT_LEN: usize = 1400;

/// The link that all connections of the client share. They take turns by segment.
#[derive(Clone, Copy, Debug)]
pub struct Bottleneck {
    /// In each direction.
    pub bytes_per_second: u64,
    pub round_trip_ms: u64,
    /// All connections are reset at each multiple of this time.
    pub breaks_each_ms: Option<u64>,
    /// Whether the bytes that the client has written still go out after it has closed their connection.
    pub sends_after_close: bool,
}

impl Bottleneck {
    /// 64 kbit/s, with a round trip of 600 ms.
    pub const SATELLITE: Self = Self::new(8000, 600);
    /// 512 kbit/s, and a break every 10 s.
    pub const FLAKY: Self = Bottleneck { breaks_each_ms: Some(10_000), ..Self::new(64_000, 0) };
    /// 128 kbit/s.
    pub const TUNNEL: Self = Self::new(16_000, 40);
    /// 100 Mbit/s.
    pub const FAST: Self = Self::new(12_500_000, 20);

    pub const fn new(bytes_per_second: u64, round_trip_ms: u64) -> Self {
        Bottleneck { bytes_per_second, round_trip_ms, breaks_each_ms: None, sends_after_close: false }
    }

    /// The time that the link needs for `len` bytes.
    pub fn transfer_ms(&self, len: usize) -> u64 {
        len as u64 * 1000 / self.bytes_per_second
    }

    /// The first break after a time.
    pub(crate) fn next_break(&self, after: u64) -> u64 {
        self.breaks_each_ms.map_or(u64::MAX, |period| (after / period + 1) * period)
    }
}

/// One direction of a connection.
#[derive(Default)]
pub(crate) struct Pipe {
    waiting: VecDeque<u8>,
    /// The segments that have been sent, with the time of their arrival.
    in_transit: VecDeque<(u64, Vec<u8>)>,
}

impl Pipe {
    pub fn push(&mut self, bytes: &[u8]) {
        self.waiting.extend(bytes);
    }

    pub fn len(&self) -> usize {
        self.waiting.len() + self.in_transit.iter().map(|(_, segment)| segment.len()).sum::<usize>()
    }

    pub fn is_empty(&self) -> bool {
        self.waiting.is_empty() && self.in_transit.is_empty()
    }

    pub fn clear(&mut self) {
        self.waiting.clear();
        self.in_transit.clear();
    }

    pub fn pop_arrived(&mut self, now: u64) -> Option<Vec<u8>> {
        if self.next_arrival() > now {
            return None;
        }
        self.in_transit.pop_front().map(|(_, segment)| segment)
    }

    pub fn next_arrival(&self) -> u64 {
        self.in_transit.front().map_or(u64::MAX, |(arrival, _)| *arrival)
    }
}

/// One direction of the link.
#[derive(Default)]
pub struct Transmitter {
    /// All bytes that it has sent.
    pub carried: usize,
    /// When it has finished its latest segment, in microseconds.
    free_at_us: u64,
    turn: usize,
}

impl Transmitter {
    /// Sends the segments that start in this millisecond. Returns when it can send the next one that waits.
    pub(crate) fn transmit(&mut self, link: &Bottleneck, pipes: &mut [&mut Pipe], now: u64) -> u64 {
        self.free_at_us = self.free_at_us.max(now * 1000);
        while pipes.iter().any(|pipe| !pipe.waiting.is_empty()) {
            if self.free_at_us / 1000 > now {
                return self.free_at_us / 1000;
            }
            self.turn = (self.turn + 1) % pipes.len();
            let pipe = &mut pipes[self.turn];
            let len = pipe.waiting.len().min(SEGMENT_LEN);
            if len == 0 {
                continue;
            }
            self.carried += len;
            self.free_at_us += len as u64 * 1_000_000 / link.bytes_per_second;
            let arrival = self.free_at_us / 1000 + link.round_trip_ms / 2;
            let mut segment = vec![0; len];
            pipe.waiting.read_exact(&mut segment).unwrap();
            pipe.in_transit.push_back((arrival, segment));
        }
        u64::MAX
    }
}
