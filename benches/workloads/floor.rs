//! The floors: minimal bounds-checked code, each written for one workload, in safe Rust without a library.
//!
//! They read every field, even if the workload does not need it, so that missing bytes are noticed. They check that
//! strings are valid UTF-8, as most decoders do, and that no bytes are left over. Only the CRC comes from the crate, so
//! that both sides use the same.

mod records;

pub use records::*;

use super::workload::leak;

/// The address that a proxy substitutes for a broker's. The broker's id is added to the port.
pub const PROXY_HOST: &str = "proxy.example.org";

/// What a proxy puts before topic names.
pub const TOPIC_PREFIX: &str = "tenant.";

pub const PROXY_PORT: i32 = 10_000;

/// The unread bytes.
struct Slice<'a>(&'a [u8]);

impl<'a> Slice<'a> {
    #[inline(always)]
    fn take(&mut self, n: usize) -> &'a [u8] {
        let (front, rest) = self.0.split_at(n);
        self.0 = rest;
        front
    }
    #[inline(always)]
    fn array<const N: usize>(&mut self) -> [u8; N] {
        let (front, rest) = self.0.split_first_chunk::<N>().expect("bytes");
        self.0 = rest;
        *front
    }
    #[inline(always)]
    fn uvarint(&mut self) -> usize {
        let [first] = self.array();
        if first < 0x80 {
            return first.into();
        }
        let (mut value, mut shift) = (usize::from(first & 0x7f), 7);
        loop {
            let [byte] = self.array();
            value |= usize::from(byte & 0x7f) << shift;
            if byte < 0x80 {
                return value;
            }
            shift += 7;
        }
    }
    #[inline(always)]
    fn varint(&mut self) -> i64 {
        let n = self.uvarint() as u64;
        (n >> 1) as i64 ^ -((n & 1) as i64)
    }
    /// Reads a string and returns its length; 0 for null.
    #[inline(always)]
    fn string(&mut self) -> usize {
        match self.uvarint() {
            0 => 0,
            n => std::str::from_utf8(self.take(n - 1)).expect("UTF-8").len(),
        }
    }
    #[inline(always)]
    fn count(&mut self) -> usize {
        self.uvarint() - 1
    }
    #[inline(always)]
    fn tags(&mut self) {
        for _ in 0..self.uvarint() {
            self.uvarint();
            let n = self.uvarint();
            self.take(n);
        }
    }
    #[inline(always)]
    fn i16(&mut self) -> u64 {
        i16::from_be_bytes(self.array()) as u64
    }
    #[inline(always)]
    fn i32(&mut self) -> u64 {
        i32::from_be_bytes(self.array()) as u64
    }
    #[inline(always)]
    fn i64(&mut self) -> u64 {
        i64::from_be_bytes(self.array()) as u64
    }
    /// Reads a key or value of a record, whose length is signed. Null is returned as empty.
    #[inline(always)]
    fn sized(&mut self) -> &'a [u8] {
        match self.varint() {
            n @ 0.. => self.take(n as usize),
            _ => &[],
        }
    }
    /// Reads the headers of a record and returns their number.
    #[inline(always)]
    fn headers(&mut self) -> u64 {
        let count = self.varint();
        for _ in 0..count {
            std::str::from_utf8(self.sized()).expect("UTF-8");
            self.sized();
        }
        count as u64
    }
}

/// The sum of the partition indexes.
pub fn read_offset_fetch_request(bytes: &[u8]) -> u64 {
    let mut s = Slice(bytes);
    let mut sum = 0;
    for _ in 0..s.count() {
        s.string();
        s.string();
        s.take(4);
        for _ in 0..s.count() {
            s.string();
            for _ in 0..s.count() {
                sum += s.i32();
            }
            s.tags();
        }
        s.tags();
    }
    s.take(1);
    s.tags();
    assert!(s.0.is_empty());
    sum
}

/// The sum of the offsets.
pub fn read_offset_fetch(bytes: &[u8]) -> u64 {
    let mut s = Slice(bytes);
    let mut sum = 0;
    s.take(4);
    for _ in 0..s.count() {
        s.string();
        for _ in 0..s.count() {
            s.string();
            for _ in 0..s.count() {
                s.take(4);
                sum += s.i64();
                s.take(4);
                s.string();
                s.take(2);
                s.tags();
            }
            s.tags();
        }
        s.take(2);
        s.tags();
    }
    s.tags();
    assert!(s.0.is_empty());
    sum
}

/// Counts the partitions that have a leader. Also reads the ids of the replicas one by one.
pub fn read_metadata(bytes: &[u8]) -> u64 {
    let mut s = Slice(bytes);
    let mut led = 0;
    s.i32();
    for _ in 0..s.count() {
        s.i32();
        s.string();
        s.i32();
        s.string();
        s.tags();
    }
    s.string();
    s.i32();
    for _ in 0..s.count() {
        s.i16();
        s.string();
        s.array::<16>();
        s.array::<1>();
        for _ in 0..s.count() {
            s.i16();
            s.i32();
            led += u64::from(s.i32() as i32 >= 0);
            s.i32();
            for _ in 0..3 {
                for _ in 0..s.count() {
                    s.i32();
                }
            }
            s.tags();
        }
        s.i32();
        s.tags();
    }
    s.tags();
    assert!(s.0.is_empty());
    led
}

/// Skips everything after the brokers, each array of replica ids in one step.
#[inline(always)]
fn skip_after_brokers(s: &mut Slice<'_>) {
    s.string();
    s.take(4);
    for _ in 0..s.count() {
        s.take(2);
        s.string();
        skip_topic_after_name(s);
    }
    s.tags();
}

#[inline(always)]
fn skip_topic_after_name(s: &mut Slice<'_>) {
    s.take(16 + 1);
    for _ in 0..s.count() {
        s.take(2 + 4 + 4 + 4);
        for _ in 0..3 {
            let n = s.count();
            s.take(4 * n);
        }
        s.tags();
    }
    s.take(4);
    s.tags();
}

/// Returns the offset at which the message ends.
pub fn skip_metadata(bytes: &[u8]) -> u64 {
    let mut s = Slice(bytes);
    s.take(4);
    for _ in 0..s.count() {
        s.take(4);
        s.string();
        s.take(4);
        s.string();
        s.tags();
    }
    skip_after_brokers(&mut s);
    (bytes.len() - s.0.len()) as u64
}

/// Sums up the correlation id in the header and the first field of the body.
pub fn peek_at_metadata(bytes: &[u8]) -> u64 {
    let mut s = Slice(bytes);
    let correlation_id = s.i32();
    s.tags();
    correlation_id + s.i32()
}

/// Replaces the address of each broker and copies everything else.
pub fn rewrite_metadata(bytes: &[u8], buf: &mut [u8]) -> u64 {
    let size = buf.len();
    let (mut s, mut out) = (Slice(bytes), Out(buf));
    out.put(s.array::<4>());
    let brokers = s.count();
    out.count(brokers);
    for _ in 0..brokers {
        let node_id = s.array();
        s.string();
        s.take(4);
        let rest = s.0;
        s.string();
        s.tags();
        out.put(node_id);
        out.string(PROXY_HOST);
        out.put((PROXY_PORT + i32::from_be_bytes(node_id)).to_be_bytes());
        out.bytes(&rest[..rest.len() - s.0.len()]);
    }
    let rest = s.0;
    skip_after_brokers(&mut s);
    assert!(s.0.is_empty());
    out.bytes(rest);
    (size - out.0.len()) as u64
}

/// Puts a prefix before each topic name and copies everything else.
pub fn prefix_topics(bytes: &[u8], buf: &mut [u8]) -> u64 {
    let size = buf.len();
    let (mut s, mut out) = (Slice(bytes), Out(buf));
    let mut copied = s.0;
    s.take(4);
    for _ in 0..s.count() {
        s.take(4);
        s.string();
        s.take(4);
        s.string();
        s.tags();
    }
    s.string();
    s.take(4);
    for _ in 0..s.count() {
        s.take(2);
        out.bytes(&copied[..copied.len() - s.0.len()]);
        let before = s.0;
        let len = s.string();
        let end = before.len() - s.0.len();
        out.count(TOPIC_PREFIX.len() + len);
        out.bytes(TOPIC_PREFIX.as_bytes());
        out.bytes(&before[end - len..end]);
        copied = s.0;
        skip_topic_after_name(&mut s);
    }
    s.tags();
    assert!(s.0.is_empty());
    out.bytes(copied);
    (size - out.0.len()) as u64
}

/// The unwritten part of the buffer.
struct Out<'a>(&'a mut [u8]);

impl Out<'_> {
    #[inline(always)]
    fn put<const N: usize>(&mut self, bytes: [u8; N]) {
        let (to, rest) = std::mem::take(&mut self.0).split_first_chunk_mut::<N>().expect("room");
        *to = bytes;
        self.0 = rest;
    }
    #[inline(always)]
    fn bytes(&mut self, bytes: &[u8]) {
        let (to, rest) = std::mem::take(&mut self.0).split_at_mut(bytes.len());
        to.copy_from_slice(bytes);
        self.0 = rest;
    }
    #[inline(always)]
    fn uvarint(&mut self, mut n: usize) {
        while n >= 0x80 {
            self.put([n as u8 | 0x80]);
            n >>= 7;
        }
        self.put([n as u8]);
    }
    #[inline(always)]
    fn count(&mut self, n: usize) {
        self.uvarint(n + 1);
    }
    #[inline(always)]
    fn string(&mut self, string: &str) {
        self.count(string.len());
        self.bytes(string.as_bytes());
    }
    #[inline(always)]
    fn nullable(&mut self, string: Option<&str>) {
        match string {
            Some(string) => self.string(string),
            None => self.uvarint(0),
        }
    }
}

/// A ShareFetchRequest as plain structs. None of them has tagged fields.
pub struct ShareFetchRequest {
    group_id: Option<&'static str>,
    member_id: Option<&'static str>,
    share_session_epoch: i32,
    max_wait_ms: i32,
    min_bytes: i32,
    max_bytes: i32,
    max_records: i32,
    batch_size: i32,
    topics: &'static [RequestTopic],
    forgotten: &'static [ForgottenTopic],
}

struct RequestTopic {
    id: [u8; 16],
    partitions: &'static [RequestPartition],
}

struct RequestPartition {
    index: i32,
    acknowledgements: &'static [Acknowledgements],
}

struct Acknowledgements {
    first_offset: i64,
    last_offset: i64,
    types: &'static [i8],
}

struct ForgottenTopic {
    id: [u8; 16],
    partitions: &'static [i32],
}

impl ShareFetchRequest {
    /// The same request as `share_fetch::request`.
    pub fn new() -> Self {
        let acknowledgements = leak([
            Acknowledgements { first_offset: 1000, last_offset: 1099, types: &[1] },
            Acknowledgements { first_offset: 1100, last_offset: 1107, types: &[1, 1, 2, 1, 3, 1, 1, 1] },
        ]);
        let partitions = leak((0..10).map(|index| RequestPartition { index, acknowledgements }));
        let topics = leak((0..10).map(|i| RequestTopic { id: [i; 16], partitions }));
        ShareFetchRequest {
            group_id: Some("share-group"),
            member_id: Some("AAAAAAAAAAAAAAAAAAAAAA"),
            share_session_epoch: 5,
            max_wait_ms: 500,
            min_bytes: 1,
            max_bytes: 50 << 20,
            max_records: 500,
            batch_size: 500,
            topics,
            forgotten: leak([]),
        }
    }

    pub fn encode(&self, buf: &mut [u8]) -> usize {
        let size = buf.len();
        let mut out = Out(buf);
        out.nullable(self.group_id);
        out.nullable(self.member_id);
        out.put(self.share_session_epoch.to_be_bytes());
        out.put(self.max_wait_ms.to_be_bytes());
        out.put(self.min_bytes.to_be_bytes());
        out.put(self.max_bytes.to_be_bytes());
        out.put(self.max_records.to_be_bytes());
        out.put(self.batch_size.to_be_bytes());
        out.count(self.topics.len());
        for topic in self.topics {
            out.put(topic.id);
            out.count(topic.partitions.len());
            for partition in topic.partitions {
                out.put(partition.index.to_be_bytes());
                out.count(partition.acknowledgements.len());
                for range in partition.acknowledgements {
                    out.put(range.first_offset.to_be_bytes());
                    out.put(range.last_offset.to_be_bytes());
                    out.count(range.types.len());
                    range.types.iter().for_each(|of| out.put(of.to_be_bytes()));
                    out.uvarint(0);
                }
                out.uvarint(0);
            }
            out.uvarint(0);
        }
        out.count(self.forgotten.len());
        for topic in self.forgotten {
            out.put(topic.id);
            out.count(topic.partitions.len());
            topic.partitions.iter().for_each(|partition| out.put(partition.to_be_bytes()));
            out.uvarint(0);
        }
        out.uvarint(0);
        size - out.0.len()
    }
}

/// An OffsetFetchResponse as plain structs. None of them has tagged fields.
pub struct OffsetFetchResponse {
    throttle_time_ms: i32,
    groups: &'static [OffsetsGroup],
}

struct OffsetsGroup {
    id: &'static str,
    topics: &'static [OffsetsTopic],
    error_code: i16,
}

struct OffsetsTopic {
    name: &'static str,
    partitions: &'static [OffsetsPartition],
}

struct OffsetsPartition {
    index: i32,
    offset: i64,
    leader_epoch: i32,
    metadata: Option<&'static str>,
    error_code: i16,
}

impl OffsetFetchResponse {
    /// The same response as `offset_fetch::response`.
    pub fn new(topics: i32, partitions: i32) -> Self {
        let partitions = leak((0..partitions).map(|index| OffsetsPartition {
            index,
            offset: 1_000_000 + i64::from(index),
            leader_epoch: 7,
            metadata: Some(""),
            error_code: 0,
        }));
        let topics = leak((0..topics).map(|i| OffsetsTopic { name: format!("topic-{i:03}").leak(), partitions }));
        OffsetFetchResponse { throttle_time_ms: 0, groups: leak([OffsetsGroup { id: "group", topics, error_code: 0 }]) }
    }

    pub fn encode(&self, buf: &mut [u8]) -> usize {
        let size = buf.len();
        let mut out = Out(buf);
        out.put(self.throttle_time_ms.to_be_bytes());
        out.count(self.groups.len());
        for group in self.groups {
            out.string(group.id);
            out.count(group.topics.len());
            for topic in group.topics {
                out.string(topic.name);
                out.count(topic.partitions.len());
                for partition in topic.partitions {
                    out.put(partition.index.to_be_bytes());
                    out.put(partition.offset.to_be_bytes());
                    out.put(partition.leader_epoch.to_be_bytes());
                    out.nullable(partition.metadata);
                    out.put(partition.error_code.to_be_bytes());
                    out.uvarint(0);
                }
                out.uvarint(0);
            }
            out.put(group.error_code.to_be_bytes());
            out.uvarint(0);
        }
        out.uvarint(0);
        size - out.0.len()
    }
}
