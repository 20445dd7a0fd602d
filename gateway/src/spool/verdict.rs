//! What a client is told about its batch.

use kafka_view::ErrorCode;
use std::borrow::Cow;

/// `Ok` means that the batch is synced.
pub type Verdict = Result<(), Refusal>;

/// What a client gets for a batch that is not confirmed.
#[derive(Clone, Debug, PartialEq)]
pub struct Refusal {
    pub code: ErrorCode,
    pub reason: Cow<'static, str>,
}

impl Refusal {
    /// Clients retry these three. Unlike the last, the first two tell them that nothing was stored.
    pub const MEMORY: Self = Self::new(ErrorCode::NOT_ENOUGH_REPLICAS, "The gateway is out of memory.");
    pub const FULL: Self = Self::new(ErrorCode::NOT_ENOUGH_REPLICAS, "The gateway's spool for this topic is full.");
    pub const STORAGE: Self = Self::new(ErrorCode::KAFKA_STORAGE_ERROR, "The gateway cannot write to its spool.");

    pub const fn new(code: ErrorCode, reason: &'static str) -> Self {
        Refusal { code, reason: Cow::Borrowed(reason) }
    }

    pub fn with(code: ErrorCode, reason: String) -> Self {
        Refusal { code, reason: Cow::Owned(reason) }
    }

    /// Whether the same batch will be taken later.
    pub fn is_delay(&self) -> bool {
        [Self::MEMORY, Self::FULL, Self::STORAGE].contains(self)
    }
}
