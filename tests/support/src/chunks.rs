//! Reads messages and records in chunks, and compares them with the whole bytes. Fuzz targets use this file, too.

use super::any_message::{AnyMessage, Chunked};
use super::rng::Rng;
use kafka_view::compression::{Codec, Decompressor};
use kafka_view::events::{ChunkedEvents, Next};
use kafka_view::messages::Message;
use kafka_view::messages::share_fetch::{
    AcquiredRecords, PartitionData, ShareFetchResponse, ShareFetchResponseEvent, ShareFetchResponseView,
    ShareFetchableTopicResponse,
};
use kafka_view::records::{BatchEvent, Batches, Record, RecordPart, RecordReader};
use kafka_view::schema::{FieldType, Secret};
use kafka_view::{
    DecodeError, DecodeErrorKind as Kind, Encode, ReadError, Records, Str, TaggedFields, Uuid, Visit, Visitor, Window,
};

/// The sizes of the chunks.
#[derive(Clone, Copy, Debug)]
pub enum Chunks {
    All,
    Of(usize),
    /// Two chunks, of which the first has this size.
    Split(usize),
    /// Random sizes from a seed.
    Any(u64),
}

impl Chunks {
    /// Any chunks, for fuzz targets.
    pub fn of_byte(byte: u8) -> Self {
        match byte {
            0 => Chunks::Of(1),
            1 => Chunks::All,
            seed => Chunks::Any(seed.into()),
        }
    }
}

/// A peer that sends bytes in chunks.
pub struct Peer<'a> {
    rest: &'a [u8],
    sent: usize,
    chunks: Chunks,
    rng: Rng,
}

impl<'a> Peer<'a> {
    pub fn new(bytes: &'a [u8], chunks: Chunks) -> Self {
        Peer { rest: bytes, sent: 0, chunks, rng: Rng::new(if let Chunks::Any(seed) = chunks { seed } else { 0 }) }
    }

    pub fn is_done(&self) -> bool {
        self.rest.is_empty()
    }

    pub fn send(&mut self, window: &mut Window<'_>) {
        let size = match self.chunks {
            Chunks::All => usize::MAX,
            Chunks::Of(n) => n,
            Chunks::Split(at) if self.sent < at => at - self.sent,
            Chunks::Split(_) => usize::MAX,
            Chunks::Any(_) => 1 + self.rng.below(40),
        };
        let space = window.space();
        let n = size.min(space.len()).min(self.rest.len());
        assert!(n > 0, "more bytes are requested than exist or fit");
        space[..n].copy_from_slice(&self.rest[..n]);
        window.filled(n);
        self.rest = &self.rest[n..];
        self.sent += n;
    }
}

/// The direct fields of a struct: name, type, and the value as text.
#[derive(Default)]
struct Fields {
    name: &'static str,
    depth: u32,
    fields: Vec<(&'static str, FieldType, String)>,
}

impl Fields {
    fn of(event: &dyn Visit, version: i16) -> Self {
        let mut fields = Fields::default();
        event.visit(version, &mut fields);
        fields
    }

    fn add(&mut self, text: impl std::fmt::Display) {
        if let Some((_, _, value)) = self.fields.last_mut() {
            *value += &format!("{text} ");
        }
    }
}

impl Visitor for Fields {
    fn secret(&mut self, _: Secret) {}
    fn field(&mut self, name: &'static str, field_type: FieldType) {
        if self.depth == 1 {
            self.fields.push((name, field_type, String::new()));
        } else {
            self.add(name);
        }
    }
    fn begin_struct(&mut self, name: &'static str) {
        self.depth += 1;
        if self.depth == 1 {
            self.name = name;
        } else {
            self.add("{");
        }
    }
    fn unknown_tagged_fields(&mut self, fields: TaggedFields<'_>) {
        self.fields.push(("", FieldType::Struct, format!("{fields:?}")));
    }
    fn end_struct(&mut self) {
        self.depth -= 1;
    }
    fn begin_array(&mut self, len: usize) {
        self.add(format!("[{len}"));
    }
    fn end_array(&mut self) {
        self.add("]");
    }
    fn null(&mut self) {
        self.add("null");
    }
    fn bool(&mut self, value: bool) {
        self.add(value);
    }
    fn int(&mut self, value: i64) {
        self.add(value);
    }
    fn float(&mut self, value: f64) {
        self.add(value.to_bits());
    }
    fn uuid(&mut self, value: Uuid) {
        self.add(value);
    }
    fn string(&mut self, value: Str<'_>) {
        self.add(hex::encode(value.as_bytes()));
    }
    fn bytes(&mut self, value: &[u8]) {
        self.add(format!("b{}", hex::encode(value)));
    }
    fn records(&mut self, value: Records<'_>) {
        self.bytes(value.as_bytes());
    }
}

/// What a message in chunks returns next.
enum Told {
    More,
    /// A struct, or a part of one that stops at this field.
    Part(Fields, Option<(&'static str, FieldType)>),
    Bytes(Vec<u8>, usize),
    End,
}

fn next(
    message: Message,
    version: i16,
    stream: &mut dyn Chunked,
    window: &mut Window<'_>,
) -> Result<Told, DecodeError> {
    let mut told = Told::End;
    let result = stream.next(window, &mut |next| {
        told = match next {
            Next::More => Told::More,
            Next::Event(event) => Told::Part(Fields::of(event, version), None),
            Next::Bytes { bytes, left } => Told::Bytes(bytes.to_vec(), left),
            Next::End => Told::End,
            _ => panic!("records fields come as bytes"),
        }
    });
    match result {
        Err(ReadError::Decode(error)) => return Err(error),
        Err(error) => panic!("{error}, but the window has room for the whole body"),
        Ok(()) => {}
    }
    if let Told::Part(_, stopped_at) = &mut told {
        *stopped_at = stream
            .field()
            .map(|id| (message.names().field(id).unwrap().1, message.schema().field(id).unwrap().field_type()));
    }
    Ok(told)
}

/// Compares a message in chunks with the whole message: the structs, the error, and the content of bytes and records.
#[inline] // see `any_message`
fn compare(
    message: Message,
    body: &[u8],
    next_frame: &[u8],
    version: i16,
    chunks: Chunks,
    wanted: &[Result<Fields, DecodeError>],
) {
    let context = || format!("{message:?} {version} {chunks:?} {}", hex::encode(&body[..body.len().min(400)]));
    let mut wanted = wanted.iter();
    // A struct that is not complete, up to the field at which it stopped, and what has come of that field.
    let mut open: Option<Fields> = None;
    let mut content = Vec::new();
    let sent = [body, next_frame].concat();
    let mut memory = vec![0; sent.len().max(1)];
    let mut window = Window::new(&mut memory);
    let mut peer = Peer::new(&sent, chunks);
    let mut compare = |stream: &mut dyn Chunked| {
        loop {
            match next(message, version, stream, &mut window) {
                Ok(Told::More) => {
                    assert!(peer.sent < body.len(), "waits for bytes after the body: {}", context());
                    peer.send(&mut window);
                }
                Ok(Told::Bytes(bytes, left)) => {
                    assert!(!bytes.is_empty());
                    content.extend_from_slice(&bytes);
                    if left == 0 {
                        let (_, _, value) = open.as_mut().unwrap().fields.last_mut().unwrap();
                        *value = format!("b{} ", hex::encode(&content));
                        content.clear();
                    }
                }
                Ok(Told::Part(mut part, stopped_at)) => {
                    // It continues after the field at which it stopped.
                    if let Some(mut before) = open.take() {
                        assert_eq!(before.name, part.name);
                        before.fields.append(&mut part.fields);
                        part = before;
                    }
                    if let Some((name, field_type)) = stopped_at {
                        part.fields.push((name, field_type, String::new()));
                        open = Some(part);
                        continue;
                    }
                    let wanted = wanted.next().unwrap_or_else(|| panic!("one event too many: {}", context()));
                    let wanted = wanted.as_ref().unwrap_or_else(|error| panic!("{error}: {}", context()));
                    assert_eq!((part.name, &part.fields), (wanted.name, &wanted.fields), "{}", context());
                }
                Ok(Told::End) => break assert_eq!(stream.left(), 0),
                Err(error) => {
                    assert_eq!(wanted.next().map(|wanted| wanted.as_ref().err()), Some(Some(&error)), "{}", context());
                    open = None;
                    assert!(matches!(next(message, version, stream, &mut window), Ok(Told::End)));
                    while !stream.skip_rest(&mut window) {
                        peer.send(&mut window);
                    }
                    break;
                }
            }
        }
    };
    AnyMessage::from(message).chunked(body.len(), version, true, &mut compare).unwrap();
    assert!(open.is_none() && wanted.next().is_none(), "{}", context());
    assert_eq!([window.unread(), peer.rest].concat(), next_frame, "{}", context());
}

#[inline] // see `any_message`
pub fn compare_all(message: Message, body: &[u8], version: i16, all: &[Chunks]) {
    compare_all_before(message, body, &[], version, all);
}

/// As [`compare_all`], but the peer goes on to send `next_frame`, which must stay unread.
#[inline] // see `any_message`
pub fn compare_all_before(message: Message, body: &[u8], next_frame: &[u8], version: i16, all: &[Chunks]) {
    let mut wanted = Vec::new();
    let result =
        AnyMessage::from(message).events(body, version, &mut |event| wanted.push(Ok(Fields::of(event, version))));
    wanted.extend(result.err().map(Err));
    all.iter().for_each(|chunks| compare(message, body, next_frame, version, *chunks, &wanted));
}

/// The contents of a records field.
#[derive(Clone, Debug, PartialEq)]
pub enum Seen {
    Begin(i64, usize),
    Record {
        offset: i64,
        timestamp: i64,
        key: Option<Vec<u8>>,
        value: Option<Vec<u8>>,
        headers: Vec<(Vec<u8>, Option<Vec<u8>>)>,
    },
    Whole(Vec<u8>),
    End,
    Error(ReadError),
}

impl Seen {
    pub(crate) fn record(record: &Record<'_>) -> Self {
        Seen::Record {
            offset: record.offset,
            timestamp: record.timestamp,
            key: record.key.map(<[u8]>::to_vec),
            value: record.value.map(<[u8]>::to_vec),
            headers: record.headers.iter().map(|h| (h.key.as_bytes().to_vec(), h.value.map(<[u8]>::to_vec))).collect(),
        }
    }
}

/// Reads a whole records field. With memory for `codecs`, compressed batches are read record by record.
pub fn seen_at_once(field: &[u8], codecs: Option<usize>) -> Vec<Seen> {
    let mut seen = Vec::new();
    for batch in Batches::new(field) {
        let batch = match batch {
            Ok(batch) => batch,
            Err(error) => {
                seen.push(Seen::Error(error.into()));
                continue;
            }
        };
        seen.push(Seen::Begin(batch.base_offset(), batch.size()));
        // In chunks, the records come before the verdict on the checksum.
        let batch = batch.assume_intact();
        match batch.records() {
            _ if batch.magic() < 2 && batch.codec() != Codec::None => seen.push(Seen::Whole(batch.as_bytes().to_vec())),
            Err(DecodeError { kind: Kind::Compressed(codec), .. }) => match codecs {
                Some(memory) if codec.can_decompress() => {
                    let mut memory = vec![0; memory];
                    let mut decompressor = Decompressor::new(&mut memory, 1 << 24);
                    let mut reader = RecordReader::new(&batch, &mut decompressor).unwrap();
                    loop {
                        match reader.next_record() {
                            Ok(Some(record)) => seen.push(Seen::record(&record)),
                            Ok(None) => break,
                            Err(error) => {
                                seen.push(Seen::Error(error));
                                break;
                            }
                        }
                    }
                }
                _ => seen.push(Seen::Whole(batch.as_bytes().to_vec())),
            },
            Err(error) => seen.push(Seen::Error(error.into())),
            Ok(records) => {
                for record in records {
                    seen.push(record.map_or_else(|error| Seen::Error(error.into()), |record| Seen::record(&record)));
                }
            }
        }
        seen.push(batch.verify_crc().map_or_else(|error| Seen::Error(error.into()), |()| Seen::End));
    }
    seen
}

/// Panics at the first difference, and prints only that.
pub fn assert_same(seen: &[Seen], wanted: &[Seen], context: impl std::fmt::Display) {
    let same = seen.iter().zip(wanted).take_while(|(seen, wanted)| seen == wanted).count();
    assert_eq!(
        (seen.get(same), seen.len()),
        (wanted.get(same), wanted.len()),
        "the first {same} are the same: {context}"
    );
}

/// The decoder of [`response`].
pub type ResponseEvents = ChunkedEvents<ShareFetchResponseView<'static>>;

/// Reads the same field in chunks, as part of a response, and asks for all events. The pieces of large records are joined.
pub fn seen_in_chunks(field: &[u8], codecs: Option<usize>, chunks: Chunks, capacity: usize) -> Vec<Seen> {
    seen_asking_for(|events| events.allow_large_records().allow_whole_batches(), field, codecs, chunks, capacity)
}

/// Same as [`seen_in_chunks`], with only the events that `ask` asks for.
pub fn seen_asking_for(
    ask: fn(ResponseEvents) -> ResponseEvents,
    field: &[u8],
    codecs: Option<usize>,
    chunks: Chunks,
    capacity: usize,
) -> Vec<Seen> {
    let body = response(&[field], 0);
    let mut seen = Vec::new();
    let (mut memory, mut codec_memory) = (vec![0; capacity], vec![0; codecs.unwrap_or(0)]);
    let mut window = Window::new(&mut memory);
    let mut decompressor = Decompressor::new(&mut codec_memory, 1 << 24);
    let mut peer = Peer::new(&body, chunks);
    let mut stream = ask(ChunkedEvents::new(body.len(), 1).unwrap());
    let mut tail = false;
    loop {
        let next = match codecs {
            Some(_) => stream.next_with(&mut window, &mut decompressor),
            None => stream.next(&mut window),
        };
        match next.unwrap() {
            Next::More => peer.send(&mut window),
            Next::Event(ShareFetchResponseEvent::PartitionData(data)) if data.is_end() => {
                // Three tag sections and an empty array are left.
                assert_eq!((stream.left(), stream.position()), (3, body.len() - 3));
                tail = true;
            }
            Next::Event(_) => {}
            Next::Records(event) => match event {
                Ok(BatchEvent::Begin(header)) => seen.push(Seen::Begin(header.base_offset(), header.size())),
                Ok(BatchEvent::Record(record)) => seen.push(Seen::record(&record)),
                Ok(BatchEvent::Whole(batch)) => seen.push(Seen::Whole(batch.as_bytes().to_vec())),
                Ok(BatchEvent::End) => seen.push(Seen::End),
                Ok(BatchEvent::LargeRecord { size, numbers }) => {
                    assert!(size > capacity);
                    let (offset, timestamp) = (numbers.offset, numbers.timestamp);
                    seen.push(Seen::Record { offset, timestamp, key: None, value: None, headers: Vec::new() });
                }
                Ok(BatchEvent::Piece { part, bytes, .. }) => {
                    let Some(Seen::Record { key, value, headers, .. }) = seen.last_mut() else { panic!("{seen:?}") };
                    match part {
                        RecordPart::Key => key.get_or_insert_default().extend_from_slice(bytes),
                        RecordPart::Value => value.get_or_insert_default().extend_from_slice(bytes),
                        // A key would continue if its last piece had left something. These keys come in one piece.
                        RecordPart::HeaderKey => headers.push((bytes.to_vec(), None)),
                        RecordPart::HeaderValue => {
                            headers.last_mut().unwrap().1.get_or_insert_default().extend_from_slice(bytes);
                        }
                    }
                }
                Err(error) => seen.push(Seen::Error(error)),
                other => panic!("{other:?}"),
            },
            Next::End => break,
            other => panic!("{other:?}"),
        }
    }
    assert!(tail || field.is_empty());
    seen
}

/// A ShareFetch response in version 1 with one partition for each records field.
pub fn response(fields: &[&[u8]], message: usize) -> Vec<u8> {
    let message = "m".repeat(message);
    let acquired = [AcquiredRecords { first_offset: 1, last_offset: 2, delivery_count: 3, ..Default::default() }];
    let partitions: Vec<_> = (0..)
        .zip(fields)
        .map(|(partition_index, field)| PartitionData {
            partition_index,
            error_message: (!message.is_empty()).then_some(Str::from(&*message)),
            records: Some(Records::from(*field)),
            acquired_records: (&acquired[..]).into(),
            ..Default::default()
        })
        .collect();
    let topics = [ShareFetchableTopicResponse { partitions: (&partitions[..]).into(), ..Default::default() }];
    let response = ShareFetchResponse { responses: (&topics).into(), ..Default::default() };
    let mut body = vec![0; response.encoded_len(1).unwrap()];
    response.encode(1, &mut body).unwrap();
    body
}
