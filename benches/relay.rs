//! Compares the relay on loopback with a loop that only copies bytes through buffers of the same sizes.
//!
//! A client sends a ShareFetch request and reads the response, over and over. A round's rate comes from its median exchange. The
//! rounds of the two proxies alternate, and the ratio is the median of the pairs, so that other load affects both alike.

#[path = "../tests/connection/relay/threads.rs"]
mod threads;

use kafka_view::messages::share_fetch::{
    AcknowledgementBatch, AcquiredRecords, FetchPartition, FetchTopic, PartitionData, ShareFetchRequest,
    ShareFetchResponse, ShareFetchableTopicResponse,
};
use kafka_view::relay::{Memory, Relay, Report};
use kafka_view::{Uuid, frame};
use std::io::{Read, Write};
use std::net::{Shutdown, TcpStream};
use std::thread;
use std::time::{Duration, Instant};
use threads::connected;

const PAIRS: usize = 31;
const ROUND: Duration = Duration::from_millis(20);
const MIN_EXCHANGES: usize = 9;

/// The default sizes of `Memory`.
const REQUESTS: usize = 3072;
const RESPONSES: usize = 8192;

#[derive(Clone, Copy, PartialEq)]
enum Observers {
    Responses,
    /// Each request acknowledges 40 offsets of each partition, with one type for each offset.
    Both,
}

/// Every seventh job is rejected, which gives 11 runs.
const TYPES: [i8; 40] = {
    let mut types = [1; 40];
    let mut offset = 6;
    while offset < types.len() {
        types[offset] = 3;
        offset += 7;
    }
    types
};
const RUNS: usize = 11;

struct Workload {
    partitions: usize,
    observers: Observers,
    request: Vec<u8>,
    response: Vec<u8>,
}

impl Workload {
    fn new(partitions: usize, records_len: usize, observers: Observers) -> Self {
        let records = vec![7; records_len / partitions];
        let ranges = [AcquiredRecords { last_offset: 9, delivery_count: 1, ..Default::default() }];
        let acquired_records = (&ranges).into();
        let data = vec![
            PartitionData { records: Some(records[..].into()), acquired_records, ..Default::default() };
            partitions
        ];
        let topics = [ShareFetchableTopicResponse { partitions: data[..].into(), ..Default::default() }];
        let fetched = ShareFetchResponse { responses: (&topics).into(), ..Default::default() };
        let mut buf = vec![0; 2 << 20];
        let acks = [AcknowledgementBatch { last_offset: 39, acknowledge_types: (&TYPES).into(), ..Default::default() }];
        let acknowledged: Vec<_> = (0..).take(partitions).map(|index| FetchPartition::new(index, &acks)).collect();
        let acknowledged = [FetchTopic::new(Uuid([1; 16]), &acknowledged[..])];
        let acknowledged = if observers == Observers::Both { &acknowledged[..] } else { &[] };
        let request = ShareFetchRequest::new("group", "member", 1, acknowledged);
        let len = frame::encode_request(&request, 1, 1, None, &mut buf).unwrap();
        let request = buf[..len].to_vec();
        let len = frame::encode_response(&fetched, 1, 1, &mut buf).unwrap();
        Workload { partitions, observers, request, response: buf[..len].to_vec() }
    }

    /// Returns the exchanges per second through a proxy, and their number.
    fn round(&self, proxy: impl FnOnce(&TcpStream, &TcpStream) + Send) -> (f64, usize) {
        let (mut client, from_client) = connected();
        let (to_broker, mut broker) = connected();
        thread::scope(|scope| {
            scope.spawn(|| proxy(&from_client, &to_broker));
            scope.spawn(|| {
                let mut request = self.request.clone();
                while broker.read_exact(&mut request).is_ok() {
                    broker.write_all(&self.response).unwrap();
                }
                _ = broker.shutdown(Shutdown::Both);
            });
            let mut response = vec![1; self.response.len()];
            let mut rates = Vec::new();
            let end = Instant::now() + ROUND;
            while rates.len() < MIN_EXCHANGES || Instant::now() < end {
                let start = Instant::now();
                client.write_all(&self.request).unwrap();
                client.read_exact(&mut response).unwrap();
                rates.push(1.0 / start.elapsed().as_secs_f64());
            }
            client.shutdown(Shutdown::Both).unwrap();
            assert!(response == self.response);
            (median(rates.iter().copied()), rates.len())
        })
    }

    fn relayed(&self) -> f64 {
        let mut ranges = 0;
        let observe = |report: Report<'_>| ranges += usize::from(matches!(report, Report::Acquired { .. }));
        let mut runs = 0;
        let observe_requests = |report: Report<'_>| runs += usize::from(matches!(report, Report::Acknowledged { .. }));
        let (rate, exchanges) = self.round(|client, broker| {
            let mut memory = Memory::new();
            let relay = Relay::new(&mut memory, |_| Some(("gateway", 1)), observe);
            match self.observers {
                Observers::Responses => threads::relay(client, broker, relay),
                Observers::Both => {
                    threads::relay(client, broker, relay.observe_requests(&mut [0; 512], observe_requests))
                }
            }
        });
        assert_eq!(ranges, exchanges * self.partitions);
        assert_eq!(runs, if self.observers == Observers::Both { ranges * RUNS } else { 0 });
        rate
    }

    fn copied(&self) -> f64 {
        let proxy = |client: &TcpStream, broker: &TcpStream| {
            thread::scope(|scope| {
                scope.spawn(|| {
                    copy(client, broker, &mut [0; REQUESTS]);
                    broker.shutdown(Shutdown::Both).unwrap();
                });
                copy(broker, client, &mut [0; RESPONSES]);
            });
        };
        self.round(proxy).0
    }
}

fn copy(mut from: &TcpStream, mut to: &TcpStream, buf: &mut [u8]) {
    while let len @ 1.. = from.read(buf).unwrap() {
        to.write_all(&buf[..len]).unwrap();
    }
}

fn median(values: impl Iterator<Item = f64>) -> f64 {
    let mut values: Vec<_> = values.collect();
    values.sort_by(f64::total_cmp);
    values[values.len() / 2]
}

fn main() {
    println!("| records in a response | partitions | responses/s, copied | relayed | ratio |\n|---|--:|--:|--:|--:|");
    for (name, records_len, partitions, observers) in [
        ("1 MB", 1 << 20, 1, Observers::Responses),
        ("1 MB", 1 << 20, 12, Observers::Responses),
        ("1 MB", 1 << 20, 500, Observers::Responses),
        ("100 bytes", 100, 1, Observers::Responses),
        ("1 MB, with both observers", 1 << 20, 12, Observers::Both),
    ] {
        let workload = Workload::new(partitions, records_len, observers);
        let pairs: Vec<_> = (0..PAIRS).map(|_| (workload.copied(), workload.relayed())).collect();
        let copied = median(pairs.iter().map(|(copied, _)| *copied));
        let relayed = median(pairs.iter().map(|(_, relayed)| *relayed));
        let ratio = median(pairs.iter().map(|(copied, relayed)| relayed / copied));
        println!("| {name} | {partitions} | {copied:.0} | {relayed:.0} | {ratio:.2} |");
    }
}
