//! Why a block was not decoded.

/// Why a block was not decoded.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum BlockError {
    /// The block violates the format.
    Corrupted,
    /// The output does not fit. The same block can be decoded again into a larger buffer.
    NoRoom,
}
