//! The date for the readings, from the wall clock or from SNTP.
//!
//! SNTP is unauthenticated, so its date reaches neither TLS nor the client.

use crate::Settings;
use core::net::SocketAddr;
use embassy_net::udp::{PacketMetadata, UdpSocket};
use embassy_net::{Stack, dns::DnsQueryType};
use embassy_time::{Duration, Instant, with_timeout};
use kafka_view_client::adapters::{Clock, EmbassyClock};
use log::{info, warn};
use sntpc::{NtpContext, NtpTimestampGenerator};
use sntpc_net_embassy::UdpSocketWrapper;

const NTP_PORT: u16 = 123;
const NTP_PACKET_LEN: usize = 48;
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(2);

/// A crystal that is off by 50 ppm drifts by 0.2 s in this time.
const REFRESH_INTERVAL: Duration = Duration::from_secs(3600);

/// The clock that dates the readings.
pub struct ReadingClock<'a> {
    stack: Stack<'a>,
    clock: EmbassyClock,
    server: Option<&'a str>,
    next_request: Instant,
}

impl<'a> ReadingClock<'a> {
    pub fn new(stack: Stack<'a>, settings: &Settings<'a>) -> Self {
        let server = settings.sntp_server.filter(|_| settings.wall_clock.is_none());
        ReadingClock { stack, clock: settings.clock(), server, next_request: Instant::MIN }
    }

    /// The milliseconds since 1970, once they are known.
    pub fn unix_ms(&mut self) -> Option<i64> {
        self.clock.now().unix_ms
    }

    /// Asks the SNTP server once, if it is time to. After a failure, the clock keeps running as it was.
    pub async fn synchronize_if_due(&mut self, lookup_timeout: Duration) {
        let Some(host) = self.server.filter(|_| Instant::now() >= self.next_request) else { return };
        let lookup = with_timeout(lookup_timeout, self.stack.dns_query(host, DnsQueryType::A)).await;
        let Some(address) = lookup.ok().and_then(|addresses| addresses.ok()?.first().copied()) else {
            return warn!("no time from SNTP: {host} cannot be resolved");
        };
        let server = SocketAddr::new(address.into(), NTP_PORT);
        match with_timeout(RESPONSE_TIMEOUT, request_unix_ms(self.stack, server)).await {
            Ok(Ok(unix_ms)) => {
                self.clock = EmbassyClock::with_date(unix_ms);
                self.next_request = Instant::now() + REFRESH_INTERVAL;
                info!("the time from SNTP is {unix_ms}");
            }
            Ok(Err(sntpc::Error::KissOfDeath(_))) => {
                self.next_request = Instant::now() + REFRESH_INTERVAL;
                warn!("no time from SNTP: the server refuses, so the next request is in an hour");
            }
            Ok(Err(error)) => warn!("no time from SNTP: {error:?}"),
            Err(_) => warn!("no time from SNTP: the server does not answer"),
        }
    }
}

async fn request_unix_ms(stack: Stack<'_>, server: SocketAddr) -> sntpc::Result<i64> {
    let mut received_metadata = [PacketMetadata::EMPTY];
    let mut received = [0; NTP_PACKET_LEN];
    let mut sent_metadata = [PacketMetadata::EMPTY];
    let mut sent = [0; NTP_PACKET_LEN];
    let mut socket = UdpSocket::new(stack, &mut received_metadata, &mut received, &mut sent_metadata, &mut sent);
    socket.bind(0).map_err(|_| sntpc::Error::Network)?;
    let time = sntpc::get_time(server, &UdpSocketWrapper::new(socket), NtpContext::new(Uptime(Instant::MIN))).await?;
    let sent_ms = time.seconds * 1000 + u64::from(sntpc::fraction_to_milliseconds(time.seconds_fraction));
    let transit_ms = time.roundtrip / 2 / 1000;
    i64::try_from(sent_ms + transit_ms).map_err(|_| sntpc::Error::InvalidTimestamp)
}

/// The clock by which sntpc measures the round trip. It reads as 1970, so sntpc places the server's date between 1970 and 2106.
#[derive(Clone, Copy)]
struct Uptime(Instant);

impl NtpTimestampGenerator for Uptime {
    fn init(&mut self) {
        self.0 = Instant::now();
    }

    fn timestamp_sec(&self) -> u64 {
        self.0.as_secs()
    }

    fn timestamp_subsec_micros(&self) -> u32 {
        (self.0.as_micros() % 1_000_000) as u32
    }
}
