//! Limits how much the compressed records of an input may expand.

use std::cell::Cell;
use std::rc::Rc;

/// Default limit on the decompressed size of a batch: 64 times the largest batch that a broker accepts by default
/// (`message.max.bytes`).
pub(crate) const LIMIT: usize = 64 << 20;

/// Decompressed bytes allowed per byte of input: gzip's maximum compression ratio.
const BYTES_EACH: usize = 1 << 10;

/// Number of decompressed records shown for any input, however small, and the number of input bytes that allow one
/// more. Records with real content compress to more bytes than that.
const MIN_ROWS: usize = 20_000;
const BYTES_OF_A_ROW: usize = 8;

/// Limits the work spent on all batches of an input, so that a stream of decompression bombs cannot cost more than its
/// size justifies. Clones share the remaining budget.
#[derive(Clone, Debug)]
pub struct Budget {
    limit: usize,
    bytes: Rc<Cell<usize>>,
    rows: Rc<Cell<usize>>,
}

impl Budget {
    /// Creates the budget for an input of `size` bytes.
    #[must_use]
    pub fn of(size: usize) -> Self {
        Budget::with_limit(LIMIT, size)
    }

    /// Like `of`, but with `limit` as the maximum decompressed size of a batch.
    pub(crate) fn with_limit(limit: usize, size: usize) -> Self {
        let budget = Budget { limit, bytes: Rc::new(Cell::new(limit)), rows: Rc::new(Cell::new(MIN_ROWS)) };
        budget.earn(size);
        budget
    }

    /// Copies the remaining budget, without sharing it.
    pub(crate) fn fork(&self) -> Self {
        Budget { limit: self.limit, bytes: Rc::new(Cell::new(self.bytes.get())), rows: Rc::new(Cell::new(self.rows())) }
    }

    /// Extends the budget for `size` more bytes of input.
    pub(crate) fn earn(&self, size: usize) {
        self.bytes.set(self.bytes.get().saturating_add(size.saturating_mul(BYTES_EACH)));
        self.rows.set(self.rows.get().saturating_add(size / BYTES_OF_A_ROW));
    }

    /// The maximum decompressed size of the next batch.
    pub(crate) fn bytes(&self) -> usize {
        self.limit.min(self.bytes.get())
    }

    pub(crate) fn spend_bytes(&self, bytes: usize) {
        self.bytes.set(self.bytes.get().saturating_sub(bytes));
    }

    /// The number of decompressed records that may still be shown.
    pub(crate) fn rows(&self) -> usize {
        self.rows.get()
    }

    pub(crate) fn spend_row(&self) {
        self.rows.set(self.rows.get().saturating_sub(1));
    }
}

impl Default for Budget {
    fn default() -> Self {
        Budget::of(0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn clones_share_rows() {
        let budget = Budget::of(80);
        (0..20_009).for_each(|_| budget.clone().spend_row());
        assert_eq!(budget.rows(), 1);
        (0..2).for_each(|_| budget.spend_row());
        assert_eq!(budget.rows(), 0);
    }
}
