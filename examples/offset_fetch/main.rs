//! Asks a broker for a consumer group's committed offsets, and prints them.
//!
//! ```console
//! $ cargo run -p kafka-view --example offset_fetch localhost:9092 billing
//! ```
//!
//! Any broker's plaintext listener will do. Firmware can copy `connection.rs`, which sends and receives.

mod connection;
mod failure;
#[cfg(test)]
mod tests;

use connection::Connection;
use embedded_io_adapters::std::FromStd;
use failure::Failure;
use kafka_view::messages::api_versions::ApiVersionsRequest;
use kafka_view::messages::find_coordinator::{CoordinatorType, FindCoordinatorRequest};
use kafka_view::messages::offset_fetch::{OffsetFetchRequest, OffsetFetchRequestGroup, OffsetFetchResponseView};
use kafka_view::{ApiKey, Window};
use std::io::{self, Read, Write};
use std::net::{TcpStream, ToSocketAddrs};
use std::process::ExitCode;
use std::sync::Once;
use std::time::{Duration, Instant};

/// Enough for about 50,000 partitions.
const BUFFER_LEN: usize = 1 << 20;
const SOCKET_TIMEOUT: Duration = Duration::from_secs(10);
const COORDINATOR_TIMEOUT: Duration = Duration::from_secs(30);
const RETRY_BACKOFF: Duration = Duration::from_millis(500);
/// Later versions of OffsetFetch identify topics only by their IDs.
const LAST_VERSION_WITH_NAMES: i16 = 9;

type Broker<S> = Connection<FromStd<S>>;

fn main() -> ExitCode {
    let args: Vec<_> = std::env::args().skip(1).collect();
    let [address, group] = &args[..] else {
        eprintln!("usage: offset_fetch HOST:PORT GROUP");
        return ExitCode::FAILURE;
    };
    let deadline = Instant::now() + COORDINATOR_TIMEOUT;
    let notice = Once::new();
    let wait_to_retry = || {
        notice.call_once(|| eprintln!("waiting up to {COORDINATOR_TIMEOUT:?} for the group's coordinator"));
        std::thread::sleep(RETRY_BACKOFF);
        Instant::now() < deadline
    };
    if let Err(error) = run(address, group, open_socket, wait_to_retry, &mut io::stdout()) {
        eprintln!("offset_fetch: {error}");
        return ExitCode::FAILURE;
    }
    ExitCode::SUCCESS
}

/// Tries until the coordinator answers, or `wait_to_retry` returns `false`.
fn run<S: Read + Write>(
    address: &str,
    group: &str,
    mut open_socket: impl FnMut(&str) -> io::Result<S>,
    mut wait_to_retry: impl FnMut() -> bool,
    out: &mut impl Write,
) -> Result<(), String> {
    let mut memory = vec![0; BUFFER_LEN];
    let window = &mut Window::new(&mut memory);
    let mut connect = |address: &str| match open_socket(address) {
        Ok(socket) => Ok(Connection::new(FromStd::new(socket), "offset_fetch")),
        Err(error) => Err(Failure::Connect(error)),
    };
    loop {
        let coordinator = match connect(address).and_then(|broker| find_coordinator(broker, group, window)) {
            Ok(coordinator) => coordinator,
            Err(failure) if failure.is_retriable() && wait_to_retry() => continue,
            Err(failure) => return Err(format!("{address}: {failure}")),
        };
        let response = connect(&coordinator).and_then(|broker| fetch_offsets(broker, group, window));
        match response.and_then(|response| print_offsets(response, out)) {
            Ok(()) => return Ok(()),
            Err(failure @ Failure::Print(_)) => return Err(failure.to_string()),
            // After a coordinator has crashed, the cluster keeps naming it for several seconds.
            Err(failure) if (failure.is_retriable() || failure.is_unreachable()) && wait_to_retry() => {}
            Err(failure) => return Err(format!("coordinator {}: {failure}", coordinator.escape_debug())),
        }
    }
}

/// Returns the address of the group's coordinator.
fn find_coordinator(
    mut broker: Broker<impl Read + Write>,
    group: &str,
    window: &mut Window<'_>,
) -> Result<String, Failure> {
    let version = negotiate_version(&mut broker, ApiKey::FIND_COORDINATOR, window)?;
    let key = group.into();
    let request = FindCoordinatorRequest::single_key(CoordinatorType::GROUP, &key, version);
    match broker.exchange(&request, version, window)?.coordinator() {
        Ok(node) => Ok(format!("{}:{}", node.host, node.port)),
        Err(error) => Err(Failure::Broker(ApiKey::FIND_COORDINATOR, error.code)),
    }
}

fn fetch_offsets<'w>(
    mut coordinator: Broker<impl Read + Write>,
    group: &str,
    window: &'w mut Window<'_>,
) -> Result<OffsetFetchResponseView<'w>, Failure> {
    let version = negotiate_version(&mut coordinator, ApiKey::OFFSET_FETCH, window)?.min(LAST_VERSION_WITH_NAMES);
    let groups = [OffsetFetchRequestGroup::all_topics(group)];
    let mut request = match version {
        ..=7 => OffsetFetchRequest::single_group(group, None, version),
        _ => OffsetFetchRequest::new(&groups),
    };
    // Ask for the last committed offsets, even if an open transaction has newer ones.
    request.require_stable = false;
    Ok(coordinator.exchange(&request, version, window)?)
}

/// Returns the highest version of an API that both the broker and the library support.
fn negotiate_version(
    broker: &mut Broker<impl Read + Write>,
    api: ApiKey,
    window: &mut Window<'_>,
) -> Result<i16, Failure> {
    // Every broker understands version 0 of ApiVersions.
    let response = broker.exchange(&ApiVersionsRequest::default(), 0, window)?;
    if !response.error_code.is_ok() {
        return Err(Failure::Broker(ApiKey::API_VERSIONS, response.error_code));
    }
    response.common_version(api).ok_or(Failure::Unsupported(api))
}

fn print_offsets(response: OffsetFetchResponseView<'_>, out: &mut impl Write) -> Result<(), Failure> {
    if response.committed_offsets().next().is_none() {
        let notice = "the group has no committed offsets for topics that you are authorized to describe \
                      (an unknown group and a share group look the same)";
        return writeln!(out, "{notice}").map_err(Failure::Print);
    }
    let mut failed_count = 0;
    for committed in response.committed_offsets() {
        // The request has only one group, so no offsets follow this error.
        let committed = committed.map_err(|error| Failure::Broker(ApiKey::OFFSET_FETCH, error.code))?;
        let topic = committed.topic_name.unwrap_or_default().as_bytes().escape_ascii();
        let partition = committed.partition_index;
        let printed = match committed.offset {
            Ok(Some(offset)) => writeln!(out, "{topic}-{partition}: offset {offset}"),
            Ok(None) => writeln!(out, "{topic}-{partition}: no offset"),
            Err(error) => {
                failed_count += 1;
                writeln!(out, "{topic}-{partition}: failed with {}", error.code)
            }
        };
        printed.map_err(Failure::Print)?;
    }
    if failed_count == 0 { Ok(()) } else { Err(Failure::Partitions { count: failed_count }) }
}

/// Connects to the first of the host's IP addresses that answers.
fn open_socket(address: &str) -> io::Result<TcpStream> {
    let mut connected = Err(io::Error::other("the host has no IP address"));
    for address in address.to_socket_addrs()? {
        connected = connected.or_else(|_| TcpStream::connect_timeout(&address, SOCKET_TIMEOUT));
    }
    let socket = connected?;
    socket.set_read_timeout(Some(SOCKET_TIMEOUT))?;
    socket.set_write_timeout(Some(SOCKET_TIMEOUT))?;
    Ok(socket)
}
