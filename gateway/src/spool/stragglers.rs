//! The batches that were refused and will come again. Later ones must neither pass them, nor upset their producer.

use super::sequences::{CAPACITY, FENCED, GAP, Key, Stamp};
use super::verdict::{Refusal, Verdict};
use std::collections::HashMap;
use std::time::{Duration, Instant};
use zerocopy::little_endian::I32;

/// A client that has not retried a batch for this long has given it up.
const RETRY_LIMIT: Duration = Duration::from_secs(30);

/// It is not stored: after a start, a client reconnects, and begins with its first batch that is not confirmed.
#[derive(Default)]
pub struct Stragglers {
    /// The first batch of each producer that the log does not know, until one of them is synced or refused for good.
    ///
    /// Kafka takes any sequence from an unknown producer. But a spool that is full or failing refuses the first batch much
    /// more often than a broker does.
    first: HashMap<Key, Stamp>,
    /// Why and when a producer's batch was last put off.
    delays: HashMap<Key, (Refusal, Instant)>,
}

impl Stragglers {
    /// Notes a batch of a producer that the log does not know, and refuses it if it passes an earlier one.
    pub fn check_unknown(&mut self, stamp: &Stamp) -> Verdict {
        make_room(&mut self.first, stamp.key());
        let first = self.first.entry(stamp.key()).or_insert(*stamp);
        if stamp.epoch.get() > first.epoch.get() {
            *first = Stamp { sequence: I32::ZERO, ..*stamp };
        }
        // An earlier batch is welcome: a client that has reconnected may send it only now.
        if stamp.epoch == first.epoch && stamp.sequence.get() < first.sequence.get() {
            *first = *stamp;
        }
        match first {
            _ if stamp.epoch != first.epoch => Err(FENCED),
            _ if stamp.sequence != first.sequence => Err(GAP),
            _ => Ok(()),
        }
    }

    /// Stops waiting for a batch that is refused for good. As with Kafka, its producer can then start at any sequence number.
    pub fn forget(&mut self, stamp: &Stamp) {
        let is_same = |first: &Stamp| first.epoch == stamp.epoch && first.sequence == stamp.sequence;
        if self.first.get(&stamp.key()).is_some_and(is_same) {
            self.first.remove(&stamp.key());
        }
    }

    /// Takes the verdict on a batch, and returns the one for its client.
    ///
    /// The batches behind one that was put off get its error, as from Kafka. Told of the gap, librdkafka would start a new epoch
    /// in all partitions, and repeat the records whose responses were lost.
    pub fn answer(&mut self, stamp: &Stamp, verdict: Verdict, now: Instant) -> Verdict {
        match verdict {
            Ok(()) => {
                self.first.remove(&stamp.key());
                self.delays.remove(&stamp.key());
                Ok(())
            }
            Err(refusal) if refusal.is_delay() => {
                let _ = self.check_unknown(stamp);
                make_room(&mut self.delays, stamp.key());
                self.delays.insert(stamp.key(), (refusal.clone(), now));
                Err(refusal)
            }
            Err(refusal) if refusal == GAP => match self.delays.get(&stamp.key()) {
                Some((delay, time)) if now - *time < RETRY_LIMIT => Err(delay.clone()),
                _ => Err(refusal),
            },
            Err(refusal) => {
                self.delays.remove(&stamp.key());
                Err(refusal)
            }
        }
    }
}

fn make_room<T>(table: &mut HashMap<Key, T>, key: Key) {
    if table.len() >= CAPACITY && !table.contains_key(&key) {
        table.clear();
    }
}

#[cfg(test)]
mod tests {
    use super::super::sequences::tests::stamp;
    use super::*;

    #[test]
    fn no_batch_passes_a_refused_first_one() {
        let mut stragglers = Stragglers::default();
        let results = [(0, 40), (0, 45), (0, 40), (1, 5), (1, 0), (0, 40)];
        let results = results.map(|(epoch, sequence)| stragglers.check_unknown(&stamp(1, epoch, sequence, 5)));
        assert_eq!(results, [Ok(()), Err(GAP), Ok(()), Err(GAP), Ok(()), Err(FENCED)]);
    }

    #[test]
    fn only_the_first_batch_itself_ends_the_wait_for_it() {
        let mut stragglers = Stragglers::default();
        assert_eq!(stragglers.check_unknown(&stamp(1, 1, 0, 5)), Ok(()));
        stragglers.forget(&stamp(1, 1, 5, 5));
        stragglers.forget(&stamp(1, 0, 0, 5));
        assert_eq!(stragglers.check_unknown(&stamp(1, 1, 10, 5)), Err(GAP));
        stragglers.forget(&stamp(1, 1, 0, 5));
        assert_eq!(stragglers.check_unknown(&stamp(1, 1, 10, 5)), Ok(()));
    }

    #[test]
    fn a_gap_gets_the_error_of_the_missing_batch_while_that_is_retried() {
        let (mut stragglers, start) = (Stragglers::default(), Instant::now());
        let steps = [
            (0, 1, Err(Refusal::FULL), Err(Refusal::FULL)),
            (29, 1, Err(GAP), Err(Refusal::FULL)),
            (29, 2, Err(GAP), Err(GAP)),
            (30, 1, Err(GAP), Err(GAP)),
            (31, 1, Err(Refusal::STORAGE), Err(Refusal::STORAGE)),
            (32, 1, Err(GAP), Err(Refusal::STORAGE)),
            (33, 1, Ok(()), Ok(())),
            (34, 1, Err(GAP), Err(GAP)),
            (35, 1, Err(Refusal::MEMORY), Err(Refusal::MEMORY)),
            (36, 1, Err(GAP), Err(Refusal::MEMORY)),
        ];
        for (seconds, producer_id, verdict, expected) in steps {
            let now = start + Duration::from_secs(seconds);
            assert_eq!(stragglers.answer(&stamp(producer_id, 0, 0, 1), verdict, now), expected, "at {seconds} s");
        }
    }
}
