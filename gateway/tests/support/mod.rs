//! A gateway as a process, a client, and a broker that answers any request.

pub mod pki;
mod scratch;
mod wire;

pub use scratch::{Scratch, as_editors_save};
pub use wire::Wire;

use kafka_view::frame::{self, FrameKind, PREFIX};
use kafka_view::in_flight::gets_response;
use kafka_view::messages::Message;
use kafka_view::messages::api_versions::{ApiVersion, ApiVersionsRequest, ApiVersionsResponse};
use kafka_view::messages::header::{RequestHeader, RequestHeaderView, ResponseHeader};
use kafka_view::messages::heartbeat::HeartbeatRequest;
use kafka_view::messages::metadata::*;
use kafka_view::schema::MessageKind;
use kafka_view::{ApiKey, Decode, Encode, ErrorCode, Request, Uuid};
use std::io::{BufRead, BufReader, ErrorKind, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::process::{Child, Command, Stdio};
use std::sync::atomic::{AtomicU16, Ordering};
use std::sync::{Arc, Mutex};
use std::thread;
use std::time::Duration;
pub use test_support::ports::free_ports;

/// The topics of the broker.
pub const TOPICS: [(&str, Uuid); 2] = [("a.orders", Uuid([1; 16])), ("b.secret", Uuid([2; 16]))];

/// What a broker gets in place of a topic ID that is not the tenant's.
pub fn mask(id: Uuid) -> Uuid {
    Uuid(*ring::digest::digest(&ring::digest::SHA256, &id.0).as_ref().first_chunk().unwrap())
}

/// The gateway under test. The variable `GATEWAY` selects another build.
fn program() -> std::ffi::OsString {
    std::env::var_os("GATEWAY").unwrap_or(env!("CARGO_BIN_EXE_kafka-view-gateway").into())
}

pub struct Gateway {
    pub process: Child,
    pub port: u16,
    pub config: std::path::PathBuf,
    log: Arc<Mutex<String>>,
}

impl Gateway {
    /// Starts a gateway. `listener` is added to the settings of its listener.
    pub fn start(broker: &str, listener: &str) -> Self {
        let port = free_ports();
        let config = std::env::temp_dir().join(format!("kafka-view-gateway-{}-{port}.toml", std::process::id()));
        std::fs::write(&config, configuration(broker, port, listener)).unwrap();
        let (process, log) = spawn(&config);
        let gateway = Gateway { process, port, config, log };
        gateway.wait_for("clients connect to");
        gateway
    }

    /// Ends the process with SIGKILL, if it still runs.
    pub fn kill(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }

    /// Kills the process, and starts another one with the same configuration.
    pub fn restart(&mut self) {
        self.kill();
        (self.process, self.log) = spawn(&self.config);
        self.wait_for("clients connect to");
    }

    /// Waits for a text in the log.
    pub fn wait_for(&self, text: &str) {
        for _ in 0..6000 {
            if self.count(text) > 0 {
                return;
            }
            thread::sleep(Duration::from_millis(10));
        }
        panic!("no {text:?} in the log");
    }

    /// Waits for a text in the log, and returns its line.
    pub fn line_with(&self, text: &str) -> String {
        self.wait_for(text);
        self.log.lock().unwrap().lines().find(|line| line.contains(text)).unwrap().into()
    }

    /// How often the log has a text.
    pub fn count(&self, text: &str) -> usize {
        self.log.lock().unwrap().matches(text).count()
    }

    /// Writes another configuration, and waits until the gateway uses it.
    pub fn reload(&self, broker: &str, listener: &str) {
        self.configure(broker, listener);
        self.log.lock().unwrap().clear();
        self.signal("HUP");
        self.wait_for("clients connect to");
    }

    /// Writes the configuration for the next reload or restart.
    pub fn configure(&self, broker: &str, listener: &str) {
        std::fs::write(&self.config, configuration(broker, self.port, listener)).unwrap();
    }

    /// The status and the body of a page of the gateway, such as `/metrics`.
    pub fn page(&self, path: &str) -> (u16, String) {
        let mut stream = TcpStream::connect(("127.0.0.1", self.port + 9)).unwrap();
        write!(stream, "GET {path} HTTP/1.1\r\nhost: x\r\n\r\n").unwrap();
        let mut answer = String::new();
        stream.read_to_string(&mut answer).unwrap();
        let (head, body) = answer.split_once("\r\n\r\n").unwrap();
        (head.split(' ').nth(1).unwrap().parse().unwrap(), body.to_owned())
    }

    /// Maximum memory that the process has used so far, in KB.
    pub fn peak_memory(&self) -> u32 {
        let status =
            std::fs::read_to_string(format!("/proc/{}/status", self.process.id())).expect("this test needs Linux");
        let peak = status.lines().find_map(|line| line.strip_prefix("VmHWM:")).unwrap().trim();
        peak.strip_suffix(" kB").unwrap().parse().unwrap()
    }

    pub fn signal(&self, name: &str) {
        let id = self.process.id().to_string();
        assert!(Command::new("kill").args(["-s", name, &id]).status().unwrap().success());
    }

    pub fn client(&self) -> Client {
        Client::connect(self.port)
    }
}

/// Starts a process, and collects its log.
fn spawn(config: &std::path::Path) -> (Child, Arc<Mutex<String>>) {
    let mut process = Command::new(program()).arg("--config").arg(config).stderr(Stdio::piped()).spawn().unwrap();
    let log = Arc::<Mutex<String>>::default();
    let (stderr, lines) = (BufReader::new(process.stderr.take().unwrap()), log.clone());
    thread::spawn(move || {
        stderr.lines().map_while(Result::ok).for_each(|line| *lines.lock().unwrap() += &(line + "\n"))
    });
    (process, log)
}

pub fn configuration(broker: &str, port: u16, listener: &str) -> String {
    let metrics = port + 9;
    let brokers: Vec<_> = broker.split(',').collect();
    format!(
        "metrics = \"127.0.0.1:{metrics}\"\n[upstream]\nbootstrap = {brokers:?}\n\
         [[listener]]\nlisten = \"127.0.0.1:{port}\"\nports = 8\n{listener}\n"
    )
}

impl Drop for Gateway {
    fn drop(&mut self) {
        self.kill();
        let _ = std::fs::remove_file(&self.config);
        if thread::panicking() {
            eprintln!("{}", self.log.lock().unwrap());
        }
    }
}

pub struct Client<S = TcpStream> {
    pub stream: S,
    next_id: i32,
}

impl Client {
    pub fn connect(port: u16) -> Self {
        let stream = TcpStream::connect(("127.0.0.1", port)).unwrap();
        stream.set_read_timeout(Some(Duration::from_secs(60))).unwrap();
        Client::new(stream)
    }
}

impl<S: Read + Write> Client<S> {
    pub fn new(stream: S) -> Self {
        Client { stream, next_id: 1 }
    }

    pub fn send(&mut self, request: &impl Request, version: i16) -> i32 {
        let mut bytes = Vec::new();
        frame::append_request(request, version, self.next_id, Some("test".into()), &mut bytes).unwrap();
        self.stream.write_all(&bytes).unwrap();
        self.next_id += 1;
        self.next_id - 1
    }

    pub fn receive(&mut self) -> Vec<u8> {
        read_frame(&mut self.stream).unwrap()
    }

    /// Sends a frame with any content, and returns whether the connection still answers after it.
    pub fn survives(&mut self, content: &[u8]) -> bool {
        const LAST: i32 = i32::MAX;
        let mut bytes = framed(content);
        frame::append_request(&ApiVersionsRequest::default(), 0, LAST, None, &mut bytes).unwrap();
        self.stream.write_all(&bytes).is_ok()
            && std::iter::from_fn(|| read_frame(&mut self.stream)).any(|answer| answer[..4] == LAST.to_be_bytes())
    }

    /// Sends a request, and passes the response on.
    pub fn call<R: Request, T>(&mut self, request: &R, version: i16, then: impl FnOnce(R::Response<'_>) -> T) -> T {
        let id = self.send(request, version);
        let content = self.receive();
        let (answered, response) = frame::decode_response::<R>(&content, version).unwrap();
        assert_eq!(answered, id);
        then(response)
    }
}

/// Asks until there is no error.
pub fn retry<T>(mut ask: impl FnMut() -> Result<T, ErrorCode>) -> T {
    let mut error = NONE;
    for _ in 0..200 {
        match ask() {
            Ok(value) => return value,
            Err(code) => error = code,
        }
        thread::sleep(Duration::from_millis(50));
    }
    panic!("{error}");
}

/// The content of a request's frame.
pub fn content_of(request: &impl Request, version: i16) -> Vec<u8> {
    let mut frame = Vec::new();
    frame::append_request(request, version, 0, Some("test".into()), &mut frame).unwrap();
    frame.split_off(PREFIX)
}

/// A frame with this content.
pub fn framed(content: &[u8]) -> Vec<u8> {
    let mut frame = vec![0; content.len() + PREFIX];
    frame::encode_raw(content, &mut frame).unwrap();
    frame
}

/// A row of the library's test data.
pub struct Row {
    pub api: ApiKey,
    pub version: i16,
    pub body: Vec<u8>,
}

/// The messages of this kind that Kafka's serializers wrote for the library's tests, without those that name nothing.
pub fn rows(kind: &str) -> Vec<Row> {
    let mut rows = Vec::new();
    for file in std::fs::read_dir("../tests/data/messages").unwrap() {
        for line in std::fs::read_to_string(file.unwrap().path()).unwrap().lines() {
            let row: serde_json::Value = serde_json::from_str(line).unwrap();
            let api = row["message"].as_str().unwrap().strip_suffix(kind).and_then(ApiKey::from_name);
            let Some(api) = api.filter(|_| row["kind"] != "default") else { continue };
            let hex = row["hex"].as_str().unwrap();
            let body = (0..hex.len()).step_by(2).map(|at| u8::from_str_radix(&hex[at..at + 2], 16).unwrap()).collect();
            rows.push(Row { api, version: row["version"].as_i64().unwrap().try_into().unwrap(), body });
        }
    }
    assert!(rows.len() > 500);
    rows
}

/// The body of a request with nothing but defaults.
pub fn defaults(api: ApiKey, version: i16) -> Vec<u8> {
    let mut body = Vec::new();
    Message::of(api, MessageKind::Request).unwrap().append_to(version, (), &mut body).unwrap();
    body
}

/// Sends a request. Returns the answer, if there is one before the connection ends or another request is answered.
pub fn ask(client: &mut Client, api_key: ApiKey, version: i16, body: &[u8]) -> Option<Vec<u8>> {
    const LAST: i32 = 7;
    let header = RequestHeader { request_api_key: api_key, request_api_version: version, ..Default::default() };
    let mut buf = [0; 64];
    let len = header.encode(api_key.request_header_version(version).unwrap(), &mut buf).unwrap();
    let mut request = framed(&[&buf[..len], body].concat());
    // Some requests have no response, so another one follows.
    frame::append_request(&HeartbeatRequest::default(), 4, LAST, None, &mut request).unwrap();
    client.stream.write_all(&request).unwrap();
    read_frame(&mut client.stream).filter(|answer| answer[..4] != LAST.to_be_bytes())
}

/// The content of the next frame. `None` at the end of the connection.
pub fn read_frame(from: &mut impl Read) -> Option<Vec<u8>> {
    let mut read = |len| {
        let mut bytes = vec![0; len];
        match from.read_exact(&mut bytes) {
            Err(error) if matches!(error.kind(), ErrorKind::UnexpectedEof | ErrorKind::ConnectionReset) => return None,
            result => result.unwrap(),
        }
        Some(bytes)
    };
    let prefix = read(PREFIX)?;
    read(frame::length(&prefix, FrameKind::Response, 100 << 20).unwrap())
}

/// A broker. It remembers the requests, except those of the gateway itself.
pub struct Broker {
    pub address: String,
    pub requests: Arc<Mutex<Vec<Vec<u8>>>>,
    /// The time before each answer, in milliseconds.
    pub delay: Arc<AtomicU16>,
    /// The body of the next answer, instead of defaults.
    pub body: Arc<Mutex<Option<Vec<u8>>>>,
}

impl Broker {
    pub fn start() -> Self {
        Self::at("127.0.0.1:0")
    }

    pub fn at(address: &str) -> Self {
        let listener = TcpListener::bind(address).unwrap();
        let port = listener.local_addr().unwrap().port();
        let (requests, delay) = (Arc::<Mutex<Vec<_>>>::default(), Arc::<AtomicU16>::default());
        let body = Arc::<Mutex<Option<Vec<u8>>>>::default();
        let (seen, pause, next_body) = (requests.clone(), delay.clone(), body.clone());
        thread::spawn(move || {
            for stream in listener.incoming() {
                let (mut stream, seen, pause) = (stream.unwrap(), seen.clone(), pause.clone());
                let next_body = next_body.clone();
                stream.set_nodelay(true).unwrap();
                thread::spawn(move || {
                    while let Some(request) = read_frame(&mut stream) {
                        if RequestHeaderView::split(&request).is_err() {
                            seen.lock().unwrap().push(request);
                            continue; // a SASL token
                        }
                        let is_one_way = gets_response(&request) == Some(false);
                        let mut answer = answer(&request, port);
                        if RequestHeaderView::split(&request).unwrap().0.client_id != Some("kafka-view-gateway".into())
                        {
                            if let Some(body) = next_body.lock().unwrap().take() {
                                answer = respond(&request, &body);
                            }
                            seen.lock().unwrap().push(request);
                        }
                        thread::sleep(Duration::from_millis(pause.load(Ordering::Relaxed).into()));
                        if is_one_way {
                            continue;
                        }
                        if stream.write_all(&answer).is_err() {
                            break;
                        }
                    }
                });
            }
        });
        Broker { address: format!("127.0.0.1:{port}"), requests, delay, body }
    }

    /// The requests to an API.
    pub fn requests_to(&self, api: ApiKey) -> Vec<Vec<u8>> {
        let requests = self.requests.lock().unwrap();
        let is_to = |request: &&Vec<u8>| RequestHeaderView::preamble(request).unwrap().api_key == api;
        requests.iter().filter(is_to).cloned().collect()
    }
}

pub fn answer(request: &[u8], port: u16) -> Vec<u8> {
    let (header, body) = RequestHeaderView::split(request).unwrap();
    let (api, version, id) = (header.request_api_key, header.request_api_version, header.correlation_id);
    let mut out = Vec::new();
    match api {
        ApiKey::API_VERSIONS if !api.has_version(version) => {
            frame::append_response(&ApiVersionsResponse::refusal(), 0, id, &mut out).unwrap();
        }
        ApiKey::API_VERSIONS => {
            // A broker of the future.
            let api_keys: Vec<_> = ApiKey::ALL
                .iter()
                .chain(&[ApiKey(999)])
                .map(|&api_key| ApiVersion { api_key, min_version: 0, max_version: 99, ..Default::default() })
                .collect();
            let response = ApiVersionsResponse { api_keys: api_keys.as_slice().into(), ..Default::default() };
            frame::append_response(&response, version, id, &mut out).unwrap();
        }
        ApiKey::METADATA => {
            let asked = MetadataRequestView::decode_prefix(body, version).ok().and_then(|(request, _)| request.topics);
            let is_asked = |name: &str, id| {
                asked.is_none_or(|topics| topics.iter().any(|t| t.name.is_some_and(|n| n == name) || t.topic_id == id))
            };
            let topic = |&(name, topic_id): &(&'static str, _)| MetadataResponseTopic {
                name: Some(name.into()),
                topic_id,
                ..Default::default()
            };
            let topics: Vec<_> = TOPICS.iter().filter(|(name, id)| is_asked(name, *id)).map(topic).collect();
            let brokers = [MetadataResponseBroker {
                node_id: 1,
                host: "127.0.0.1".into(),
                port: port.into(),
                ..Default::default()
            }];
            let response =
                MetadataResponse { brokers: (&brokers).into(), topics: topics.as_slice().into(), ..Default::default() };
            frame::append_response(&response, version, id, &mut out).unwrap();
        }
        _ => {
            let mut body = Vec::new();
            Message::of(api, MessageKind::Response).unwrap().append_to(version, (), &mut body).unwrap();
            out = respond(request, &body);
        }
    }
    out
}

/// The response to a request with this body.
pub fn respond(request: &[u8], body: &[u8]) -> Vec<u8> {
    let request = RequestHeaderView::preamble(request).unwrap();
    let header = ResponseHeader { correlation_id: request.correlation_id, ..Default::default() };
    let version = request.api_key.response_header_version(request.api_version).unwrap();
    let mut buf = [0; 8];
    let len = header.encode(version, &mut buf).unwrap();
    framed(&[&buf[..len], body].concat())
}

pub const NONE: ErrorCode = ErrorCode::NONE;
