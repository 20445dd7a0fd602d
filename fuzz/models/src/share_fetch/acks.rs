//! Compares `Acknowledgements` with a list of ranges.

use kafka_view::messages::share_fetch::FetchPartition;
use kafka_view::share::{AcknowledgeType as Type, Acknowledgements, ShareError};
use std::ops::RangeInclusive;

pub type Ack = (RangeInclusive<i64>, Type);

pub fn list<const N: usize>(acks: &Acknowledgements<N>) -> Vec<Ack> {
    acks.iter().collect()
}

/// Adds an acknowledgement with the most specific method, and checks the result.
pub fn add_checked<const N: usize>(acks: &mut Acknowledgements<N>, (offsets, kind): Ack) {
    let before = list(acks);
    assert_eq!((acks.len(), acks.has_room()), (before.len(), before.len() + 2 <= N));
    assert_eq!(acks.is_empty(), before.is_empty());
    let first = *offsets.start();
    let is_single = first == *offsets.end();
    let result = match kind {
        Type::ACCEPT if is_single => acks.accept(first),
        Type::RELEASE if is_single => acks.release(first),
        Type::REJECT if is_single => acks.reject(first),
        Type::RENEW if is_single => acks.renew(first),
        _ => acks.add(offsets.clone(), kind),
    };
    let after = list(acks);
    if first < 0 || offsets.is_empty() {
        assert_eq!((result, after), (Err(ShareError::InvalidRange), before));
        return;
    }
    let unlimited = overwritten(&before, (offsets, kind));
    if unlimited.len() <= N {
        assert_eq!((result, after), (Ok(()), unlimited));
    } else if result.is_ok() {
        assert_only_gaps_differ(&unlimited, &after);
    } else {
        assert_eq!(result, Err(ShareError::Full));
        assert_only_gaps_differ(&before, &after);
        let is_appended = before.last().is_none_or(|(last, _)| *last.end() < first);
        assert!(!(is_appended && has_joinable_gap(&unlimited)), "joining a gap would make room in {unlimited:?}");
    }
}

/// Checks that a request gets the same ranges as `iter` yields.
pub fn assert_encodes<const N: usize>(acks: &Acknowledgements<N>) {
    let mut sent = Vec::new();
    for batch in FetchPartition::new(0, acks).acknowledgement_batches.iter() {
        sent.extend(batch.acknowledge_types.iter().map(|kind| (batch.first_offset..=batch.last_offset, Type(kind))));
    }
    assert_eq!(sent, list(acks));
}

/// Adds a range after all others. It joins the last one if it is adjacent and has the same type.
pub fn append(acks: &mut Vec<Ack>, (offsets, kind): Ack) {
    match acks.last_mut() {
        Some((last, last_kind)) if *last_kind == kind && *last.end() == offsets.start() - 1 => {
            *last = *last.start()..=*offsets.end();
        }
        _ => acks.push((offsets, kind)),
    }
}

/// Joins adjacent ranges of one type. The ranges must be sorted and disjoint.
fn merged(acks: Vec<Ack>) -> Vec<Ack> {
    let mut merged = Vec::with_capacity(acks.len());
    for ack in acks {
        append(&mut merged, ack);
    }
    merged
}

/// The acknowledged offsets, regardless of their type.
pub fn offsets(acks: &[Ack]) -> Vec<RangeInclusive<i64>> {
    let untyped = acks.iter().map(|(offsets, _)| (offsets.clone(), Type::GAP)).collect();
    merged(untyped).into_iter().map(|(offsets, _)| offsets).collect()
}

pub fn type_at(acks: &[Ack], offset: i64) -> Option<Type> {
    let (offsets, kind) = acks.get(acks.partition_point(|(offsets, _)| *offsets.end() < offset))?;
    offsets.contains(&offset).then_some(*kind)
}

fn overwritten(acks: &[Ack], new: Ack) -> Vec<Ack> {
    let first = *new.0.start();
    let last = *new.0.end();
    let mut result = Vec::new();
    for (old, kind) in acks.iter().filter(|(old, _)| *old.start() < first) {
        result.push((*old.start()..=(first - 1).min(*old.end()), *kind));
    }
    result.push(new);
    for (old, kind) in acks.iter().filter(|(old, _)| *old.end() > last) {
        result.push(((last + 1).max(*old.start())..=*old.end(), *kind));
    }
    merged(result)
}

/// When room runs out, gaps may become accepted or released. Nothing else may change.
pub fn assert_only_gaps_differ(expected: &[Ack], found: &[Ack]) {
    assert_eq!(offsets(found), offsets(expected));
    assert_eq!(found, merged(found.to_vec()), "fewer ranges would do");
    for (range, _) in expected.iter().chain(found) {
        match (type_at(expected, *range.start()), type_at(found, *range.start())) {
            (Some(Type::GAP), Some(Type::ACCEPT | Type::RELEASE)) => {}
            (old, new) => assert_eq!(old, new, "{expected:?} became {found:?}"),
        }
    }
}

fn has_joinable_gap(acks: &[Ack]) -> bool {
    acks.iter().zip(acks.iter().skip(1)).any(|((one, kind), (next, next_kind))| {
        let has = |wanted| *kind == wanted || *next_kind == wanted;
        *one.end() == next.start() - 1 && has(Type::GAP) && (has(Type::ACCEPT) || has(Type::RELEASE))
    })
}
