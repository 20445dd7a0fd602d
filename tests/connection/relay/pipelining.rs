//! A client pipelines large requests between large fetches on real sockets, so both directions block at the same time.

use super::threads::{self, connected};
use super::{advertise, request, response, share_fetch_request, share_fetch_response};
use embedded_io_adapters::tokio_1::FromTokio;
use kafka_view::messages::produce::{PartitionProduceData, ProduceRequest, ProduceResponse, TopicProduceData};
use kafka_view::messages::share_fetch::{AcquiredRecords, PartitionData};
use kafka_view::relay::{Memory, Relay, Report};
use std::io::{Read, Write};
use std::net::TcpStream;
use std::sync::mpsc;
use std::time::Duration;

const ROUNDS: usize = 100;

/// Runs a client and a broker on both sides of `relay`, which returns the number of acquired ranges.
fn pipeline(relay: fn(TcpStream, TcpStream) -> usize) {
    let records: Vec<u8> = (0..=250).cycle().take(1 << 20).collect();
    let records = Some(records[..].into());
    let partitions = [PartitionProduceData { records, ..Default::default() }];
    let topics = [TopicProduceData { name: "jobs".into(), partition_data: (&partitions).into(), ..Default::default() }];
    let ranges = [AcquiredRecords::default()];
    let fetched = PartitionData { records, acquired_records: (&ranges).into(), ..Default::default() };
    let exchanges = [
        (share_fetch_request(), share_fetch_response(0, &[fetched])),
        (request(&ProduceRequest::new(&topics), 9), response(&ProduceResponse::default(), 9)),
    ];
    let conversation = || exchanges.iter().cycle().take(2 * ROUNDS + 1);

    let (client, from_client) = connected();
    let (to_broker, broker) = connected();
    // The relay's thread is detached, so that a stall fails the test instead of hanging it.
    let (report, acquired) = mpsc::channel();
    std::thread::spawn(move || report.send(relay(from_client, to_broker)));
    let stall = Duration::from_secs(120);
    for socket in [&client, &broker] {
        socket.set_read_timeout(Some(stall)).unwrap();
        socket.set_write_timeout(Some(stall)).unwrap();
    }
    std::thread::scope(|scope| {
        scope.spawn(|| conversation().for_each(|(request, _)| (&client).write_all(request).unwrap()));
        // Like Kafka, the broker reads no request while it writes a response.
        scope.spawn(|| {
            for (request, response) in conversation() {
                expect(&broker, request);
                (&broker).write_all(response).unwrap();
            }
        });
        conversation().for_each(|(_, response)| expect(&client, response));
    });
    drop((client, broker));
    assert_eq!(acquired.recv_timeout(stall), Ok(ROUNDS + 1));
}

fn expect(mut socket: &TcpStream, expected: &[u8]) {
    let mut received = vec![0; expected.len()];
    socket.read_exact(&mut received).unwrap();
    assert!(received == expected);
}

#[test]
fn two_blocking_threads_do_not_stall() {
    pipeline(|client, broker| {
        let mut acquired = 0;
        let observe = |report: Report<'_>| acquired += usize::from(matches!(report, Report::Acquired { .. }));
        threads::relay(&client, &broker, Relay::new(&mut Memory::new(), advertise, observe));
        acquired
    });
}

#[test]
fn a_tokio_task_does_not_stall() {
    pipeline(|client, broker| {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_io().build().unwrap();
        let task = runtime.spawn(async move {
            let [client, broker] = [client, broker].map(|socket| {
                socket.set_nonblocking(true).unwrap();
                let (reader, writer) = tokio::net::TcpStream::from_std(socket).unwrap().into_split();
                (FromTokio::new(reader), FromTokio::new(writer))
            });
            let mut acquired = 0;
            let observe = |report: Report<'_>| acquired += usize::from(matches!(report, Report::Acquired { .. }));
            Relay::new(&mut Memory::new(), advertise, observe).run(client, broker).await.unwrap();
            acquired
        });
        runtime.block_on(task).unwrap()
    });
}
