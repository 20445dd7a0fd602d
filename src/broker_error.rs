//! An error code from a response, with what it applies to.

use crate::error_code::ErrorCode;
use crate::show::padded;
use core::fmt;

/// An error that a broker reported in a response. [`ErrorCode::action_for`] says what to do about it.
///
/// It borrows nothing from the response, so `?` can pass it on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
#[non_exhaustive]
pub struct BrokerError {
    /// The error; never [`ErrorCode::NONE`].
    pub code: ErrorCode,
    /// What failed.
    pub scope: ErrorScope,
}

/// The part of a request that a [`BrokerError`] applies to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
#[non_exhaustive]
pub enum ErrorScope {
    /// The whole request.
    Request,
    /// One group.
    Group {
        /// Its position in the `groups` of the response.
        position: usize,
    },
    /// One partition.
    Partition {
        /// The partition index.
        index: i32,
    },
    /// The lookup of one coordinator.
    Coordinator,
    /// A ShareFetch that exceeded a quota: see [`ShareError::Throttled`](crate::share::ShareError::Throttled). The response has no
    /// error code of its own, so the error has the code
    /// [`THROTTLING_QUOTA_EXCEEDED`](ErrorCode::THROTTLING_QUOTA_EXCEEDED).
    ThrottledFetch {
        /// The throttle time in milliseconds.
        throttle_time_ms: i32,
    },
}

impl ErrorScope {
    /// Turns any code but `NONE` into an error.
    #[inline]
    pub(crate) fn check(self, code: ErrorCode) -> Result<(), BrokerError> {
        if code.is_ok() { Ok(()) } else { Err(BrokerError { code, scope: self }) }
    }
}

impl fmt::Display for BrokerError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        padded(f, &|f| {
            match self.scope {
                ErrorScope::Request => f.write_str("the request"),
                ErrorScope::Group { position } => write!(f, "groups[{position}]"),
                ErrorScope::Partition { index } => write!(f, "partition {index}"),
                ErrorScope::Coordinator => f.write_str("the coordinator lookup"),
                ErrorScope::ThrottledFetch { throttle_time_ms } => return write_throttle(f, throttle_time_ms),
            }?;
            write!(f, " failed with {}", self.code)
        })
    }
}

impl core::error::Error for BrokerError {}

pub(crate) fn write_throttle(f: &mut fmt::Formatter<'_>, throttle_time_ms: i32) -> fmt::Result {
    write!(
        f,
        "the fetch exceeded a quota: the broker may have dropped acquired records, and throttles the client for {throttle_time_ms} ms"
    )
}
