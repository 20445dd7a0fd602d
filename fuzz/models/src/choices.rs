//! Mutates an input that is a list of choices.

use test_support::rng::Rng;

/// The length of the prefix that gets extra mutations, because choices for the whole message, such as its version, come first.
///
/// It covers the settings of `share_fetch`. `offset_fetch` has fewer, so the prefix also includes its first fields.
const SETTINGS_LEN: usize = 22;

/// A mutator for `fuzz_mutator!`, which leaves a quarter of the mutations to libFuzzer's `fuzzer_mutate`.
///
/// libFuzzer often inserts or removes bytes, which changes the meaning of all later choices. These mutations keep their positions.
pub fn mutate_choices(
    data: &mut [u8],
    size: usize,
    max_size: usize,
    seed: u32,
    fuzzer_mutate: fn(&mut [u8], usize, usize) -> usize,
) -> usize {
    let mut rng = Rng::new(seed.into());
    let kept = size.min(max_size);
    let changeable = match rng.below(8) {
        0 | 1 => return fuzzer_mutate(data, size, max_size),
        2 | 3 if kept > 0 => &mut data[..kept.min(SETTINGS_LEN)],
        4..=6 if kept > 0 => &mut data[..kept],
        _ => {
            let start = rng.below(kept + 1);
            let end = max_size.min(start + 1 + rng.below(100));
            data[start..end].fill_with(|| choice(&mut rng));
            return end;
        }
    };
    for _ in 0..=rng.below(3) {
        changeable[rng.below(changeable.len())] = choice(&mut rng);
    }
    kept
}

/// Prefers 0, the ordinary case, so that faults do not pile up.
fn choice(rng: &mut Rng) -> u8 {
    if rng.one_in(3) { 0 } else { rng.byte() }
}
