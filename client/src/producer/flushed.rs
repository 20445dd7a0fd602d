//! How a flush with a time limit ends.

/// How `flush_timeout` of a producer or an outbox has ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
#[must_use = "records may still be queued"]
pub enum Flushed {
    /// No record is left.
    All,
    /// The time ran out, and the remaining records stay queued.
    TimedOut,
}
