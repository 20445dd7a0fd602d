//! The records of a trial, and what has become of each.

pub(super) struct Ledger {
    /// By ID.
    pub items: Vec<Item>,
    /// The bytes that have to cross the link once.
    pub payload_len: usize,
    /// The largest record or batch that has to cross the link in one piece.
    pub largest_len: usize,
    /// The first error that the client has reported.
    pub first_error: Option<String>,
    /// No record before this ID is outstanding.
    settled_count: usize,
}

#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Item {
    pub partition: usize,
    pub len: usize,
    pub age_ms: i64,
    /// When a sender gets the record, or when it appears in a consumer's log.
    pub due_at: u64,
    /// Whether the record has to arrive. It need not if it is invalid, or if a resend was unsafe.
    pub is_owed: bool,
    pub will_job_fail: bool,
    /// When the record first reached the log, or the consumer's application.
    pub arrived_at: Option<u64>,
    pub copies: usize,
}

impl Ledger {
    pub fn new(items: Vec<Item>) -> Self {
        Ledger { items, payload_len: 0, largest_len: 0, first_error: None, settled_count: 0 }
    }

    pub fn add_payload(&mut self, len: usize) {
        self.payload_len += len;
        self.largest_len = self.largest_len.max(len);
    }

    pub fn add_arrival(&mut self, id: usize, now: u64) {
        let item = &mut self.items[id];
        item.arrived_at.get_or_insert(now);
        item.copies += 1;
    }

    pub fn is_settled(&mut self) -> bool {
        self.settled_count += self.items[self.settled_count..].iter().take_while(|item| !item.is_outstanding()).count();
        self.settled_count == self.items.len()
    }
}

impl Item {
    pub fn new(partition: usize, len: usize, due_at: u64) -> Self {
        Item { partition, len, due_at, is_owed: true, ..Item::default() }
    }

    pub fn is_outstanding(&self) -> bool {
        self.is_owed && self.copies == 0
    }
}
