//! A histogram of latencies that stores only the buckets in use, because each client of a fleet has one.

/// The number of leading bits that tell buckets apart. The error is below 1 %.
const PRECISION: u32 = 8;

/// Latencies in microseconds.
#[derive(Default)]
pub struct Latencies {
    /// The highest latency of each bucket, in ascending order, and the number of latencies in it.
    buckets: Vec<(u64, u64)>,
    longest: u64,
}

impl Latencies {
    pub fn add(&mut self, latency: u64) {
        let ignored_bits = u64::MAX.checked_shr(latency.leading_zeros() + PRECISION).unwrap_or(0);
        self.add_to_bucket(latency | ignored_bits, 1);
        self.longest = self.longest.max(latency);
    }

    pub fn merge(&mut self, other: &Latencies) {
        other.buckets.iter().for_each(|&(highest, count)| self.add_to_bucket(highest, count));
        self.longest = self.longest.max(other.longest);
    }

    fn add_to_bucket(&mut self, highest: u64, count: u64) {
        let at = self.buckets.partition_point(|&(other, _)| other < highest);
        match self.buckets.get_mut(at) {
            Some((other, total)) if *other == highest => *total += count,
            _ => self.buckets.insert(at, (highest, count)),
        }
    }

    /// The highest latency of each bucket, in ascending order, and the number of latencies in it.
    pub fn buckets(&self) -> &[(u64, u64)] {
        &self.buckets
    }

    /// The median, the 90th and the 99th percentile, and the longest latency. `None` if there are no latencies.
    pub fn percentiles(&self) -> Option<[u64; 4]> {
        Some([self.percentile(50)?, self.percentile(90)?, self.percentile(99)?, self.longest])
    }

    fn percentile(&self, percent: u64) -> Option<u64> {
        let total: u64 = self.buckets.iter().map(|(_, count)| count).sum();
        let rank = (total * percent).div_ceil(100);
        let mut seen = 0;
        self.buckets.iter().find_map(|&(highest, count)| {
            seen += count;
            (seen >= rank).then_some(highest.min(self.longest))
        })
    }

    /// The number of bytes on the heap.
    pub const fn held(&self) -> usize {
        self.buckets.capacity() * size_of::<(u64, u64)>()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use test_support::rng::Rng;

    #[test]
    fn percentiles_are_less_than_one_percent_too_high() {
        assert_eq!(Latencies::default().percentiles(), None);
        let mut random = Rng::new(1);
        for len in 1..300_usize {
            let mut all: Vec<_> = (0..len).map(|_| (random.below(1 << 30) >> random.below(30)) as u64).collect();
            let mut halves = [Latencies::default(), Latencies::default()];
            all.iter().enumerate().for_each(|(i, &latency)| halves[i % 2].add(latency));
            let [mut latencies, other] = halves;
            latencies.merge(&other);
            all.sort_unstable();
            let found = latencies.percentiles().unwrap();
            for (percent, found) in [50, 90, 99, 100].into_iter().zip(found) {
                let exact = all[(len * percent).div_ceil(100) - 1];
                assert!((exact..=exact + exact / 128).contains(&found), "{percent} % of {len}: {found}, not {exact}");
            }
            assert_eq!(Some(&found[3]), all.last());
        }
    }
}
