//! Packets on their way between two hosts.

use smoltcp::phy::{self, ChecksumCapabilities, Device, DeviceCapabilities, Medium};
use smoltcp::time::{Duration, Instant};
use std::collections::VecDeque;

const BITS_PER_MICROSECOND: u64 = 100;

/// One direction of a link of 100 Mbit/s.
pub struct Link {
    delay: Duration,
    busy_until: Instant,
    /// Each packet with the time of its arrival.
    packets: VecDeque<(Instant, Vec<u8>)>,
    pub loss: Option<Loss>,
}

impl Link {
    pub fn new(round_trip: Duration) -> Self {
        Link { delay: round_trip / 2, busy_until: Instant::ZERO, packets: VecDeque::new(), loss: None }
    }

    pub fn send(&mut self, now: Instant, packet: Vec<u8>) {
        let transmission = Duration::from_micros(8 * packet.len() as u64 / BITS_PER_MICROSECOND);
        self.busy_until = self.busy_until.max(now) + transmission;
        if self.loss.as_mut().is_some_and(Loss::drops_next) {
            return;
        }
        self.packets.push_back((self.busy_until + self.delay, packet));
    }

    pub fn next_arrival(&self) -> Option<Instant> {
        self.packets.front().map(|(arrival, _)| *arrival)
    }

    pub fn deliver(&mut self, now: Instant, nic: &mut Nic) {
        let count = self.packets.partition_point(|(arrival, _)| *arrival <= now);
        nic.received.extend(self.packets.drain(..count).map(|(_, packet)| packet));
    }
}

/// Drops 1 % of the packets at random.
pub struct Loss {
    pub seed: u64,
}

impl Loss {
    fn drops_next(&mut self) -> bool {
        // Knuth's linear congruential generator, whose high bits are the most random.
        self.seed = self.seed.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (self.seed >> 32).is_multiple_of(100)
    }
}

/// A network controller.
pub struct Nic {
    mtu: usize,
    pub max_burst_size: Option<usize>,
    received: VecDeque<Vec<u8>>,
    pub sent: Vec<Vec<u8>>,
}

impl Nic {
    pub fn new(mtu: usize) -> Self {
        Nic { mtu, max_burst_size: None, received: VecDeque::new(), sent: Vec::new() }
    }
}

pub struct Received(Vec<u8>);
pub struct Sending<'a>(&'a mut Vec<Vec<u8>>);

impl Device for Nic {
    type RxToken<'a> = Received;
    type TxToken<'a> = Sending<'a>;

    fn receive(&mut self, _: Instant) -> Option<(Received, Sending<'_>)> {
        let packet = self.received.pop_front()?;
        Some((Received(packet), Sending(&mut self.sent)))
    }

    fn transmit(&mut self, _: Instant) -> Option<Sending<'_>> {
        Some(Sending(&mut self.sent))
    }

    fn capabilities(&self) -> DeviceCapabilities {
        let mut capabilities = DeviceCapabilities::default();
        capabilities.medium = Medium::Ip;
        capabilities.max_transmission_unit = self.mtu;
        capabilities.max_burst_size = self.max_burst_size;
        capabilities.checksum = ChecksumCapabilities::ignored();
        capabilities
    }
}

impl phy::RxToken for Received {
    fn consume<R, F: FnOnce(&[u8]) -> R>(self, read: F) -> R {
        read(&self.0)
    }
}

impl phy::TxToken for Sending<'_> {
    fn consume<R, F: FnOnce(&mut [u8]) -> R>(self, len: usize, write: F) -> R {
        let mut packet = vec![0; len];
        let result = write(&mut packet);
        self.0.push(packet);
        result
    }
}
