//! Writes an outbox as `docs/client/outbox-format.md` says. It shares no code with the client, and so also checks that page.

use kafka_view::records::crc32c;
use kafka_view_client::outbox::{Geometry, Medium, StoredRecord};
use std::ops::Range;

pub const TOPICS: [&str; 2] = ["readings", "log"];

/// From this byte on, the input replaces a field.
pub const ODD: u8 = 0xf8;

const HEADER_LEN: usize = 64;
const FRAME_LEN: usize = 14;
const RECORD: u8 = 1;
const CHECKPOINT: u8 = 2;
const MARK: u8 = 3;
const NOTE: u8 = 4;
const SUMMARY: u8 = 5;
const FOLLOWS_SYNC: u8 = 0x80;

pub struct Image {
    pub geometry: Geometry,
    pub bytes: Vec<u8>,
    /// What it holds, unless it has odd values.
    pub expected: Option<Expected>,
}

#[derive(Default)]
pub struct Expected {
    pub records: Vec<Stored>,
    pub in_flight: Range<u64>,
    /// The round, if it is being repaired.
    pub repaired: Range<u64>,
    pub counters: [u64; 4],
}

#[derive(Clone, Debug, Default, PartialEq)]
pub struct Stored {
    pub number: u64,
    pub topic: String,
    pub partition: Option<i32>,
    pub timestamp: i64,
    pub accepted_at: Option<i64>,
    pub key: Option<Vec<u8>>,
    pub value: Option<Vec<u8>>,
    pub headers: Vec<(Vec<u8>, Option<Vec<u8>>)>,
}

impl From<StoredRecord<'_>> for Stored {
    fn from(record: StoredRecord<'_>) -> Self {
        let StoredRecord { number, partition, timestamp, accepted_at, .. } = record;
        let headers = record.headers.iter().map(|it| (it.key.as_bytes().into(), it.value.map(Vec::from))).collect();
        let (key, value) = (record.key.map(Vec::from), record.value.map(Vec::from));
        Stored { number, topic: record.topic.into(), partition, timestamp, accepted_at, key, value, headers }
    }
}

/// The choices of a fuzzer. After the last one come zeros.
pub struct Input<'a> {
    bytes: &'a [u8],
    is_sound: bool,
}

impl<'a> Input<'a> {
    pub fn new(bytes: &'a [u8]) -> Self {
        Input { bytes, is_sound: true }
    }

    pub fn byte(&mut self) -> u8 {
        self.take(1).first().copied().unwrap_or(0)
    }

    pub fn below(&mut self, count: usize) -> usize {
        usize::from(self.byte()) % count
    }

    fn take(&mut self, len: usize) -> &'a [u8] {
        let taken;
        (taken, self.bytes) = self.bytes.split_at(len.min(self.bytes.len()));
        taken
    }

    /// A number within a range, with its end.
    fn within(&mut self, start: u64, end: u64) -> u64 {
        start + u64::from(self.byte()) % (end - start + 1)
    }

    fn is_odd(&mut self) -> bool {
        let is_odd = self.byte() >= ODD;
        self.is_sound &= !is_odd;
        is_odd
    }

    /// May replace some fields with values near them, or near a power of two.
    fn twist(&mut self, fields: &mut [i64]) {
        while self.is_odd() {
            let field = &mut fields[self.below(fields.len())];
            let base = match self.byte() {
                choice @ 0..64 => 1 << choice,
                64..128 => 0,
                _ => *field,
            };
            *field = base.wrapping_add(self.below(9) as i64 - 4);
        }
    }
}

struct Forge<'a> {
    input: Input<'a>,
    geometry: Geometry,
    bytes: Vec<u8>,
    cluster: i64,
    now: i64,
    /// The number of the next record, and that of the first one that is not settled.
    end: u64,
    cursor: u64,
    expected: Expected,
    sector: Sector,
}

/// The sector that is being written.
#[derive(Default)]
struct Sector {
    start: usize,
    offset: usize,
    /// Where the last entry ends.
    end: usize,
    salt: u64,
    records: i64,
    checkpoints: i64,
    /// Whether its entries, except for a mark, have been synced.
    is_synced: bool,
}

impl Image {
    pub fn forge(mut input: Input<'_>, cluster_id: &str, now: i64) -> Self {
        let medium = [Medium::Flash, Medium::Disk][input.below(2)];
        let unit_len = [1, 4, 8, 32, 128][input.below(5)];
        let geometry =
            Geometry::new(medium, 4 + input.below(3) as u32, if unit_len > 32 { 2048 } else { 1024 }, unit_len);
        let bytes =
            vec![if medium == Medium::Flash { 0xff } else { 0 }; (geometry.sectors * geometry.sector_len) as usize];
        let fnv = |hash: u32, byte: u8| (hash ^ u32::from(byte)).wrapping_mul(0x0100_0193);
        let cluster = cluster_id.bytes().fold(0x811c_9dc5, fnv).into();
        let end = [0, 1000, 1 << 40][input.below(3)];
        let (expected, sector) = (Expected { in_flight: end..end, ..Expected::default() }, Sector::default());
        let mut forge = Forge { input, geometry, bytes, cluster, now, end, cursor: end, expected, sector };
        forge.history();
        let Forge { mut input, mut bytes, mut expected, cursor, .. } = forge;
        while input.is_odd() {
            let at = (input.below(256) << 8 | input.below(256)) % bytes.len();
            let len = input.below(256);
            bytes[at..].iter_mut().zip(input.take(len)).for_each(|(byte, raw)| *byte = *raw);
        }
        expected.records.retain(|record| record.number >= cursor);
        Image { geometry, bytes, expected: input.is_sound.then_some(expected) }
    }
}

impl Forge<'_> {
    fn history(&mut self) {
        let (generations, steps) = (self.input.below(8), self.input.below(8).saturating_sub(3));
        if generations == 0 {
            self.expected.in_flight = 0..0;
            return;
        }
        // Records leave two sectors free.
        let most = self.geometry.sectors as usize - 3;
        let mut firsts = Vec::new();
        for generation in 1..=generations {
            firsts.push(self.end);
            let backlog = most.min(generation - 1);
            self.cursor = self.cursor.max(firsts[generation - 1 - backlog]);
            self.open(generation, generation, backlog);
            for _ in 0..self.input.below(12) {
                self.next_entry();
            }
        }
        // Checkpoints alternate between those two.
        for step in (0..steps).filter(|_| generations > most) {
            self.open(generations + 1 + step, generations + 1 + step % 2, most + 1 + step % 2);
        }
        // A power cut can tear the last unit after its entry.
        self.sector.offset = self.sector.end;
        let padding = [0xff, 0xff, 0xff, 0][self.input.below(4)];
        self.pad(padding);
    }

    fn open(&mut self, serial: usize, generation: usize, backlog: usize) {
        let Geometry { medium, sectors, sector_len, unit_len, .. } = self.geometry;
        let (len, index) = (sector_len as usize, generation % sectors as usize);
        // No two sectors have the same salt.
        let salt = (serial as u64 * 256 + u64::from(self.input.byte())).wrapping_mul(0x9e37_79b9_7f4a_7c15);
        let start = index * len;
        if medium == Medium::Flash && !self.input.is_odd() {
            self.bytes[start..start + len].fill(0xff);
        }
        let front = [1, if medium == Medium::Flash { 1 } else { 2 }, unit_len.ilog2(), sector_len, sectors];
        let back = [index as u64, 512, serial as u64, generation as u64, self.end, salt, backlog as u64];
        let mut fields: Vec<_> = front.map(i64::from).into_iter().chain(back.map(|field| field as i64)).collect();
        for at in [start, start + len - self.round_up(HEADER_LEN)] {
            self.input.twist(&mut fields);
            let mut header = b"KVOB".to_vec();
            for (field, len) in fields.iter().zip([2, 1, 1, 4, 4, 4, 4, 8, 8, 8, 8, 4]) {
                header.extend(&field.to_le_bytes()[..len]);
            }
            header.extend(crc32c(&header).to_le_bytes());
            header.resize(self.round_up(HEADER_LEN), 0xff);
            self.bytes[at..][..header.len()].copy_from_slice(&header);
        }
        self.sector = Sector { start, offset: self.round_up(HEADER_LEN), salt, ..Sector::default() };
        if self.input.below(4) == 1 {
            self.entry(SUMMARY, b"summary");
        }
        if !self.input.is_odd() {
            self.checkpoint();
        }
    }

    fn next_entry(&mut self) {
        // The longest entry, and then a mark, each with padding.
        let room = self.round_up(160) + self.round_up(FRAME_LEN) + self.round_up(HEADER_LEN);
        if self.round_up(self.sector.offset) + room > self.geometry.sector_len as usize {
            return;
        }
        match self.input.below(8) {
            0..5 => self.record(),
            5 => self.checkpoint(),
            6 => self.entry(NOTE, b"note"),
            _ => self.sync(self.geometry.medium == Medium::Disk),
        }
    }

    fn record(&mut self) {
        let [shape, len] = [self.input.byte(), self.input.byte()];
        let has = |bit: u8| shape >> bit & 1 == 1;
        let record = Stored {
            number: self.end,
            topic: TOPICS[usize::from(has(0))].into(),
            partition: has(1).then_some((len & 1).into()),
            timestamp: self.now - i64::from(len),
            accepted_at: (!has(2)).then_some(self.now),
            key: has(3).then(|| vec![len]),
            value: (!has(4)).then(|| vec![shape; usize::from(len % 64)]),
            headers: if has(5) { vec![(b"unit".into(), has(6).then(|| b"C".into()))] } else { Vec::new() },
        };
        let accepted_at = record.accepted_at.unwrap_or(-1);
        let mut content =
            [nullable(&record.key), nullable(&record.value), varints(&[record.headers.len() as i64])].concat();
        for (key, value) in &record.headers {
            content.extend([nullable(&Some(key.clone())), nullable(value)].concat());
        }
        let partition = record.partition.unwrap_or(-1).into();
        let mut fields = [record.topic.len() as i64, accepted_at, record.timestamp - accepted_at, partition];
        self.input.twist(&mut fields);
        let kafka = [vec![0], varints(&fields[2..]), content].concat();
        let topic = record.topic.as_bytes();
        self.entry(
            RECORD,
            &[&varints(&fields[..1]), topic, &varints(&[fields[1], kafka.len() as i64]), &kafka].concat(),
        );
        (self.end, self.sector.records) = (self.end + 1, self.sector.records + 1);
        self.expected.records.push(record);
    }

    fn checkpoint(&mut self) {
        let Forge { input, end, expected, .. } = self;
        let shape = input.byte();
        if shape & 1 == 1 {
            self.cursor = input.within(self.cursor, *end);
        }
        let (cursor, stage) = (self.cursor, if self.cursor < *end { shape / 2 % 3 } else { 0 });
        expected.counters[usize::from(shape / 8 % 4)] += 1;
        let mut fields = vec![cursor as i64, if shape > 128 && stage == 0 { -1 } else { self.cluster }];
        fields.extend(expected.counters.map(|count| count as i64).into_iter().chain([stage.into()]));
        let len = if stage == 0 { 0 } else { input.within(1, *end - cursor) };
        expected.in_flight = cursor..cursor + len;
        expected.repaired = cursor..cursor + if stage == 2 { len } else { 0 };
        if stage > 0 {
            let (from, lanes) = if stage == 2 { (input.within(0, len - 1), 1 + input.below(2)) } else { (0, 0) };
            let to = if stage == 2 { input.within(from + 1, len) } else { 0 };
            let attempt = if stage == 2 && shape > 128 { [-1; 3] } else { [1 << 20, 3, self.now] };
            fields.extend([len as i64, 0, (shape / 32 % 2).into(), from as i64, to as i64]);
            fields.extend(attempt.into_iter().chain([2, lanes as i64]));
            fields.extend(TOPICS.iter().flat_map(|topic| [crc32c(topic.as_bytes()).into(), 2, 1]));
            fields.extend((0..lanes as i64).flat_map(|lane| [(shape / 64 % 2).into(), lane]));
        }
        input.twist(&mut fields);
        self.entry(CHECKPOINT, &varints(&fields));
        self.sector.checkpoints += 1;
        self.sync(true);
    }

    fn sync(&mut self, has_mark: bool) {
        self.pad(0xff);
        self.sector.is_synced = true;
        // A mark is written after its sync, so a power cut can take it.
        if has_mark && self.input.below(8) != 1 {
            self.entry(MARK, &[]);
            self.pad(0xff);
        }
    }

    fn pad(&mut self, byte: u8) {
        self.put(&vec![byte; self.round_up(self.sector.offset) - self.sector.offset]);
    }

    fn entry(&mut self, kind: u8, body: &[u8]) {
        let mut body = body.to_vec();
        let flag = if self.sector.is_synced && self.geometry.medium == Medium::Disk { FOLLOWS_SYNC } else { 0 };
        self.sector.is_synced &= kind == MARK;
        // The last two are a gap before it, and a change to a byte of its body.
        let mut fields = [self.sector.records, self.sector.checkpoints, (kind | flag).into(), body.len() as i64, 0, 0];
        self.input.twist(&mut fields);
        let [records, checkpoints, kind, len, gap, change] = fields;
        body.resize(len as usize % 600, 0);
        if let (true, Some(at)) = (change != 0, (change as usize).checked_rem(body.len())) {
            body[at] = self.input.byte();
        }
        self.sector.offset += gap as usize % 100;
        let Sector { offset, salt, .. } = self.sector;
        let tag = ((salt >> 32) as u16).wrapping_add(offset as u16);
        let mut rest = [tag, records as u16, checkpoints as u16].map(u16::to_le_bytes).concat();
        rest.push(kind as u8);
        rest.extend(&(FRAME_LEN + body.len()).to_le_bytes()[..3]);
        rest.extend(body);
        self.put(&(crc32c(&rest) ^ (salt as u32).wrapping_add(offset as u32)).to_le_bytes());
        self.put(&rest);
        self.sector.end = self.sector.offset;
    }

    /// Odd entries may run over the second header, but not out of their sector.
    fn put(&mut self, bytes: &[u8]) {
        let sector = &mut self.bytes[self.sector.start..][..self.geometry.sector_len as usize];
        sector.iter_mut().skip(self.sector.offset).zip(bytes).for_each(|(byte, new)| *byte = *new);
        self.sector.offset += bytes.len();
    }

    fn round_up(&self, len: usize) -> usize {
        len.next_multiple_of(self.geometry.unit_len as usize)
    }
}

fn varints(values: &[i64]) -> Vec<u8> {
    let mut bytes = Vec::new();
    for value in values {
        let mut zigzag = ((value << 1) ^ (value >> 63)) as u64;
        while zigzag >= 0x80 {
            bytes.push(zigzag as u8 | 0x80);
            zigzag >>= 7;
        }
        bytes.push(zigzag as u8);
    }
    bytes
}

fn nullable(bytes: &Option<Vec<u8>>) -> Vec<u8> {
    bytes.as_ref().map_or(varints(&[-1]), |bytes| [&varints(&[bytes.len() as i64]), &bytes[..]].concat())
}
