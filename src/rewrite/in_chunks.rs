//! Changes a frame that need not fit into memory.

#![expect(clippy::arithmetic_side_effects, reason = "positions stay inside the frame, whose length fits into a usize")]

use super::draft::{Draft, buffer_too_small};
use super::editor::{Editor, Field};
use super::frame_head::FrameHead;
use super::padding::pad;
use super::pass::Pass;
use super::{RewriteError, Rewriter};
use crate::ApiKey;
use crate::error::DecodeError;
use crate::frame::PREFIX;
use crate::schema::{ChunkedSelect, Entities, Entity, Found, Schema};
use crate::window::Window;
use crate::wire::Buffer;

/// Changes a frame that arrives in chunks, and may be larger than memory.
///
/// The length of a frame comes first, so it must be known before the first byte leaves. That is the case as soon as no selected
/// field follows: for a Produce request with one topic, after the name of the topic. Until then, the window holds the frame. The
/// rest passes through as it arrives. If selected fields come later than the window reaches, use [`PaddedRewrite`](super::PaddedRewrite).
///
/// Produce, Fetch, ShareFetch and ShareAcknowledge responses may end with the addresses of new leaders. If such a frame is larger
/// than the window, or the changes would make it larger than `out`, it keeps its length. Shorter addresses are followed by an unknown
/// tagged field that fills the gap. If they are longer, no addresses are sent, and clients ask for the leaders with a Metadata request.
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
/// let mut rewriter = Rewriter::new(Entity::RENAMING, |field| {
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
///         Piece::More => match receive(window.space()) {
///             0 => return Err("the connection was closed".into()),
///             n => window.filled(n),
///         },
///         Piece::Send(bytes) => sent.extend(bytes),
///         Piece::End => break,
///     }
/// }
/// # assert_eq!(sent, data("tenant.orders".into(), records[..].into()));
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
pub struct ChunkedRewrite {
    pub(super) head: FrameHead,
    /// The number of bytes of the original frame that have not left the window.
    left: usize,
    phase: Phase,
}

/// What happens to the next bytes.
#[expect(clippy::large_enum_variant, reason = "there is no heap to put a large one on")]
enum Phase {
    /// They are held until the length is known. The next attempt is made when the window has this many bytes.
    Start { wanted: usize },
    /// They pass, up to the addresses of new leaders. Those are held until the end of the frame.
    BeforeAddresses(ChunkedSelect),
    /// They pass, up to the end of the frame.
    Rest,
}

/// The result of editing the start of a frame.
enum Start {
    /// The length is still unknown. The next attempt needs this many bytes.
    Incomplete {
        wanted: usize,
    },
    /// The frame keeps its length, because only the addresses of new leaders can change.
    OnlyHintsFollow,
    Unchanged,
    /// The first `len` bytes of the output replace `taken` bytes.
    Changed {
        taken: usize,
        len: usize,
    },
}

/// The result of [`ChunkedRewrite::next`] and [`PaddedRewrite::next`](super::PaddedRewrite::next).
#[derive(PartialEq, Eq)]
pub enum Piece<'w> {
    /// More bytes are needed: receive at least one into the window.
    More,
    /// Send these bytes.
    Send(&'w [u8]),
    /// The frame has ended. The window may already have bytes of the next one.
    End,
}

show_step!(Piece: More, End);

impl ChunkedRewrite {
    /// A request whose frame starts with these bytes, its length included. `limit` is the largest content to accept.
    ///
    /// The bytes are only peeked. The window has to receive the frame from its first byte, before or after this call.
    ///
    /// # Errors
    /// The errors of [`frame::length`](crate::frame::length) and
    /// [`RequestHeaderView::split`](crate::messages::header::RequestHeaderView::split).
    /// [`Incomplete`](crate::DecodeErrorKind::Incomplete) if the header has
    /// not arrived: try again with more bytes.
    pub fn request(start: &[u8], limit: usize) -> Result<Self, DecodeError> {
        FrameHead::request(start, limit).map(Self::new)
    }

    /// A response whose frame starts with these bytes, its length included. The other arguments are those of
    /// [`Rewriter::response`], and of [`request`](Self::request).
    ///
    /// # Errors
    /// The errors of [`frame::response_preamble`](crate::frame::response_preamble).
    pub fn response(api_key: ApiKey, version: i16, start: &[u8], limit: usize) -> Result<Self, DecodeError> {
        FrameHead::response(api_key, version, start, limit).map(Self::new)
    }

    /// Same as [`response`](Self::response) without a limit, but links no other message's table. Without a schema, the response passes
    /// unchanged.
    pub(crate) fn response_with_schema(
        schema: Option<&'static Schema>,
        api_key: ApiKey,
        version: i16,
        start: &[u8],
    ) -> Result<Self, DecodeError> {
        FrameHead::response_with_schema(schema, api_key, version, start, usize::MAX).map(Self::new)
    }

    fn new(head: FrameHead) -> Self {
        let phase = if head.schema.is_some() { Phase::Start { wanted: head.body_start } } else { Phase::Rest };
        ChunkedRewrite { head, left: head.len, phase }
    }

    pub(crate) const fn body_len(&self) -> usize {
        self.head.len - self.head.body_start
    }

    /// The number of bytes of the frame that have not left the window.
    #[must_use]
    pub const fn left(&self) -> usize {
        self.left
    }

    /// The number of bytes that come next and pass unchanged.
    ///
    /// While the window is empty, they can go from one connection to the other without it, for example by `splice` on Linux. Report
    /// them with [`passed`](Self::passed).
    #[must_use]
    pub const fn passing(&self) -> usize {
        match &self.phase {
            Phase::Start { .. } => 0,
            Phase::BeforeAddresses(select) => self.left - select.unread(),
            Phase::Rest => self.left,
        }
    }

    /// Reports that `n` of the [passing](Self::passing) bytes went without the window.
    pub fn passed(&mut self, n: usize) {
        self.left -= n.min(self.passing());
    }

    /// Takes the next bytes from the window, or asks for more. Changed bytes come from `out`, which has to hold the changed frame
    /// up to its last change. Make it at least as large as the window.
    ///
    /// The rewriter sees the selected fields again if it needs more bytes than there were. All attempts together take at most three
    /// times as long as the last one. Elements cannot be added in chunks, so only rewriters made from a closure are accepted, not those
    /// with an [`Editor`].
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
        let Some(schema) = self.head.schema else { return Ok(self.pass(window)) };
        if let Phase::Start { wanted } = self.phase
            && self.has_received(wanted, window)
        {
            match self.edit_start(schema, rewriter, window, out)? {
                Start::Incomplete { wanted } => self.phase = Phase::Start { wanted },
                Start::OnlyHintsFollow => self.pass_up_to_addresses(rewriter.entities)?,
                Start::Unchanged => self.phase = Phase::Rest,
                Start::Changed { taken, len } => {
                    self.phase = Phase::Rest;
                    self.left -= taken;
                    window.consume(taken);
                    return Ok(Piece::Send(out.get(..len).unwrap_or_default()));
                }
            }
        }
        match self.phase {
            Phase::Start { .. } => self.wait(window),
            Phase::BeforeAddresses(_) => self.pass_or_change_addresses(schema, rewriter, window, out),
            Phase::Rest => Ok(self.pass(window)),
        }
    }

    /// Whether the window has `wanted` bytes, or as much of the frame as it can hold.
    fn has_received(&self, wanted: usize, window: &Window<'_>) -> bool {
        window.unread().len() >= wanted.min(self.left).min(window.capacity())
    }

    /// Takes passing bytes from the window.
    fn pass<'w>(&mut self, window: &'w mut Window<'_>) -> Piece<'w> {
        let n = window.unread().len().min(self.passing());
        if self.left == 0 {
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

    /// Edits the received start of the frame, and finds out whether the frame's length is known by now.
    #[inline(never)] // Otherwise, its large stack frame adds to that of `change_addresses`.
    fn edit_start(
        &self,
        schema: &'static Schema,
        rewriter: &mut Rewriter<impl Editor>,
        window: &Window<'_>,
        out: &mut [u8],
    ) -> Result<Start, RewriteError> {
        let bytes = window.unread().get(..self.left).unwrap_or(window.unread());
        // If the header was only peeked, the window may be too small for it.
        let Some(content) = bytes.get(PREFIX..) else { return Ok(Start::Incomplete { wanted: PREFIX }) };
        let mut select = self.head.select(rewriter.entities);
        let select = select.as_mut().map_err(|error| *error)?; // moving it out of the result would double its stack
        let awaited = rewriter.entities.with_refused();
        let has_only_hints = ends_with_hints(schema, self.head.version)
            && select.selector().is_possible()
            && select.remaining_of(awaited.without(Entity::ADDRESSES)).is_zero();
        if has_only_hints && self.left > window.capacity() {
            return Ok(Start::OnlyHintsFollow);
        }

        // A smaller `out` gets an error with the size that it needs for all received bytes.
        let is_out_large = out.len() >= window.capacity();
        let mut draft = Draft::new(content, Buffer::Fixed(out), PREFIX);
        let mut pass = Pass::new(&mut rewriter.editor, &mut draft, schema, self.head.version, rewriter.entities);
        let result =
            select.resume(content, self.left - PREFIX, &mut |selector, source| pass.show_all(selector, source));
        result.map_err(|error| self.head.in_frame(error))?;
        let is_finished = !select.selector().is_possible() || select.remaining_of(awaited).is_zero();
        if !(is_finished && pass.end_arrays()) {
            return Ok(Start::Incomplete { wanted: bytes.len() * 2 });
        }

        let taken = if is_out_large { PREFIX + draft.fitting_end() } else { bytes.len() };
        match draft.finish_start(taken - PREFIX, self.left - taken) {
            Ok(Some(len)) => Ok(Start::Changed { taken, len }),
            Ok(None) => Ok(Start::Unchanged),
            Err(error) if error.needed().is_some() && is_out_large && has_only_hints => Ok(Start::OnlyHintsFollow),
            Err(error) => Err(error.into()),
        }
    }

    #[inline(never)] // Otherwise, its large stack frame adds to that of `edit_start`.
    fn pass_up_to_addresses(&mut self, entities: Entities) -> Result<(), DecodeError> {
        self.phase = Phase::BeforeAddresses(self.head.select(entities)?);
        Ok(())
    }

    /// Takes the received bytes before the addresses of new leaders as one piece. If there are none, it changes the addresses.
    fn pass_or_change_addresses<'w>(
        &mut self,
        schema: &'static Schema,
        rewriter: &mut Rewriter<impl Editor>,
        window: &'w mut Window<'_>,
        out: &'w mut [u8],
    ) -> Result<Piece<'w>, RewriteError> {
        let has_received_rest = self.has_received(self.left, window);
        let bytes = window.unread().get(..self.left).unwrap_or(window.unread());
        let Phase::BeforeAddresses(select) = &mut self.phase else { return Ok(self.pass(window)) };
        if self.left - select.unread() <= bytes.len() {
            skip_to_selected_field(select, bytes, self.left).map_err(|error| self.head.in_frame(error))?;
        }
        if select.unread() < self.left {
            return Ok(self.pass(window));
        }
        if !has_received_rest {
            return Ok(Piece::More);
        }
        let available = out.len();
        let out = out.get_mut(..bytes.len()).ok_or(buffer_too_small(bytes.len(), available))?;
        let is_changed = change_addresses(&self.head, schema, select, rewriter, bytes, out)?;
        let bytes = window.take(out.len());
        self.left -= bytes.len();
        self.phase = Phase::Rest;
        Ok(Piece::Send(if is_changed { out } else { bytes }))
    }
}

/// Whether the addresses at the end of the message only save clients a request, and there is a tag section for padding.
fn ends_with_hints(schema: &Schema, version: i16) -> bool {
    const APIS: [ApiKey; 4] = [ApiKey::PRODUCE, ApiKey::FETCH, ApiKey::SHARE_FETCH, ApiKey::SHARE_ACKNOWLEDGE];
    schema.is_flexible(version) && schema.api_key.is_some_and(|api_key| APIS.contains(&api_key))
}

fn skip_to_selected_field(select: &mut ChunkedSelect, received: &[u8], left: usize) -> Result<(), DecodeError> {
    let mut found = Found::NOTHING;
    select.resume(received, left, &mut |selector, source| {
        while selector.seek(source) && !selector.is_at_selected_field() {
            selector.read(source, &mut found);
        }
    })
}

/// Changes the `bytes` that start with the addresses so that they fill `out`, which has the same length. Returns whether anything has
/// changed.
fn change_addresses(
    head: &FrameHead,
    schema: &'static Schema,
    select: &ChunkedSelect,
    rewriter: &mut Rewriter<impl Editor>,
    bytes: &[u8],
    out: &mut [u8],
) -> Result<bool, RewriteError> {
    let left = select.unread();
    let too_small = RewriteError::WindowTooSmall { needed: left };
    let mut change = |editor: &mut dyn Editor| -> Result<bool, RewriteError> {
        let mut select = select.clone();
        let mut draft = Draft::new(bytes, Buffer::Fixed(out), 0);
        let mut pass = Pass::new(editor, &mut draft, schema, head.version, rewriter.entities);
        let result = select.resume(bytes, left, &mut |selector, source| pass.show_all(selector, source));
        result.map_err(|error| head.in_frame(error))?;
        if !(select.remaining_of(rewriter.entities).is_zero() && pass.end_arrays()) {
            return Err(too_small);
        }
        let tag_section = pass.tag_section();
        let Some(len) = draft.finish()? else { return Ok(false) };
        // The padding goes to the end of the message's tag section, so that end must have arrived.
        let after_message = bytes.len().checked_sub(left - select.unread()).filter(|_| select.is_complete());
        let (tag_section, after_message) = tag_section.zip(after_message).ok_or(too_small)?;
        pad(out, tag_section..len - after_message, len).map_err(|error| error.shifted(head.len - left))?;
        Ok(true)
    };
    match change(&mut rewriter.editor) {
        // The addresses are too long.
        Err(error) if error.needed().is_some() => change(&mut |field: &mut Field<'_, '_>| field.remove_element()),
        result => result,
    }
}

show!(ChunkedRewrite, |rewrite| { left, version: rewrite.head.version });
