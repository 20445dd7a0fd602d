//! What a layout does not show: the version history of an API, and the errors in its responses.

use crate::{ApiKey, ErrorCode};

/// The version history of an API, and the errors that its responses can carry.
///
/// [`Message::api_notes`](crate::messages::Message::api_notes) returns them. Neither [`Schema`](super::Schema) nor
/// [`Names`](super::Names) refers to them, so a program that does not ask for the notes does not link their text.
#[non_exhaustive]
pub struct ApiNotes {
    /// The API.
    pub api_key: ApiKey,
    /// One note for each version, in ascending order.
    pub history: &'static [VersionNote],
    /// The errors. A code appears more than once if its meaning depends on the level.
    pub errors: &'static [ErrorNote],
}

/// What a version of an API changed.
#[derive(Clone, Copy)]
#[non_exhaustive]
pub struct VersionNote {
    /// The version.
    pub version: i16,
    /// What changed, in the request or in the response.
    pub about: &'static str,
}

/// An error that a response can carry.
#[derive(Clone, Copy)]
#[non_exhaustive]
pub struct ErrorNote {
    /// The error.
    pub code: ErrorCode,
    /// What the error can apply to.
    pub levels: &'static [ErrorLevel],
    /// The first version that can carry the error.
    pub since: i16,
    /// Why a broker returns the error.
    pub cause: &'static str,
    /// What a client should do.
    pub advice: &'static str,
}

/// What an error in a response applies to.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
#[non_exhaustive]
pub enum ErrorLevel {
    /// The whole request.
    Request,
    /// A group. OffsetFetch reports this error for each partition up to version 1, and for the request in versions 2 to 7.
    Group,
    /// A partition.
    Partition,
    /// The acknowledgements for a partition, in a response that has a separate `acknowledge_error_code`.
    Acknowledgement,
}

impl ErrorLevel {
    /// The level as a lowercase word, such as `partition`.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            ErrorLevel::Request => "request",
            ErrorLevel::Group => "group",
            ErrorLevel::Partition => "partition",
            ErrorLevel::Acknowledgement => "acknowledgement",
        }
    }
}

show!(ApiNotes, |notes| { api_key });
show!(VersionNote, |note| { version });
show!(ErrorNote, |note| { code, since });

/// Declares the `NOTES` of an API's module, and documents the constant with the same text.
///
/// ```text
/// api_notes! {
///     API_KEY
///     history { VERSION "What changed."; .. }
///     errors { CODE: LEVEL.., since VERSION, "The cause.", "What a client should do."; .. }
/// }
/// ```
macro_rules! api_notes {
    ($api:ident
     history { $( $version:literal $about:literal; )+ }
     errors { $( $code:ident: $($level:ident)+, since $since:literal, $cause:literal, $advice:literal; )+ }) => {
        /// The version history of this API, and the errors that its responses can carry.
        ///
        /// # Version history
        ///
        /// | version | change |
        /// |---|---|
        $( #[doc = concat!(" | ", $version, " | ", $about, " |")] )+
        ///
        /// # Errors
        ///
        /// The list follows the broker and the schemas of Kafka 4.4. Other brokers may return other errors.
        ///
        /// | error | level and versions | cause | what a client should do |
        /// |---|---|---|---|
        $( #[doc = concat!(
            " | [`", stringify!($code), "`](crate::ErrorCode::", stringify!($code), ") | ",
            $(stringify!($level), ", ",)+ $since, "+ | ", $cause, " | ", $advice, " |"
        )] )+
        pub const NOTES: &$crate::schema::ApiNotes = &$crate::schema::ApiNotes {
            api_key: $crate::ApiKey::$api,
            history: &[$( $crate::schema::VersionNote { version: $version, about: $about }, )+],
            errors: &[$( $crate::schema::ErrorNote {
                code: $crate::ErrorCode::$code,
                levels: &[$($crate::schema::ErrorLevel::$level),+],
                since: $since,
                cause: $cause,
                advice: $advice,
            }, )+],
        };
    };
}
pub(crate) use api_notes;
