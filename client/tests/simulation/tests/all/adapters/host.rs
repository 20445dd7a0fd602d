//! `StdNetwork` and `TokioNetwork`.

use super::{TOPIC, answer, assert_stored, cluster};
use client_simulation::model::{self, PASSWORD, USER};
use kafka_view::frame;
use kafka_view::messages::metadata::{MetadataRequest, MetadataRequestTopic};
use kafka_view_client::adapters::{Connection, Producer, StdNetwork, TokioNetwork};
use kafka_view_client::producer::{Memory, ProducerConfig, Record};
use kafka_view_client::{AuthError, Config, Error, NetworkError, ProtocolError, Sasl, blocking};
use std::io::{Read, Write};
use std::net::TcpListener;
use std::sync::{Arc, Mutex};
use tokio::io::{AsyncReadExt, AsyncWriteExt, BufWriter};
use tokio::task::yield_now;

/// Serves one connection on a free port, until `respond` returns `None`. Returns the address.
fn listen(mut respond: impl FnMut(&[u8]) -> Option<Vec<u8>> + Send + 'static) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap().to_string();
    std::thread::spawn(move || {
        let (mut stream, mut buffer) = (listener.accept().unwrap().0, [0; 4096]);
        while let Ok(len @ 1..) = stream.read(&mut buffer) {
            let Some(response) = respond(&buffer[..len]) else { break };
            stream.write_all(&response).unwrap();
        }
    });
    address
}

fn broker_with_sasl() -> String {
    let (mut cluster, mut connection) = (cluster(1), model::Connection::new(0, 0, 0));
    cluster.sasl_lifetime_ms = Some(3_600_000);
    listen(move |bytes| Some(answer(&mut cluster, &mut connection, bytes)))
}

#[test]
fn a_blocking_connection_logs_in_and_calls() {
    for (password, expected) in [(PASSWORD, Ok(1)), ("wrong", Err(AuthError::Rejected.into()))] {
        let (address, mut memory) = (broker_with_sasl(), [0; 20_000]);
        let mut config = Config::new(&address);
        config.sasl = Some(Sasl::plain(USER, password));
        let mut connection = blocking::Connection::new(StdNetwork::new().unwrap(), &config, &mut memory).unwrap();
        let response = connection.call(&MetadataRequest::new(&[MetadataRequestTopic::by_name(TOPIC)]));
        assert_eq!(response.map(|response| response.topics.len()), expected);
    }
}

#[test]
fn other_servers_are_told_apart() {
    let cases: [(Option<&[u8]>, Error); 4] = [
        (None, NetworkError::Closed.into()),
        (Some(b"\x15\x03\x03\x00\x02\x02\x50"), ProtocolError::Tls.into()),
        (Some(b"HTTP/1.1 400 Bad Request\r\n"), ProtocolError::NotKafka.into()),
        (Some(b"\0\0\0\x04\0\0\0\x09"), ProtocolError::Correlation.into()),
    ];
    for (response, error) in cases {
        let (address, mut memory) = (listen(move |_| response.map(Vec::from)), [0; 20_000]);
        let config = Config::new(&address);
        assert_eq!(blocking::Connection::connect(StdNetwork::new().unwrap(), &config, &mut memory).err(), Some(error));
    }
}

#[tokio::test]
async fn a_proxy_takes_the_socket_over_after_the_login() {
    let (address, mut memory) = (broker_with_sasl(), [0; 20_000]);
    let mut config = Config::new(&address);
    config.sasl = Some(Sasl::plain(USER, PASSWORD));
    let connection = Connection::connect(TokioNetwork::new().unwrap(), &config, &mut memory).await.unwrap();
    assert!(connection.machine().reauthenticate_at().is_some());
    let mut stream = connection.into_network().take_stream(0).unwrap();

    let topics = [MetadataRequestTopic::by_name(TOPIC)];
    let len = frame::encode_request(&MetadataRequest::new(&topics), 9, 77, None, &mut memory).unwrap();
    stream.write_all(&memory[..len]).await.unwrap();
    let [_length, correlation_id] = [stream.read_i32().await.unwrap(), stream.read_i32().await.unwrap()];
    assert_eq!(correlation_id, 77);
}

#[tokio::test]
async fn a_loop_that_only_sends_lets_the_runtime_work() {
    let address = listen(|_| Some(Vec::new()));
    let (config, mut memory) = (ProducerConfig::new(&address), Memory::on_heap(1 << 20));
    let mut producer = Producer::new(TokioNetwork::new().unwrap(), &config, &mut memory).unwrap();
    let other_task = tokio::spawn(async {});
    for _ in 0..2 {
        producer.send(TOPIC, None, b"").await.unwrap();
    }
    assert!(other_task.is_finished());
}

/// The streams are narrow, and need flushing like TLS. The producer runs in a spawned task, so its futures are `Send`.
#[tokio::test]
async fn a_tokio_producer_survives_select() {
    let cluster = Arc::new(Mutex::new(cluster(3)));
    let (shared, timestamp) = (Arc::clone(&cluster), cluster.lock().unwrap().unix_ms());
    let network = TokioNetwork::with_connector(move |host, port| {
        let ((client, mut server), cluster) = (tokio::io::duplex(64), Arc::clone(&shared));
        let mut connection = model::Connection::new(0, cluster.lock().unwrap().node_at(&host, port).unwrap(), 0);
        tokio::spawn(async move {
            let mut buffer = [0; 64];
            while let Ok(len @ 1..) = server.read(&mut buffer).await {
                let responses = answer(&mut cluster.lock().unwrap(), &mut connection, &buffer[..len]);
                server.write_all(&responses).await.unwrap();
            }
        });
        async { Ok(BufWriter::with_capacity(200, client)) }
    });
    let task = tokio::spawn(async move {
        let config = ProducerConfig::new("broker-0");
        // The records do not all fit, so some calls have to wait.
        let mut memory = Memory::<_, 3>::new(vec![0; config.memory_len(3, 6, 280)]);
        let mut producer = Producer::new(network.unwrap(), &config, &mut memory).unwrap();
        let (mut next, mut cancellations) = (0u32, 0);
        while next < 500 {
            let number = next.to_be_bytes();
            let record = Record::new(TOPIC, &number).key(&number).timestamp(timestamp);
            tokio::select! {
                sent = producer.send_record(&record) => next += sent.map(|()| 1).unwrap(),
                () = yield_now() => cancellations += 1,
            }
        }
        producer.flush().await.unwrap();
        cancellations
    });
    assert!(task.await.unwrap() > 0);
    assert_stored(&cluster.lock().unwrap(), 500);
}
