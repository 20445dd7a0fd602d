//! Compares the relay on loopback with a loop that only copies bytes through buffers of the same sizes.
//!
//! A client sends a ShareFetch request and reads the response, over and over. A round's rate comes from its median exchange. The
//! rounds of the two proxies alternate, and the ratio is the median of the pairs, so that other load affects both alike.

#[path = "../tests/connection/relay/threads.rs"]
mod threads;

use kafka_view::events::{ChunkedEvents, Next};
use kafka_view::messages::share_fetch::{
    AcknowledgementBatch, AcquiredRecords, FetchPartition, FetchTopic, PartitionData, ShareFetchRequest,
    ShareFetchResponse, ShareFetchResponseView, ShareFetchableTopicResponse,
};
use kafka_view::records::{BatchEvent, BatchSettings, NewRecord, RecordBatchBuilder};
use kafka_view::relay::{JobCounts, JobMemory, Memory, MessageHead, Relay, Report, Tap};
use kafka_view::rewrite::Address;
use kafka_view::{Str, Uuid, Window, frame};
use std::io::{Read, Write};
use std::net::{Shutdown, TcpStream};
use std::sync::Mutex;
use std::thread;
use std::time::{Duration, Instant};
use threads::connected;

const PAIRS: usize = 31;
const ROUND: Duration = Duration::from_millis(20);
const MIN_EXCHANGES: usize = 9;

/// The default sizes of `Memory`.
const REQUESTS: usize = 3072;
const RESPONSES: usize = 8192;

/// The default size of a Java producer's batches.
const BATCH_LEN: usize = 16_384;
const KEY: &[u8] = b"device-1";
const VALUE_LEN: usize = 100;

#[derive(Clone, Copy, Debug)]
enum Taps {
    None,
    Observer,
    BothObservers,
    JobCounter,
    /// A tap verifies every checksum, and skips the records.
    Checksums,
    /// A tap verifies every checksum, and reads every record.
    Records,
}

impl Taps {
    /// Whether each request acknowledges 40 offsets of each partition, with one type for each offset.
    fn has_acknowledgements(self) -> bool {
        matches!(self, Taps::BothObservers | Taps::JobCounter)
    }

    fn reads_batches(self) -> bool {
        matches!(self, Taps::Checksums | Taps::Records)
    }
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
    taps: Taps,
    /// The number of records in a response.
    records: usize,
    request: Vec<u8>,
    response: Vec<u8>,
}

impl Workload {
    fn new(partitions: usize, records_len: usize, taps: Taps) -> Self {
        let len = records_len / partitions;
        let (records, count) = if taps.reads_batches() { batches(len) } else { (vec![7; len], 0) };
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
        let acknowledged = if taps.has_acknowledgements() { &acknowledged[..] } else { &[] };
        let request = ShareFetchRequest::new("group", "member", 1, acknowledged);
        let len = frame::encode_request(&request, 1, 1, None, &mut buf).unwrap();
        let request = buf[..len].to_vec();
        let len = frame::encode_response(&fetched, 1, 1, &mut buf).unwrap();
        Workload { partitions, taps, records: count * partitions, request, response: buf[..len].to_vec() }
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
        let jobs = Mutex::new(JobCounts::ZERO);
        let count = |_: Option<Str<'_>>, counts: JobCounts| *jobs.lock().unwrap() += counts;
        let mut buffer = [0; 1024];
        let mut tap = Records { window: Window::new(&mut buffer), events: None, sum: 0, unverified: 0, verified: 0 };
        let mut buffer = [0; 512];
        let mut checksums = Checksums { window: Window::new(&mut buffer), events: None, unverified: 0, verified: 0 };
        let (rate, exchanges) = self.round(|client, broker| {
            let memory = &mut Memory::new();
            match self.taps {
                Taps::None => threads::relay(client, broker, Relay::with_taps(memory, advertise, (), ())),
                Taps::Observer => threads::relay(client, broker, Relay::new(memory, advertise, observe)),
                Taps::BothObservers => {
                    let relay = Relay::new(memory, advertise, observe);
                    threads::relay(client, broker, relay.observe_requests(&mut [0; 512], observe_requests));
                }
                Taps::JobCounter => {
                    let relay = Relay::with_taps(memory, advertise, (), ());
                    threads::relay(client, broker, relay.count_jobs(&mut JobMemory::new(), &count));
                }
                Taps::Checksums => {
                    threads::relay(client, broker, Relay::with_taps(memory, advertise, (), &mut checksums));
                }
                Taps::Records => threads::relay(client, broker, Relay::with_taps(memory, advertise, (), &mut tap)),
            }
        });
        let partitions = exchanges * self.partitions;
        let jobs = jobs.into_inner().unwrap();
        match self.taps {
            Taps::None => {}
            Taps::Observer => assert_eq!(ranges, partitions),
            Taps::BothObservers => assert_eq!((ranges, runs), (partitions, partitions * RUNS)),
            Taps::JobCounter => assert_eq!(jobs.accepted + jobs.rejected, (partitions * TYPES.len()) as u64),
            Taps::Checksums => assert_eq!(checksums.verified, exchanges * self.records),
            Taps::Records => assert_eq!(tap.verified, exchanges * self.records * (KEY.len() + VALUE_LEN)),
        }
        std::hint::black_box(tap.sum);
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

fn advertise(_: Address<'_>) -> Option<(&'static str, u16)> {
    Some(("gateway", 1))
}

/// Returns batches of about `len` bytes in all, and the number of their records.
fn batches(len: usize) -> (Vec<u8>, usize) {
    let record = NewRecord { key: Some(KEY), value: Some(&[7; VALUE_LEN]), ..Default::default() };
    let mut batches = Vec::new();
    let mut count = 0;
    while batches.len() < len {
        // The last batch has room for its header and one more record.
        let mut buffer = vec![0; BATCH_LEN.min(len - batches.len() + 2 * VALUE_LEN)];
        let mut builder = RecordBatchBuilder::new(&mut buffer, BatchSettings::default()).unwrap();
        while builder.push(&record).is_ok() {
            count += 1;
        }
        let size = builder.finish().unwrap().size();
        batches.extend(&buffer[..size]);
    }
    (batches, count)
}

/// Skips the batches of ShareFetch responses, and counts the records of those whose checksum matches.
struct Checksums<'m> {
    window: Window<'m>,
    events: Option<ChunkedEvents<ShareFetchResponseView<'static>>>,
    unverified: usize,
    verified: usize,
}

impl Tap for Checksums<'_> {
    fn begin(&mut self, head: &MessageHead<'_>) {
        self.events = head.events(&mut self.window);
    }

    fn read(&mut self, piece: &[u8]) {
        let Some(events) = &mut self.events else { return };
        let result = events.feed(piece, &mut self.window, |events, next| match next {
            Next::Records(Ok(BatchEvent::Begin(header))) => {
                self.unverified = header.records_count().unwrap_or(1) as usize;
                events.skip_batch();
            }
            Next::Records(Ok(BatchEvent::End)) => self.verified += self.unverified,
            _ => {}
        });
        result.unwrap();
    }
}

/// Reads every record of ShareFetch responses, and counts the bytes of the keys and values whose checksum matches.
struct Records<'m> {
    window: Window<'m>,
    events: Option<ChunkedEvents<ShareFetchResponseView<'static>>>,
    /// It depends on every offset and timestamp, so that they have to be computed.
    sum: i64,
    unverified: usize,
    verified: usize,
}

impl Tap for Records<'_> {
    fn begin(&mut self, head: &MessageHead<'_>) {
        self.events = head.events(&mut self.window);
    }

    fn read(&mut self, piece: &[u8]) {
        let Some(events) = &mut self.events else { return };
        let result = events.feed(piece, &mut self.window, |_, next| match next {
            Next::Records(Ok(BatchEvent::Record(record))) => {
                self.sum = self.sum.wrapping_add(record.offset ^ record.timestamp);
                self.unverified +=
                    [record.key, record.value].map(|part| part.map_or(0, <[u8]>::len)).iter().sum::<usize>();
            }
            Next::Records(Ok(BatchEvent::End)) => self.verified += std::mem::take(&mut self.unverified),
            _ => {}
        });
        result.unwrap();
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
    println!(
        "| taps | records in a response | partitions | responses/s, copied | relayed | ratio |\n|---|---|--:|--:|--:|--:|"
    );
    let mut rows = Vec::new();
    for taps in [Taps::None, Taps::Observer, Taps::Checksums, Taps::Records] {
        rows.extend([1, 12, 500].map(|partitions| (taps, "1 MB", 1 << 20, partitions)));
    }
    rows.push((Taps::Observer, "100 bytes", 100, 1));
    rows.extend([Taps::BothObservers, Taps::JobCounter].map(|taps| (taps, "1 MB", 1 << 20, 12)));
    for (taps, name, records_len, partitions) in rows {
        let workload = Workload::new(partitions, records_len, taps);
        let pairs: Vec<_> = (0..PAIRS).map(|_| (workload.copied(), workload.relayed())).collect();
        let copied = median(pairs.iter().map(|(copied, _)| *copied));
        let relayed = median(pairs.iter().map(|(_, relayed)| *relayed));
        let ratio = median(pairs.iter().map(|(copied, relayed)| relayed / copied));
        println!("| {taps:?} | {name} | {partitions} | {copied:.0} | {relayed:.0} | {ratio:.2} |");
    }
}
