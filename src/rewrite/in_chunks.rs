//! Changes a frame that need not fit into memory.

#![expect(clippy::arithmetic_side_effects, reason = "positions stay inside the frame, whose length fits into a usize")]

use super::draft::{Draft, buffer_too_small};
use super::editor::Field;
use super::padding::pad;
use super::pass::Pass;
use super::{RewriteError, Rewriter};
use crate::ApiKey;
use crate::error::DecodeError;
use crate::frame::{self, FrameKind, PREFIX};
use crate::messages::Message;
use crate::messages::header::RequestHeaderView;
use crate::schema::{ChunkedSkip, MessageKind, Rest, Schema};
use crate::show::DebugBytes;
use crate::window::Window;
use crate::wire::Buffer;
use core::fmt;

/// Changes a frame that arrives in chunks, and may be larger than memory.
///
/// The length of a frame comes first, so it must be known before the first byte leaves. That is the case as soon as no selected
/// field follows: for a Produce request with one topic, after the name of the topic. Until then, the window holds the frame. The
/// rest passes through as it arrives.
///
/// Produce, Fetch, ShareFetch and ShareAcknowledge responses may end with the addresses of new leaders. If such a frame is larger
/// than the window, the changed addresses have to fit into the announced length. Shorter ones are followed by an unknown tagged
/// field that fills the gap. If they are longer, no addresses are sent, and clients ask for the leaders with a Metadata request.
/// Do not select [`BrokerId`](crate::schema::Entity::BrokerId) for these responses, because broker IDs stand between the records:
/// a host or port has the [ID of its broker](Field::broker_id).
///
/// It does no I/O itself. Request pieces in a loop, send them, and receive bytes when it needs more:
///
/// ```
/// use kafka_view::messages::produce::{PartitionProduceData, ProduceRequest, TopicProduceData};
/// use kafka_view::rewrite::{ChunkedRewrite, Piece, Rewriter};
/// use kafka_view::schema::{Entity, Value};
/// use kafka_view::{Window, frame};
///
/// # let data = |name, records| {
/// #     let partitions = [PartitionProduceData { records: Some(records), ..Default::default() }];
/// #     let topics = [TopicProduceData { name, partition_data: (&partitions).into(), ..Default::default() }];
/// #     let request = ProduceRequest { topic_data: (&topics).into(), ..Default::default() };
/// #     let mut frame = vec![0; frame::request_len(&request, 9, None).unwrap()];
/// #     frame::encode_request(&request, 9, 1, None, &mut frame).unwrap();
/// #     frame
/// # };
/// # let records = vec![7; 100_000];
/// # let (mut received, mut sent) = (&data("orders".into(), records[..].into())[..], Vec::<u8>::new());
/// let mut rewriter = Rewriter::new(&[Entity::TopicName], |field| {
///     if let Value::String(name) = field.value() {
///         field.replace_pieces(&[b"tenant.", name.as_bytes()]);
///     }
/// });
/// let (mut memory, mut out) = ([0; 256], [0; 512]);
/// let mut window = Window::new(&mut memory);
/// # let mut receive = |space: &mut [u8]| {
/// #     let n = space.len().min(received.len());
/// #     space[..n].copy_from_slice(&received[..n]);
/// #     received = &received[n..];
/// #     n
/// # };
///
/// # let n = receive(window.space()); window.filled(n);
/// let mut request = ChunkedRewrite::request(window.unread(), 100 << 20)?; // needs the header
/// loop {
///     match request.next(&mut rewriter, &mut window, &mut out)? {
///         Piece::More => {
///             let n = receive(window.space());
///             window.filled(n);
///         }
///         Piece::Send(bytes) => sent.extend(bytes),
///         Piece::End => break,
///     }
/// }
/// # assert_eq!(sent, data("tenant.orders".into(), records[..].into()));
/// # Ok::<(), kafka_view::rewrite::RewriteError>(())
/// ```
pub struct ChunkedRewrite {
    /// `None` for a message that has nothing to change.
    schema: Option<&'static Schema>,
    version: i16,
    header_len: usize,
    /// The number of bytes of the original frame that have left the window.
    at: usize,
    /// The length of the original frame, with the length in front.
    len: usize,
    phase: Phase,
}

/// What happens to the next bytes.
#[expect(clippy::large_enum_variant, reason = "there is no heap to put a large one on")]
enum Phase {
    /// They are held until the length is known. The next attempt is made when the window has this many bytes.
    Start { wanted: usize },
    /// They pass, up to the field of the message itself that is selected next.
    Before { field: u8, skip: ChunkedSkip, skipped: usize, has_ended: bool },
    /// They are held until the end of the frame. They start with this field.
    End { field: u8 },
    /// They pass, up to the end of the frame.
    Rest,
}

/// The result of [`ChunkedRewrite::next`].
#[derive(PartialEq, Eq)]
pub enum Piece<'w> {
    /// More bytes are needed: receive at least one into the window.
    More,
    /// Send these bytes.
    Send(&'w [u8]),
    /// The frame has ended. The window may already have bytes of the next one.
    End,
}

impl fmt::Debug for Piece<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Piece::More => f.write_str("More"),
            Piece::Send(bytes) => write!(f, "Send({:?})", DebugBytes(bytes)),
            Piece::End => f.write_str("End"),
        }
    }
}

#[cfg(feature = "defmt")]
impl defmt::Format for Piece<'_> {
    fn format(&self, f: defmt::Formatter<'_>) {
        match self {
            Piece::More => defmt::write!(f, "More"),
            Piece::Send(bytes) => defmt::write!(f, "Send({})", DebugBytes(bytes)),
            Piece::End => defmt::write!(f, "End"),
        }
    }
}

impl ChunkedRewrite {
    /// A request whose frame starts with these bytes, its length included. `limit` is the largest content to accept.
    ///
    /// The bytes are only peeked. The window has to receive the frame from its first byte, before or after this call.
    ///
    /// # Errors
    /// The errors of [`frame::length`] and [`RequestHeaderView::split`]. [`Incomplete`](crate::DecodeErrorKind::Incomplete) if the header has
    /// not arrived: try again with more bytes.
    pub fn request(start: &[u8], limit: usize) -> Result<Self, DecodeError> {
        let len = frame::length(start, FrameKind::Request, limit)? + PREFIX;
        let start = start.get(..len).unwrap_or(start);
        let content = start.get(PREFIX..).unwrap_or_default();
        let (header, body) = RequestHeaderView::split(content).map_err(|error| in_frame(error, start, len, PREFIX))?;
        let message = Message::of(header.request_api_key, MessageKind::Request);
        Ok(Self::new(message, header.request_api_version, content.len() - body.len(), len))
    }

    /// A response whose frame starts with these bytes, its length included. The other arguments are those of
    /// [`Rewriter::response`], and of [`request`](Self::request).
    ///
    /// # Errors
    /// The errors of [`frame::response_preamble`].
    pub fn response(api_key: ApiKey, version: i16, start: &[u8], limit: usize) -> Result<Self, DecodeError> {
        let preamble = frame::response_preamble(start, api_key, version, limit)?;
        let len = preamble.size + preamble.body_len;
        Ok(Self::new(Message::of(api_key, MessageKind::Response), version, preamble.size - PREFIX, len))
    }

    fn new(message: Option<Message>, version: i16, header_len: usize, len: usize) -> Self {
        let schema = message.map(Message::schema).filter(|schema| schema.has_version(version));
        let phase = if schema.is_some() { Phase::Start { wanted: PREFIX + header_len } } else { Phase::Rest };
        ChunkedRewrite { schema, version, header_len, at: 0, len, phase }
    }

    /// The number of bytes of the frame that have not left the window.
    #[must_use]
    pub const fn left(&self) -> usize {
        self.len - self.at
    }

    /// The number of bytes that come next and pass unchanged.
    ///
    /// While the window is empty, they can go from one connection to the other without it, for example by `splice` on Linux. Report
    /// them with [`passed`](Self::passed).
    #[must_use]
    pub const fn passing(&self) -> usize {
        match self.phase {
            Phase::Before { skipped, .. } => skipped,
            Phase::Rest => self.left(),
            Phase::Start { .. } | Phase::End { .. } => 0,
        }
    }

    /// Reports that `n` of the [passing](Self::passing) bytes went without the window.
    pub fn passed(&mut self, n: usize) {
        let n = n.min(self.passing());
        if let Phase::Before { skipped, .. } = &mut self.phase {
            *skipped -= n;
        }
        self.at += n;
    }

    /// Takes the next bytes from the window, or asks for more. Changed bytes come from `out`, which should have room for the window's
    /// capacity and what the changes add.
    ///
    /// The rewriter sees the selected fields again if it needs more bytes than there were. All attempts together take at most three
    /// times as long as the last one. Elements cannot be added in chunks, so only rewriters made from a closure are accepted, not those
    /// with an [`Editor`](super::Editor).
    ///
    /// # Errors
    /// The errors of [`Rewriter::request`], with positions in the original frame. [`WindowTooSmall`](RewriteError::WindowTooSmall) if
    /// the window is full and the length is still unknown. Nothing has left in this case, unless the end of a response is larger than
    /// the window.
    pub fn next<'w, F: FnMut(&mut Field<'_, '_>)>(
        &mut self,
        rewriter: &mut Rewriter<F>,
        window: &'w mut Window<'_>,
        out: &'w mut [u8],
    ) -> Result<Piece<'w>, RewriteError> {
        let Some(schema) = self.schema else { return Ok(self.pass(window)) };
        if let Phase::Start { wanted } = self.phase {
            return self.start(schema, wanted, rewriter, window, out);
        }
        if let Phase::Before { field, skip, skipped, has_ended } = &mut self.phase {
            if *skipped == 0 && !*has_ended {
                let (input, _) = window.input(self.at, self.len);
                let progress = skip.skip(input.bytes(), input.left()).map_err(|error| error.shifted(self.at))?;
                if progress.skipped == 0 && !progress.has_ended {
                    return self.wait(window);
                }
                (*skipped, *has_ended) = (progress.skipped, progress.has_ended);
            }
            if *skipped > 0 {
                return Ok(self.pass(window));
            }
            self.phase = Phase::End { field: *field };
        }
        match self.phase {
            Phase::End { field } => self.end(schema, field, rewriter, window, out),
            _ => Ok(self.pass(window)),
        }
    }

    /// Takes passing bytes from the window.
    fn pass<'w>(&mut self, window: &'w mut Window<'_>) -> Piece<'w> {
        let n = window.unread().len().min(self.passing());
        if self.at == self.len {
            return Piece::End;
        }
        if n == 0 {
            return Piece::More;
        }
        self.passed(n);
        Piece::Send(window.take(n))
    }

    /// Asks for more bytes, if the window has room for them.
    fn wait<'w>(&self, window: &Window<'_>) -> Result<Piece<'w>, RewriteError> {
        if window.unread().len() < window.capacity() {
            return Ok(Piece::More);
        }
        Err(RewriteError::WindowTooSmall { needed: self.left() })
    }

    /// Changes the start of the frame, if the length is known with it.
    fn start<'w, F: FnMut(&mut Field<'_, '_>)>(
        &mut self,
        schema: &'static Schema,
        wanted: usize,
        rewriter: &mut Rewriter<F>,
        window: &'w mut Window<'_>,
        out: &'w mut [u8],
    ) -> Result<Piece<'w>, RewriteError> {
        let (input, _) = window.input(self.at, self.len);
        let (bytes, left, capacity) = (input.bytes(), input.left(), input.capacity());
        if bytes.len() < wanted.min(left).min(capacity) {
            return Ok(Piece::More);
        }
        let content = bytes.get(PREFIX..).unwrap_or_default();
        let body = content.get(self.header_len..).unwrap_or_default();
        let mut draft = Draft::new(content, Buffer::Fixed(out), PREFIX);
        let pass = Pass::new(&mut rewriter.editor, &mut draft, schema, self.version, self.header_len);
        let rest = match bytes.len() == left {
            true => pass.run(body, rewriter.entities).map(|()| Rest::Others),
            false => pass.run_start(body, rewriter.entities),
        };
        let body_start = PREFIX + self.header_len;
        let mut next = Phase::Rest;
        let end = match rest.map_err(|error| in_frame(error, bytes, left, body_start))? {
            // If the header was only peeked, the window may be too small for it.
            Rest::Others if bytes.len() >= PREFIX => content.len(),
            Rest::Addresses { at, from, field }
                if body_start.saturating_add(at) <= bytes.len() && left > capacity && self.ends_with_hints(schema) =>
            {
                let skip = ChunkedSkip::new(schema, self.version, from, field);
                next = Phase::Before { field, skip, skipped: 0, has_ended: false };
                self.header_len + at
            }
            _ => {
                self.phase = Phase::Start { wanted: bytes.len() * 2 };
                return self.wait(window);
            }
        };
        let taken = PREFIX + end;
        let len = draft.finish_start(end, left - taken)?;
        self.at = taken;
        self.phase = next;
        Ok(match len {
            None => Piece::Send(window.take(taken)),
            Some(len) => {
                window.consume(taken);
                Piece::Send(out.get(..len).unwrap_or_default())
            }
        })
    }

    /// Whether the addresses at the end of the message only save clients a request, and there is a tag section for padding.
    fn ends_with_hints(&self, schema: &Schema) -> bool {
        const APIS: [ApiKey; 4] = [ApiKey::PRODUCE, ApiKey::FETCH, ApiKey::SHARE_FETCH, ApiKey::SHARE_ACKNOWLEDGE];
        schema.is_flexible(self.version) && schema.api_key.is_some_and(|api_key| APIS.contains(&api_key))
    }

    /// Changes the end of the frame without changing its length.
    fn end<'w, F: FnMut(&mut Field<'_, '_>)>(
        &mut self,
        schema: &'static Schema,
        field: u8,
        rewriter: &mut Rewriter<F>,
        window: &'w mut Window<'_>,
        out: &'w mut [u8],
    ) -> Result<Piece<'w>, RewriteError> {
        let Some(bytes) = window.unread().get(..self.left()) else { return self.wait(window) };
        let Some(buf) = out.get_mut(..bytes.len()) else { return Err(buffer_too_small(bytes.len(), out.len()).into()) };
        let at = self.at;
        let mut change = |editor: &mut dyn super::Editor| -> Result<bool, RewriteError> {
            let mut draft = Draft::new(bytes, Buffer::Fixed(buf), 0);
            let pass = Pass::new(editor, &mut draft, schema, self.version, 0);
            pass.run_end(field, bytes, rewriter.entities).map_err(|error| error.closed().shifted(at))?;
            let Some(len) = draft.finish()? else { return Ok(false) };
            if len < buf.len() {
                pad(schema, self.version, field, buf, len).map_err(|error| error.shifted(at))?;
            }
            Ok(true)
        };
        let is_changed = match change(&mut rewriter.editor) {
            // The addresses are too long.
            Err(error) if error.needed().is_some() => change(&mut |field: &mut Field<'_, '_>| field.remove_element())?,
            result => result?,
        };
        let taken = bytes.len();
        (self.at, self.phase) = (self.len, Phase::Rest);
        let bytes = window.take(taken);
        Ok(Piece::Send(if is_changed { out.get(..taken).unwrap_or_default() } else { bytes }))
    }
}

/// The error at a position in the bytes of a frame that arrived so far. If these are all, more bytes cannot help.
fn in_frame(error: DecodeError, arrived: &[u8], len: usize, start: usize) -> DecodeError {
    let error = if arrived.len() == len { error.closed() } else { error };
    error.shifted(start)
}

show!(ChunkedRewrite, |rewrite| { left: rewrite.left(), version: rewrite.version });
