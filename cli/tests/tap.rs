//! `tap`: recorded and built conversations through the command, with a broker that the test plays.

use crate::common::cases::one_of;
use crate::common::{Output, Temporary, captures, file, kafka_view, lines, project};
use crate::pcap::secrets::{assert_masked, authenticate, raw_tokens};
use kafka_view::messages::api_versions::{ApiVersion, ApiVersionsRequest, ApiVersionsResponse};
use kafka_view::messages::fetch::{FetchRequest, FetchResponse, FetchableTopicResponse, NodeEndpoint, PartitionData};
use kafka_view::messages::find_coordinator::{Coordinator, FindCoordinatorRequest, FindCoordinatorResponse};
use kafka_view::messages::heartbeat::{HeartbeatRequest, HeartbeatResponse};
use kafka_view::messages::metadata::{MetadataRequest, MetadataResponse, MetadataResponseBroker};
use kafka_view::messages::produce::{ProduceRequest, ProduceResponse};
use kafka_view::{ApiKey, Request, frame};
use kafka_view_cli::testing::Text;
use kafka_view_cli::testing::tap::{self, Connection, Dir, Entry, Peers, Room, Traffic, View};
use ratatui::Terminal;
use ratatui::backend::TestBackend;
use ratatui::crossterm::event::{KeyCode, KeyEvent};
use serde_json::Value;
use std::io::{BufRead, BufReader, Read, Write};
use std::net::{Shutdown, SocketAddr, TcpListener, TcpStream};
use std::process::{Child, Command, Stdio};
use std::thread::{self, JoinHandle};
use std::time::Duration;
use test_support::capture::Recording;
use test_support::ports::PortBlock;

/// A running tap.
struct Tap {
    child: Child,
    address: SocketAddr,
    stdout: JoinHandle<Vec<u8>>,
    stderr: JoinHandle<String>,
}

impl Tap {
    fn start(broker: &TcpListener, args: &[&str]) -> Self {
        let upstream = broker.local_addr().unwrap().to_string();
        let mut child = Command::new(env!("CARGO_BIN_EXE_kafka-view"))
            .args(["tap", "--upstream", &upstream, "--listen", "127.0.0.1:0"])
            .args(args)
            .env_remove("CLICOLOR_FORCE")
            .stdin(Stdio::null())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()
            .unwrap();
        // It first checks that the broker can be reached.
        broker.accept().unwrap();
        let mut stderr = BufReader::new(child.stderr.take().unwrap());
        let mut first = String::new();
        stderr.read_line(&mut first).unwrap();
        let address = first.strip_prefix("kafka-view: ").and_then(|line| line.split_once(" forwards to ")).unwrap();
        assert_eq!(address.1.trim_end(), upstream);
        let mut stdout = child.stdout.take().unwrap();
        Tap {
            child,
            address: address.0.parse().unwrap(),
            stdout: thread::spawn(move || {
                let mut bytes = Vec::new();
                stdout.read_to_end(&mut bytes).unwrap();
                bytes
            }),
            stderr: thread::spawn(move || {
                let mut text = String::new();
                stderr.read_to_string(&mut text).unwrap();
                text
            }),
        }
    }

    /// Connects a client, and returns both ends.
    fn connect(&self, broker: &TcpListener) -> [TcpStream; 2] {
        let ends = [TcpStream::connect(self.address).unwrap(), broker.accept().unwrap().0];
        ends.iter().for_each(|end| end.set_read_timeout(Some(Duration::from_secs(60))).unwrap());
        ends
    }

    /// Ends the command as the user does.
    fn end(mut self) -> Output {
        assert!(Command::new("kill").arg(self.child.id().to_string()).status().unwrap().success());
        let status = self.child.wait().unwrap().code().unwrap();
        Output { status, stdout: self.stdout.join().unwrap(), stderr: self.stderr.join().unwrap() }
    }
}

fn broker() -> TcpListener {
    TcpListener::bind("127.0.0.1:0").unwrap()
}

/// Writes bytes on one side, and returns what arrives on the other.
fn pass(mut from: &TcpStream, mut to: &TcpStream, bytes: &[u8]) -> Vec<u8> {
    from.write_all(bytes).unwrap();
    let mut arrived = vec![0; bytes.len()];
    to.read_exact(&mut arrived).unwrap();
    arrived
}

fn read_frame(mut from: &TcpStream) -> Vec<u8> {
    let mut length = [0; 4];
    from.read_exact(&mut length).unwrap();
    let mut content = vec![0; u32::from_be_bytes(length) as usize];
    from.read_exact(&mut content).unwrap();
    content
}

fn request(request: &impl Request, version: i16) -> Vec<u8> {
    let mut out = Vec::new();
    frame::append_request(request, version, 7, Some("me".into()), &mut out).unwrap();
    out
}

fn response(response: &impl kafka_view::Response, version: i16) -> Vec<u8> {
    let mut out = Vec::new();
    frame::append_response(response, version, 7, &mut out).unwrap();
    out
}

/// The messages of one direction, without what is known only about live connections.
fn of_dir(output: &Output, dir: &str) -> Vec<Value> {
    let mut rows = lines(output);
    rows.retain(|row| row["dir"] == dir);
    for row in &mut rows {
        for key in ["client", "broker", "latency_us", "topics", "t_us"] {
            row.as_object_mut().unwrap().shift_remove(key);
        }
    }
    rows
}

fn converse(c2s: &[u8], s2c: &[u8], more: &[&str]) -> Output {
    let files = [c2s, s2c].map(Temporary::new);
    kafka_view(&[&["conversation", "--json", files[0].path(), files[1].path()], more].concat(), b"")
}

/// The number of whole frames.
fn frames(mut bytes: &[u8]) -> usize {
    let mut count = 0;
    while let Ok((_, rest)) = frame::split(bytes, frame::FrameKind::Raw, usize::MAX) {
        (count, bytes) = (count + 1, rest);
    }
    count
}

/// Real clients and brokers, with SASL, too. The tap shows what `conversation` shows for the same bytes. The client gets
/// the same messages, except for the addresses.
#[test]
fn recorded_conversations() {
    let mut recordings = vec![("java-sasl", "001".to_owned())];
    for capture in crate::common::CAPTURES {
        recordings.extend(captures(capture).into_keys().map(|conn| (capture, conn)));
    }
    let mut replaced = 0;
    for (capture, conn) in recordings.into_iter().step_by(one_of(3)) {
        let recording = Recording::load(&project("tests/data/captures").join(capture), &conn);
        let listener = broker();
        let tap = Tap::start(&listener, &["--json"]);
        let [client, broker] = tap.connect(&listener);
        let (mut sent, mut received) = (0, Vec::new());
        for (dir, _, bytes) in recording.chunks() {
            if dir == 0 {
                assert_eq!(pass(&client, &broker, bytes), bytes);
                continue;
            }
            // The client gets each response before it sends the next request, as it did when this was recorded.
            (&broker).write_all(bytes).unwrap();
            let stream = &recording.streams[1];
            let before = frames(&stream[..sent]);
            sent += bytes.len();
            for _ in before..frames(&stream[..sent]) {
                let content = read_frame(&client);
                received.extend([&u32::try_from(content.len()).unwrap().to_be_bytes()[..], &content].concat());
            }
        }
        let output = tap.end();
        let [c2s, s2c] = &recording.streams;
        let timing = file(capture, &format!("{conn}.json"));
        let expected = converse(c2s, s2c, &["--timing", timing.to_str().unwrap()]);
        for dir in ["c2s", "s2c"] {
            assert_eq!(of_dir(&output, dir), of_dir(&expected, dir), "{capture} {conn}");
        }
        assert_eq!(output.status, 0, "{}", output.stderr);

        let mut messages = of_dir(&converse(c2s, &received, &[]), "s2c");
        let mut originals = of_dir(&converse(c2s, s2c, &[]), "s2c");
        for (message, original) in messages.iter_mut().zip(&mut originals) {
            replaced += usize::from(hide_addresses(message, original));
        }
        assert_eq!(messages, originals, "{capture} {conn}");
    }
    assert!(replaced > 10 / one_of(5), "only {replaced} messages have addresses");
}

/// Removes the addresses from a message and its original, and everything that depends on their size. Returns whether there
/// are any.
fn hide_addresses(message: &mut Value, original: &mut Value) -> bool {
    let mut has_any = false;
    if let (Value::Object(message), Value::Object(original)) = (&mut *message, &mut *original) {
        let both = [&message, &original].map(|of| (of.get("host").cloned(), of.get("port").cloned()));
        if let [(Some(host), Some(port)), (Some(old_host), Some(old_port))] = both
            && old_host != ""
        {
            assert_eq!(host, "127.0.0.1");
            assert_ne!(port, old_port);
            has_any = true;
        }
        for key in ["host", "port", "offset", "length"] {
            message.shift_remove(key);
            original.shift_remove(key);
        }
        for (key, value) in message {
            has_any |= original.get_mut(key).is_some_and(|original| hide_addresses(value, original));
        }
    } else if let (Value::Array(message), Value::Array(original)) = (message, original) {
        for (value, original) in message.iter_mut().zip(original) {
            has_any |= hide_addresses(value, original);
        }
    }
    has_any
}

/// Each broker of the cluster is reached through a port of its own.
#[test]
fn brokers_get_ports() {
    let listeners = [broker(), broker()];
    let tap = Tap::start(&listeners[0], &[]);
    let [client, server] = tap.connect(&listeners[0]);
    let asked = request(&MetadataRequest::default(), 12);
    assert_eq!(pass(&client, &server, &asked), asked);
    let brokers = [0, 1].map(|at| MetadataResponseBroker {
        node_id: at,
        host: "localhost".into(),
        port: listeners[at as usize].local_addr().unwrap().port().into(),
        ..Default::default()
    });
    let answer = response(&MetadataResponse { brokers: (&brokers).into(), ..Default::default() }, 12);
    let mut ports = Vec::new();
    // The second time, the ports are the same.
    for _ in 0..2 {
        (&server).write_all(&answer).unwrap();
        let content = read_frame(&client);
        let (_, answer) = frame::decode_response::<MetadataRequest>(&content, 12).unwrap();
        for broker in answer.brokers {
            assert_eq!(broker.host, "127.0.0.1");
            ports.push(u16::try_from(broker.port).unwrap());
        }
        pass(&client, &server, &asked);
    }
    assert_eq!(ports[..2], ports[2..]);
    for (listener, port) in listeners.iter().zip(&ports) {
        let client = TcpStream::connect(("127.0.0.1", *port)).unwrap();
        let (server, _) = listener.accept().unwrap();
        pass(&client, &server, &request(&HeartbeatRequest::default(), 4));
        pass(&server, &client, &response(&HeartbeatResponse::default(), 4));
    }
    let output = tap.end();
    assert_eq!(output.status, 0, "{}", output.stderr);
    let text = output.text();
    assert_eq!(text.lines().filter(|line| line.contains(" → ") && line.contains("Heartbeat v4")).count(), 2, "{text}");
    assert!(text.contains("\nAPI ") && text.contains("\nMetadata          3 "), "{text}");
    assert_eq!(output.stderr.matches(" forwards to localhost:").count(), 2, "{}", output.stderr);
}

/// Messages may be larger than the memory of a connection.
#[test]
fn large_responses() {
    let listener = broker();
    let tap = Tap::start(&listener, &["--summary", "--json"]);
    let [client, server] = tap.connect(&listener);
    let coordinator = |node_id| Coordinator { node_id, host: "b".into(), port: 9, ..Default::default() };
    let coordinators: Vec<_> = (0..50_000).map(coordinator).collect();
    let answer = FindCoordinatorResponse { coordinators: (&coordinators).into(), ..Default::default() };
    pass(&client, &server, &request(&FindCoordinatorRequest::default(), 4));
    let writer = thread::spawn({
        let (mut server, answer) = (server.try_clone().unwrap(), response(&answer, 4));
        move || server.write_all(&answer).unwrap()
    });
    let content = read_frame(&client);
    let (_, answer) = frame::decode_response::<FindCoordinatorRequest>(&content, 4).unwrap();
    assert_eq!(answer.coordinators.iter().count(), coordinators.len());
    assert!(answer.coordinators.iter().all(|broker| broker.host == "127.0.0.1" && broker.port != 9));
    writer.join().unwrap();

    // The address is after the records.
    let records = vec![7; 3_000_000];
    let partitions = [PartitionData { records: Some(records[..].into()), ..Default::default() }];
    let topics = [FetchableTopicResponse { partitions: (&partitions).into(), ..Default::default() }];
    let host = "a-long-name-of-a-broker.example".into();
    let endpoints = [NodeEndpoint { node_id: 1, host, port: 9, ..Default::default() }];
    let answer =
        FetchResponse { responses: (&topics).into(), node_endpoints: (&endpoints).into(), ..Default::default() };
    pass(&client, &server, &request(&FetchRequest::default(), 17));
    let writer = thread::spawn({
        let (mut server, answer) = (server.try_clone().unwrap(), response(&answer, 17));
        move || server.write_all(&answer).unwrap()
    });
    let content = read_frame(&client);
    let (_, answer) = frame::decode_response::<FetchRequest>(&content, 17).unwrap();
    let partition = answer.responses.iter().next().unwrap().partitions.iter().next().unwrap();
    assert_eq!(partition.records.unwrap().as_bytes(), records);
    assert!(answer.node_endpoints.iter().all(|broker| broker.host == "127.0.0.1" && broker.port != 9));
    writer.join().unwrap();
    let output = tap.end();
    assert_eq!(lines(&output)[0]["all"]["requests"], 2);
}

/// Clients use only versions whose addresses can be replaced. Everything else stays available.
#[test]
fn newer_versions() {
    let listener = broker();
    let tap = Tap::start(&listener, &[]);
    let [client, server] = tap.connect(&listener);
    let api = |api_key, max_version| ApiVersion { api_key, max_version, ..Default::default() };
    let apis =
        [api(ApiKey::METADATA, 99), api(ApiKey::HEARTBEAT, 99), api(ApiKey(999), 3), api(ApiKey::API_VERSIONS, 99)];
    let answer = response(&ApiVersionsResponse { api_keys: (&apis).into(), ..Default::default() }, 3);
    pass(&client, &server, &request(&ApiVersionsRequest::default(), 3));
    (&server).write_all(&answer).unwrap();
    let content = read_frame(&client);
    let (_, answer) = frame::decode_response::<ApiVersionsRequest>(&content, 3).unwrap();
    let found: Vec<_> = answer.api_keys.iter().map(|api| (api.api_key.0, api.max_version)).collect();
    let newest = *ApiKey::METADATA.versions().unwrap().end();
    assert_eq!(found, [(3, newest), (12, 99), (999, 3), (18, *ApiKey::API_VERSIONS.versions().unwrap().end())]);

    // Neither the tap nor the broker knows version 77 of ApiVersions.
    let mut asked = request(&ApiVersionsRequest::default(), 3);
    asked[7] = 77;
    let arrived = pass(&client, &server, &asked);
    assert_eq!((&arrived[..6], &arrived[6..8], &arrived[8..]), (&asked[..6], &[0x7f, 0xff][..], &asked[8..]));
    let answer = response(&ApiVersionsResponse { error_code: kafka_view::ErrorCode(35), ..Default::default() }, 0);
    assert_eq!(pass(&server, &client, &answer), answer);

    // A client that asks for more gets no addresses.
    let mut asked = request(&MetadataRequest::default(), 12);
    asked[7] = 99;
    pass(&client, &server, &asked);
    (&server).write_all(&response(&MetadataResponse::default(), 12)).unwrap();
    assert_eq!((&client).read(&mut [0; 9]).unwrap(), 0);
    let output = tap.end();
    assert!(
        output.stderr.contains("addresses in a response cannot be replaced: Metadata v99: unknown"),
        "{}",
        output.stderr
    );
}

/// What is no message passes in both directions, and does not disturb other connections.
#[test]
fn garbage_passes() {
    let listener = broker();
    let tap = Tap::start(&listener, &["--json"]);
    let heartbeat = [request(&HeartbeatRequest::default(), 4), response(&HeartbeatResponse::default(), 4)];
    let kinds: [&[u8]; 4] = [
        b"GET / HTTP/1.1\r\n\r\n",
        &[0xff; 3000],
        // A valid length and an unknown API, without the end; a request that is too short.
        b"\0\0\x01\0\x03\xe7\0\0\0\0\0\x01 and no more",
        b"\0\0\0\x01\0",
    ];
    for garbage in kinds {
        for dir in 0..2 {
            let [client, server] = tap.connect(&listener);
            let ends = if dir == 0 { [&client, &server] } else { [&server, &client] };
            // After a message, too.
            pass(&client, &server, &heartbeat[0]);
            pass(&server, &client, &heartbeat[1]);
            assert_eq!(pass(ends[0], ends[1], garbage), garbage);
            ends[0].shutdown(Shutdown::Write).unwrap();
            assert_eq!({ ends[1] }.read(&mut [0; 9]).unwrap(), 0);
        }
    }
    let [client, server] = tap.connect(&listener);
    assert_eq!(pass(&client, &server, &heartbeat[0]), heartbeat[0]);
    assert_eq!(pass(&server, &client, &heartbeat[1]), heartbeat[1]);
    let rows = lines(&tap.end());
    assert_eq!(rows.iter().filter(|row| row["api"] == "Heartbeat").count(), 2 * (2 * kinds.len() + 1));
}

#[test]
fn errors() {
    let listener = broker();
    let address = listener.local_addr().unwrap().to_string();
    let fails = |args: &[&str], status, why: &str| {
        let output = kafka_view(&[&["tap"], args].concat(), b"");
        assert_eq!((output.status, output.text()), (status, ""));
        assert!(output.stderr.contains(why), "{}", output.stderr);
        output.stderr
    };
    let text = fails(&["--upstream", &address, "--listen", &address], 1, "in use");
    listener.accept().unwrap();
    assert!(text.starts_with(&format!("kafka-view: cannot listen on {address}: ")), "{text}");
    assert_eq!(text.lines().count(), 1);
    fails(&["--upstream", "broker"], 2, "the port is missing");
    fails(&["--upstream", &format!("alice:secret@{address}")], 2, "an address has no user or password");
    let unused_ports = PortBlock::reserve();
    let closed = format!("127.0.0.1:{}", unused_ports.first);
    fails(&["--upstream", &closed], 1, &format!("kafka-view: cannot reach the broker {closed}: "));

    let tap = Tap::start(&listener, &[]);
    let java = b"\x16\x03\x03\x01\x83\x01\0";
    for (hello, dir) in [(b"\x16\x03\x01\x02\0\x01\0", 0), (java, 0), (b"\x15\x03\x03\0\x02\x02\x50", 1)] {
        let ends = tap.connect(&listener);
        (&ends[dir]).write_all(hello).unwrap();
        // Nothing passes, and the tap closes the connection.
        assert_eq!((&ends[1 - dir]).read(&mut [0; 9]).unwrap(), 0);
    }
    let output = tap.end();
    assert_eq!(output.text().trim(), "no matching messages", "they are encrypted");
    assert!(
        output.stderr.contains("the client uses TLS") && output.stderr.contains("the broker expects TLS"),
        "{}",
        output.stderr
    );
}

#[test]
fn secrets_pass_but_are_not_shown() {
    assert_masked(true, |flags| {
        let listener = broker();
        let tap = Tap::start(&listener, flags);
        let ends = tap.connect(&listener);
        for (dir, bytes) in raw_tokens().into_iter().chain([(0, authenticate())]) {
            assert_eq!(pass(&ends[dir], &ends[1 - dir], &bytes), bytes);
        }
        tap.end()
    });
}

#[test]
fn a_broker_closes_without_answering() {
    let listener = broker();
    let tap = Tap::start(&listener, &["--errors", "--json"]);
    for closer in [0, 1] {
        let ends = tap.connect(&listener);
        pass(&ends[0], &ends[1], &request(&HeartbeatRequest::default(), 4));
        ends[closer].shutdown(Shutdown::Both).unwrap();
        assert_eq!((&ends[1 - closer]).read(&mut [0; 9]).unwrap(), 0);
    }
    let rows = lines(&tap.end());
    assert_eq!(rows.iter().map(|row| &row["failure"]["cause"]).collect::<Vec<_>>(), ["sasl_required"]);
}

#[test]
fn a_broker_closes_after_acks_0() {
    let listener = broker();
    let tap = Tap::start(&listener, &["--errors", "--json"]);
    for closer in [0, 1] {
        let ends = tap.connect(&listener);
        pass(&ends[0], &ends[1], &request(&ProduceRequest { acks: 0, ..Default::default() }, 9));
        ends[closer].shutdown(Shutdown::Both).unwrap();
        assert_eq!((&ends[1 - closer]).read(&mut [0; 9]).unwrap(), 0);
    }
    let rows = lines(&tap.end());
    assert_eq!(rows.iter().map(|row| &row["failure"]["cause"]).collect::<Vec<_>>(), ["produce_refused"]);
}

#[test]
fn the_answer_to_acks_0_is_shown_but_dropped() {
    let listener = broker();
    let tap = Tap::start(&listener, &["--json"]);
    let [client, server] = tap.connect(&listener);
    let mut records = Vec::new();
    frame::append_request(&ProduceRequest { acks: 0, ..Default::default() }, 9, 6, None, &mut records).unwrap();
    let answer = response(&HeartbeatResponse::default(), 4);
    // The second one is larger than the tap's window.
    for padding in [0, 1 << 20] {
        pass(&client, &server, &[records.clone(), request(&HeartbeatRequest::default(), 4)].concat());
        let mut unwanted = Vec::new();
        frame::append_response(&ProduceResponse::default(), 9, 6, &mut unwanted).unwrap();
        unwanted.resize(unwanted.len() + padding, 0);
        let len = u32::try_from(unwanted.len() - frame::PREFIX).unwrap();
        unwanted[..frame::PREFIX].copy_from_slice(&len.to_be_bytes());
        (&server).write_all(&[unwanted, answer.clone()].concat()).unwrap();
        assert!(read_frame(&client) == answer[frame::PREFIX..]);
    }
    let rows = of_dir(&tap.end(), "s2c");
    let notes: Vec<_> = rows.iter().map(|row| row["note"].as_str()).collect();
    assert_eq!(notes, [Some("seems to answer a Produce with acks 0"), None].repeat(2));
}

/// A view with the messages of recorded connections.
struct Screen {
    view: View,
    terminal: Terminal<TestBackend>,
    traffic: Traffic,
}

impl Screen {
    fn new() -> Self {
        let traffic = tap::traffic().unwrap();
        let terminal = Terminal::new(TestBackend::new(160, 30)).unwrap();
        let mut screen = Screen { view: View::new("here forwards to there"), terminal, traffic };
        for conn in ["001", "002"] {
            screen.add("librdkafka-classic-group", conn);
        }
        screen
    }

    fn add(&mut self, capture: &str, conn: &str) {
        let streams = ["c2s", "s2c"].map(|dir| std::fs::read(file(capture, &format!("{conn}.{dir}.bin"))).unwrap());
        let address: SocketAddr = "127.0.0.1:9092".parse().unwrap();
        let (mut connection, peers) = (Connection::new(0, 0, true), Peers { client: address, broker: address });
        for (dir, stream) in [Dir::C2s, Dir::S2c].into_iter().zip(&streams) {
            let mut each = |entry: Entry<'_>| {
                let mut out = Vec::new();
                self.traffic.show(&peers, &entry, &mut Text { out: &mut out, colour: true, width: None })?;
                self.view.push(String::from_utf8(out).unwrap().lines().last().unwrap());
                Ok(())
            };
            connection.receive(dir, 0, stream, Room::FULL, &mut each).unwrap();
        }
        self.view.update(self.traffic.summary(), self.traffic.headings(), 2);
    }

    fn keys(&mut self, keys: &str) -> &mut Self {
        for key in keys.chars() {
            assert!(self.view.key(KeyEvent::from(KeyCode::Char(key))));
        }
        self
    }

    /// The lines on the screen.
    fn text(&mut self) -> Vec<String> {
        self.terminal.draw(|frame| self.view.draw(frame)).unwrap();
        let buffer = self.terminal.backend().buffer();
        let lines = buffer.content().chunks(buffer.area.width.into());
        lines.map(|cells| cells.iter().map(|cell| cell.symbol()).collect::<String>().trim_end().to_owned()).collect()
    }

    /// A column of the table, which ends at an empty line.
    fn column(&mut self, at: usize) -> Vec<String> {
        let text = self.text();
        let rows = text[3..].iter().take_while(|line| !line.is_empty());
        rows.map(|row| row.split("  ").filter(|cell| !cell.is_empty()).nth(at).unwrap().trim().to_owned()).collect()
    }
}

#[test]
fn view_sorts() {
    let mut screen = Screen::new();
    let numbers = |cells: Vec<String>| cells.iter().map(|cell| cell.parse::<u64>().unwrap()).collect::<Vec<_>>();
    let by_requests = numbers(screen.column(1));
    assert!(by_requests.len() > 3 && by_requests.is_sorted_by(|a, b| a >= b), "{by_requests:?}");
    let names = screen.keys("1").column(0);
    assert!(names.len() == by_requests.len() && names.is_sorted(), "{names:?}");
    assert_eq!(numbers(screen.keys("s").column(1)), by_requests);
    // The clients, and back.
    assert!(screen.keys("c").text()[2].starts_with("client "));
    assert!(screen.column(0).iter().all(|name| name.starts_with('"')));
    assert!(screen.keys("c").text()[2].starts_with("API "));
    assert!(!screen.view.key(KeyEvent::from(KeyCode::Char('q'))));
}

#[test]
fn view_pauses() {
    let mut screen = Screen::new();
    let before = screen.keys(" ").text();
    assert!(before[0].ends_with("paused, 0 new messages"));
    screen.add("java-share-consumer", "001");
    let after = screen.text();
    assert!(after[0].ends_with("paused, 4 new messages"), "{}", after[0]);
    assert_eq!(after[1..], before[1..]);
    let after = screen.keys(" ").text();
    assert!(!after[0].contains("paused"));
    let count = |text: &[String]| text.iter().filter(|line| line.contains("127.0.0.1:9092 ")).count();
    assert_eq!(count(&after), count(&before) + 4);
}

#[test]
fn view_searches() {
    let mut screen = Screen::new();
    // While the user types, letters are no commands.
    let text = screen.keys("/apiv").text();
    assert!(text[29].starts_with("/apiv"));
    assert_eq!(screen.column(0), ["ApiVersions"]);
    let messages: Vec<_> = text[6..29].iter().filter(|line| !line.is_empty()).collect();
    assert!(!messages.is_empty() && messages.iter().all(|line| line.contains("ApiVersions")), "{messages:?}");
    assert!(screen.view.key(KeyEvent::from(KeyCode::Esc)));
    assert!(screen.column(0).len() > 3);
    // If no API has the text, all are shown.
    assert!(screen.keys("/no such thing").column(0).len() > 3);
}
