//! Requests and responses on one connection, with one request in flight at a time.

use crate::tcp::{self, Tcp};
use core::fmt;
use core::ops::RangeInclusive;
use kafka_view::frame::{self, FrameKind};
use kafka_view::io::{self, IoError};
use kafka_view::messages::api_versions::ApiVersionsRequest;
use kafka_view::records::BuildError;
use kafka_view::{
    ApiKey, ChunkedEvents, EncodeError, ErrorCode, ReadError, Request, VersionError, Window, WithLifetime,
};

const CLIENT_ID: &str = "firmware";

/// Larger responses are refused.
const MAX_RESPONSE: usize = 16 << 20;

/// An empty range of versions.
const UNSUPPORTED: (i16, i16) = (0, -1);

/// Why the firmware cannot continue.
#[derive(Debug, Clone, Copy, PartialEq)]
pub enum Error {
    /// The connection failed.
    Io(IoError<tcp::Error>),
    /// A response is damaged.
    Decode(ApiKey, ReadError),
    /// A response belongs to another request.
    OtherRequest(ApiKey),
    /// None of the broker's versions can hold a request.
    Version(ApiKey, VersionError),
    /// A request does not fit into the window.
    Encode(ApiKey, EncodeError),
    /// A batch cannot be written.
    Batch(BuildError),
    /// The broker answered with an error.
    Refused(ApiKey, ErrorCode),
    /// The group or a partition belongs to another broker.
    OtherBroker(i32),
    /// The topic has more partitions than this firmware has room for.
    TooManyPartitions,
}

/// Returns the error of a response, if it has one.
pub fn check(api: ApiKey, code: ErrorCode) -> Result<(), Error> {
    if code.is_ok() { Ok(()) } else { Err(Error::Refused(api, code)) }
}

impl From<IoError<tcp::Error>> for Error {
    fn from(error: IoError<tcp::Error>) -> Self {
        Error::Io(error)
    }
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Error::Io(error) => write!(f, "{error}"),
            Error::Decode(api, error) => write!(f, "{}: {error}", name(*api)),
            Error::OtherRequest(api) => write!(f, "{}: the response belongs to another request", name(*api)),
            Error::Version(api, error) => write!(f, "{}: {error}", name(*api)),
            Error::Encode(api, error) => write!(f, "{}: {error}", name(*api)),
            // The producer's settings are fixed, so only the size can be wrong. The other texts would take 1.5 KB.
            Error::Batch(BuildError::BufferTooSmall { needed }) => write!(f, "a batch needs {needed} bytes"),
            Error::Batch(_) => f.write_str("a batch cannot be written"),
            Error::Refused(api, code) => write!(f, "{}: {code}", name(*api)),
            Error::OtherBroker(id) => write!(f, "broker {id} is responsible, but this program talks to one only"),
            Error::TooManyPartitions => f.write_str("the topic has too many partitions"),
        }
    }
}

/// The name of an API that the firmware uses. Printing an `ApiKey` would put the names of all APIs into flash.
fn name(api: ApiKey) -> &'static str {
    match api {
        ApiKey::API_VERSIONS => "ApiVersions",
        ApiKey::FIND_COORDINATOR => "FindCoordinator",
        ApiKey::INIT_PRODUCER_ID => "InitProducerId",
        ApiKey::METADATA => "Metadata",
        ApiKey::PRODUCE => "Produce",
        ApiKey::SHARE_FETCH => "ShareFetch",
        ApiKey::SHARE_GROUP_HEARTBEAT => "ShareGroupHeartbeat",
        _ => "request",
    }
}

/// The connection to a broker.
pub struct Broker {
    tcp: Tcp,
    /// Received bytes that have not been read. Between a response and the next request the window is empty, and the
    /// request is written into it.
    pub window: Window<'static>,
    correlation_id: i32,
    /// The port that this is connected to.
    pub port: u16,
    /// The broker's lowest and highest version of each API, by key.
    versions: [(i16, i16); ApiKey::ALL.len()],
    /// The version of the request in flight.
    version: i16,
}

impl Broker {
    pub fn new(tcp: Tcp, window: Window<'static>) -> Self {
        Broker { tcp, window, correlation_id: 0, port: 0, versions: [UNSUPPORTED; ApiKey::ALL.len()], version: 0 }
    }

    /// Connects, and asks for the versions of each API.
    pub fn connect(&mut self, port: u16) -> Result<(), Error> {
        self.window.consume(usize::MAX);
        self.port = port;
        self.tcp.connect(port).map_err(IoError::Io)?;
        let mut versions = [UNSUPPORTED; ApiKey::ALL.len()];
        for api in self.call(&ApiVersionsRequest::new(CLIENT_ID, "1"))?.api_keys {
            if let Some(range) = versions.get_mut(api.api_key.0 as usize) {
                *range = (api.min_version, api.max_version);
            }
        }
        self.versions = versions;
        Ok(())
    }

    /// The versions of an API that the broker supports.
    pub fn versions(&self, api: ApiKey) -> RangeInclusive<i16> {
        let (min, max) = match api {
            ApiKey::API_VERSIONS => (0, 0), // every broker supports it
            _ => self.versions.get(api.0 as usize).copied().unwrap_or(UNSUPPORTED),
        };
        min..=max
    }

    /// Sends a request. Records in it are not copied.
    pub fn send<R: Request>(&mut self, request: &R) -> Result<(), Error> {
        self.correlation_id = self.correlation_id.wrapping_add(1);
        self.version =
            request.best_version(self.versions(R::API_KEY)).map_err(|error| Error::Version(R::API_KEY, error))?;
        let (version, client_id) = (self.version, Some(CLIENT_ID.into()));
        let mut pieces = frame::request_pieces(request, version, self.correlation_id, client_id, self.window.space())
            .map_err(|error| Error::Encode(R::API_KEY, error))?;
        Ok(io::send_pieces(&mut self.tcp, &mut pieces)?)
    }

    /// Sends a request and receives its response, which must fit into the window.
    pub fn call<R: Request>(&mut self, request: &R) -> Result<R::Response<'_>, Error> {
        self.send(request)?;
        let content = io::read_frame(&mut self.tcp, &mut self.window, FrameKind::Response, MAX_RESPONSE)?;
        match frame::decode_response::<R>(content, self.version) {
            Ok((id, response)) if id == self.correlation_id => Ok(response),
            Ok(_) => Err(Error::OtherRequest(R::API_KEY)),
            Err(error) => Err(Error::Decode(R::API_KEY, error.into())),
        }
    }

    /// Starts to receive a response of any size. Read its events with [`fill`](Self::fill) and the window.
    pub fn receive<V: WithLifetime>(&mut self, api: ApiKey) -> Result<ChunkedEvents<V>, Error> {
        let version = self.version;
        let preamble = io::read_response_preamble(&mut self.tcp, &mut self.window, api, version, MAX_RESPONSE)?;
        if preamble.correlation_id != self.correlation_id {
            return Err(Error::OtherRequest(api));
        }
        ChunkedEvents::new(preamble.body_len, version).map_err(|error| Error::Decode(api, error.into()))
    }

    /// Receives more bytes into the window.
    pub fn fill(&mut self) -> Result<(), Error> {
        Ok(io::fill(&mut self.tcp, &mut self.window).map(|_| ())?)
    }

    /// Waits, and keeps the connection alive.
    pub fn idle(&mut self, millis: u32) {
        self.tcp.idle(millis);
    }
}
