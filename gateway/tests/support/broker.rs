//! A mock broker. It answers any request with defaults, until a test changes its `State` or gives it a handler.

use super::frames::{body_of, read_frame, respond};
use super::request::Request;
use super::wire::Wire;
use kafka_view::in_flight::gets_response;
use kafka_view::messages::header::RequestHeaderView;
use kafka_view::messages::sasl_authenticate::{SaslAuthenticateRequestView, SaslAuthenticateResponse};
use kafka_view::{ApiKey, Decode, Encode, ErrorCode};
use std::io::{self, Write};
use std::net::{TcpListener, TcpStream};
use std::sync::{Arc, Condvar, Mutex, MutexGuard};
use std::thread;
use std::time::Duration;
use tokio_rustls::rustls::ServerConfig;

#[derive(Clone)]
pub struct Broker {
    pub address: String,
    pub port: u16,
    state: Arc<Mutex<State>>,
    released: Arc<Condvar>,
}

#[derive(Default)]
pub struct State {
    pub tls: Option<Arc<ServerConfig>>,
    /// The IDs and addresses in Metadata. At first, the broker names itself as node 1.
    pub nodes: Vec<(i32, String)>,
    /// If set, the broker offers and answers only these APIs, up to these versions.
    pub versions: Option<&'static [(ApiKey, i16)]>,
    /// If set, a login is required, and its message has to contain this. A new secret ends all sessions.
    pub secret: Option<&'static str>,
    /// The broker only announces this lifetime, so that a slow machine cannot fail a test.
    pub session_lifetime_ms: i64,
    /// A new epoch ends all sessions.
    pub session_epoch: u32,
    pub fault: Option<Fault>,
    /// The time before each response.
    pub delay: Duration,
    /// The body of the next response to a client.
    pub next_body: Option<Vec<u8>>,
    /// A frame that comes before the next response on a connection that has carried a Produce request.
    pub late_answer: Option<Vec<u8>>,
    /// Keeps `requests` empty, for a load that would fill the memory.
    pub forgets_requests: bool,

    /// The requests and SASL tokens of clients.
    pub requests: Vec<Vec<u8>>,
    /// All connections so far.
    pub connections: usize,
    /// The connections that have carried a Produce request, and have ended.
    pub ended_produce_connections: usize,
    /// The SNI of the latest connection.
    pub server_name: Option<String>,
    /// The number of requests that the broker has hung up on, because they lack a login or are unsupported.
    pub violations: usize,

    /// The responses that wait for a release.
    pub withheld_responses: usize,
    /// The API of each request, including the gateway's own.
    apis: Vec<ApiKey>,
    withheld: Option<ApiKey>,
    handler: Option<Arc<Handler>>,
}

#[derive(Clone, Copy)]
pub enum Fault {
    HangsUp,
    Silent,
}

type Handler = dyn Fn(&Request<'_>) -> Option<Reply> + Send + Sync;

pub enum Reply {
    Body(Vec<u8>),
    Nothing,
    HangUp,
    /// Leaves the connection to a function.
    HandOver(Box<dyn FnOnce(Wire)>),
}

impl Broker {
    pub fn start() -> Self {
        Self::listen(TcpListener::bind("127.0.0.1:0").unwrap())
    }

    /// Starts a broker that offers only what discovery and a login need.
    pub fn minimal() -> Self {
        let broker = Self::start();
        broker.state().versions =
            Some(&[(ApiKey::METADATA, 4), (ApiKey::SASL_HANDSHAKE, 1), (ApiKey::SASL_AUTHENTICATE, 1)]);
        broker
    }

    pub fn listen(listener: TcpListener) -> Self {
        let address = listener.local_addr().unwrap();
        let broker = Broker {
            address: address.to_string(),
            port: address.port(),
            state: Arc::default(),
            released: Arc::default(),
        };
        broker.state().nodes.push((1, address.to_string()));
        let acceptor = broker.clone();
        thread::spawn(move || {
            for socket in listener.incoming().map(Result::unwrap) {
                let broker = acceptor.clone();
                thread::spawn(move || broker.serve(socket));
            }
        });
        broker
    }

    pub fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap()
    }

    /// Lets a function reply to requests. Where it returns `None`, the broker replies as usual.
    pub fn set_handler(&self, handler: impl Fn(&Request<'_>) -> Option<Reply> + Send + Sync + 'static) {
        self.state().handler = Some(Arc::new(handler));
    }

    /// Leaves the gateway's own requests unanswered, so that it learns only from the responses to clients.
    pub fn ignore_discovery(&self) {
        self.set_handler(|request| (!request.is_from_client).then_some(Reply::Nothing));
    }

    /// Sets the next response to a client.
    pub fn answer_with(&self, response: &impl Encode, version: i16) {
        self.state().next_body = Some(body_of(response, version));
    }

    /// After a request to this API has taken effect, its connection neither responds nor reads until [`Self::release`], or
    /// until another API is withheld.
    pub fn withhold(&self, api: ApiKey) {
        self.state().withheld = Some(api);
        self.released.notify_all();
    }

    pub fn release(&self) {
        self.state().withheld = None;
        self.released.notify_all();
    }

    /// The clients' requests to an API.
    pub fn requests_to(&self, api: ApiKey) -> Vec<Vec<u8>> {
        let is_to = |request: &&Vec<u8>| RequestHeaderView::preamble(request).unwrap().api_key == api;
        self.state().requests.iter().filter(is_to).cloned().collect()
    }

    /// The number of requests to an API, including the gateway's own.
    pub fn count(&self, api: ApiKey) -> usize {
        self.state().apis.iter().filter(|asked| **asked == api).count()
    }

    fn serve(&self, socket: TcpStream) -> io::Result<()> {
        socket.set_nodelay(true)?;
        let tls = self.state().tls.clone();
        let mut wire = Wire::server(socket, tls.as_ref())?;
        self.state().server_name = wire.server_name();
        self.state().connections += 1;
        let mut session = Session::New;
        let mut has_produced = false;
        while let Some(content) = read_frame(&mut wire) {
            has_produced |= content.starts_with(&ApiKey::PRODUCE.0.to_be_bytes());
            match self.receive(&content, &mut session) {
                Reply::Body(body) => {
                    let late_answer = self.state().late_answer.take_if(|_| has_produced);
                    wire.write_all(&late_answer.unwrap_or_default())?;
                    wire.write_all(&respond(&content, &body))?;
                }
                Reply::Nothing => {}
                Reply::HangUp => break,
                Reply::HandOver(take) => {
                    take(wire);
                    break;
                }
            }
        }
        self.state().ended_produce_connections += usize::from(has_produced);
        Ok(())
    }

    fn receive(&self, content: &[u8], session: &mut Session) -> Reply {
        let mut state = self.state();
        match state.fault {
            Some(Fault::HangsUp) => return Reply::HangUp,
            Some(Fault::Silent) => return Reply::Nothing,
            None => {}
        }
        let Some(request) = Request::parse(content, state.nodes.clone(), state.versions) else {
            state.requests.push(content.to_vec()); // a SASL token
            return Reply::Nothing;
        };
        if !session.admit(request.api, &state) {
            state.violations += 1;
            return Reply::HangUp;
        }
        state.apis.push(request.api);
        if request.is_from_client && !state.forgets_requests {
            state.requests.push(content.to_vec());
        }
        let prepared = state.next_body.take_if(|_| request.is_from_client);
        let handler = state.handler.clone();
        let delay = state.delay;
        drop(state);

        let reply = if gets_response(content) == Some(false) {
            Reply::Nothing
        } else if let Some(body) = prepared {
            Reply::Body(body)
        } else {
            handler.and_then(|handler| handler(&request)).unwrap_or_else(|| self.usual_reply(&request, session))
        };
        thread::sleep(delay);
        let mut state = self.state();
        state.withheld_responses += 1;
        state = self.released.wait_while(state, |state| state.withheld == Some(request.api)).unwrap();
        state.withheld_responses -= 1;
        reply
    }

    fn usual_reply(&self, request: &Request<'_>, session: &mut Session) -> Reply {
        if !request.is_supported() {
            self.state().violations += 1;
            return Reply::HangUp;
        }
        Reply::Body(match request.api {
            ApiKey::SASL_AUTHENTICATE => body_of(&session.authenticate(request, &self.state()), request.version),
            _ => request.default_response(),
        })
    }
}

/// The SASL state of a connection.
#[derive(PartialEq)]
enum Session {
    New,
    Anonymous,
    Authenticated { secret: &'static str, epoch: u32 },
}

impl Session {
    /// Before a login, Kafka allows only SASL, and ApiVersions as the first request.
    fn admit(&mut self, api: ApiKey, state: &State) -> bool {
        let is_first = *self == Session::New;
        if is_first {
            *self = Session::Anonymous;
        }
        match api {
            ApiKey::SASL_HANDSHAKE | ApiKey::SASL_AUTHENTICATE => true,
            ApiKey::API_VERSIONS if is_first => true,
            _ => {
                state.secret.is_none_or(|secret| *self == Session::Authenticated { secret, epoch: state.session_epoch })
            }
        }
    }

    fn authenticate(&mut self, request: &Request<'_>, state: &State) -> SaslAuthenticateResponse<'static> {
        let granted = SaslAuthenticateResponse { session_lifetime_ms: state.session_lifetime_ms, ..Default::default() };
        let Some(secret) = state.secret else { return granted };
        let message = SaslAuthenticateRequestView::decode(request.body, request.version).unwrap().auth_bytes;
        if !String::from_utf8_lossy(message).contains(secret) {
            *self = Session::Anonymous;
            return SaslAuthenticateResponse { error_code: ErrorCode::SASL_AUTHENTICATION_FAILED, ..granted };
        }
        *self = Session::Authenticated { secret, epoch: state.session_epoch };
        granted
    }
}
