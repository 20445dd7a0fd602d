//! Turns a message into rows: frame, header, body, and the bytes after them.

use super::budget::Budget;
use super::fields;
use super::part::Part;
use super::prefix::{Layout, Prefix};
use super::rows::{Ending, Region, Row, Rows};
use crate::error::{Fault, Faults};
use crate::value::{count, first_sentence};
use kafka_view::frame::{self, FrameKind};
use kafka_view::messages::{Message, api_versions::ApiVersionsResponseView, header::RequestHeaderView};
use kafka_view::schema::MessageKind;
use kafka_view::{ApiKey, DecodeErrorKind};
use std::ops::Range;

/// What the input contains.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum What {
    /// Requests. Their headers state the API and version.
    Requests,
    /// Requests or responses of one API and version.
    Known {
        /// Whether they are requests or responses.
        kind: MessageKind,
        /// The API.
        api: ApiKey,
        /// The version.
        version: i16,
    },
}

impl What {
    pub(crate) const fn frame_kind(self) -> FrameKind {
        match self {
            What::Known { kind: MessageKind::Response, .. } => FrameKind::Response,
            _ => FrameKind::Request,
        }
    }
}

/// What the input starts with.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StartsWith {
    /// The length of the frame, then a header.
    Frame,
    /// A header.
    Header,
    /// The body.
    Body,
}

/// What to explain in an input.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Subject {
    /// The message that begins at offset `start`.
    Message { start: usize, what: What, starts_with: StartsWith },
    /// The frame that begins at offset `start`, whose batches have been verified.
    IntactFrame { start: usize, what: What },
    /// The whole input, which is one stored or embedded message.
    Stored(Layout),
}

/// What a walk through a message has found, apart from its rows.
#[derive(Debug)]
pub(crate) struct Explained {
    /// Kafka's name for the message, or `request` or `message` if it is unknown.
    pub name: String,
    /// What it is for.
    pub about: &'static str,
    /// Its version.
    pub version: Option<i16>,
    /// The version of its header.
    pub header_version: Option<i16>,
    /// The offset of its first byte in the input.
    pub start: usize,
    /// The offset of its end.
    pub end: usize,
    /// The first errors in it.
    pub faults: Vec<Fault>,
    /// The number of other errors.
    more_faults: usize,
    /// Findings that are unusual but valid.
    pub notes: Vec<String>,
    /// The header and the body, as far as they could be decoded.
    pub(crate) parts: Vec<Decoded>,
}

impl Explained {
    /// Bytes that are not a message.
    pub(super) fn opaque(span: Range<usize>) -> Self {
        Explained {
            name: "bytes".to_owned(),
            about: "",
            version: None,
            header_version: None,
            start: span.start,
            end: span.end,
            faults: Vec::new(),
            more_faults: 0,
            notes: Vec::new(),
            parts: Vec::new(),
        }
    }

    /// The errors for standard error. `describe` returns the text of one.
    pub(crate) fn errors(&self, describe: impl Fn(&Fault) -> String) -> Faults {
        let mut errors = Faults::default();
        self.faults.iter().for_each(|fault| errors.add(|| describe(fault)));
        errors.add_hidden(self.more_faults);
        errors
    }
}

/// A decoded header or body.
#[derive(Clone, Debug)]
pub(crate) struct Decoded {
    pub(crate) message: Message,
    pub(crate) version: i16,
    /// The offset of its first byte in the input.
    pub(crate) start: usize,
    /// The offset at which decoding ended.
    pub(crate) end: usize,
}

/// Checks the message at the start of the input, without making a tree.
pub(crate) fn check(input: &[u8], what: What, starts_with: StartsWith) -> Explained {
    let rows = Rows::unseen(Budget::of(input.len()));
    let (explained, _) = walk(rows, input, Subject::Message { start: 0, what, starts_with });
    explained
}

/// Adds the rows of a message, up to its first error.
pub(super) fn walk(mut rows: Rows<'_>, input: &[u8], subject: Subject) -> (Explained, Vec<Ending>) {
    let (start, what, starts_with) = match subject {
        Subject::Message { start, what, starts_with } => (start, what, starts_with),
        Subject::IntactFrame { start, what } => {
            rows.assume_intact();
            (start, what, StartsWith::Frame)
        }
        Subject::Stored(layout) => {
            let mut it = Explaining::new(rows, input, 0);
            let is_complete = it.stored(layout).is_ok();
            return it.finish(0, is_complete);
        }
    };
    let mut it = Explaining::new(rows, input, start);
    let is_complete = it.message(what, starts_with).is_ok();
    it.finish(start, is_complete)
}

/// Decoding stopped at an error, which was added to the faults.
struct Failed;

struct Explaining<'a, 's> {
    rows: Rows<'s>,
    input: &'a [u8],
    /// The offset of the next byte.
    at: usize,
    /// The offset at which the message or the input ends.
    end: usize,
    /// Whether the frame is complete.
    in_frame: bool,
    name: String,
    about: &'static str,
    version: Option<i16>,
    header_version: Option<i16>,
    parts: Vec<Decoded>,
}

impl<'a, 's> Explaining<'a, 's> {
    fn new(mut rows: Rows<'s>, input: &'a [u8], start: usize) -> Self {
        // The message's name is not known yet.
        rows.open(Row::new("", "message", start..start, Region::Rest));
        Explaining {
            rows,
            input,
            at: start,
            end: input.len(),
            in_frame: false,
            name: "message".to_owned(),
            about: "",
            version: None,
            header_version: None,
            parts: Vec::new(),
        }
    }

    fn rest(&self) -> &'a [u8] {
        self.input.get(self.at..self.end).unwrap_or(&[])
    }

    fn fail(&mut self, fault: Fault) -> Failed {
        self.rows.fault(if self.in_frame { fault.in_whole_frame() } else { fault });
        Failed
    }

    fn message(&mut self, what: What, starts_with: StartsWith) -> Result<(), Failed> {
        let cut = if starts_with == StartsWith::Frame { self.frame(what.frame_kind())? } else { None };
        let (kind, api, version) = match what {
            What::Known { kind, api, version } => (kind, api, version),
            What::Requests => self.preamble()?,
        };
        self.version = Some(version);
        let message = Message::of(api, kind);
        self.name = api.name().map_or_else(|| format!("{kind:?}").to_lowercase(), |name| format!("{name}{kind:?}"));
        self.about =
            message.and_then(|message| message.names().struct_info(0)).map_or("", |of| first_sentence(of.about));
        if starts_with != StartsWith::Body {
            self.header(kind, api, version)?;
        }
        let Some(message) = message else {
            let path = format!("the body: the messages of {api} are not supported");
            return Err(self.fail(unsupported(self.at).in_field(path)));
        };
        let mut version = version;
        let answered = ApiVersionsResponseView::answered_version(self.rest(), version);
        if (kind, api) == (MessageKind::Response, ApiKey::API_VERSIONS) && answered != version {
            self.rows.notes.push(format!(
                "the broker does not support version {version} of the request, and answers in version 0 (KIP-511)"
            ));
            version = 0;
            self.version = Some(version);
        }
        self.part(message, version)?;
        if let Some(fault) = cut {
            return Err(
                self.fail(fault.expected("as many bytes as the frame's size declares; the message ends earlier"))
            );
        }
        Ok(())
    }

    fn stored(&mut self, layout: Layout) -> Result<(), Failed> {
        let Layout { message, version, prefix } = layout;
        (self.name, self.version, self.at) = (message.name().to_owned(), Some(version), layout.start());
        self.about = message.names().struct_info(0).map_or("", |of| first_sentence(of.about));
        let row = |name, kind| Row::new(name, kind, 0..layout.start(), Region::Header);
        match prefix {
            Prefix::None => {}
            Prefix::Version(stated) => {
                self.rows.add(row("version", "int16").value(stated).about("Version of what follows."))
            }
            Prefix::RecordType(of) => self.rows.add(row("type", "int16").value(of).about("Type of the record.")),
            Prefix::Frame { record_type, .. } => {
                let row = row("frame", "uvarints").value(format!("1, {record_type}, {version}"));
                self.rows.add(row.about("Version of this prefix, type of the record, and version of what follows."));
            }
        }
        self.part(message, version)
    }

    /// Reads the length of the frame. If the frame is incomplete, returns that error, to be reported after the
    /// available bytes were decoded.
    fn frame(&mut self, kind: FrameKind) -> Result<Option<Fault>, Failed> {
        let (at, bytes) = (self.at, self.rest());
        let (end, error) = match frame::split(bytes, kind, usize::MAX) {
            Ok((content, _)) => (at.saturating_add(frame::PREFIX).saturating_add(content.len()), None),
            Err(error) => (self.end, Some(error)),
        };
        if let Some(length) = bytes.first_chunk() {
            let span = at..at.saturating_add(frame::PREFIX);
            self.at = span.end;
            self.rows.open(Row::new("Frame", "", span.clone(), Region::Frame).about("The length of the message."));
            let size = Row::new("size", "int32", span, Region::Frame).value(i32::from_be_bytes(*length));
            self.rows.add(size.about("Number of bytes that follow."));
            self.rows.close(self.at);
        }
        (self.end, self.in_frame) = (end, error.is_none());
        let Some(error) = error else { return Ok(None) };
        let fault = Fault::from(error).shifted(at as u64);
        if error.is_incomplete() && bytes.len() >= frame::PREFIX {
            return Ok(Some(fault));
        }
        let mut expected = format!("an int32, the number of bytes that follow: at least {}", kind.min_len());
        if !error.is_incomplete() {
            expected += "; use --unframed if the input begins with a header, and --body if it is a body";
        }
        Err(self.fail(fault.in_field("the frame's size").expected(expected)))
    }

    /// Reads the API and version of a request without consuming them.
    fn preamble(&mut self) -> Result<(MessageKind, ApiKey, i16), Failed> {
        match RequestHeaderView::preamble(self.rest()) {
            Ok(preamble) => Ok((MessageKind::Request, preamble.api_key, preamble.api_version)),
            Err(_) => Err(self.header_part("RequestHeader", 0).err().unwrap_or(Failed)),
        }
    }

    fn header(&mut self, kind: MessageKind, api: ApiKey, version: i16) -> Result<(), Failed> {
        let (name, header_version) = match kind {
            MessageKind::Response => ("ResponseHeader", api.response_header_version(version)),
            _ => ("RequestHeader", api.request_header_version(version)),
        };
        let at = self.at;
        if let (MessageKind::Request, Ok(preamble)) = (kind, RequestHeaderView::preamble(self.rest())) {
            if (preamble.api_key, preamble.api_version) != (api, version) {
                let (api, version) = (preamble.api_key, preamble.api_version);
                self.rows.notes.push(format!("the header says {api}, version {version}"));
            }
        }
        self.header_version = header_version;
        // All header versions begin with the fields of version 0.
        self.header_part(name, header_version.unwrap_or(0))?;
        if header_version.is_some() {
            return Ok(());
        }
        let problem = match api.name() {
            Some(name) => format!("{name} has no version {version}"),
            None => format!("there is no API {}", api.0),
        };
        // Responses look like requests with an odd API or version.
        let path = format!("the header: {problem} (for a response, use --response API --version N)");
        Err(self.fail(unsupported(at).in_field(path)))
    }

    fn header_part(&mut self, name: &str, version: i16) -> Result<(), Failed> {
        Message::from_name(name).map_or(Err(Failed), |header| self.part(header, version))
    }

    fn part(&mut self, message: Message, version: i16) -> Result<(), Failed> {
        let part = Part { message, version, bytes: self.rest(), at: self.at, in_frame: self.in_frame };
        let added = fields::add(&mut self.rows, &part);
        let (Ok(end) | Err(end)) = added;
        self.parts.push(Decoded { message, version, start: self.at, end });
        self.at = end;
        added.map(|_| ()).map_err(|_| Failed)
    }

    fn finish(mut self, start: usize, is_complete: bool) -> (Explained, Vec<Ending>) {
        let (at, end) = (self.at, self.end);
        if at < end && is_complete {
            let bytes = count(end.saturating_sub(at), "byte", "bytes");
            self.rows.notes.push(format!("{bytes} after the body, from byte {at} on; Kafka ignores them"));
            let row = Row::opaque("trailing", "bytes", at..end);
            self.rows.add(row.about("Bytes after the body. Kafka ignores them."));
        } else if at < end {
            self.rows.add(Row::opaque("unread", "bytes", at..end));
        }
        self.rows.close_to(0, end);
        let Explaining { rows, name, about, version, header_version, parts, .. } = self;
        let Rows { endings, faults, more_faults, notes, .. } = rows;
        (Explained { name, about, version, header_version, start, end, faults, more_faults, notes, parts }, endings)
    }
}

fn unsupported(at: usize) -> Fault {
    Fault::at(at, DecodeErrorKind::UnsupportedVersion)
}
