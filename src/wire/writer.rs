//! Writes the fields of a message into a buffer.
//!
//! The writer counts what does not fit, so the same code also gives the length of a message. It keeps the first error.

#[cfg(feature = "alloc")]
use super::Pass;
use super::{Fixed, Records, SMALL, Search, Str, TaggedFields, pieces::Note, tagged::knows};
use crate::error::{EncodeError, EncodeErrorKind as Kind, FieldId, clamp};
use crate::varint::{zigzag, zigzag_long};
use crate::window::fill;
use zerocopy::{FromBytes, Immutable, IntoBytes};

/// Writes a message, or counts its bytes.
pub struct Writer<'b> {
    /// The rest of the buffer. Empty after the first write that did not fit.
    free: &'b mut [u8],
    /// The position at which the buffer is full: its size, plus records that stay where they are, minus their notes.
    size: usize,
    /// The number of bytes that did not fit.
    over: usize,
    state: State,
    at: FieldId,
    /// The version of the message.
    pub version: i16,
    /// Whether that version has compact lengths and tagged fields.
    pub flexible: bool,
}

/// What a writer does with records, until there is an error.
///
/// A separate `bool` would take more flash in programs that always write whole records.
#[derive(Clone, Copy)]
enum State {
    /// Writes whole records.
    WholeRecords,
    /// Leaves records where they are, and only notes their positions, for [`Pieces`](super::Pieces).
    RecordsApart,
    /// The first error.
    Failed(EncodeError),
}

/// A type that can be written to the wire.
pub trait Write: Sized {
    /// Whether it is a records field or contains one.
    const HAS_RECORDS: bool = false;

    /// Whether it is a struct without arrays or structs in it. Most of a large message consists of those, so on hosts they
    /// get a second copy of their code, which only counts.
    const IS_FLAT: bool = false;

    /// Writes a value.
    fn write(&self, w: &mut Writer<'_>);

    /// Writes a message, and then checks it as a whole. Every function that can encode a request calls this.
    #[inline(always)]
    fn write_body(&self, w: &mut Writer<'_>) {
        self.write(w);
    }

    /// Iterates the records inside that [`write`](Self::write) leaves where they are, in the order of their positions.
    #[inline]
    fn records(&self, _version: i16, _flexible: bool) -> impl Iterator<Item = &[u8]> + Clone {
        core::iter::empty()
    }

    /// Whether this element of an array is, or contains, what `search` looks for.
    fn is_found_by(&self, _search: Search<'_>) -> bool {
        false
    }

    /// Writes the elements of an array.
    #[inline(always)]
    fn write_all(values: &[Self], w: &mut Writer<'_>) {
        if SMALL || !Self::IS_FLAT || Self::HAS_RECORDS {
            for value in values {
                value.write(w);
            }
            return;
        }
        // A check before each element would slow down writing.
        for chunk in values.chunks(32) {
            if w.is_full() {
                for value in chunk {
                    w.count_only(
                        #[inline(always)]
                        |w| value.write(w),
                    );
                }
            } else {
                for value in chunk {
                    value.write(w);
                }
            }
        }
    }

    /// Writes null as a length. A struct has no length, but a marker before it: see [`Writer::nullable_struct`].
    #[inline]
    fn write_null(w: &mut Writer<'_>) {
        w.long_length(None);
    }
}

impl<'b> Writer<'b> {
    /// Starts at the front of `buf`.
    #[inline]
    pub fn new(buf: &'b mut [u8], version: i16, flexible: bool) -> Self {
        Writer {
            size: buf.len(),
            free: buf,
            over: 0,
            state: State::WholeRecords,
            at: FieldId { struct_id: 0, field: 0 },
            version,
            flexible,
        }
    }

    /// Leaves records where they are.
    pub fn leave_records(&mut self) {
        if !self.failed() {
            self.state = State::RecordsApart;
        }
    }

    /// Selects what to write from here on.
    #[cfg(feature = "alloc")]
    #[inline]
    pub(crate) fn start_pass(&mut self, pass: Pass) {
        match pass {
            Pass::Whole => {}
            Pass::WithoutRecords => self.leave_records(),
        }
    }

    /// Whether the buffer is used up, so that all further bytes are only counted.
    #[inline]
    pub(super) fn is_full(&self) -> bool {
        self.free.is_empty()
    }

    /// Runs `write`, which must write no records, on a writer that [is full](Self::is_full).
    ///
    /// This copy of `write` is compiled for an empty buffer and a count of 0, so little more than a sum of lengths remains.
    #[inline(always)]
    pub(super) fn count_only(&mut self, write: impl FnOnce(&mut Self)) {
        let mut counter = Writer { free: &mut [], size: self.position(), over: 0, ..*self };
        write(&mut counter);
        self.over = self.over.saturating_add(counter.over);
        self.state = counter.state;
        self.at = counter.at;
    }

    /// Sets the field that errors name.
    pub fn at(&mut self, struct_id: u8, field: u8) {
        self.at = FieldId { struct_id, field };
    }

    /// The field that errors name.
    pub(super) fn field(&self) -> FieldId {
        self.at
    }

    /// Moves the writer out, and leaves one without a buffer.
    #[inline]
    pub(super) fn take(&mut self) -> Self {
        core::mem::replace(self, Writer { free: &mut [], ..*self })
    }

    inline_on_hosts! {
        /// Keeps an error, unless there is an earlier one.
        pub fn fail(&mut self, kind: Kind) {
            if !self.failed() {
                self.state = State::Failed(EncodeError { kind, field: self.at, offset: clamp(self.position()) });
            }
        }
    }

    /// Keeps the error that the message does not have the version.
    #[inline]
    pub(crate) fn reject_version(&mut self) {
        self.state = State::Failed(EncodeError::unsupported_version());
    }

    /// Runs `write`, which is rare, on a copy of the writer.
    ///
    /// The compiler keeps a writer in registers as long as no function gets its address. Small targets have too few registers.
    #[inline]
    pub(super) fn out_of_line<T>(&mut self, write: impl FnOnce(&mut Self) -> T) -> T {
        if SMALL {
            return write(self);
        }
        let mut moved = self.take();
        let value = write(&mut moved);
        *self = Writer { size: self.size, version: self.version, flexible: self.flexible, ..moved };
        value
    }

    /// Same as [`out_of_line`](Self::out_of_line), for code that may leave records where they are, which changes `size`.
    #[inline]
    pub(super) fn out_of_line_with_records(&mut self, write: impl FnOnce(&mut Self)) {
        self.size = self.out_of_line(|w| {
            write(w);
            w.size
        });
    }

    /// The number of bytes so far, written or counted.
    fn position(&self) -> usize {
        self.size.wrapping_sub(self.free.len()).saturating_add(self.over)
    }

    /// Returns the length of the message. A buffer that was too small is an error.
    #[inline]
    pub fn finish(&self) -> Result<usize, EncodeError> {
        self.finish_in(self.size)
    }

    /// Same as [`finish`](Self::finish), also after [`leave_records`](Self::leave_records). `buf_len` is the buffer's size.
    #[inline]
    pub(crate) fn finish_in(&self, buf_len: usize) -> Result<usize, EncodeError> {
        match self.state {
            State::Failed(error) => Err(error),
            _ if self.over > 0 => Err(EncodeError {
                kind: Kind::BufferTooSmall { needed: buf_len.saturating_add(self.over) },
                field: FieldId::default(),
                offset: clamp(buf_len),
            }),
            _ => Ok(self.position()),
        }
    }

    /// Returns the length of the message, even if it did not fit.
    pub fn count(&self) -> Result<usize, EncodeError> {
        if let State::Failed(error) = self.state { Err(error) } else { Ok(self.position()) }
    }

    inline_on_hosts! {
        /// Returns the next `n` bytes of the buffer. If it has fewer, they are counted, and so is everything after them.
        pub(crate) fn room(&mut self, n: usize) -> Option<&'b mut [u8]> {
            let free = core::mem::take(&mut self.free);
            let left = free.len();
            let Some((room, free)) = free.split_at_mut_checked(n) else {
                self.over = self.over.saturating_add(n.wrapping_sub(left));
                return None;
            };
            self.free = free;
            Some(room)
        }
    }

    inline_on_hosts! {
        /// Writes bytes as they are.
        pub fn raw(&mut self, bytes: &[u8]) {
            if bytes.is_empty() {
                return; // as many strings are, and copying nothing would still take a call
            }
            if let Some(room) = self.room(bytes.len()) {
                // On 32 bits, the compiler cannot prove that `copy_from_slice` does not panic.
                fill(room, bytes);
            }
        }
    }

    /// Writes whole records, or notes their position.
    #[inline]
    pub(super) fn records(&mut self, bytes: &[u8]) {
        match self.state {
            State::RecordsApart => self.out_of_line_with_records(|w| w.note_records(bytes.len())),
            State::WholeRecords | State::Failed(_) => self.raw(bytes),
        }
    }

    /// Writes with whole records. Values that exist only while they are written need it.
    pub(super) fn with_records(&mut self, write: impl FnOnce(&mut Self)) {
        let is_apart = matches!(self.state, State::RecordsApart);
        if is_apart {
            self.state = State::WholeRecords;
        }
        write(self);
        if is_apart && !self.failed() {
            self.state = State::RecordsApart;
        }
    }

    /// Moves over `len` bytes of records, and leaves a [`Note`] of their place at the end of the buffer.
    #[cold]
    #[expect(clippy::cast_possible_truncation, reason = "only the differences between notes matter")]
    fn note_records(&mut self, len: usize) {
        self.size = self.size.saturating_add(len).saturating_sub(size_of::<Note>());
        let free = core::mem::take(&mut self.free);
        let left = free.len();
        match free.split_last_chunk_mut() {
            Some((free, note)) => {
                *note = (left as Note).to_ne_bytes();
                self.free = free;
            }
            None => self.over = self.over.saturating_add(size_of::<Note>().wrapping_sub(left)),
        }
    }

    inline_on_hosts! {
        /// Writes a value of fixed size.
        pub fn fixed(&mut self, wire: impl IntoBytes + Immutable) {
            if let Some(room) = self.room(size_of_val(&wire)) {
                let _ = wire.write_to(room); // it has the same size
            }
        }
    }

    /// Writes one byte. Unlike [`fixed`](Self::fixed), this takes no calls on a microcontroller.
    #[inline]
    pub(crate) fn byte(&mut self, byte: u8) {
        match core::mem::take(&mut self.free) {
            [first, free @ ..] => (*first, self.free) = (byte, free),
            [] => self.over = self.over.saturating_add(1),
        }
    }

    /// Writes the elements of an array of fixed-size values.
    #[inline]
    pub fn fixed_all<T: Fixed>(&mut self, values: &[T]) {
        if let Some(room) = self.room(size_of::<T::Wire>().saturating_mul(values.len())) {
            let slots = <[T::Wire]>::mut_from_bytes(room).unwrap_or_default();
            slots.iter_mut().zip(values).for_each(|(slot, value)| *slot = value.to_wire());
        }
    }

    inline_on_hosts! {
        /// Writes an unsigned varint in its shortest form.
        pub fn uvarint(&mut self, mut value: u32) {
            while value >= 0x80 {
                self.byte(value.to_le_bytes()[0] | 0x80);
                value >>= 7;
            }
            self.byte(value.to_le_bytes()[0]);
        }
    }

    /// Writes a signed 32-bit varint in its shortest form.
    #[inline]
    pub fn varint(&mut self, value: i32) {
        self.uvarint(zigzag(value));
    }

    /// Writes a signed 64-bit varint in its shortest form.
    #[inline]
    pub fn varlong(&mut self, value: i64) {
        let mut bits = zigzag_long(value);
        while bits >= 0x80 {
            self.byte(bits.to_le_bytes()[0] | 0x80);
            bits >>= 7;
        }
        self.byte(bits.to_le_bytes()[0]);
    }

    /// Lets `write` fill the next `n` bytes, if the buffer has room for them.
    pub fn place<T>(&mut self, n: usize, write: impl FnOnce(&mut [u8]) -> T) -> Option<T> {
        self.room(n).map(write)
    }

    inline_on_hosts! {
        /// Writes the length of a string; `None` is null.
        pub fn short_length(&mut self, n: Option<usize>) {
            if self.flexible {
                return self.long_length(n);
            }
            match n.map_or(Ok(-1), i16::try_from) {
                Ok(n) => n.write(self),
                Err(_) => self.fail(Kind::TooLong),
            }
        }
    }

    inline_on_hosts! {
        /// Writes the length of bytes, or the count of an array; `None` is null.
        pub fn long_length(&mut self, n: Option<usize>) {
            match n.map_or(Ok(-1), i32::try_from) {
                Ok(n) if self.flexible => self.uvarint((n as u32).wrapping_add(1)),
                Ok(n) => n.write(self),
                Err(_) => self.fail(Kind::TooLong),
            }
        }
    }

    /// Writes a value or null. Null is an error unless it is allowed.
    #[inline]
    pub fn nullable<T: Write>(&mut self, value: &Option<T>, allowed: bool) {
        match value {
            Some(value) => value.write(self),
            None if allowed => T::write_null(self),
            None => self.fail(Kind::NullNotInVersion),
        }
    }

    /// Whether there is an error.
    pub fn failed(&self) -> bool {
        matches!(self.state, State::Failed(_))
    }

    /// Writes a tagged struct that may be null. Its marker is a varint.
    #[inline]
    pub fn tagged_struct<T: Write>(&mut self, value: &Option<T>, allowed: bool) {
        if value.is_none() && !allowed {
            self.fail(Kind::NullNotInVersion);
        }
        self.uvarint(value.is_some().into());
        if let Some(value) = value {
            value.write(self);
        }
    }

    /// Writes a struct or null. It has a null marker only in versions that allow null.
    #[inline]
    pub fn nullable_struct<T: Write>(&mut self, value: &Option<T>, allowed: bool) {
        match value {
            Some(value) => {
                if allowed {
                    1i8.write(self);
                }
                value.write(self);
            }
            None if allowed => (-1i8).write(self),
            None => self.fail(Kind::NullNotInVersion),
        }
    }

    /// Checks a field that the version lacks: it must have its default.
    #[inline]
    pub fn absent(&mut self, is_default: bool) {
        if !is_default {
            self.fail(Kind::FieldNotInVersion);
        }
    }

    /// Writes with classic lengths, even in a flexible version.
    #[inline]
    pub fn classic(&mut self, write: impl FnOnce(&mut Self)) {
        let flexible = core::mem::replace(&mut self.flexible, false);
        write(self);
        self.flexible = flexible;
    }

    inline_on_hosts! {
        /// Starts a tag section. `tags` are those of the struct's tagged fields, which are its last ones. `known` has a bit
        /// for each tag that the version has. `present` is the number of tagged fields that are written.
        pub fn tag_section<'t>(
            &mut self,
            known: u16,
            tags: &[u32],
            present: u32,
            unknown: &'t TaggedFields<'t>,
        ) -> UnknownTags<'t> {
            if unknown.is_plainly_empty() {
                self.uvarint(present);
                return UnknownTags { fields: None, written: 0 };
            }
            self.out_of_line(|w| w.unknown_section(known, tags, present, unknown));
            UnknownTags { fields: Some(unknown), written: 0 }
        }
    }

    #[cold]
    #[inline(never)]
    fn unknown_section(&mut self, known: u16, tags: &[u32], present: u32, unknown: &TaggedFields<'_>) {
        let mut count = present;
        let mut last = None;
        for field in unknown.iter() {
            if knows(known, field.tag) {
                // The struct's last field was the one before this section.
                let after = tags.iter().rev().zip(0u8..).find(|(tag, _)| **tag == field.tag);
                self.at.field = self.at.field.wrapping_sub(after.map_or(0, |(_, n)| n));
                self.fail(Kind::TagCollision);
            }
            if unknown.is_list() && last.is_some_and(|last| last >= field.tag) {
                self.fail(Kind::TagOrder);
            }
            last = Some(field.tag);
            count = count.wrapping_add(1);
        }
        self.uvarint(count);
    }

    inline_on_hosts! {
        /// Writes the tag section of a struct that has no tagged fields in the schema.
        pub fn unknown_tags(&mut self, unknown: &TaggedFields<'_>) {
            if self.flexible {
                self.tag_section(0, &[], 0, unknown).write_rest(self);
            } else {
                self.no_tag_section(unknown);
            }
        }
    }

    inline_on_hosts! {
        /// Checks a struct in a version without tagged fields: it cannot have unknown ones.
        pub fn no_tag_section(&mut self, unknown: &TaggedFields<'_>) {
            if !unknown.is_empty() {
                self.fail(Kind::TagsNotInVersion);
            }
        }
    }

    /// Writes the size of a tagged field.
    pub fn tag_size(&mut self, size: usize) {
        match i32::try_from(size) {
            Ok(size) => self.uvarint(size as u32),
            Err(_) => self.fail(Kind::TooLong),
        }
    }

    /// Writes a tagged field: tag, size, value.
    #[inline]
    pub fn tag(&mut self, tag: u32, value: impl Fn(&mut Writer<'_>)) {
        self.checked_tag::<true>(tag, value);
    }

    /// Same as [`tag`](Self::tag). `value` runs twice, and `MAY_CHANGE` says whether the second run can have another size.
    #[inline]
    pub fn checked_tag<const MAY_CHANGE: bool>(&mut self, tag: u32, value: impl Fn(&mut Writer<'_>)) {
        self.out_of_line(|w| {
            let mut counter = Writer { free: &mut [], size: 0, over: 0, state: State::WholeRecords, ..*w };
            value(&mut counter);
            w.uvarint(tag);
            w.tag_size(counter.over);
            let end = w.position().saturating_add(counter.over);
            value(w);
            if MAY_CHANGE && w.position() != end {
                w.fail(Kind::ElementsChanged);
            }
        });
    }
}

/// The unknown tagged fields of a struct, which go between its known ones.
pub struct UnknownTags<'t> {
    fields: Option<&'t TaggedFields<'t>>,
    /// The number of those that are written.
    written: usize,
}

impl UnknownTags<'_> {
    inline_on_hosts! {
        /// Writes those with a tag below that of a known field.
        pub fn write_below(&mut self, tag: u32, w: &mut Writer<'_>) {
            if let Some(fields) = self.fields {
                self.written = w.out_of_line(|w| write_unknown(fields, self.written, Some(tag), w));
            }
        }
    }

    /// Writes the rest.
    #[inline]
    pub fn write_rest(self, w: &mut Writer<'_>) {
        if let Some(fields) = self.fields {
            w.out_of_line(|w| write_unknown(fields, self.written, None, w));
        }
    }
}

/// Writes the fields from number `first` on, until a tag reaches `end`. Returns the number of the next field.
#[cold]
#[inline(never)]
fn write_unknown(fields: &TaggedFields<'_>, first: usize, end: Option<u32>, w: &mut Writer<'_>) -> usize {
    let mut number = 0;
    for field in fields.iter() {
        if number >= first {
            if end.is_some_and(|end| field.tag >= end) {
                break;
            }
            w.uvarint(field.tag);
            w.tag_size(field.bytes.len());
            w.raw(field.bytes);
        }
        number = number.wrapping_add(1);
    }
    number
}

impl Write for Str<'_> {
    inline_on_hosts! {
        fn write(&self, w: &mut Writer<'_>) {
            w.short_length(Some(self.len()));
            w.raw(self.as_bytes());
        }
    }
    #[inline]
    fn write_null(w: &mut Writer<'_>) {
        w.short_length(None);
    }
}

impl Write for &[u8] {
    inline_on_hosts! {
        fn write(&self, w: &mut Writer<'_>) {
            w.long_length(Some(self.len()));
            w.raw(self);
        }
    }
}

impl Write for Records<'_> {
    const HAS_RECORDS: bool = true;

    #[inline]
    fn write(&self, w: &mut Writer<'_>) {
        w.long_length(Some(self.len()));
        w.records(self.as_bytes());
    }
    #[inline]
    fn records(&self, _: i16, _: bool) -> impl Iterator<Item = &[u8]> + Clone {
        core::iter::once(self.as_bytes())
    }
}
