//! A client that sends any request.

use super::frames::{framed, read_frame};
use super::wait::PATIENCE;
use kafka_view::messages::api_versions::ApiVersionsRequest;
use kafka_view::messages::header::RequestHeader;
use kafka_view::messages::heartbeat::HeartbeatRequest;
use kafka_view::messages::metadata::MetadataRequest;
use kafka_view::messages::sasl_authenticate::SaslAuthenticateRequest;
use kafka_view::messages::sasl_handshake::SaslHandshakeRequest;
use kafka_view::{ApiKey, Encode, Request, frame};
use std::io::{Read, Write};
use std::net::TcpStream;

pub struct Client<S = TcpStream> {
    pub stream: S,
    next_id: i32,
}

impl Client {
    pub fn connect(port: u16) -> Self {
        let stream = TcpStream::connect(("127.0.0.1", port)).unwrap();
        // A debug build needs seconds of CPU time for the largest requests, which can take minutes on a busy machine.
        stream.set_read_timeout(Some(2 * PATIENCE)).unwrap();
        stream.set_write_timeout(Some(2 * PATIENCE)).unwrap();
        stream.set_nodelay(true).unwrap();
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
