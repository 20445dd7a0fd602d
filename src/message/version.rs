//! Chooses the version of a request.

use crate::error::EncodeError;
use crate::show::padded;
use crate::wire::{Str, Uuid};
use core::fmt;
use core::ops::RangeInclusive;

/// Why [`Request::best_version`](crate::Request::best_version) found no version.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
#[non_exhaustive]
pub enum VersionError {
    /// The broker and this crate have no version of the API in common.
    Unsupported,
    /// Every common version needs a name or an ID that one of the topics lacks.
    MissingTopicNameOrId,
    /// The request has a value that the common versions do not understand, such as a special timestamp of ListOffsets, or
    /// the record limit of ShareFetch.
    TooOld {
        /// The first version that does.
        needed: i16,
    },
    /// No version that keeps the topics can hold the request. This is the error of the highest one.
    Encode(EncodeError),
}

impl fmt::Display for VersionError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            VersionError::Unsupported => f.pad("no version in common with the broker"),
            VersionError::MissingTopicNameOrId => f.pad("a topic lacks the name or ID that the broker's versions need"),
            VersionError::TooOld { needed } => padded(f, &|f| write!(f, "the request needs version {needed} or later")),
            VersionError::Encode(error) => error.fmt(f),
        }
    }
}

impl core::error::Error for VersionError {
    fn source(&self) -> Option<&(dyn core::error::Error + 'static)> {
        if let VersionError::Encode(error) = self { Some(error) } else { None }
    }
}

/// Returns the highest version in both ranges, and at least `needed`, for which `attempt` succeeds. `attempt` returns `None`
/// if a topic would be lost.
///
/// This is not generic, so that all requests share one copy in flash.
#[inline(never)]
pub(super) fn highest(
    known: RangeInclusive<i16>,
    supported: RangeInclusive<i16>,
    needed: i16,
    attempt: &dyn Fn(i16) -> Option<Result<usize, EncodeError>>,
) -> Result<i16, VersionError> {
    let common = *known.start().max(supported.start())..=*known.end().min(supported.end());
    if common.is_empty() {
        return Err(VersionError::Unsupported);
    }
    let mut failure = None;
    for version in common.rev() {
        let Some(result) = attempt(version) else { continue };
        if version < needed {
            return Err(failure.unwrap_or(VersionError::TooOld { needed }));
        }
        match result {
            Ok(_) => return Ok(version),
            Err(error) => failure = failure.or(Some(VersionError::Encode(error))),
        }
    }
    Err(failure.unwrap_or(VersionError::MissingTopicNameOrId))
}

/// Whether a topic has what a version identifies it by: its ID, or else its name.
pub(crate) fn is_identified(name: Str<'_>, id: Uuid, by_id: bool) -> bool {
    if by_id { id != Uuid::ZERO } else { !name.is_empty() }
}
