//! Counts messages by API or by client, in bounded memory.

use super::latencies::Latencies;
use super::stream::Dir;
use kafka_view::ErrorCode;
use std::cmp::Reverse;
use std::collections::BTreeMap;

/// The approximate memory for a group, without its name, its errors and its latencies.
const GROUP_SIZE: usize = 300;

/// The memory for the count of an error code. A tree with a single one takes this much.
const ERROR_SIZE: usize = 128;

/// What is counted of a message.
#[derive(Clone, Copy)]
pub struct Sample {
    pub dir: Dir,
    pub size: u64,
    pub error: Option<ErrorCode>,
    pub latency: Option<u64>,
}

/// The messages of an API or a client.
#[derive(Default)]
pub struct Counts {
    pub requests: u64,
    /// The size of all requests in bytes.
    pub sent: u64,
    /// The size of all responses in bytes.
    pub received: u64,
    /// The number of responses with an error, by the first error in each.
    pub errors: BTreeMap<i16, u64>,
    pub latencies: Latencies,
}

impl Counts {
    pub fn add(&mut self, sample: Sample) {
        if sample.dir == Dir::C2s {
            self.requests += 1;
            self.sent += sample.size;
            return;
        }
        self.received += sample.size;
        if let Some(error) = sample.error {
            *self.errors.entry(error.0).or_default() += 1;
        }
        if let Some(latency) = sample.latency {
            self.latencies.add(latency);
        }
    }

    fn merge(&mut self, other: &Counts) {
        self.requests += other.requests;
        self.sent += other.sent;
        self.received += other.received;
        for (&code, count) in &other.errors {
            *self.errors.entry(code).or_default() += count;
        }
        self.latencies.merge(&other.latencies);
    }
}

/// The counts of each API, or of each client.
///
/// Once the memory is full, new groups and the least busy ones are counted together. So a group has either all of its
/// messages, or no counts of its own.
pub struct Groups<K> {
    groups: BTreeMap<K, Group>,
    others: Option<Counts>,
    held: usize,
    limit: usize,
}

struct Group {
    counts: Counts,
    name_len: usize,
}

impl Group {
    fn size(&self) -> usize {
        GROUP_SIZE + self.name_len + self.counts.errors.len() * ERROR_SIZE + self.counts.latencies.held()
    }
}

impl<K: Ord + Clone> Groups<K> {
    /// Creates groups that hold at most `limit` bytes.
    pub const fn new(limit: usize) -> Self {
        Groups { groups: BTreeMap::new(), others: None, held: 0, limit }
    }

    /// Counts a message of the group with this key, which owns `name_len` bytes on the heap.
    pub fn add(&mut self, key: &K, name_len: usize, sample: Sample) {
        match (self.groups.get_mut(key), &mut self.others) {
            (Some(group), _) => {
                self.held -= group.size();
                group.counts.add(sample);
                self.held += group.size();
            }
            (None, Some(others)) => others.add(sample),
            (None, None) => {
                let mut group = Group { counts: Counts::default(), name_len };
                group.counts.add(sample);
                self.held += group.size();
                self.groups.insert(key.clone(), group);
            }
        }
        if self.held > self.limit {
            self.merge_least_busy();
        }
    }

    /// Frees an eighth of the memory, so that the groups are rarely sorted.
    fn merge_least_busy(&mut self) {
        let mut keys: Vec<_> = self.sorted().into_iter().map(|(key, _)| key.clone()).collect();
        while self.held > self.limit / 8 * 7 {
            let Some(group) = keys.pop().and_then(|key| self.groups.remove(&key)) else { return };
            self.held -= group.size();
            self.others.get_or_insert_default().merge(&group.counts);
        }
    }

    /// The groups, those with most requests first.
    pub fn sorted(&self) -> Vec<(&K, &Counts)> {
        let mut sorted: Vec<_> = self.groups.iter().map(|(key, group)| (key, &group.counts)).collect();
        sorted.sort_by_key(|(_, counts)| Reverse(counts.requests));
        sorted
    }

    /// The messages of the groups that did not fit.
    pub const fn others(&self) -> Option<&Counts> {
        self.others.as_ref()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use test_support::rng::Rng;

    fn totals(counts: &Counts) -> impl PartialEq + std::fmt::Debug {
        let latencies = (counts.latencies.buckets(), counts.latencies.percentiles());
        (counts.requests, counts.sent, counts.received, &counts.errors, latencies)
    }

    #[test]
    fn every_row_is_exact_when_the_memory_is_full() {
        const LIMIT: usize = 20_000;
        let (mut groups, mut random) = (Groups::new(LIMIT), Rng::new(1));
        let (mut all, mut exact) = (Counts::default(), BTreeMap::<usize, Counts>::new());
        for turn in 0..5000 {
            // The busiest client has the key that sorts last.
            let key = if turn % 5 == 0 { 1000 } else { random.below(200) };
            let error = random.one_in(9).then_some(ErrorCode(random.byte().into()));
            let latency = Some(random.below(300) as u64);
            for dir in [Dir::C2s, Dir::S2c] {
                let sample =
                    Sample { dir, size: random.below(99) as u64, error: error.filter(|_| key < 1000), latency };
                groups.add(&key, 10, sample);
                all.add(sample);
                exact.entry(key).or_default().add(sample);
                assert!(groups.groups.values().map(Group::size).sum::<usize>() <= LIMIT);
            }
        }
        let rows = groups.sorted();
        assert!(rows.len() > 5 && *rows[0].0 == 1000, "{} rows", rows.len());
        let mut sum = Counts::default();
        sum.merge(groups.others().unwrap());
        for (key, counts) in rows {
            assert_eq!(totals(counts), totals(&exact[key]));
            sum.merge(counts);
        }
        assert_eq!(totals(&sum), totals(&all));
    }
}
