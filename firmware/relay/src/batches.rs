//! Validates record batches. A batch's checksum covers its compressed bytes, and its header counts its records, so this needs no codec.

use core::cell::RefCell;
use kafka_view::events::{ChunkedEvents, Next};
use kafka_view::records::BatchEvent;
use kafka_view::relay::{MessageHead, Tap};
use kafka_view::schema::MessageKind;
use kafka_view::{ApiKey, Decode, ReadError, Window, WithLifetime};
use log::warn;

#[derive(Default)]
pub struct BatchCounts {
    pub batches: u64,
    /// The records of the intact batches.
    pub records: u64,
    pub damaged: u64,
}

/// The tap for the batches in messages of the type `M`.
pub struct BatchTap<M> {
    window: Window<'static>,
    events: Option<ChunkedEvents<M>>,
    /// The number of records that the current batch claims to have.
    records: i32,
    counts: &'static RefCell<BatchCounts>,
}

impl<M: WithLifetime> BatchTap<M> {
    const API_KEY: ApiKey = M::View::SCHEMA.api_key.unwrap();
    const KIND: MessageKind = M::View::SCHEMA.kind;

    /// `buffer` has to hold a transactional ID, a topic's name, or a partition's error messages.
    pub fn new(buffer: &'static mut [u8], counts: &'static RefCell<BatchCounts>) -> Self {
        BatchTap { window: Window::new(buffer), events: None, records: 0, counts }
    }

    /// A broker may cut a partition's last batch at the fetch's size limit. A producer has to send whole batches.
    fn is_cut_by_broker(error: ReadError) -> bool {
        Self::KIND == MessageKind::Response && matches!(error, ReadError::Decode(error) if error.is_incomplete())
    }
}

impl<M: WithLifetime> Tap for BatchTap<M> {
    fn begin(&mut self, head: &MessageHead<'_>) {
        self.events = head.events(&mut self.window);
        if let Err(cause) = head.body_len
            && head.api_key == Self::API_KEY
        {
            warn!("missed: the batches of a {}: {cause}", Self::API_KEY);
        }
    }

    fn read(&mut self, piece: &[u8]) {
        let Some(events) = &mut self.events else { return };
        let mut counts = self.counts.borrow_mut();
        let result = events.feed(piece, &mut self.window, |events, next| match next {
            Next::Records(Ok(BatchEvent::Begin(header))) => {
                // A message of magic 0 or 1 has no count.
                self.records = header.records_count().unwrap_or(1);
                // The reader still verifies the checksum.
                events.skip_batch();
            }
            Next::Records(Ok(BatchEvent::End)) => counts.add(self.records.try_into().ok()),
            Next::Records(Err(error)) if !Self::is_cut_by_broker(error) => counts.add(None),
            _ => {}
        });
        if let Err(error) = result {
            warn!("missed: the batches of a {}: {error}", Self::API_KEY);
        }
    }
}

impl BatchCounts {
    /// Counts a batch with that many records, or a damaged one.
    fn add(&mut self, records: Option<u32>) {
        self.batches += 1;
        match records {
            Some(records) => self.records = self.records.saturating_add(records.into()),
            None => self.damaged += 1,
        }
    }
}
