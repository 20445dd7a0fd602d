use kafka_view::events::{ChunkedEvents, Next};
use kafka_view::messages::fetch::{FetchResponseEvent as Event, FetchResponseView};
use kafka_view::records::BatchEvent;
use kafka_view::relay::{MessageHead, Tap};
use kafka_view::{ReadError, Window};

struct Delivered<'m> {
    window: Window<'m>,
    events: Option<ChunkedEvents<FetchResponseView<'static>>>,
    /// The producer ID and the first offset of each aborted transaction of the current partition.
    aborted: heapless::Vec<(i64, i64), 64>,
    unverified: i64,
    records: i64,
    errors: u64,
}

impl Tap for Delivered<'_> {
    fn begin(&mut self, head: &MessageHead<'_>) {
        self.events = head.events(&mut self.window);
    }

    fn read(&mut self, piece: &[u8]) {
        let Some(events) = &mut self.events else { return };
        let result = events.feed(piece, &mut self.window, |events, next| match next {
            Next::Event(Event::PartitionData(partition)) if partition.is_start() => self.aborted.clear(),
            Next::Event(Event::AbortedTransaction(part)) => {
                let Some(transaction) = part.whole() else { return };
                let is_kept = self.aborted.push((transaction.producer_id, transaction.first_offset)).is_ok();
                self.errors += u64::from(!is_kept);
            }
            Next::Records(Ok(BatchEvent::Begin(batch))) => {
                events.skip_batch();
                let is_open = |&(id, first): &(i64, i64)| id == batch.producer_id() && first <= batch.last_offset();
                let is_aborted = batch.is_transactional() && self.aborted.iter().any(is_open);
                self.unverified = 0;
                if batch.is_control() {
                    self.aborted.retain(|transaction| !is_open(transaction));
                } else if !is_aborted {
                    match batch.records_count() {
                        Some(count) => self.unverified = count.into(),
                        None => self.errors += 1, // the formats before magic 2 have no count
                    }
                }
            }
            Next::Records(Ok(BatchEvent::End)) => self.records += self.unverified,
            Next::Records(Err(ReadError::Decode(error))) if error.is_incomplete() => {} // a cut batch
            Next::Records(Err(_)) => self.errors += 1,
            _ => {}
        });
        self.errors += u64::from(result.is_err());
    }
}
