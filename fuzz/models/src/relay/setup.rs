//! The sizes of a relay's buffers, and the addresses that it advertises.

use crate::Input;
use kafka_view::relay::Memory;
use kafka_view::rewrite::Address;

const LONGEST_HOST: &str = match str::from_utf8(&[b'g'; 253]) {
    Ok(host) => host,
    Err(_) => unreachable!(),
};

pub struct Setup {
    pub requests: usize,
    pub responses: usize,
    pub observer: usize,
    /// `None` if requests are not observed.
    pub request_observer: Option<usize>,
    pub host: &'static str,
}

impl Setup {
    pub fn new<const REQUESTS: usize, const RESPONSES: usize, const OBSERVER: usize, const IN_FLIGHT: usize>(
        _: &Memory<REQUESTS, RESPONSES, OBSERVER, IN_FLIGHT>,
        input: &mut Input<'_>,
    ) -> Self {
        let request_observer = [Some(512), Some(128), Some(40), Some(30_000), None][usize::from(input.byte() % 5)];
        let host = match input.byte() {
            len @ 0..224 => &"gateway-1.with-a-long-name.example.org"[..=usize::from(len % 32)],
            224.. => LONGEST_HOST,
        };
        Setup { requests: REQUESTS, responses: RESPONSES, observer: OBSERVER, request_observer, host }
    }

    /// Some brokers are not served.
    pub fn advertise(&self, address: Address<'_>) -> Option<(&'static str, u16)> {
        let broker_id = address.broker_id.unwrap_or(0) as u16;
        (broker_id % 8 != 7).then_some((self.host, address.port ^ broker_id))
    }
}
