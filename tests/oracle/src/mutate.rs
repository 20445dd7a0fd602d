//! Makes inputs by changing Kafka's vectors. Half of the changes respect the structure of the message, so that many
//! inputs stay valid. The others change arbitrary bytes.

use kafka_view::FieldId;
use kafka_view::messages::Message;
use kafka_view::schema::{Event, FieldType, Walk};
use std::collections::BTreeMap;
use std::fmt;
use std::ops::Range;
use test_support::rng::Rng;

/// An input for both sides.
pub struct Input {
    pub message: Message,
    pub version: i16,
    pub bytes: Vec<u8>,
}

impl Input {
    /// A request with this many empty group IDs. No mutation makes an array that reaches Kafka's limit.
    pub fn with_long_array(len: usize) -> Self {
        let bytes = [&u32::try_from(len).unwrap().to_be_bytes()[..], &vec![0; 2 * len]].concat();
        Input { message: Message::from_name("DescribeGroupsRequest").unwrap(), version: 0, bytes }
    }
}

impl fmt::Display for Input {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {} {}", self.message.name(), self.version, hex::encode(&self.bytes))
    }
}

/// A message as Kafka wrote it, and the positions of its parts.
pub struct Vector {
    message: Message,
    version: i16,
    bytes: Vec<u8>,
    /// Values, and markers of structs.
    values: Vec<(FieldId, Range<usize>)>,
    arrays: Vec<Array>,
    sections: Vec<Section>,
    /// The positions of varints: lengths, counts, tags.
    varints: Vec<usize>,
}

struct Array {
    count: Range<usize>,
    len: u32,
    elements: Range<usize>,
}

/// A tag section: its count, the start of each tagged field, and the end.
struct Section {
    count: Range<usize>,
    items: Vec<usize>,
    end: usize,
}

impl Section {
    fn items(&self) -> impl Iterator<Item = Range<usize>> {
        let ends = self.items.iter().skip(1).copied().chain([self.end]);
        self.items.iter().zip(ends).map(|(start, end)| *start..end)
    }
}

impl Vector {
    /// Returns all vectors from a release of Kafka, in the order of their file names.
    pub fn of_release(release: &str) -> Vec<Vector> {
        let folder = concat!(env!("CARGO_MANIFEST_DIR"), "/../data/messages");
        let mut files: Vec<_> = std::fs::read_dir(folder).unwrap().map(|file| file.unwrap().path()).collect();
        files.sort();
        let mut vectors = Vec::new();
        for file in files {
            for line in std::fs::read_to_string(&file).unwrap().lines() {
                let row: serde_json::Value = serde_json::from_str(line).unwrap();
                if row["kafka"] == release {
                    let message = Message::from_name(row["message"].as_str().unwrap()).unwrap();
                    let version = i16::try_from(row["version"].as_i64().unwrap()).unwrap();
                    vectors.push(Vector::new(message, version, hex::decode(row["hex"].as_str().unwrap()).unwrap()));
                }
            }
        }
        vectors
    }

    fn new(message: Message, version: i16, bytes: Vec<u8>) -> Self {
        let (mut values, mut arrays, mut sections, mut varints) = (Vec::new(), Vec::new(), Vec::new(), Vec::new());
        let (mut open_arrays, mut open_sections) = (Vec::new(), Vec::new());
        let flexible = message.schema().is_flexible(version);
        for step in Walk::new(message.schema(), &bytes, version).unwrap() {
            let step = step.expect("a vector decodes");
            let span = step.start as usize..step.end as usize;
            match step.event {
                Event::Value(_) | Event::BeginStruct { .. } => {
                    // This may be a compact length. A plain number is then treated as one.
                    if flexible && !span.is_empty() {
                        varints.push(span.start);
                    }
                    if let (Some(field), false) = (step.field, span.is_empty()) {
                        values.push((field, span));
                    }
                }
                Event::BeginArray { len } => {
                    if flexible {
                        varints.push(span.start);
                    }
                    open_arrays.push((span, len));
                }
                Event::EndArray => {
                    let (count, len) = open_arrays.pop().unwrap();
                    arrays.push(Array { elements: count.end..span.start, count, len });
                }
                Event::BeginTags { .. } => {
                    varints.push(span.start);
                    open_sections.push(Section { end: span.end, count: span, items: Vec::new() });
                }
                Event::KnownTag { .. } | Event::UnknownTag(_) => {
                    varints.push(span.start);
                    open_sections.last_mut().unwrap().items.push(span.start);
                }
                Event::EndStruct { .. } if flexible => {
                    let section = open_sections.pop().unwrap();
                    sections.push(Section { end: span.start, ..section });
                }
                _ => {}
            }
        }
        Vector { message, version, bytes, values, arrays, sections, varints }
    }

    /// The message as Kafka wrote it.
    pub fn input(&self) -> Input {
        Input { message: self.message, version: self.version, bytes: self.bytes.clone() }
    }

    fn flexible(&self) -> bool {
        self.message.schema().is_flexible(self.version)
    }

    /// Returns the bytes with `new` instead of a piece.
    fn with(&self, piece: &Range<usize>, new: &[u8]) -> Vec<u8> {
        [&self.bytes[..piece.start], new, &self.bytes[piece.end..]].concat()
    }

    /// Encodes the count of an array for this version.
    fn count(&self, n: u32) -> Vec<u8> {
        if self.flexible() { uvarint(n.wrapping_add(1)) } else { n.to_be_bytes().to_vec() }
    }
}

fn uvarint(n: u32) -> Vec<u8> {
    test_support::varints::unsigned_varint(n.into())
}

/// Reads the varint at the front, and returns it with its size. Excess bits are dropped.
fn read_uvarint(bytes: &[u8]) -> (u32, usize) {
    let mut value = 0;
    for (i, byte) in bytes.iter().take(5).enumerate() {
        value |= u32::from(byte & 0x7f) << (7 * i);
        if *byte < 0x80 {
            return (value, i + 1);
        }
    }
    (value, bytes.len().min(5))
}

/// Boundary values of lengths, counts, markers and other numbers.
const EDGES: &[&[u8]] = &[
    &[0],
    &[1],
    &[0x7f],
    &[0x80],
    &[0xff],
    &[0, 0],
    &[0xff, 0xff],
    &[0xff, 0xfe],
    &[0x7f, 0xff],
    &[0x80, 0],
    &[0, 0, 0, 0],
    &[0, 0, 0, 1],
    &[0xff, 0xff, 0xff, 0xff],
    &[0xff, 0xff, 0xff, 0xfe],
    &[0x7f, 0xff, 0xff, 0xff],
    &[0x80, 0, 0, 0],
    &[0xff; 8],
    &[0x7f, 0xf8, 0, 0, 0, 0, 0, 1],
    &[0x80, 0, 0, 0, 0, 0, 0, 0],
    // Varints: 2^31 - 1, 2^31, 2^31 + 1, 2^32 - 1, one with an excess bit, one that does not end.
    &[0xff, 0xff, 0xff, 0xff, 0x07],
    &[0x80, 0x80, 0x80, 0x80, 0x08],
    &[0x81, 0x80, 0x80, 0x80, 0x08],
    &[0xff, 0xff, 0xff, 0xff, 0x0f],
    &[0x81, 0x80, 0x80, 0x80, 0x10],
    &[0x80, 0x80, 0x80, 0x80, 0x80, 0],
];

/// Difficult text for a UTF-8 decoder: valid, truncated, overlong, surrogates, beyond Unicode.
const TEXTS: &[&[u8]] = &[
    "é€𝄞\0\u{ffff}".as_bytes(),
    &[0xc3],
    &[0xe2, 0x82],
    &[0xf0, 0x9d, 0x84],
    &[0xc0, 0x80],
    &[0xe0, 0x80, 0x80],
    &[0xf0, 0x80, 0x80, 0x80],
    &[0xed, 0xa0, 0x80],
    &[0xed, 0xa0, 0x80, 0xed, 0xb0, 0x80],
    &[0xf4, 0x90, 0x80, 0x80],
    &[0xff, 0xfe, b'a'],
];

pub struct Mutator {
    /// The vectors of each message and version.
    pairs: Vec<Vec<Vector>>,
    /// The indices in `pairs` of each message's versions.
    versions: BTreeMap<&'static str, Vec<usize>>,
}

impl Mutator {
    pub fn new(vectors: Vec<Vector>) -> Self {
        let mut by_pair: BTreeMap<_, Vec<Vector>> = BTreeMap::new();
        for vector in vectors {
            by_pair.entry((vector.message.name(), vector.version)).or_default().push(vector);
        }
        let mut versions: BTreeMap<_, Vec<usize>> = BTreeMap::new();
        for (i, (name, _)) in by_pair.keys().enumerate() {
            versions.entry(*name).or_default().push(i);
        }
        Mutator { pairs: by_pair.into_values().collect(), versions }
    }

    pub fn messages(&self) -> usize {
        self.versions.len()
    }
    pub fn pairs(&self) -> usize {
        self.pairs.len()
    }

    /// Returns the next input. All versions of all messages take turns.
    pub fn input(&self, id: u64, rng: &mut Rng) -> Input {
        let pair = (id % self.pairs.len() as u64) as usize;
        let vector = rng.pick(&self.pairs[pair]).unwrap();
        let (message, mut version) = (vector.message, vector.version);
        let mut bytes = vector.bytes.clone();
        // Make up to one structural change and up to two changes of arbitrary bytes.
        let changes = rng.below(4);
        if changes != 1 {
            bytes = self.change_structure(pair, vector, rng).unwrap_or(bytes);
        }
        for _ in 0..changes.min(2) {
            self.change_bytes(pair, &mut bytes, rng);
        }
        if rng.one_in(30) {
            let others = &self.versions[message.name()];
            let at = others.iter().position(|other| *other == pair).unwrap();
            let other = if rng.one_in(2) { at.checked_sub(1) } else { Some(at + 1) };
            if let Some(other) = other.and_then(|other| others.get(other)) {
                version = self.pairs[*other][0].version;
            }
        }
        Input { message, version, bytes }
    }

    /// Makes a change that respects the surrounding structure. `None` if the vector has no suitable piece.
    fn change_structure(&self, pair: usize, vector: &Vector, rng: &mut Rng) -> Option<Vec<u8>> {
        // Inputs around Kafka's limits are long, so they are rare.
        if rng.one_in(500) {
            return if rng.one_in(2) { long_string(vector, rng) } else { many_tags(vector, rng) };
        }
        match rng.below(13) {
            // Copy the same field's value from another vector.
            0..=2 => {
                let other = rng.pick(&self.pairs[pair])?;
                let (field, piece) = rng.pick(&vector.values)?;
                let same: Vec<_> = other.values.iter().filter(|(of, _)| of == field).collect();
                let (_, from) = rng.pick(&same)?;
                Some(vector.with(piece, &other.bytes[from.clone()]))
            }
            // Change the end of a value, which is its content if it has a length.
            3..=5 => {
                let (_, piece) = rng.pick(&vector.values)?;
                let len = 1 + rng.below(piece.len());
                let piece = piece.end - len..piece.end;
                let new = match rng.below(3) {
                    0 => rng.bytes(len),
                    1 => rng.pick(EDGES)?.iter().copied().cycle().take(len).collect(),
                    _ => rng.pick(TEXTS)?.iter().copied().cycle().take(len).collect(),
                };
                Some(vector.with(&piece, &new))
            }
            // Repeat the elements of an array, empty it, or make it null.
            6..=7 => {
                let array = rng.pick(&vector.arrays)?;
                let elements = &vector.bytes[array.elements.clone()];
                let (len, elements) = match rng.below(5) {
                    0 => (0, vec![]),
                    1 => (u32::MAX, vec![]),
                    n => (array.len * n as u32, elements.repeat(n)),
                };
                let piece = array.count.start..array.elements.end;
                Some(vector.with(&piece, &[vector.count(len), elements].concat()))
            }
            8..=10 => change_tags(vector, rng),
            // Encode a varint in another way.
            _ => {
                let at = *rng.pick(&vector.varints)?;
                let (value, used) = read_uvarint(&vector.bytes[at..]);
                let size = used + rng.below(7 - used.min(6));
                let mut new: Vec<u8> = (0..size).map(|i| (u64::from(value) >> (7 * i)) as u8 | 0x80).collect();
                *new.last_mut()? &= 0x7f;
                if size == 5 {
                    // 0x08 makes a length negative. Higher bits do not fit.
                    new[4] |= [0, 0x08, 0x08, 0x10, 0x40][rng.below(5)];
                    // 2^31 itself is a length of 2^31 - 1, which is not negative.
                    new[0] |= u8::from(value == 0 && new[4] == 0x08);
                }
                Some(vector.with(&(at..at + used), &new))
            }
        }
    }

    /// Changes bytes regardless of their meaning.
    fn change_bytes(&self, pair: usize, bytes: &mut Vec<u8>, rng: &mut Rng) {
        let (at, len) = (rng.below(bytes.len() + 1), bytes.len());
        match rng.below(16) {
            0..=2 => {
                if let Some(byte) = bytes.get_mut(at) {
                    *byte = rng.byte();
                }
            }
            3..=5 => {
                if let Some(byte) = bytes.get_mut(at) {
                    *byte ^= 1 << rng.below(8);
                }
            }
            6..=8 => {
                let new = EDGES[rng.below(EDGES.len())];
                let end = len.min(at + new.len());
                bytes[at..end].copy_from_slice(&new[..end - at]);
            }
            9 => {
                let new = EDGES[rng.below(EDGES.len())];
                bytes.splice(at..len.min(at + 1), new.iter().copied());
            }
            10 => drop(bytes.drain(at..len.min(at + 1 + rng.below(4)))),
            11 => {
                let n = 1 + rng.below(4);
                bytes.splice(at..at, rng.bytes(n));
            }
            12 => {
                let other = rng.pick(&self.pairs[pair]).unwrap();
                let from = rng.below(other.bytes.len() + 1);
                bytes.truncate(at);
                bytes.extend_from_slice(&other.bytes[from..]);
            }
            13 => bytes.truncate(at),
            // Add bytes after the message.
            _ => {
                let n = 1 + rng.below(4);
                bytes.extend(rng.bytes(n));
            }
        }
    }
}

fn long_string(vector: &Vector, rng: &mut Rng) -> Option<Vec<u8>> {
    let schema = vector.message.schema();
    let is_string = |field| schema.field(field).is_some_and(|field| field.field_type() == FieldType::String);
    let strings: Vec<_> = vector.values.iter().filter(|(field, _)| vector.flexible() && is_string(*field)).collect();
    let (_, piece) = rng.pick(&strings)?;
    let len = 32767 + rng.below(3);
    Some(vector.with(piece, &[uvarint(len as u32 + 1), vec![b'x'; len]].concat()))
}

fn many_tags(vector: &Vector, rng: &mut Rng) -> Option<Vec<u8>> {
    let section = rng.pick(&vector.sections)?;
    let count = 9_999 + rng.below(3);
    // Use tags that no schema has, without content.
    let items: Vec<_> = (100..).take(count).flat_map(|tag| [uvarint(tag), vec![0]].concat()).collect();
    Some(vector.with(&(section.count.start..section.end), &[uvarint(count as u32), items].concat()))
}

/// Adds, removes, reorders or resizes tagged fields.
fn change_tags(vector: &Vector, rng: &mut Rng) -> Option<Vec<u8>> {
    let section = rng.pick(&vector.sections)?;
    let mut items: Vec<_> = section.items().map(|item| vector.bytes[item].to_vec()).collect();
    let at = rng.below(items.len() + 1);
    match rng.below(8) {
        // Add a field. Small tags may be known ones.
        0 | 1 => {
            let tag = [rng.below(4) as u32, rng.below(16) as u32, rng.below(1000) as u32, i32::MAX as u32, u32::MAX]
                [rng.below(5)];
            let content = rng.below(9);
            items.insert(at, [uvarint(tag), uvarint(content as u32), rng.bytes(content)].concat());
        }
        2 => items.insert(at, rng.pick(&items)?.clone()),
        3 => items.reverse(),
        4 if at < items.len() => drop(items.remove(at)),
        // Change the declared size, with or without the content.
        5 | 6 if at < items.len() => {
            let item = &items[at];
            let (tag, first) = read_uvarint(item);
            let (size, second) = read_uvarint(&item[first..]);
            let other = [size.wrapping_sub(1), size + 1, size + 3, 0, rng.byte().into()][rng.below(5)];
            let mut content = item[first + second..].to_vec();
            if rng.one_in(2) {
                content.resize(other.min(size + 300) as usize, 0);
            }
            items[at] = [uvarint(tag), uvarint(other), content].concat();
        }
        _ => {
            let other = rng.pick(&vector.sections)?;
            items.extend(other.items().map(|item| vector.bytes[item].to_vec()));
        }
    }
    let piece = section.count.start..section.end;
    Some(vector.with(&piece, &[uvarint(items.len() as u32), items.concat()].concat()))
}
