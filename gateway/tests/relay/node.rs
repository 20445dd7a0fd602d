//! A broker that can fail, name other nodes, and insist on a login as Kafka does.

use crate::support::{Client, read_frame};
use kafka_view::messages::api_versions::{ApiVersion, ApiVersionsResponse};
use kafka_view::messages::header::RequestHeaderView;
use kafka_view::messages::metadata::*;
use kafka_view::messages::sasl_authenticate::*;
use kafka_view::messages::sasl_handshake::*;
use kafka_view::{ApiKey, Decode, ErrorCode, frame};
use std::io::{Read, Write};
use std::net::TcpListener;
use std::sync::{Arc, Mutex, MutexGuard};
use std::thread;
use std::time::{Duration, Instant};
use tokio_rustls::rustls::{ServerConfig, ServerConnection, StreamOwned};

pub struct Node {
    pub address: String,
    state: Arc<Mutex<State>>,
}

#[derive(Default)]
pub struct State {
    pub fault: Option<Fault>,
    /// The IDs and addresses in Metadata. At first, it names itself as node 1.
    pub nodes: Vec<(i32, String)>,
    /// If set, a login is required, and its message has to contain this.
    pub secret: Option<&'static str>,
    pub session_lifetime_ms: i64,
    pub tls: Option<Arc<ServerConfig>>,
    /// The SNI of the latest TLS connection.
    pub server_name: Option<String>,
    pub connections: usize,
    /// The Produce requests, which get no response.
    pub produced: usize,
    /// The requests that it has hung up on, because they lack a login or are unsupported.
    pub violations: usize,
}

#[derive(Clone, Copy)]
pub enum Fault {
    HangsUp,
    Silent,
}

impl Node {
    pub fn start() -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let address = listener.local_addr().unwrap().to_string();
        let state = Arc::new(Mutex::new(State { nodes: vec![(1, address.clone())], ..Default::default() }));
        let node = Node { address, state: state.clone() };
        thread::spawn(move || {
            for mut stream in listener.incoming().map(Result::unwrap) {
                let (state, tls) = (state.clone(), state.lock().unwrap().tls.clone());
                thread::spawn(move || {
                    let Some(tls) = tls else { return serve(stream, &state) };
                    let mut tls = ServerConnection::new(tls).unwrap();
                    if tls.complete_io(&mut stream).is_ok() {
                        state.lock().unwrap().server_name = tls.server_name().map(Into::into);
                        serve(StreamOwned::new(tls, stream), &state);
                    }
                });
            }
        });
        node
    }

    pub fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap()
    }
}

fn serve(mut stream: impl Read + Write, state: &Mutex<State>) {
    let (mut login, mut is_first) = (None, true);
    state.lock().unwrap().connections += 1;
    while let Some(request) = read_frame(&mut stream) {
        let mut state = state.lock().unwrap();
        match state.fault {
            Some(Fault::HangsUp) => return,
            Some(Fault::Silent) => continue,
            None => {}
        }
        let (header, body) = RequestHeaderView::split(&request).unwrap();
        let (version, id, mut out) = (header.request_api_version, header.correlation_id, Vec::new());
        // A new secret ends all sessions, so that tests need no clock.
        let is_allowed = login == state.secret;
        let appended = match header.request_api_key {
            ApiKey::API_VERSIONS if is_allowed || is_first => {
                let apis = [(ApiKey::METADATA, 4), (ApiKey::SASL_HANDSHAKE, 1), (ApiKey::SASL_AUTHENTICATE, 1)]
                    .map(|(api_key, max_version)| ApiVersion { api_key, max_version, ..Default::default() });
                let response = ApiVersionsResponse { api_keys: (&apis).into(), ..Default::default() };
                frame::append_response(&response, version, id, &mut out)
            }
            ApiKey::SASL_HANDSHAKE => frame::append_response(&SaslHandshakeResponse::default(), version, id, &mut out),
            ApiKey::SASL_AUTHENTICATE => {
                let message = SaslAuthenticateRequestView::decode(body, version).unwrap().auth_bytes;
                login = state.secret.filter(|secret| String::from_utf8_lossy(message).contains(secret));
                let response = SaslAuthenticateResponse {
                    error_code: login.map_or(ErrorCode::SASL_AUTHENTICATION_FAILED, |_| ErrorCode::NONE),
                    session_lifetime_ms: state.session_lifetime_ms,
                    ..Default::default()
                };
                frame::append_response(&response, version, id, &mut out)
            }
            ApiKey::METADATA if is_allowed && version <= 4 => {
                let brokers: Vec<_> = state.nodes.iter().map(|(id, address)| broker(*id, address)).collect();
                let response = MetadataResponse { brokers: brokers.as_slice().into(), ..Default::default() };
                frame::append_response(&response, version, id, &mut out)
            }
            ApiKey::PRODUCE if is_allowed => {
                state.produced += 1;
                continue;
            }
            _ => {
                state.violations += 1;
                return;
            }
        };
        appended.unwrap();
        is_first = false;
        let _ = stream.write_all(&out);
    }
}

fn broker(node_id: i32, address: &str) -> MetadataResponseBroker<'_> {
    let (host, port) = address.rsplit_once(':').unwrap();
    MetadataResponseBroker { node_id, host: host.into(), port: port.parse().unwrap(), ..Default::default() }
}

/// The ports that a client learns, in the order of the node IDs.
pub fn ports(client: &mut Client) -> Vec<u16> {
    let mut nodes: Vec<_> = client.call(&MetadataRequest::default(), 4, |response| {
        response.brokers.iter().map(|node| (node.node_id, node.port)).collect()
    });
    nodes.sort_unstable();
    nodes.into_iter().map(|(_, port)| port.try_into().unwrap()).collect()
}

/// Logs in with PLAIN.
pub fn log_in(mut client: Client, password: &str) -> Client {
    client.call(&SaslHandshakeRequest { mechanism: "PLAIN".into(), ..Default::default() }, 1, |_| ());
    let message = format!("\0user\0{password}");
    client.call(&SaslAuthenticateRequest { auth_bytes: message.as_bytes(), ..Default::default() }, 1, |_| ());
    client
}

/// Waits for a condition, for less than the minute between the gateway's routine probes.
#[track_caller]
pub fn eventually(mut is_true: impl FnMut() -> bool) {
    let start = Instant::now();
    while !is_true() {
        assert!(start.elapsed() < Duration::from_secs(30), "the condition stays false");
        thread::sleep(Duration::from_millis(100));
    }
}
