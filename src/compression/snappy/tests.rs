//! Compares the two back ends. `tests/records/compression.rs` covers the format, with the one that is selected.

use super::*;
use alloc::vec::Vec;
use alloc::{format, vec};
use proptest::collection::vec as list;
use proptest::prelude::*;
use proptest::test_runner::{Config, RngSeed};

/// Checks that both back ends write the same output or both refuse, and returns whether they accepted the block.
fn agree(bytes: &[u8]) -> bool {
    // Neither gets a block with an invalid or impossible size.
    let Ok(block) = Block::new(&Input::new(bytes, 0), 0, bytes) else { return false };
    let (mut ours, mut theirs) = (vec![1; size(block.size)], vec![2; size(block.size)]);
    let is_valid = elements::decode(block.elements, &mut ours).is_ok();
    assert_eq!(by_snap(bytes, &mut theirs), is_valid, "{bytes:02x?}");
    assert!(!is_valid || ours == theirs, "{bytes:02x?}");
    is_valid
}

/// An element in any of its encodings, and the length of its output. A copy may have an invalid offset.
fn element() -> impl Strategy<Value = (Vec<u8>, usize)> {
    (0..8u8, 1..=60u8, 0..70u8).prop_map(|(form, len, offset)| {
        let (tag, literal) = ((len - 1) << 2, (0..len).map(|i| i ^ offset));
        match form {
            0 => ([tag].into_iter().chain(literal).collect(), len.into()),
            1..=4 => {
                let head = [(59 + form) << 2, len - 1, 0, 0, 0].into_iter().take(1 + usize::from(form));
                (head.chain(literal).collect(), len.into())
            }
            5 => (vec![(len % 8) << 2 | 1, offset], usize::from(len % 8 + 4)),
            6 => (vec![tag | 2, offset, 0], len.into()),
            _ => (vec![tag | 3, offset, 0, 0, 0], len.into()),
        }
    })
}

proptest! {
    #![proptest_config(Config { cases: 2000, rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..Config::default() })]

    #[test]
    fn both_agree_on_any_elements(elements in list(element(), 0..12), error in -1..=1isize) {
        let len = elements.iter().map(|element| element.1).sum::<usize>().saturating_add_signed(error);
        let size = [len as u8 | 0x80, (len >> 7) as u8];
        agree(&size.into_iter().chain(elements.into_iter().flat_map(|element| element.0)).collect::<Vec<_>>());
    }
}

#[test]
fn both_agree_on_damage() {
    let content: Vec<u8> = (0..60).flat_map(|i| format!("reading {} of {};", i * i, i % 7).into_bytes()).collect();
    let block = snap::raw::Encoder::new().compress_vec(&content).unwrap();
    assert!(agree(&block));
    for at in 0..block.len() {
        assert!(!agree(&block[..at]));
        for bit in 0..8 {
            let mut damaged = block.clone();
            damaged[at] ^= 1 << bit;
            agree(&damaged);
        }
    }
}
