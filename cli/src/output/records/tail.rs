//! Classifies the bytes after the last whole batch of a segment.

use crate::inspect::cut::CutBatch;
use kafka_view::records::{Batches, HEADER_LEN, crc32c};
use std::io::{self, BufRead, BufReader, Read};

pub(super) struct Tail {
    pub(super) len: usize,
    pub(super) kind: TailKind,
}

pub(super) enum TailKind {
    /// Only zeros, as `log.preallocate` leaves them.
    Zeros,
    /// A batch that declares more bytes than there are. If its checksum shows that only the length is wrong, it has a
    /// `real_size`.
    Cut {
        batch: CutBatch,
        real_size: Option<usize>,
    },
    Other,
}

impl Tail {
    /// The input ends inside `entry`.
    pub(super) fn incomplete(entry: &[u8]) -> Self {
        let cut = |batch| TailKind::Cut { real_size: real_size(&batch, entry), batch };
        Tail { len: entry.len(), kind: CutBatch::new(entry).map_or(TailKind::Other, cut) }
    }

    /// `entry` has an invalid length, so the `rest` of the input cannot be split.
    pub(super) fn invalid(entry: &[u8], rest: &mut dyn Read) -> io::Result<Self> {
        let mut tail = Tail { len: 0, kind: TailKind::Zeros };
        let mut input = BufReader::new(entry.chain(rest));
        while let chunk @ [_, ..] = input.fill_buf()? {
            if chunk.iter().any(|&byte| byte != 0) {
                tail.kind = TailKind::Other;
            }
            let len = chunk.len();
            tail.len = tail.len.saturating_add(len);
            input.consume(len);
        }
        Ok(tail)
    }
}

/// Finds an end at which the checksum matches: the start of another batch, or the end of the input.
fn real_size(batch: &CutBatch, bytes: &[u8]) -> Option<usize> {
    /// Each attempt computes a checksum.
    const MAX_ATTEMPTS: usize = 16;
    let header = batch.header()?;
    let checked_from = HEADER_LEN - header.crc_bytes().len();
    let begins_batch = |&at: &usize| matches!(Batches::new(bytes.get(at..).unwrap_or_default()).next(), Some(Ok(next)) if next.magic() == 2);
    let mut ends = (HEADER_LEN..bytes.len()).filter(begins_batch).take(MAX_ATTEMPTS).chain([bytes.len()]);
    ends.find(|&end| bytes.get(checked_from..end).map(crc32c) == Some(header.crc()))
}
