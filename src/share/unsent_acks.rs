//! The acknowledgements that a [`ShareDelivery`](super::ShareDelivery) has collected since its last `Send` step.

use super::acknowledgements::Acknowledgements;
use crate::messages::share_fetch::AcknowledgeType;
use core::ops::RangeInclusive;

/// Acknowledgements that are added in ascending order, while there is room.
pub(super) struct UnsentAcks<const N: usize> {
    acks: Acknowledgements<N>,
    accepted_run: AcceptedRun,
}

impl<const N: usize> UnsentAcks<N> {
    #[inline]
    pub(super) const fn new() -> Self {
        UnsentAcks { acks: Acknowledgements::new(), accepted_run: AcceptedRun::NONE }
    }

    /// The number of ranges.
    #[inline(always)]
    pub(super) const fn len(&self) -> usize {
        self.acks.len()
    }

    #[inline(always)]
    pub(super) fn add_record(&mut self, offset: i64, kind: AcknowledgeType) {
        if kind != AcknowledgeType::ACCEPT || !self.accepted_run.extend(offset, offset) {
            self.append(offset, offset, kind);
        }
    }

    inline_on_hosts! {
        /// Acknowledges offsets without a record. A gap joins the accepted range before it, so that gaps cause no further requests.
        pub(super) fn add_missing(&mut self, offsets: RangeInclusive<i64>, kind: AcknowledgeType) {
            let (first, last) = offsets.into_inner();
            if kind != AcknowledgeType::GAP || !self.accepted_run.join_gap(&mut self.acks, first, last) {
                self.append(first, last, kind);
            }
        }
    }

    /// Returns the acknowledgements to send.
    #[inline]
    pub(super) fn complete(&mut self) -> &Acknowledgements<N> {
        self.accepted_run.store(&mut self.acks);
        &self.acks
    }

    #[inline]
    pub(super) fn clear(&mut self) {
        self.acks.clear();
        self.accepted_run = AcceptedRun::NONE;
    }

    #[inline]
    fn append(&mut self, first: i64, last: i64, kind: AcknowledgeType) {
        self.accepted_run.store(&mut self.acks);
        let is_added = self.acks.append(first, last, kind);
        debug_assert!(is_added, "offsets ascend, and the reader moves only while there is room");
        self.accepted_run =
            if kind == AcknowledgeType::ACCEPT { AcceptedRun::ending_at(last) } else { AcceptedRun::NONE };
    }

    /// A copy with all acknowledgements, for `Debug`.
    pub(super) fn snapshot(&self) -> Acknowledgements<N> {
        let mut acks = self.acks.clone();
        self.accepted_run.store(&mut acks);
        acks
    }
}

/// The true end of the last range, if that range is accepted. Nearly every record extends it, and a plain number is cheaper to
/// update than the range's wire format.
#[cfg(not(kafka_view_small))]
struct AcceptedRun {
    last_offset: i64,
}

#[cfg(not(kafka_view_small))]
impl AcceptedRun {
    /// No offset follows this one, because offsets are not negative.
    const NONE: Self = AcceptedRun { last_offset: -2 };

    #[inline(always)]
    const fn ending_at(last_offset: i64) -> Self {
        AcceptedRun { last_offset }
    }

    /// Adds offsets, if they directly follow the run.
    #[inline(always)]
    fn extend(&mut self, first: i64, last: i64) -> bool {
        let follows = self.last_offset == first.wrapping_sub(1);
        if follows {
            self.last_offset = last;
        }
        follows
    }

    #[inline(always)]
    fn join_gap<const N: usize>(&mut self, _: &mut Acknowledgements<N>, first: i64, last: i64) -> bool {
        self.extend(first, last)
    }

    #[inline(always)]
    fn store<const N: usize>(&self, acks: &mut Acknowledgements<N>) {
        if self.last_offset >= 0 {
            acks.end_last_at(self.last_offset);
        }
    }
}

/// Microcontrollers have no flash to spare for this shortcut, and update the range itself.
#[cfg(kafka_view_small)]
struct AcceptedRun;

#[cfg(kafka_view_small)]
impl AcceptedRun {
    const NONE: Self = AcceptedRun;

    const fn ending_at(_: i64) -> Self {
        AcceptedRun
    }

    fn extend(&mut self, _: i64, _: i64) -> bool {
        false
    }

    #[inline(always)]
    fn join_gap<const N: usize>(&mut self, acks: &mut Acknowledgements<N>, first: i64, last: i64) -> bool {
        acks.continue_last(first, last, AcknowledgeType::ACCEPT)
    }

    fn store<const N: usize>(&self, _: &mut Acknowledgements<N>) {}
}
