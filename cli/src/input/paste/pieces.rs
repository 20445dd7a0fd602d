//! Combines the byte sequences in several places of a text, such as the entries of a log.

use super::candidate::{Candidate, LONG, TRUNCATED};
use crate::input::reading::Reading;
use std::collections::HashSet;

/// The most places with bytes in a text. Each takes memory, even if it has few.
const MAX_PIECES: usize = 100_000;

/// The bytes in one place.
pub(super) struct Piece {
    line: usize,
    /// The word before it. Pieces with one label are the same kind of thing, so one may continue another.
    label: Option<String>,
    /// An error if the place has bytes, but they are damaged.
    found: Result<Candidate, String>,
    fits: bool,
}

impl Piece {
    pub(super) fn new(
        line: usize,
        label: Option<String>,
        found: Result<Candidate, String>,
        reading: Reading<'_>,
    ) -> Self {
        let fits = found.as_ref().is_ok_and(|it| !it.bytes.is_empty() && (reading.fits)(&it.bytes));
        Piece { line, label, found, fits }
    }

    fn bytes(&self) -> &[u8] {
        self.found.as_ref().map_or(&[], |found| &found.bytes)
    }

    /// How much it looks like the start of a message. Nearly all of Kafka's data begins with a zero.
    fn evidence(&self) -> Evidence {
        match (self.fits, self.bytes().first() == Some(&0) || self.found.is_err(), self.bytes().len() >= LONG) {
            (true, _, true) => Evidence::Message,
            (false, true, true) | (true, _, false) => Evidence::Likely,
            (false, true, false) => Evidence::Possible,
            (false, false, _) => Evidence::None,
        }
    }
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Evidence {
    None,
    Possible,
    Likely,
    Message,
}

pub(super) fn add(pieces: &mut Vec<Piece>, piece: Piece) -> Result<(), String> {
    if pieces.len() == MAX_PIECES {
        return Err(format!("the text has more than the limit of {MAX_PIECES} lines with bytes"));
    }
    pieces.push(piece);
    Ok(())
}

/// Joins the pieces that belong to messages. Returns `None` if none does.
pub(super) fn join(pieces: Vec<Piece>, reading: Reading<'_>) -> Result<Option<Candidate>, String> {
    let Some(best) = pieces.iter().map(Piece::evidence).max().filter(|&best| best > Evidence::None) else {
        return Ok(None);
    };
    // A length prefix may be logged apart from its message, and then neither fits.
    let is_prefix = |it: &Piece| best == Evidence::Likely && matches!(it.bytes(), [0, _, _, _]) && reading.is_stream;
    let is_start = |it: &Piece| it.evidence() == best || is_prefix(it);
    let labels: HashSet<_> = pieces.iter().filter(|it| is_start(it)).filter_map(|it| it.label.clone()).collect();
    let (mut taken, mut left): (Vec<_>, Vec<_>) = pieces
        .into_iter()
        .partition(|it| is_start(it) || it.label.as_ref().is_some_and(|label| labels.contains(label)));
    left.retain(|it| it.evidence() > Evidence::None || it.bytes().len() >= LONG);

    let mut remarks = Vec::new();
    let is_one_message = || (reading.fits)(&taken.iter().flat_map(Piece::bytes).copied().collect::<Vec<_>>());
    if let Some(at) = taken.iter().position(|it| it.fits).filter(|_| !reading.is_stream && !is_one_message()) {
        let all = lines(&taken);
        taken = vec![taken.swap_remove(at)];
        remarks.push(format!("the text has several messages, in {all}: read only {}", lines(&taken)));
    } else if taken.len() > 1 {
        remarks.push(format!("joined the bytes in {}", lines(&taken)));
    }
    remarks.extend((!left.is_empty()).then(|| format!("ignored other bytes in {}", lines(&left))));
    Ok(concatenate(taken)?.map(|joined| remarks.into_iter().fold(joined, Candidate::remark)))
}

fn concatenate(pieces: Vec<Piece>) -> Result<Option<Candidate>, String> {
    /// More remarks would bury the output.
    const MAX_REMARKS: usize = 8;
    const MORE_REMARKS: &str = "further remarks on the text are left out";
    let (mut joined, mut truncated): (Option<Candidate>, _) = (None, None);
    for Piece { line, found, .. } in pieces {
        if let Some(line) = truncated {
            return Err(format!(
                "the bytes in line {line} are truncated, but others follow: keep one, or print more, as with strace -s 65536"
            ));
        }
        let found = found.map_err(|error| format!("in the bytes from line {line} on: {error}"))?;
        truncated = found.remarks.iter().any(|remark| remark == TRUNCATED).then_some(line);
        let joined = joined.get_or_insert_with(|| Candidate::new(found.form, Vec::new()));
        joined.bytes.extend(found.bytes);
        joined.has_ellipsis |= found.has_ellipsis;
        for remark in found.remarks {
            let has_room = joined.remarks.len() < MAX_REMARKS || remark == TRUNCATED;
            let remark = if has_room || joined.remarks.contains(&remark) { remark } else { MORE_REMARKS.to_owned() };
            if !joined.remarks.contains(&remark) {
                joined.remarks.push(remark);
            }
        }
    }
    Ok(joined)
}

/// `line 3`, `lines 3, 5`, or `lines 3, 5, 6, 8, 9 and 20 more`.
fn lines(pieces: &[Piece]) -> String {
    const SHOWN: usize = 5;
    let numbers = pieces.iter().take(SHOWN).map(|piece| piece.line.to_string()).collect::<Vec<_>>().join(", ");
    match pieces.len() {
        1 => format!("line {numbers}"),
        ..=SHOWN => format!("lines {numbers}"),
        all => format!("lines {numbers} and {} more", all - SHOWN),
    }
}
