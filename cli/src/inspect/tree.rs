//! The object tree of a message, in little memory.
//!
//! A row takes hundreds of bytes, and a few bytes of input can cause one. A tree therefore keeps its rows only if they are
//! few. Otherwise it walks the message again for each reader, and keeps only what a walk learns too late: where the rows
//! with children end.

use super::budget::Budget;
use super::message::{self, Explained, StartsWith, Subject, What};
use super::rows::{Ending, Region, Row, Rows};
use std::ops::Range;

/// The most memory for rows that a tree keeps to save itself further walks.
const KEPT: usize = 4 << 20;

/// A message and its rows.
#[derive(Debug)]
pub struct Tree {
    pub(crate) message: Explained,
    pub(crate) row_count: usize,
    /// The offsets at which the region changes. Rows come in the order of their bytes, and leave no gaps.
    regions: Vec<(usize, Region)>,
    source: Source,
}

/// Where the rows come from.
#[derive(Debug)]
enum Source {
    Kept(Vec<Row>),
    /// `budget` is what the first walk began with, so that each walk finds the same rows.
    Walk {
        subject: Subject,
        budget: Budget,
        endings: Vec<Ending>,
    },
}

impl Tree {
    /// Explains a message up to its first error. Several messages may share the budget.
    pub(crate) fn new(budget: &Budget, input: &[u8], subject: Subject) -> Self {
        let unspent = budget.fork();
        let (mut row_count, mut memory) = (0, 0);
        let (mut kept, mut regions) = (Vec::new(), Vec::new());
        let mut see = |row: Row, opened| {
            if !row.decompressed && regions.last().is_none_or(|&(_, region)| region != row.region) {
                regions.push((row.offset, row.region));
            }
            row_count += 1;
            memory += memory_of(&row);
            if memory <= KEPT {
                kept.push((row, opened));
            }
        };
        let (message, endings) = message::walk(Rows::new(budget.clone(), &mut see), input, subject);
        let source = if memory <= KEPT {
            Source::Kept(kept.into_iter().map(|(row, opened)| complete(row, opened, &endings, &message)).collect())
        } else {
            Source::Walk { subject, budget: unspent, endings }
        };
        Tree { message, row_count, regions, source }
    }

    /// Explains the message that begins at offset `start`, with a budget of its own.
    pub(crate) fn at(input: &[u8], start: usize, what: What, starts_with: StartsWith) -> Self {
        Tree::new(&Budget::of(input.len()), input, Subject::Message { start, what, starts_with })
    }

    /// Bytes that are not a message.
    pub(crate) fn opaque(span: Range<usize>) -> Self {
        let row = Row::opaque("bytes", "bytes", span.clone());
        let regions = vec![(row.offset, row.region)];
        Tree { message: Explained::opaque(span), row_count: 1, regions, source: Source::Kept(vec![row]) }
    }

    /// Passes the rows to `see`, up to its first error. `input` is the one that the tree was made from.
    pub(crate) fn try_for_each<E>(&self, input: &[u8], mut see: impl FnMut(&Row) -> Result<(), E>) -> Result<(), E> {
        let mut result = Ok(());
        self.for_each(input, &mut |row| {
            if result.is_ok() {
                result = see(row);
            }
        });
        result
    }

    /// Passes all rows to `see`. `input` is the one that the tree was made from.
    pub(crate) fn for_each(&self, input: &[u8], see: &mut dyn FnMut(&Row)) {
        match &self.source {
            Source::Kept(rows) => rows.iter().for_each(see),
            Source::Walk { subject, budget, endings } => {
                let mut see = |row, opened| see(&complete(row, opened, endings, &self.message));
                message::walk(Rows::new(budget.fork(), &mut see), input, *subject);
            }
        }
    }

    /// All rows at once. The caller limits their number.
    pub(crate) fn to_rows(&self, input: &[u8]) -> Vec<Row> {
        let mut rows = Vec::with_capacity(self.row_count);
        self.for_each(input, &mut |row| rows.push(row.clone()));
        rows
    }

    /// The bytes of the message as runs, each with its region and its length.
    pub(crate) fn regions(&self) -> impl Iterator<Item = (Region, usize)> {
        let ends = self.regions.iter().skip(1).map(|&(start, _)| start).chain([self.message.end]);
        let runs = self.regions.iter().zip(ends).map(|(&(start, region), end)| (region, end.saturating_sub(start)));
        runs.filter(|&(_, len)| len > 0)
    }
}

/// Roughly how many bytes a row takes.
fn memory_of(row: &Row) -> usize {
    size_of::<Row>() + row.name.len() + row.kind.len() + row.value.as_ref().map_or(0, String::len) + row.about.len()
}

/// Adds to a row what the walk has found after it.
fn complete(mut row: Row, opened: Option<usize>, endings: &[Ending], message: &Explained) -> Row {
    if let Some(ending) = opened.and_then(|number| endings.get(number)) {
        row.size = ending.size;
        row.is_damaged = ending.is_damaged;
    }
    if row.depth == 0 {
        row.name.clone_from(&message.name);
        message.about.clone_into(&mut row.about);
    }
    row
}
