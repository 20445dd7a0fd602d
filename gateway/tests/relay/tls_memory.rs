//! The memory of busy connections with TLS on both sides.

use super::pki::{Ca, DAY, Wire};
use crate::support::{self, Gateway, Scratch, TOPICS};
use kafka_view::messages::fetch::{FetchRequest, FetchResponse, FetchableTopicResponse, PartitionData};
use kafka_view::messages::header::RequestHeaderView;
use kafka_view::messages::produce::{PartitionProduceData, ProduceRequest};
use kafka_view::{ApiKey, Encode, Uuid};
use socket2::{Domain, Socket, Type};
use std::io::{ErrorKind, Write};
use std::net::{SocketAddr, TcpListener};
use std::sync::{Arc, mpsc};
use std::thread;
use std::time::Duration;
use tokio_rustls::rustls::ServerConfig;
use tokio_rustls::rustls::version::TLS13;

/// More than the gateway can send to a peer that does not read: Linux buffers up to 4 MiB.
const SENT_LEN: usize = 5 << 20;

const FETCH_VERSION: i16 = 13;

/// Each connection is stuck within a large request and a large response, so all of its buffers are full.
#[test]
fn a_busy_tls_connection_takes_at_most_148_kb() {
    const MEASURED: u32 = 40;
    let (ca, files, records) = (Ca::new("ca"), Scratch::new(), vec![0; 2 * SENT_LEN]);
    let partitions = [PartitionProduceData { records: Some(records[..].into()), ..Default::default() }];
    let topics = crate::topics_with([("t", Uuid::ZERO)], &partitions);
    let produce = ProduceRequest { acks: 1, topic_data: (&topics).into(), ..Default::default() };
    let requests = [support::content_of(&FetchRequest::default(), FETCH_VERSION), support::content_of(&produce, 12)];
    let requests = requests.map(|content| support::framed(&content)).concat();
    let (broker, stuck) = start_broker(ca.server(DAY), &records);
    let ([listener, upstream], client) = (ca.install(&files), ca.client(&TLS13, Some(&ca.issue("device", DAY))));

    for prefix in ["", "prefix = 'a.'"] {
        let settings = format!("{prefix}\n{listener}client_ca = {:?}\n{upstream}", files.path("ca.pem"));
        let gateway = Gateway::start(&broker, &settings);
        let stall = || {
            let socket = small_socket();
            socket.connect(&SocketAddr::from(([127, 0, 0, 1], gateway.port)).into()).unwrap();
            let mut wire = Wire::client(socket.into(), Some(&client)).unwrap();
            write_until_stuck(&mut wire, &requests);
            wire
        };
        // The first ones also take the memory that all connections share.
        let peaks = [20, MEASURED].map(|count| {
            let clients: Vec<_> = thread::scope(|scope| {
                let threads: Vec<_> = (0..count).map(|_| scope.spawn(stall)).collect();
                threads.into_iter().map(|thread| thread.join().unwrap()).collect()
            });
            let brokers: Vec<_> = (0..count).map(|_| stuck.recv_timeout(Duration::from_secs(60)).unwrap()).collect();
            let mut metrics = String::new();
            while std::mem::replace(&mut metrics, gateway.page("/metrics").1) != metrics {
                thread::sleep(Duration::from_millis(500));
            }
            (gateway.peak_memory(), clients, brokers)
        });
        assert_eq!(gateway.count("WARN"), 0);
        let [(Some(before), ..), (Some(after), ..)] = peaks else { return };
        let each = (after - before) / MEASURED;
        println!("{each} KB for each connection {prefix}");
        assert!(each <= 148, "{each} KB {prefix}");
    }
}

/// Starts a broker that answers a Fetch with these records and then reads no more. It hands over the stuck connections.
fn start_broker(tls: Arc<ServerConfig>, records: &[u8]) -> (String, mpsc::Receiver<Wire>) {
    let partitions = [PartitionData { records: Some(records.into()), ..Default::default() }];
    let topics =
        [FetchableTopicResponse { topic_id: TOPICS[0].1, partitions: (&partitions).into(), ..Default::default() }];
    let mut body = Vec::new();
    FetchResponse { responses: (&topics).into(), ..Default::default() }.append_to(FETCH_VERSION, &mut body).unwrap();
    let fetched = Arc::new(support::respond(&support::content_of(&FetchRequest::default(), FETCH_VERSION), &body));
    let (socket, (sender, stuck)) = (small_socket(), mpsc::channel());
    socket.bind(&SocketAddr::from(([127, 0, 0, 1], 0)).into()).and_then(|()| socket.listen(128)).unwrap();
    let listener = TcpListener::from(socket);
    let address = listener.local_addr().unwrap();
    thread::spawn(move || {
        for socket in listener.incoming().map(Result::unwrap) {
            let (tls, fetched, sender) = (tls.clone(), fetched.clone(), sender.clone());
            thread::spawn(move || {
                let mut wire = Wire::server(socket, Some(&tls)).ok()?;
                loop {
                    let request = support::read_frame(&mut wire)?;
                    if RequestHeaderView::preamble(&request).unwrap().api_key == ApiKey::FETCH {
                        write_until_stuck(&mut wire, &fetched);
                        return sender.send(wire).ok();
                    }
                    wire.write_all(&support::answer(&request, address.port())).ok()?;
                }
            });
        }
    });
    (address.to_string(), stuck)
}

/// A small window also keeps the gateway's send buffer small.
fn small_socket() -> Socket {
    let socket = Socket::new(Domain::IPV4, Type::STREAM, None).unwrap();
    socket.set_recv_buffer_size(16 << 10).and_then(|()| socket.set_send_buffer_size(16 << 10)).unwrap();
    socket
}

/// Sends the start of a message, as far as the gateway's socket takes it.
fn write_until_stuck(wire: &mut Wire, bytes: &[u8]) {
    wire.socket.set_write_timeout(Some(Duration::from_secs(1))).unwrap();
    assert!(wire.write_all(&bytes[..SENT_LEN]).err().is_none_or(|error| error.kind() == ErrorKind::WouldBlock));
}
