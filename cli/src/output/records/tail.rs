//! Classifies the bytes after the last whole batch of a segment.

use crate::input::is_text;
use crate::inspect::cut::CutBatch;
use std::io::{self, BufRead, BufReader, Read};

pub(super) struct Tail {
    pub(super) len: usize,
    pub(super) kind: TailKind,
}

pub(super) enum TailKind {
    /// Only zeros, as `log.preallocate` leaves them.
    Zeros,
    /// A batch that declares more bytes than there are.
    Cut(CutBatch),
    /// Text, whereas a batch begins with the zeros of its offset.
    Text,
    Other,
}

impl TailKind {
    /// Classifies bytes that do not begin with a batch header.
    pub(super) fn of_unknown(bytes: &[u8]) -> Self {
        if bytes.is_ascii() && is_text(bytes) { TailKind::Text } else { TailKind::Other }
    }
}

impl Tail {
    /// The input ends inside `entry`.
    pub(super) fn incomplete(entry: &[u8]) -> Self {
        Tail { len: entry.len(), kind: CutBatch::new(entry).map_or_else(|| TailKind::of_unknown(entry), TailKind::Cut) }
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
