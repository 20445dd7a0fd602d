//! Reads the fields of a message from bytes.
//!
//! The reader is *sticky* and *late*. A read of fixed size past the end returns 0 and moves on, without an error
//! branch. The next length, the next element of an array or the end of the message reports the error. So a field that
//! the caller does not use costs one addition, and the compiler merges a run of them. Lengths and counts are checked
//! immediately, against the bytes that are left, so nothing overflows and no loop runs longer than the bytes last. The
//! first error is kept, and every read after it is empty.
//!
//! A caller that creates a reader also calls [`Reader::finish`] or [`Reader::check`].

use super::short_structs::{FlatLayout, after_short_structs};
use super::{Array, Fixed, Str, TaggedField};
use crate::error::{DecodeError, DecodeErrorKind as Kind, clamp};
use crate::varint;
use zerocopy::{FromBytes, FromZeros};

/// Whether code size matters more than speed, as on microcontrollers.
///
/// `build.rs` decides by the target. `--cfg kafka_view_small` selects the small code on any target.
pub const SMALL: bool = cfg!(kafka_view_small);

/// The position after an error. No slice is that long.
const FAILED: usize = usize::MAX / 2 + 1;

/// The largest compact length: lengths are 32-bit signed numbers, and a compact length is one more.
const MAX_COMPACT_LENGTH: usize = 0x8000_0000;

/// Reads the body of a message from a slice.
#[derive(Clone, Copy)]
pub struct Reader<'a> {
    buf: &'a [u8],
    pos: usize,
    error: Option<DecodeError>,
    /// The version of the message.
    pub version: i16,
    /// Whether the version has compact lengths and tagged fields.
    pub flexible: bool,
}

/// A type that can be read from the wire.
///
/// Numbers and structs implement `read`. Types whose length says that they are null implement `read_nullable`.
pub trait Read<'a>: Sized + Default {
    /// The size in bytes if all values have the same size, otherwise 0.
    const WIDTH: usize = 0;
    /// The layout of a struct whose arrays can be skipped on the [fast path](super::short_structs).
    const FLAT: Option<FlatLayout> = None;

    /// Reads a value that must not be null.
    #[inline]
    fn read(r: &mut Reader<'a>) -> Self {
        Self::read_nullable(r, false).unwrap_or_default()
    }

    /// Reads a value or null. Null is an error in versions that do not allow it; in those, structs have no null marker.
    #[inline]
    fn read_nullable(r: &mut Reader<'a>, allowed: bool) -> Option<Self> {
        if allowed && !r.struct_follows() { None } else { Some(Self::read(r)) }
    }
}

impl<'a> Reader<'a> {
    /// Starts at the front of `buf`.
    #[inline]
    pub fn new(buf: &'a [u8], version: i16, flexible: bool) -> Self {
        Reader { buf, pos: 0, error: None, version, flexible }
    }

    /// The position, which is past the end after an error.
    pub fn position(&self) -> usize {
        self.pos
    }

    /// Returns to an earlier position.
    pub fn set_position(&mut self, pos: usize) {
        self.pos = pos;
    }

    /// Limits reading to `bytes[..end]` and returns the old limit. `bytes` starts where the reader's own bytes do.
    pub fn set_end(&mut self, bytes: &'a [u8], end: usize) -> usize {
        let before = self.buf.len();
        self.buf = bytes.get(..end).unwrap_or(bytes);
        before
    }

    /// The bytes after the position; none after an error.
    pub fn rest(&self) -> &'a [u8] {
        self.buf.get(self.pos..).unwrap_or(&[])
    }

    inline_on_hosts! {
        /// The bytes from `start` to the position; none after an error.
        pub fn since(&self, start: usize) -> &'a [u8] {
            self.buf.get(start..self.pos).unwrap_or(&[])
        }
    }

    // Errors

    /// Whether an error is known. A read past the end may not be known yet.
    pub fn failed(&self) -> bool {
        self.pos > self.buf.len()
    }

    inline_on_hosts! {
        /// Keeps an error, unless there is an earlier one.
        pub fn fail(&mut self, kind: Kind, at: usize) {
            if !self.failed() {
                self.error = Some(DecodeError::new(kind, at));
            }
            self.ran_out();
        }
    }

    /// Keeps the error that the bytes ended before the position, unless there is an earlier error.
    #[inline]
    pub fn ran_out(&mut self) {
        if self.error.is_none() {
            self.error = Some(self.end_error());
        }
        self.pos = FAILED;
    }

    /// Keeps the error that the bytes end within the next `n`.
    #[inline]
    fn overrun(&mut self, n: usize) {
        if !self.failed() && self.error.is_none() {
            let left = self.buf.len().wrapping_sub(self.pos);
            self.error = Some(DecodeError::incomplete(self.buf.len(), n.saturating_sub(left)));
        }
        self.ran_out();
    }

    /// Checks that `n` bytes, whose length was just read, come before the position `end`, which may lie after the reader's bytes.
    #[inline]
    pub fn fits(&mut self, n: usize, end: usize) -> bool {
        let fits = n <= end.wrapping_sub(self.pos);
        if !fits {
            self.overrun(n);
        }
        fits
    }

    #[inline]
    fn end_error(&self) -> DecodeError {
        DecodeError::incomplete(self.buf.len(), self.pos.wrapping_sub(self.buf.len()))
    }

    /// Returns the position, or the first error.
    #[inline]
    pub fn check(&self) -> Result<usize, DecodeError> {
        match self.error {
            Some(error) => Err(error),
            None if self.failed() => Err(self.end_error()),
            None => Ok(self.pos),
        }
    }

    /// Returns the first error. Bytes that are left over are one.
    #[inline]
    pub fn finish(&self) -> Result<(), DecodeError> {
        match self.check()? {
            at if at < self.buf.len() => Err(DecodeError::new(Kind::TrailingBytes, at)),
            _ => Ok(()),
        }
    }

    // Bytes

    /// Moves over `n` bytes without a check.
    pub fn skip_fixed(&mut self, n: usize) {
        self.pos = self.pos.wrapping_add(n);
    }

    inline_on_hosts! {
        /// Reads a value of fixed size without a check; past the end it is the default.
        pub fn fixed<T: Fixed>(&mut self) -> T {
            let at = self.pos;
            self.skip_fixed(size_of::<T::Wire>());
            let wire = self.buf.get(at..).and_then(|rest| T::Wire::read_from_prefix(rest).ok());
            T::from_wire(wire.map_or_else(T::Wire::new_zeroed, |(wire, _)| wire))
        }
    }

    /// Moves over `n` elements of `width` bytes each. Their count was just read, so the position is inside the bytes.
    ///
    /// Most variable-length fields are empty, so `n == 0` has a branch of its own. The processor predicts that branch, and reads the
    /// next field without waiting for this length. The bounds check compares the new position, which the next read needs anyway.
    #[inline]
    fn advance(&mut self, n: usize, width: usize) {
        if SMALL || usize::BITS < 64 {
            return self.advance_narrow(n.saturating_mul(width));
        }
        if n != 0 {
            let n = n.wrapping_mul(width); // no overflow in 64 bits: a count has 32, and a width is small
            if self.pos.wrapping_add(n) > self.buf.len() { self.overrun(n) } else { self.skip_fixed(n) }
        }
    }

    inline_on_hosts! {
        /// Moves over `n` bytes, even if adding them to the position would overflow.
        fn advance_narrow(&mut self, n: usize) {
            if n > self.buf.len().wrapping_sub(self.pos) { self.overrun(n) } else { self.skip_fixed(n) }
        }
    }

    inline_on_hosts! {
        /// Reads `n` bytes, whose length was just read.
        pub fn take(&mut self, n: usize) -> &'a [u8] {
            let at = self.pos;
            self.advance(n, 1);
            self.since(at)
        }
    }

    /// Runs `read`, which is rare, out of line and on a copy of the reader.
    ///
    /// The compiler keeps a reader in registers as long as no function gets its address.
    #[inline]
    fn out_of_line<T>(&mut self, read: impl FnOnce(&mut Self) -> T) -> T {
        #[cold]
        #[inline(never)]
        fn call<'a, T>(mut r: Reader<'a>, read: impl FnOnce(&mut Reader<'a>) -> T) -> (Reader<'a>, T) {
            let value = read(&mut r);
            (r, value)
        }
        if SMALL {
            return read(self);
        }
        let (after, value) = call(*self, read);
        self.go_on(after);
        value
    }

    /// Takes over the position and the error from a copy of this reader. Assigning the whole copy would hide from the optimizer that the
    /// bytes and the version have not changed.
    pub fn go_on(&mut self, copy: Reader<'a>) {
        self.pos = copy.pos;
        self.error = copy.error;
    }

    // Numbers and lengths

    inline_on_hosts! {
        /// Reads an unsigned 32-bit varint. After it, the position is inside the bytes, or the reader has failed.
        pub fn uvarint(&mut self) -> u32 {
            clamp(self.uvarint_as_length())
        }
    }

    /// The number has the width of a position, so that no conversion delays the next read.
    #[inline]
    fn uvarint_as_length(&mut self) -> usize {
        match self.buf.get(self.pos) {
            Some(&byte) if byte < 0x80 => {
                self.skip_fixed(1);
                usize::from(byte)
            }
            _ => self.out_of_line(Self::long_uvarint) as usize,
        }
    }

    fn long_uvarint(&mut self) -> u32 {
        match varint::uvarint(self.rest()) {
            Ok((value, size)) => {
                self.skip_fixed(size);
                value
            }
            Err(Kind::Incomplete) => {
                self.pos = self.pos.max(self.buf.len()).wrapping_add(1);
                self.ran_out();
                0
            }
            Err(kind) => {
                self.fail(kind, self.pos);
                0
            }
        }
    }

    inline_on_hosts! {
        /// Reads the length of a string. Null is an error unless it is allowed.
        pub fn short_length(&mut self, nullable: bool) -> Option<usize> {
            let at = self.pos;
            let n = if self.flexible {
                self.compact_length()
            } else {
                let n = i16::read(self);
                self.classic_length(n.into())
            };
            self.check_null(n, nullable, at)
        }
    }

    inline_on_hosts! {
        /// Reads the length of bytes or the count of an array. Null is an error unless it is allowed.
        pub fn long_length(&mut self, nullable: bool) -> Option<usize> {
            let at = self.pos;
            let n = if self.flexible {
                self.compact_length()
            } else {
                let n = i32::read(self);
                self.classic_length(n)
            };
            self.check_null(n, nullable, at)
        }
    }

    /// Same as [`long_length`](Self::long_length). It inlines numbers of up to three bytes, such as the length of a records field.
    #[inline(always)]
    pub(crate) fn records_length(&mut self, nullable: bool) -> Option<usize> {
        if self.flexible {
            if let Some((length_plus_one @ 1.., after)) = varint::short_uvarint(self.buf, self.pos) {
                self.pos = after;
                return Some((length_plus_one as usize).wrapping_sub(1));
            }
        }
        self.long_length(nullable)
    }

    #[inline]
    fn compact_length(&mut self) -> usize {
        let at = self.pos;
        let n = if SMALL { self.uvarint() as usize } else { self.uvarint_as_length() };
        if n > MAX_COMPACT_LENGTH {
            self.fail(Kind::InvalidLength, at);
            return 0;
        }
        n
    }

    /// Any negative length is null.
    #[inline]
    fn classic_length(&mut self, n: i32) -> usize {
        if self.failed() {
            self.ran_out();
        }
        usize::try_from(n).map_or(0, |n| n.wrapping_add(1))
    }

    #[inline]
    fn check_null(&mut self, length_plus_one: usize, nullable: bool, at: usize) -> Option<usize> {
        let length = length_plus_one.checked_sub(1);
        if length.is_none() && !nullable {
            self.fail(Kind::UnexpectedNull, at);
        }
        length
    }

    /// Reads with classic lengths, even in a flexible version.
    #[inline]
    pub fn classic<T>(&mut self, read: impl FnOnce(&mut Self) -> T) -> T {
        let flexible = core::mem::replace(&mut self.flexible, false);
        let value = read(self);
        self.flexible = flexible;
        value
    }

    // Structs that may be null

    inline_on_hosts! {
        /// Reads the null marker of a struct: whether the struct follows. Any negative number is null.
        pub fn struct_follows(&mut self) -> bool {
            let marker = i8::read(self);
            if self.failed() {
                self.ran_out();
            }
            marker >= 0
        }
    }

    /// Reads a tagged struct that may be null. Its marker is a varint, and the struct follows unless that is 0.
    pub fn tagged_struct<T: Read<'a>>(&mut self, allowed: bool) -> Option<T> {
        let at = self.pos;
        if self.uvarint() != 0 {
            return Some(T::read(self));
        }
        if !allowed {
            self.fail(Kind::UnexpectedNull, at);
        }
        None
    }

    // Arrays

    inline_on_hosts! {
        /// Reads the count of an array, or `None` for null. An element has at least one byte, so a count above the
        /// bytes left is an error.
        pub fn count(&mut self, nullable: bool) -> Option<u32> {
            let n = self.long_length(nullable)?;
            if n > self.buf.len().wrapping_sub(self.pos) {
                self.overrun(n);
                return Some(0);
            }
            Some(clamp(n))
        }
    }

    /// Reads the count of an array of this type. One check is enough for an array of numbers: that of its size.
    #[inline]
    fn element_count<T: Read<'a>>(&mut self, nullable: bool) -> Option<usize> {
        if T::WIDTH > 0 { self.long_length(nullable) } else { self.count(nullable).map(|n| n as usize) }
    }

    /// Reads an array of numbers that must not be null. Messages have many, so microcontrollers share the code.
    #[inline(never)]
    fn numbers<T: Read<'a>>(&mut self) -> Array<'a, T> {
        let count = self.long_length(false).unwrap_or(0);
        self.elements(count)
    }

    /// Reads an array after its count.
    #[inline]
    fn elements<T: Read<'a>>(&mut self, count: usize) -> Array<'a, T> {
        let start = self.pos;
        self.skip_elements::<T>(count);
        Array::new(self.since(start), clamp(count), self.version, self.flexible)
    }

    /// Moves over the elements of an array.
    #[inline]
    fn skip_elements<T: Read<'a>>(&mut self, count: usize) {
        if T::WIDTH > 0 {
            self.advance(count, T::WIDTH);
        } else if SMALL {
            self.skip_all::<T>(count);
        } else {
            let left = self.skip_flat::<T>(clamp(count));
            if left > 0 {
                self.go_on(self.after_all::<T>(left as usize));
            }
        }
    }

    /// Same as [`skip_short_structs`](Self::skip_short_structs), with code for the layout of `T`.
    #[inline]
    fn skip_flat<T: Read<'a>>(&mut self, mut count: u32) -> u32 {
        #[inline(never)]
        fn after<'a, T: Read<'a>>(bytes: &[u8], start: usize, count: u32) -> (usize, u32) {
            let Some(layout) = &T::FLAT else { return (start, count) };
            after_short_structs(bytes, start, count, layout.arrays(), layout.rest)
        }
        if self.flexible && T::FLAT.is_some_and(|layout| self.version >= layout.since) {
            (self.pos, count) = after::<T>(self.buf, self.pos, count);
        }
        count
    }

    /// Returns the reader after it has skipped `count` elements. This is not inlined, or the code for an element would be repeated in the
    /// loop of every array that encloses it.
    #[inline(never)]
    fn after_all<T: Read<'a>>(self, count: usize) -> Self {
        let mut r = self; // an argument may lie in memory, a variable need not
        r.skip_all::<T>(count);
        r
    }

    #[inline]
    fn skip_all<T: Read<'a>>(&mut self, count: usize) {
        for _ in 0..count {
            T::read(self); // the compiler leaves out what only makes the value
            if self.failed() {
                break;
            }
        }
    }

    inline_on_hosts! {
        /// Reads the length of bytes or the count of an array, and returns 0 for null. `nullable` is only asked about null.
        pub fn length_or_zero(&mut self, nullable: impl FnOnce() -> bool) -> usize {
            let at = self.pos;
            let length = self.records_length(true);
            if length.is_none() && !nullable() {
                self.fail(Kind::UnexpectedNull, at);
            }
            length.unwrap_or(0)
        }
    }

    /// Moves over structs as long as they are [short](super::short_structs). Returns how many of the `count` structs are left.
    ///
    /// `arrays` has the number of fixed-size bytes before each array and the size of its elements. `rest` bytes follow the last one.
    ///
    /// Most structs are like that, and this takes a third of the instructions.
    #[inline]
    pub fn skip_short_structs(
        &mut self,
        mut count: u32,
        arrays: impl Iterator<Item = (usize, usize)> + Clone,
        rest: usize,
    ) -> u32 {
        #[inline(never)]
        fn after(
            bytes: &[u8],
            start: usize,
            count: u32,
            arrays: impl Iterator<Item = (usize, usize)> + Clone,
            rest: usize,
        ) -> (usize, u32) {
            after_short_structs(bytes, start, count, arrays, rest)
        }
        (self.pos, count) = after(self.buf, self.pos, count, arrays, rest);
        count
    }

    // Tagged fields

    /// Reads the tag section of a struct. `read` gets each tag with a reader of its bytes; it leaves the reader alone
    /// if it does not know the tag.
    #[inline]
    pub fn tagged(&mut self, mut read: impl FnMut(u32, &mut Reader<'a>)) -> &'a [u8] {
        let at = self.pos;
        let count = self.tag_section();
        if count != 0 {
            self.out_of_line(move |r| r.some_tagged(count, &mut read));
        }
        self.since(at)
    }

    inline_on_hosts! {
        /// Reads the tag section of a struct that has no tagged fields in any version.
        pub fn unknown_tagged(&mut self) -> &'a [u8] {
            let at = self.pos;
            let count = self.tag_section();
            if count != 0 {
                self.out_of_line(move |r| r.some_unknown(count));
            }
            self.since(at)
        }
    }

    /// Reads the number of tagged fields in a struct. Versions that are not flexible have none.
    #[inline]
    pub fn tag_section(&mut self) -> u32 {
        if self.flexible { self.uvarint() } else { 0 }
    }

    inline_on_hosts! {
        /// Checks a number of tagged fields. Each takes at least two bytes, its tag and its size.
        pub fn tags_fit(&mut self, count: u32) {
            let least = (count as usize).saturating_mul(2);
            if least > self.buf.len().wrapping_sub(self.pos) {
                self.overrun(least);
            }
        }
    }

    fn some_unknown(&mut self, count: u32) {
        self.tags_fit(count);
        for _ in 0..count {
            if self.failed() {
                break;
            }
            self.tagged_field();
        }
    }

    fn some_tagged(&mut self, count: u32, read: &mut dyn FnMut(u32, &mut Reader<'a>)) {
        self.tags_fit(count);
        for _ in 0..count {
            let field = self.tagged_field();
            if self.failed() {
                break;
            }
            let mut inner = Reader { buf: field.bytes, pos: 0, ..*self };
            read(field.tag, &mut inner);
            // An unknown tag: nothing was read. A known one has to fill its size.
            if inner.pos == 0 {
                continue;
            }
            if let Err(error) = inner.finish() {
                let at = self.pos.wrapping_sub(field.bytes.len()).wrapping_add(error.offset as usize);
                self.fail(error.in_tagged_field().kind, at);
            }
        }
    }

    /// Reads a tagged field. Its value stays bytes.
    pub fn tagged_field(&mut self) -> TaggedField<'a> {
        let (tag, size) = (self.uvarint(), self.uvarint());
        TaggedField { tag, bytes: self.take(size as usize) }
    }
}

show!(Reader<'_>, |r| { position: r.pos, end: r.buf.len(), error: r.error });

impl<'a> Read<'a> for &'a [u8] {
    inline_on_hosts! {
        fn read_nullable(r: &mut Reader<'a>, allowed: bool) -> Option<Self> {
            let n = r.long_length(allowed)?;
            Some(r.take(n))
        }
    }
}

impl<'a> Read<'a> for Str<'a> {
    inline_on_hosts! {
        fn read_nullable(r: &mut Reader<'a>, allowed: bool) -> Option<Self> {
            let n = r.short_length(allowed)?;
            Some(r.take(n).into())
        }
    }
}

impl<'a, T: Read<'a>> Read<'a> for Array<'a, T> {
    #[cfg_attr(not(any(kafka_view_small, debug_assertions)), inline(always))]
    #[cfg_attr(kafka_view_small, inline)]
    fn read(r: &mut Reader<'a>) -> Self {
        if SMALL && T::WIDTH > 0 {
            return r.numbers();
        }
        let count = r.element_count::<T>(false).unwrap_or(0);
        r.elements(count)
    }
    #[inline]
    fn read_nullable(r: &mut Reader<'a>, allowed: bool) -> Option<Self> {
        let count = r.element_count::<T>(allowed)?;
        Some(r.elements(count))
    }
}
