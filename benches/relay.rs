//! Compares the relay on loopback with a loop that only copies bytes through buffers of the same sizes.
//!
//! A client sends a ShareFetch request and reads the response, over and over. A round's rate comes from its median exchange. The
//! rounds of the two proxies alternate, and the ratio is the median of the pairs, so that other load affects both alike.

#[path = "../tests/connection/relay/threads.rs"]
mod threads;

use kafka_view::messages::share_fetch::{
    AcquiredRecords, PartitionData, ShareFetchRequest, ShareFetchResponse, ShareFetchableTopicResponse,
};
use kafka_view::{frame, relay::Report};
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
const RESPONSES: usize = 10_240;

struct Workload {
    partitions: usize,
    request: Vec<u8>,
    response: Vec<u8>,
}

impl Workload {
    fn new(partitions: usize, records_len: usize) -> Self {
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
        let len =
            frame::encode_request(&ShareFetchRequest::new("group", "member", 1, &[]), 1, 1, None, &mut buf).unwrap();
        let request = buf[..len].to_vec();
        let len = frame::encode_response(&fetched, 1, 1, &mut buf).unwrap();
        Workload { partitions, request, response: buf[..len].to_vec() }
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
        let (rate, exchanges) = self.round(|client, broker| threads::relay(client, broker, observe));
        assert_eq!(ranges, exchanges * self.partitions);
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
    for (name, records_len, partitions) in
        [("1 MB", 1 << 20, 1), ("1 MB", 1 << 20, 12), ("1 MB", 1 << 20, 500), ("100 bytes", 100, 1)]
    {
        let workload = Workload::new(partitions, records_len);
        let pairs: Vec<_> = (0..PAIRS).map(|_| (workload.copied(), workload.relayed())).collect();
        let copied = median(pairs.iter().map(|(copied, _)| *copied));
        let relayed = median(pairs.iter().map(|(_, relayed)| *relayed));
        let ratio = median(pairs.iter().map(|(copied, relayed)| relayed / copied));
        println!("| {name} | {partitions} | {copied:.0} | {relayed:.0} | {ratio:.2} |");
    }
}
