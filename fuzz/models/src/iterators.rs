//! Checks that all ways to consume an iterator agree.

use std::fmt::Debug;

/// Checks that the iterators from `start` yield `expected`, through `next` and through the methods that an iterator may
/// override. Those methods take over after `next` has returned some of the items; `split` chooses how many.
///
/// `convert` is separate from `start`, because `map` would hide the iterator's own `nth`, `count` and `last`.
pub fn assert_yields<I: Iterator, T: PartialEq + Debug>(
    start: impl Fn() -> I,
    convert: impl Fn(I::Item) -> T,
    expected: &[T],
    split: u8,
) {
    let mut items = start();
    for position in 0..expected.len() + 2 {
        let left = expected.len().saturating_sub(position);
        let (min, max) = items.size_hint();
        assert!(min <= left && max.is_none_or(|max| left <= max), "size_hint after {position} items");
        assert_eq!(items.next().map(&convert).as_ref(), expected.get(position), "next after {position} items");
    }
    for taken in [0, 1 + usize::from(split) % (expected.len() + 1)] {
        let resume = || {
            let mut items = start();
            for _ in 0..taken {
                items.next();
            }
            items
        };
        let rest = expected.get(taken..).unwrap_or_default();
        let mut found = Vec::new();
        resume().for_each(|item| found.push(convert(item)));
        assert_eq!(found, rest, "for_each after {taken} items");
        assert_eq!(resume().fold(0, |count, _| count + 1), rest.len(), "fold after {taken} items");
        assert_eq!(resume().count(), rest.len(), "count after {taken} items");
        assert_eq!(resume().last().map(&convert).as_ref(), rest.last(), "last after {taken} items");
        let middle = rest.len() / 2;
        assert_eq!(resume().nth(middle).map(&convert).as_ref(), rest.get(middle), "nth after {taken} items");
    }
}
