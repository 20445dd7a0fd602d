//! A blocking connection, with TLS if `CERTIFICATE` names a PEM file to trust.

use kafka_view::messages::metadata::{MetadataRequest, MetadataRequestTopic};
use kafka_view::{Request, frame};
use rustls::pki_types::{CertificateDer, pem::PemObject};
use rustls::{ClientConfig, ClientConnection, RootCertStore, StreamOwned};
use std::io::{Read, Write};
use std::net::TcpStream;
use std::path::Path;
use std::time::Duration;

trait Stream: Read + Write {}

impl<S: Read + Write> Stream for S {}

pub struct Client {
    stream: Box<dyn Stream>,
    answer: Vec<u8>,
}

impl Client {
    pub fn connect(address: &str) -> Self {
        let stream = TcpStream::connect(address).unwrap();
        stream.set_nodelay(true).unwrap();
        stream.set_read_timeout(Some(Duration::from_secs(30))).unwrap();
        let stream: Box<dyn Stream> = match std::env::var_os("CERTIFICATE") {
            Some(path) => Box::new(encrypt(stream, path.as_ref())),
            None => Box::new(stream),
        };
        Client { stream, answer: Vec::new() }
    }

    pub fn send(&mut self, frame: &[u8]) {
        self.stream.write_all(frame).unwrap();
    }

    pub fn receive<R: Request>(&mut self, version: i16) -> R::Response<'_> {
        let mut prefix = [0; 4];
        self.stream.read_exact(&mut prefix).unwrap();
        self.answer.resize(u32::from_be_bytes(prefix) as usize, 0);
        self.stream.read_exact(&mut self.answer).unwrap();
        frame::decode_response::<R>(&self.answer, version).unwrap().1
    }

    pub fn call<R: Request>(&mut self, request: &R, version: i16) -> R::Response<'_> {
        self.send(&encode(request, version));
        self.receive::<R>(version)
    }
}

pub fn encode(request: &impl Request, version: i16) -> Vec<u8> {
    let mut frame = Vec::new();
    frame::append_request(request, version, 1, Some("compare".into()), &mut frame).unwrap();
    frame
}

/// A connection to the leader of the topic, as the proxy says where it is.
pub fn leader(address: &str, topic: &str) -> Client {
    let topics = [MetadataRequestTopic { name: Some(topic.into()), ..Default::default() }];
    let request = MetadataRequest { allow_auto_topic_creation: true, ..MetadataRequest::new(&topics) };
    let mut client = Client::connect(address);
    loop {
        let metadata = client.call(&request, 9);
        let topic = metadata.topics.iter().next().unwrap();
        let leader = topic.partitions.iter().next().map(|partition| partition.leader_id);
        if let Some(node) = metadata.brokers.iter().find(|node| Some(node.node_id) == leader) {
            return Client::connect(&format!("{}:{}", node.host, node.port));
        }
        std::thread::sleep(Duration::from_millis(50));
    }
}

fn encrypt(stream: TcpStream, certificate: &Path) -> StreamOwned<ClientConnection, TcpStream> {
    let mut roots = RootCertStore::empty();
    roots.add(CertificateDer::from_pem_file(certificate).unwrap()).unwrap();
    #[expect(deprecated, reason = "the gateway uses the same provider")]
    let provider = rustls::crypto::ring::default_provider();
    let config = ClientConfig::builder_with_provider(provider.into()).with_safe_default_protocol_versions().unwrap();
    let config = config.with_root_certificates(roots).with_no_client_auth();
    StreamOwned::new(ClientConnection::new(config.into(), stream.peer_addr().unwrap().ip().into()).unwrap(), stream)
}
