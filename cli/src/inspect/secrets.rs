//! Masks credentials.
//!
//! A [`Mask`] overwrites them with `*` in a copy of the bytes, before anything is decoded for output. Trees, byte grids,
//! web pages, JSON and the excerpts in errors all derive from that copy. Lengths and offsets do not change.

mod rules;
mod scan;
mod spans;

pub(crate) use rules::{has_credential, is_sasl_token};
pub(crate) use scan::Found;
pub(crate) use spans::Spans;

use super::message::{StartsWith, What};
use kafka_view::ApiKey;
use kafka_view::frame::{self, FrameKind};
use kafka_view::messages::{Message, header::RequestHeaderView};
use kafka_view::records::Record;
use kafka_view::storage::Topic;
use scan::STAR;
use std::borrow::Cow;
use std::cell::{Cell, LazyCell, RefCell};
use std::io::{self, Write};

/// What the command line says about secrets.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Secrets {
    /// Mask them, except in a conversion, which only warns about them.
    #[default]
    Auto,
    /// `--show-secrets`
    Show,
    /// `--redact`
    Redact,
}

/// What a piece of a stream is.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Piece {
    /// A frame with a request or a response.
    Message(What),
    /// A frame that may be a raw SASL token.
    Token,
    /// Bytes of unknown meaning, which may be the end of a secret.
    Unknown,
}

/// Whether the client ID in the content of a request's frame may hold a part of a secret, as it does after a wrong length.
pub(crate) fn has_secret_client_id(request: &[u8]) -> bool {
    /// The ID follows the API key, the version, the correlation ID and its own length.
    const START: usize = 10;
    let mut found = Found::new(request);
    found.message(0..request.len(), What::Requests, StartsWith::Header);
    found.secrets.overlaps(&(START..START + 1))
}

/// Masks the secrets in one output.
#[derive(Clone, Debug, Default)]
pub(crate) struct Mask {
    action: Action,
    has_found: Cell<bool>,
    has_reported: Cell<bool>,
    /// The bytes that were masked in the most recent input that contained secrets.
    masked: RefCell<Spans>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Action {
    #[default]
    Overwrite,
    Warn,
    Ignore,
}

impl Mask {
    /// The mask for output that shows traffic or files.
    pub(crate) fn new(secrets: Secrets) -> Self {
        let action = match secrets {
            Secrets::Show => Action::Ignore,
            Secrets::Auto | Secrets::Redact => Action::Overwrite,
        };
        Mask { action, ..Mask::default() }
    }

    /// The mask for a conversion, which is lossless unless the user asks for masks.
    pub(crate) fn for_conversion(secrets: Secrets) -> Self {
        match secrets {
            Secrets::Auto => Mask { action: Action::Warn, ..Mask::default() },
            Secrets::Show | Secrets::Redact => Mask::new(secrets),
        }
    }

    /// Masks one request or response, which may be damaged or truncated.
    pub(crate) fn message<'a>(&self, bytes: &'a [u8], what: What, starts_with: StartsWith) -> Cow<'a, [u8]> {
        self.apply(bytes, |found| found.message(0..bytes.len(), what, starts_with))
    }

    /// Masks consecutive messages, and the raw SASL tokens among them.
    pub(crate) fn stream<'a>(&self, bytes: &'a [u8], what: What, starts_with: StartsWith) -> Cow<'a, [u8]> {
        if starts_with != StartsWith::Frame {
            return self.message(bytes, what, starts_with);
        }
        let has_requests = what.frame_kind() == FrameKind::Request;
        self.apply(bytes, |found| {
            // If the length prefix is missing, the API key reads as the start of a length beyond the input.
            let is_cut = !bytes.starts_with(&[0, 0]) && scan::frame_content(bytes, what).is_none();
            if has_requests && is_cut && RequestHeaderView::split(bytes).is_ok() {
                found.message(0..bytes.len(), what, StartsWith::Header);
            }
            let (mut at, mut follows_secret) = (0, false);
            let looks_secret = LazyCell::new(|| rules::looks_secret(bytes));
            while let Some(rest) = bytes.get(at..).filter(|rest| !rest.is_empty()) {
                let content = scan::frame_content(rest, what);
                let end = content.map_or(bytes.len(), |content| at + frame::PREFIX + content.len());
                let request = RequestHeaderView::preamble(rest.get(frame::PREFIX..).unwrap_or_default()).ok();
                let request = request.filter(|it| it.api_key.request_header_version(it.api_version).is_some());
                let is_request = has_requests && request.is_some() && content.is_some();
                let has_no_length = content.is_none() && rest.first() != Some(&0);
                if (found.ends_early && !is_request && (follows_secret || *looks_secret))
                    || (follows_secret && has_no_length)
                {
                    // If the last frame's length is too small, this is the rest of its secret.
                    return found.add(at..bytes.len());
                }
                if follows_secret && has_requests && request.is_none() {
                    found.add(at + frame::PREFIX..end);
                } else {
                    let before = found.count();
                    found.message(at..end, what, starts_with);
                    follows_secret =
                        found.count() > before || request.is_some_and(|it| it.api_key == ApiKey::SASL_HANDSHAKE);
                }
                at = end;
            }
        })
    }

    /// Masks a body that begins at offset `start`.
    pub(crate) fn body<'a>(&self, bytes: &'a [u8], start: usize, message: Message, version: i16) -> Cow<'a, [u8]> {
        self.apply(bytes, |found| found.body(start..bytes.len(), message, version))
    }

    /// Returns the masked bytes of the most recent input that contained secrets.
    pub(crate) fn take_masked(&self) -> Spans {
        self.masked.take()
    }

    /// Passes a record to `show` with its value masked. Without a `topic`, only intact records of the metadata log are
    /// recognized.
    pub(crate) fn record<T>(
        &self,
        record: &Record<'_>,
        topic: Option<Topic>,
        show: impl FnOnce(&Record<'_>) -> T,
    ) -> T {
        let value = record.value.map(|value| self.value(record.key, value, topic));
        let mut masked = *record;
        masked.value = value.as_deref();
        show(&masked)
    }

    /// Masks the value of a record with this key.
    pub(crate) fn value<'a>(&self, key: Option<&[u8]>, value: &'a [u8], topic: Option<Topic>) -> Cow<'a, [u8]> {
        self.apply(value, |found| found.value(0..value.len(), key, topic))
    }

    /// Finds the secrets to overwrite in a piece of a stream. A caller that shows any masks calls [`Mask::note_use`].
    pub(crate) fn find<'a>(&self, bytes: &'a [u8], piece: Piece) -> Option<Found<'a>> {
        if !self.overwrites() {
            return None;
        }
        let mut found = Found::new(bytes);
        match piece {
            Piece::Message(what) => found.message(0..bytes.len(), what, StartsWith::Frame),
            Piece::Token => found.add(frame::PREFIX..bytes.len()),
            Piece::Unknown => found.add(0..bytes.len()),
        }
        (!found.is_empty()).then_some(found)
    }

    /// Masks all of a value.
    pub(crate) fn whole(&self, secret: &[u8]) -> Option<Vec<u8>> {
        self.find(secret, Piece::Unknown).map(|found| found.overwritten())
    }

    /// Records that the output has masks, for [`Mask::report`].
    pub(crate) fn note_use(&self) {
        self.has_found.set(true);
    }

    fn overwrites(&self) -> bool {
        self.action == Action::Overwrite
    }

    /// Masks bytes of unknown meaning in full, because they may be the end of a secret. They cause no warning.
    pub(crate) fn unknown<'a>(&self, bytes: &'a [u8]) -> Cow<'a, [u8]> {
        if self.action == Action::Warn { bytes.into() } else { self.apply(bytes, |found| found.add(0..bytes.len())) }
    }

    /// Writes a note or a warning if there were secrets, but only once.
    pub(crate) fn report(&self, notes: &mut dyn Write) -> io::Result<()> {
        if !self.has_found.get() || self.has_reported.replace(true) {
            return Ok(());
        }
        if self.action == Action::Warn {
            return writeln!(notes, "kafka-view: warning: the JSON may contain credentials; --redact masks them");
        }
        writeln!(
            notes,
            "kafka-view: note: possible credentials are masked with * ({STAR:#x}); --show-secrets shows them"
        )
    }

    fn apply<'a>(&self, bytes: &'a [u8], search: impl FnOnce(&mut Found<'a>)) -> Cow<'a, [u8]> {
        if self.action == Action::Ignore || (self.action == Action::Warn && self.has_found.get()) {
            return bytes.into();
        }
        let mut found = Found::new(bytes);
        search(&mut found);
        if found.is_empty() {
            return bytes.into();
        }
        self.has_found.set(true);
        if !self.overwrites() {
            return bytes.into();
        }
        let masked = found.overwritten();
        self.masked.replace(found.secrets);
        masked.into()
    }
}
