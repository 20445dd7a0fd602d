//! Seeded choices.

use test_support::rng::Rng;

pub trait Choose {
    fn choose<T: Copy>(&mut self, options: &[T]) -> T;

    /// A duration below `limit`. Each order of magnitude is equally likely.
    fn duration(&mut self, limit: u64) -> u64;
}

impl Choose for Rng {
    fn choose<T: Copy>(&mut self, options: &[T]) -> T {
        options[self.below(options.len())]
    }

    fn duration(&mut self, limit: u64) -> u64 {
        self.below(limit as usize) as u64 >> self.below(limit.ilog2().max(1) as usize)
    }
}
