//! A blocking connection to the broker of the tests.

use crate::support::java;
use kafka_view::frame::{self, FrameKind};
use kafka_view::messages::api_versions::{ApiVersionsRequest, ApiVersionsResponseView};
use kafka_view::messages::find_coordinator::{CoordinatorType, FindCoordinatorRequest};
use kafka_view::messages::metadata::{MetadataRequest, MetadataRequestTopic};
use kafka_view::{ErrorCode, Request, Uuid};
use std::io::{Read, Write};
use std::net::TcpStream;
use std::time::Duration;

pub struct Connection {
    socket: TcpStream,
    versions: ApiVersionsResponseView<'static>,
    pub client_id: &'static str,
    /// The last response with its header. Responses are leaked, so that a test can keep several views.
    pub response: &'static [u8],
}

impl Connection {
    pub fn open() -> Self {
        let socket = TcpStream::connect(java::broker()).unwrap();
        socket.set_read_timeout(Some(Duration::from_secs(60))).unwrap();
        let mut connection = Connection { socket, versions: Default::default(), client_id: "tests", response: &[] };
        connection.versions = connection.call_in(3, &ApiVersionsRequest::new("kafka-view", "0.1"));
        assert_eq!(connection.versions.error_code, ErrorCode::NONE);
        connection
    }

    pub fn call<R: Request>(&mut self, request: &R) -> R::Response<'static> {
        self.call_in(self.versions.best_version_for(request).unwrap(), request)
    }

    /// Sends a request, and returns the socket on which its response arrives.
    pub fn send(&mut self, version: i16, request: &impl Request) -> &TcpStream {
        let mut out = Vec::new();
        frame::append_request(request, version, 1, Some(self.client_id.into()), &mut out).unwrap();
        self.socket.write_all(&out).unwrap();
        &self.socket
    }

    pub fn call_in<R: Request>(&mut self, version: i16, request: &R) -> R::Response<'static> {
        self.send(version, request);
        let mut length = [0; frame::PREFIX];
        self.socket.read_exact(&mut length).unwrap();
        let mut response = vec![0; frame::length(&length, FrameKind::Response, 1 << 24).unwrap()];
        self.socket.read_exact(&mut response).unwrap();
        self.response = response.leak();
        frame::decode_response::<R>(self.response, version).unwrap().1
    }

    pub fn topic_id(&mut self, name: &str) -> Uuid {
        eventually("the topic exists", || {
            let topic =
                self.call(&MetadataRequest::new(&[MetadataRequestTopic::by_name(name)])).topics.iter().next()?;
            topic.error_code.is_ok().then_some(topic.topic_id)
        })
    }

    pub fn await_coordinator(&mut self, key_type: CoordinatorType, key: &str) {
        eventually("there is a coordinator", || {
            self.call(&FindCoordinatorRequest::single_key(key_type, &key.into(), 4)).coordinator().ok()
        });
    }
}

/// Repeats `attempt` until the broker is ready for it.
pub fn eventually<T>(what: &str, mut attempt: impl FnMut() -> Option<T>) -> T {
    for _ in 0..200 {
        if let Some(result) = attempt() {
            return result;
        }
        std::thread::sleep(Duration::from_millis(200));
    }
    panic!("gave up waiting until {what}");
}
