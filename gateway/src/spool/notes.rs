//! The state that a topic keeps in its outbox's notes, and their encoding. A note is a log entry that is stored among the
//! records, but never forwarded. docs/gateway/spool-format.md specifies the format.

use super::refused::RefusedRecords;
use super::sequences::{BatchSequence, ProducerStateEntry, ProducerStates};
use crate::upstream::TopicFacts;
use kafka_view::compression::Codec;
use kafka_view_client::Error;
use kafka_view_client::outbox::{Handler, Logged, StoredRecord};
use zerocopy::little_endian::{I32, I64};
use zerocopy::{FromBytes, Immutable, IntoBytes, KnownLayout, Unaligned};

/// The kinds of notes. The kind is a note's first byte.
const BATCH: u8 = 1;
const UNSEQUENCED: u8 = 2;
const FACTS: u8 = 3;
const SUMMARY: u8 = 4;
const CODEC: u8 = 128;

/// A note of this kind or a higher one is optional: a release that does not know the kind skips the note.
const FIRST_OPTIONAL_KIND: u8 = 128;

/// The outbox's handler. It applies the notes as they are appended or replayed, and passes refused records to their file.
pub struct TopicNotes {
    pub producers: ProducerStates,
    /// The topic's partition count and settings, as the cluster last reported them.
    pub facts: Option<TopicFacts>,
    /// The codec that the topic's producers use.
    pub codec: Codec,
    pub refused: RefusedRecords,
    /// Whether the log has a note that only a later release can read.
    pub has_unreadable_notes: bool,
    summary: Vec<u8>,
}

/// [`TopicFacts`] as they are stored. Unknown facts are stored with 0 partitions.
#[derive(Clone, Copy, FromBytes, IntoBytes, Immutable, KnownLayout, Unaligned)]
#[repr(C)]
struct StoredFacts {
    partitions: I32,
    max_message_bytes: I32,
    max_ms_before: I64,
    max_ms_after: I64,
    is_compacted: u8,
    has_append_time: u8,
}

impl StoredFacts {
    fn new(facts: Option<TopicFacts>) -> Self {
        let facts = facts.unwrap_or(TopicFacts::assumed(0));
        StoredFacts {
            partitions: facts.partitions.into(),
            max_message_bytes: facts.max_message_bytes.into(),
            max_ms_before: facts.max_ms_before.into(),
            max_ms_after: facts.max_ms_after.into(),
            is_compacted: facts.is_compacted.into(),
            has_append_time: facts.has_append_time.into(),
        }
    }

    fn to_facts(self) -> Option<TopicFacts> {
        (self.partitions.get() > 0).then(|| TopicFacts {
            partitions: self.partitions.get(),
            max_message_bytes: self.max_message_bytes.get(),
            max_ms_before: self.max_ms_before.get(),
            max_ms_after: self.max_ms_after.get(),
            is_compacted: self.is_compacted != 0,
            has_append_time: self.has_append_time != 0,
        })
    }
}

/// Encodes the note that precedes an idempotent producer's batch. `missing` is the number of records that follow the note, which
/// is less than the batch's count if an incomplete batch is resumed.
pub fn batch_note(batch: &BatchSequence, missing: i32) -> Vec<u8> {
    [&[BATCH], batch.as_bytes(), &missing.to_le_bytes()].concat()
}

/// The note before records without sequence numbers, if they follow an incomplete batch.
pub const UNSEQUENCED_NOTE: &[u8] = &[UNSEQUENCED];

pub fn facts_note(facts: TopicFacts) -> Vec<u8> {
    [&[FACTS], StoredFacts::new(Some(facts)).as_bytes()].concat()
}

pub fn codec_note(codec: Codec) -> [u8; 2] {
    [CODEC, codec.id()]
}

impl TopicNotes {
    pub fn new(refused: RefusedRecords) -> Self {
        TopicNotes {
            producers: ProducerStates::default(),
            facts: None,
            codec: Codec::None,
            refused,
            has_unreadable_notes: false,
            summary: Vec::new(),
        }
    }

    /// Applies a note. Returns `None` if the note is malformed, or of an unknown kind that must not be ignored.
    fn apply_note(&mut self, note: &[u8]) -> Option<()> {
        match note.split_first()? {
            (&BATCH, rest) => {
                let (batch, missing) = BatchSequence::ref_from_prefix(rest).ok()?;
                self.producers.on_batch_note(batch, i32::from_le_bytes(*missing.first_chunk()?));
            }
            (&UNSEQUENCED, _) => self.producers.on_unsequenced_note(),
            (&FACTS, rest) => self.facts = StoredFacts::ref_from_prefix(rest).ok()?.0.to_facts(),
            (&SUMMARY, rest) => {
                let (facts, rest) = StoredFacts::ref_from_prefix(rest).ok()?;
                let (has_open_batch, entries) = rest.split_first()?;
                let entries = <[ProducerStateEntry]>::ref_from_bytes(entries).ok()?;
                self.producers = ProducerStates::decode(entries, *has_open_batch != 0);
                self.facts = facts.to_facts();
                self.codec = entries.iter().find_map(ProducerStateEntry::codec).unwrap_or_default();
            }
            (&CODEC, rest) => self.codec = Codec::from_id(*rest.first()?),
            (FIRST_OPTIONAL_KIND.., _) => {}
            _ => return None,
        }
        Some(())
    }
}

impl Handler for TopicNotes {
    const KEEPS_NOTES: bool = true;

    fn refused(&mut self, record: &StoredRecord<'_>, cause: Error) -> bool {
        self.refused.store(record, cause)
    }

    fn apply(&mut self, logged: Logged<'_>) {
        match logged {
            Logged::Record => self.producers.on_record(),
            Logged::Note(note) => {
                let is_understood = self.apply_note(note).is_some();
                self.has_unreadable_notes |= !is_understood;
            }
            Logged::Start => {
                self.producers = ProducerStates::default();
                self.facts = None;
                self.codec = Codec::None;
            }
            _ => {}
        }
    }

    fn summary(&mut self) -> &[u8] {
        self.summary.clear();
        self.summary.push(SUMMARY);
        self.summary.extend_from_slice(StoredFacts::new(self.facts).as_bytes());
        self.summary.push(self.producers.has_open_batch().into());
        if self.codec != Codec::None {
            self.summary.extend_from_slice(ProducerStateEntry::of_codec(self.codec).as_bytes());
        }
        self.producers.encode(&mut self.summary);
        &self.summary
    }
}
