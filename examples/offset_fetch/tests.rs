//! Runs the example on scripted connections, without a broker or a clock.

use super::*;
use kafka_view::messages::api_versions::{ApiVersion, ApiVersionsResponse};
use kafka_view::messages::find_coordinator::{Coordinator, FindCoordinatorResponse};
use kafka_view::messages::header::RequestHeaderView;
use kafka_view::messages::offset_fetch::{OffsetFetchRequestView, OffsetFetchResponsePartitions as Partition};
use kafka_view::{Decode, ErrorCode, Uuid, frame};
use std::collections::VecDeque;
use test_support::signals::Interrupting;

const MAX_RETRIES: usize = 3;

/// What a broker does on one connection. Unless it refuses the connection, it first answers ApiVersions.
#[derive(Clone, Copy)]
enum Script<'a> {
    Refuse,
    StaySilent,
    SendAndClose(&'a [u8]),
    NameCoordinator(&'a str),
    SendOffsets(&'a str, &'a [Partition<'a>]),
    Fail(ErrorCode),
}
use Script::*;

struct Socket<'a> {
    script: Script<'a>,
    max_version: i16,
    unread: VecDeque<u8>,
}

impl Socket<'_> {
    fn respond(&self, request: &[u8]) -> Vec<u8> {
        let (header, body) = RequestHeaderView::split(&request[frame::PREFIX..]).unwrap();
        let version = header.request_api_version;
        assert!(version <= self.max_version);
        let mut out = Vec::new();
        match (header.request_api_key, self.script) {
            (ApiKey::API_VERSIONS, _) => {
                let apis = [ApiKey::FIND_COORDINATOR, ApiKey::OFFSET_FETCH].map(|api_key| ApiVersion {
                    api_key,
                    max_version: self.max_version,
                    ..Default::default()
                });
                let response = ApiVersionsResponse { api_keys: (&apis).into(), ..Default::default() };
                frame::append_response(&response, version, header.correlation_id, &mut out).unwrap();
            }
            (_, StaySilent) => {}
            (_, SendAndClose(bytes)) => out.extend(bytes),
            (ApiKey::FIND_COORDINATOR, script) => {
                let (error_code, host) = match script {
                    NameCoordinator(host) => (ErrorCode::NONE, host.into()),
                    Fail(code) => (code, "".into()),
                    _ => panic!("unexpected FindCoordinator"),
                };
                let coordinators = [Coordinator { error_code, host, port: 9092, ..Default::default() }];
                let response = match version {
                    ..=3 => FindCoordinatorResponse { error_code, host, port: 9092, ..Default::default() },
                    _ => FindCoordinatorResponse { coordinators: (&coordinators).into(), ..Default::default() },
                };
                frame::append_response(&response, version, header.correlation_id, &mut out).unwrap();
            }
            (_, script) => {
                let request = OffsetFetchRequestView::decode(body, version).unwrap();
                assert!(!request.require_stable);
                let response = request.answer(|group, topics| {
                    assert!(group.group_id == "billing" && group.topics().is_none());
                    match script {
                        SendOffsets(topic, partitions) => topics.push(topic, Uuid([1; 16]), partitions.iter().copied()),
                        Fail(code) => return Err(code),
                        _ => panic!("unexpected OffsetFetch"),
                    }
                    Ok(())
                });
                frame::append_response(&response, version, header.correlation_id, &mut out).unwrap();
            }
        }
        out
    }
}

impl Write for Socket<'_> {
    fn write(&mut self, request: &[u8]) -> io::Result<usize> {
        self.unread = self.respond(request).into();
        Ok(request.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl Read for Socket<'_> {
    fn read(&mut self, buf: &mut [u8]) -> io::Result<usize> {
        match self.script {
            StaySilent if self.unread.is_empty() => Err(io::ErrorKind::WouldBlock.into()),
            _ => self.unread.read(&mut buf[..3]),
        }
    }
}

/// Returns the output, followed by any error. The example must open exactly these connections, to these hosts.
fn output_up_to(max_version: i16, connections: &[(&str, Script<'_>)]) -> String {
    let mut connections = connections.iter();
    let open_socket = |address: &str| {
        let &(host, script) = connections.next().expect("the script has another connection");
        assert_eq!(address, format!("{host}:9092"));
        match script {
            Refuse => Err(io::ErrorKind::ConnectionRefused.into()),
            _ => Ok(Socket { script, max_version, unread: VecDeque::new() }),
        }
    };
    let mut retries = 0..MAX_RETRIES;
    let mut out = Vec::new();
    if let Err(error) = run("a:9092", "billing", open_socket, || retries.next().is_some(), &mut out) {
        write!(out, "error: {error}").unwrap();
    }
    assert_eq!(connections.len(), 0, "unused connections");
    String::from_utf8(out).unwrap()
}

fn output(connections: &[(&str, Script<'_>)]) -> String {
    output_up_to(10, connections)
}

fn output_with_coordinator(script: Script<'_>) -> String {
    output(&[("a", NameCoordinator("b")), ("b", script)])
}

#[test]
fn prints_topic_names_with_old_and_new_brokers() {
    let partitions = [Partition::new(0, Some(42)), Partition::new(1, None)];
    let connections = [("a", NameCoordinator("b")), ("b", SendOffsets("orders", &partitions))];
    for max_version in 2..=11 {
        assert_eq!(output_up_to(max_version, &connections), "orders-0: offset 42\norders-1: no offset\n");
    }
}

#[test]
fn says_that_a_group_has_no_offsets() {
    let expected = "the group has no committed offsets for topics that you are authorized to describe \
                    (an unknown group and a share group look the same)\n";
    assert_eq!(output_with_coordinator(SendOffsets("orders", &[])), expected);
}

#[test]
fn escapes_a_topic_name() {
    assert_eq!(output_with_coordinator(SendOffsets("\x1b", &[Partition::new(0, Some(1))])), "\\x1b-0: offset 1\n");
}

#[test]
fn waits_for_a_coordinator_that_starts_or_moves() {
    let partitions = [Partition::new(0, Some(42))];
    let loading = Fail(ErrorCode::COORDINATOR_LOAD_IN_PROGRESS);
    for script in [loading, Fail(ErrorCode::NOT_COORDINATOR), Refuse, StaySilent, SendAndClose(&[0, 0, 0, 9, 0])] {
        let connections = [
            ("a", Fail(ErrorCode::COORDINATOR_NOT_AVAILABLE)),
            ("a", NameCoordinator("b")),
            ("b", script),
            ("a", NameCoordinator("c")),
            ("c", SendOffsets("orders", &partitions)),
        ];
        assert_eq!(output(&connections), "orders-0: offset 42\n");
    }
}

#[test]
fn stops_waiting_with_the_last_error() {
    let unavailable = [("a", Fail(ErrorCode::COORDINATOR_NOT_AVAILABLE)); MAX_RETRIES + 1];
    assert_eq!(output(&unavailable), "error: a:9092: FindCoordinator failed with COORDINATOR_NOT_AVAILABLE");
    let unreachable = [("a", NameCoordinator("b")), ("b", Refuse)].repeat(MAX_RETRIES + 1);
    assert_eq!(output(&unreachable), "error: coordinator b:9092: cannot connect: connection refused");
}

#[test]
fn shows_the_form_of_an_address() {
    for address in ["", "localhost", "9092", "localhost:", "localhost:port", "localhost:65536"] {
        let error = run(address, "billing", open_socket, || false, &mut io::sink()).unwrap_err();
        assert!(error.starts_with(address) && error.ends_with(": expected HOST:PORT"), "{error}");
    }
}

#[test]
fn names_an_unreachable_or_silent_broker() {
    assert_eq!(output(&[("a", Refuse)]), "error: a:9092: cannot connect: connection refused");
    assert_eq!(output(&[("a", StaySilent)]), "error: a:9092: timed out waiting for a response");
}

#[test]
fn resumes_after_signals_but_not_after_a_timeout() {
    for (script, expected) in [(NameCoordinator("b"), "b:9092"), (StaySilent, "timed out waiting for a response")] {
        let socket = Interrupting::new(Socket { script, max_version: 10, unread: VecDeque::new() });
        let broker = Connection::new(FromStd::new(socket), "test");
        let result = find_coordinator(broker, "billing", &mut Window::new(&mut [0; 100]));
        assert_eq!(result.unwrap_or_else(|failure| failure.to_string()), expected);
    }
}

#[test]
fn hints_at_tls_and_sasl() {
    let tls_alert = [0x15, 3, 3, 0, 2, 2, 0x50];
    assert!(output(&[("a", SendAndClose(&tls_alert))]).contains("TLS or SASL"));
    assert!(output(&[("a", SendAndClose(&[]))]).contains("TLS or SASL"));
}

#[test]
fn names_a_failed_group() {
    let output = output_with_coordinator(Fail(ErrorCode::GROUP_AUTHORIZATION_FAILED));
    assert_eq!(output, "error: coordinator b:9092: OffsetFetch failed with GROUP_AUTHORIZATION_FAILED");
}

#[test]
fn prints_the_offsets_after_a_failed_partition() {
    let partitions = [Partition::failed(0, ErrorCode::UNKNOWN_TOPIC_OR_PARTITION), Partition::new(1, Some(7))];
    let expected = [
        "orders-0: failed with UNKNOWN_TOPIC_OR_PARTITION",
        "orders-1: offset 7",
        "error: coordinator b:9092: 1 of the group's partitions failed",
    ];
    assert_eq!(output_with_coordinator(SendOffsets("orders", &partitions)), expected.join("\n"));
}

#[test]
fn names_a_fault_in_the_response() {
    let cases: [(&[u8], &str); 3] = [
        (&[0, 0, 0, 11, 0, 0, 0, 77, 0, 0, 0, 0, 0, 1, 0], "the response has correlation ID 77 instead of 2"),
        (&2_000_000_i32.to_be_bytes(), "the response needs a buffer of 2000004 bytes"),
        (&[0, 0, 0, 5, 0, 0, 0, 2, 0], "cannot decode the response"),
    ];
    for (response, cause) in cases {
        let output = output_with_coordinator(SendAndClose(response));
        assert!(output.starts_with(&format!("error: coordinator b:9092: {cause}")), "{output}");
    }
}
