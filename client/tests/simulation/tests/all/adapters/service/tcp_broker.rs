//! The model cluster behind a real socket, on the host's clock.

use super::deadline::{HOUR_MS, patient};
use crate::adapters::cluster;
use client_simulation::model::{Cluster, Connection, Served};
use kafka_view_client::Client;
use kafka_view_client::adapters::Tls;
use rustls::{ServerConfig, ServerConnection, StreamOwned};
use std::io::{Read, Write};
use std::net::TcpListener;
use std::path::PathBuf;
use std::sync::{Arc, Mutex, MutexGuard};
use std::thread;
use std::time::{Duration, Instant, SystemTime};
use test_certificates::Identity;
use tokio::net::TcpSocket;

pub const HOST: &str = "127.0.0.1";

/// A name that cannot be resolved. Its empty label fails the lookup before any server is asked.
pub const UNKNOWN_HOST: &str = "kafka..invalid";

/// The first byte of a TLS handshake.
const TLS_HANDSHAKE: u8 = 0x16;

/// A cluster of one broker, with the topic `TOPIC`.
pub struct TcpBroker {
    cluster: Arc<Mutex<Cluster>>,
    pub address: String,
}

impl TcpBroker {
    pub fn start() -> Self {
        Self::listen(TcpListener::bind((HOST, 0)).unwrap(), None)
    }

    /// Starts a TLS listener. Returns it with its self-signed certificate in PEM format.
    pub fn start_with_tls() -> (Self, String) {
        let identity = Identity::for_hosts(&[HOST]);
        (Self::start_with_identity(&identity), identity.pem())
    }

    pub fn start_with_identity(identity: &Identity) -> Self {
        Self::listen(TcpListener::bind((HOST, 0)).unwrap(), Some(identity.server()))
    }

    fn listen(listener: TcpListener, tls: Option<Arc<ServerConfig>>) -> Self {
        let address = listener.local_addr().unwrap();
        let mut model = cluster(1);
        model.advertised_host = Some(HOST);
        model.nodes[0].port = address.port();
        model.consumer_group.heartbeat_interval_ms = 50;
        model.consumer_group.session_timeout_ms = HOUR_MS.into();
        for partition in &mut model.partitions {
            partition.share.lock_ms = HOUR_MS.into();
        }
        // The model refuses timestamps that are far ahead of its own date.
        let unix_ms = SystemTime::UNIX_EPOCH.elapsed().unwrap().as_millis() as i64;
        model.now = u64::try_from(unix_ms - model.unix_ms()).unwrap_or(0);
        let clock = ModelClock { start: Instant::now(), start_ms: model.now };
        let cluster = Arc::new(Mutex::new(model));

        let shared = Arc::clone(&cluster);
        thread::spawn(move || {
            for (id, tcp) in listener.incoming().enumerate() {
                let mut tcp = tcp.unwrap();
                // A proxy in front of a stopped broker accepts the connection, and then closes it.
                if !shared.lock().unwrap().nodes[0].is_up {
                    let _ = tcp.read(&mut [0; 4096]);
                    continue;
                }
                tcp.set_nodelay(true).unwrap();
                let cluster = Arc::clone(&shared);
                let session = tls.clone().map(|config| ServerConnection::new(config).unwrap());
                thread::spawn(move || match session {
                    Some(session) => serve(StreamOwned::new(session, tcp), id, &cluster, clock),
                    None => serve(tcp, id, &cluster, clock),
                });
            }
        });
        TcpBroker { cluster, address: address.to_string() }
    }

    pub fn client(&self) -> Client {
        patient(Client::new(&self.address))
    }

    pub fn cluster(&self) -> MutexGuard<'_, Cluster> {
        self.cluster.lock().unwrap()
    }

    /// All stored values, sorted.
    pub fn values(&self) -> Vec<String> {
        let cluster = self.cluster();
        let entries = cluster.partitions.iter().flat_map(|partition| partition.log.entries());
        let mut values = Vec::from_iter(entries.map(|entry| String::from_utf8_lossy(&entry.value).into_owned()));
        values.sort();
        values
    }
}

#[derive(Clone, Copy)]
struct ModelClock {
    start: Instant,
    start_ms: u64,
}

fn serve(mut stream: impl Read + Write, id: usize, cluster: &Mutex<Cluster>, clock: ModelClock) {
    let mut connection = Connection::new(id, 0, 0);
    let mut buffer = vec![0; 1 << 16];
    loop {
        let served = {
            let mut cluster = cluster.lock().unwrap();
            cluster.advance(clock.start_ms + clock.start.elapsed().as_millis() as u64);
            connection.serve(&mut cluster)
        };
        match served {
            Served::Idle => {
                let Ok(len @ 1..) = stream.read(&mut buffer) else { return };
                connection.input.extend(&buffer[..len]);
                // Kafka takes a ClientHello for an oversized request.
                if connection.input[0] == TLS_HANDSHAKE {
                    return;
                }
            }
            Served::BusyUntil(_) => thread::sleep(Duration::from_millis(1)),
            Served::Response(response, _) if stream.write_all(&response).is_ok() => {}
            Served::Response(..) | Served::Close => return,
        }
    }
}

pub fn trust(certificate: &str) -> Tls {
    Tls::from_ca_pem(certificate.as_bytes()).unwrap()
}

/// A port that refuses connections, and that no other test can get. That needs Linux: on macOS, a connection to it hangs.
pub struct ClosedPort {
    socket: TcpSocket,
    pub port: u16,
    pub address: String,
}

impl ClosedPort {
    pub fn new() -> Self {
        let socket = TcpSocket::new_v4().unwrap();
        socket.bind(([127, 0, 0, 1], 0).into()).unwrap();
        let address = socket.local_addr().unwrap();
        ClosedPort { socket, port: address.port(), address: address.to_string() }
    }

    pub fn client(&self) -> Client {
        patient(Client::new(&self.address))
    }

    /// Starts a broker on the port. It needs a tokio runtime.
    pub fn start_broker(self) -> TcpBroker {
        let listener = self.socket.listen(16).unwrap().into_std().unwrap();
        listener.set_nonblocking(false).unwrap();
        TcpBroker::listen(listener, None)
    }
}

/// The path of a file that is deleted at the end of the test.
pub struct TestFile(pub PathBuf);

impl TestFile {
    pub fn new(name: &str) -> Self {
        TestFile(PathBuf::from(env!("CARGO_TARGET_TMPDIR")).join(format!("{}-{name}", std::process::id())))
    }

    /// Where an outbox in this file puts its refused records.
    pub fn refused_path(&self) -> PathBuf {
        format!("{}.refused", self.0.display()).into()
    }

    pub fn with_content(name: &str, content: impl AsRef<[u8]>) -> Self {
        let file = Self::new(name);
        std::fs::write(&file.0, content).unwrap();
        file
    }
}

impl Drop for TestFile {
    fn drop(&mut self) {
        let _ = std::fs::remove_file(&self.0);
        let _ = std::fs::remove_file(self.refused_path());
    }
}
