//! Decodes the elements of a raw block. The lowest two bits of an element's tag distinguish a literal and three kinds of
//! copies.

use crate::window;
use crate::wire::SMALL;

/// The maximum length of a copy.
pub(super) const MAX_COPY_LEN: usize = 64;
/// The number of bytes that the fast path writes for a short element. A host moves 32 bytes about as fast as 16, and then
/// nearly all elements take the same branch.
const SHORT_LEN: usize = if SMALL { 16 } else { 32 };

/// Writes the output of a block's elements, which must fill `out`. The error is the position of the invalid element, or the end
/// of the block if it is truncated.
pub(super) fn decode(block: &[u8], out: &mut [u8]) -> Result<(), usize> {
    let mut decoder = Decoder { rest: block, out, end: 0 };
    loop {
        while decoder.try_fast_path().is_some() {}
        let Some(&tag) = decoder.rest.first() else { break };
        match decode_element(tag, decoder.rest, decoder.out, decoder.end) {
            Ok((used, written)) => decoder.advance(used, written).ok_or(block.len())?,
            Err(Fault::Cut) => return Err(block.len()),
            Err(Fault::Element) => return Err(block.len() - decoder.rest.len()),
        }
    }
    if decoder.end == decoder.out.len() { Ok(()) } else { Err(block.len()) }
}

struct Decoder<'a> {
    /// The unread elements.
    rest: &'a [u8],
    out: &'a mut [u8],
    /// The size of the output so far.
    end: usize,
}

impl Decoder<'_> {
    /// Decodes the next element by copying a fixed number of bytes. The following elements overwrite the excess.
    ///
    /// Returns `None` for an element that needs [`decode_element`], because it is rare, invalid, or close to the end of the block.
    #[inline]
    fn try_fast_path(&mut self) -> Option<()> {
        let &[tag, ref after_tag @ ..] = self.rest.first_chunk::<{ 1 + SHORT_LEN }>()?;
        let (before, free) = self.out.split_at_mut_checked(self.end)?;
        let free = free.first_chunk_mut::<MAX_COPY_LEN>()?;
        let kind = usize::from(tag) & 3;
        if kind == 0 {
            let len = (usize::from(tag) >> 2) + 1;
            if len > SHORT_LEN {
                return None;
            }
            *free.first_chunk_mut()? = *after_tag;
            return self.advance(1 + len, len);
        }

        let copy = if SMALL { CopyTag::new(tag) } else { *COPY_TAGS.get(usize::from(tag))? };
        let len = usize::from(copy.len);
        let offset = copy.offset(*after_tag.first_chunk()?);
        let start = self.end.checked_sub(offset)?;
        let source = before.get(start..)?;
        if len <= SHORT_LEN && source.len() >= SHORT_LEN {
            *free.first_chunk_mut::<SHORT_LEN>()? = *source.first_chunk()?;
        } else if !SMALL && len <= SHORT_LEN && len <= offset {
            // Tiny records often copy from such a short distance. Only the excess overlaps the destination.
            let source: [u8; SHORT_LEN] = *self.out.get(start..)?.first_chunk()?;
            *self.out.get_mut(self.end..)?.first_chunk_mut()? = source;
        } else {
            *free = *source.first_chunk()?;
        }
        // Kinds 1 and 2 have offset fields of one and two bytes.
        self.advance(1 + kind, len)
    }

    #[inline]
    fn advance(&mut self, used: usize, written: usize) -> Option<()> {
        self.rest = self.rest.get(used..)?;
        self.end += written;
        Some(())
    }
}

/// What a tag says about a copy whose offset field has one or two bytes.
#[derive(Clone, Copy)]
#[repr(align(8))] // so that indexing the table needs no multiplication
struct CopyTag {
    len: u8,
    /// Selects the offset field from the two bytes after the tag.
    field_mask: u16,
    /// The bits of the offset that are in the tag.
    high_bits: u16,
}

/// Hosts use a table, because a branch on the copy's kind is often mispredicted.
#[expect(clippy::indexing_slicing, reason = "it runs at compile time")]
static COPY_TAGS: [CopyTag; 256] = {
    let mut table = [CopyTag::new(0); 256];
    let mut tag = u8::MAX;
    while tag > 0 {
        table[tag as usize] = CopyTag::new(tag);
        tag -= 1;
    }
    table
};

impl CopyTag {
    /// Any other element gets the invalid offset 0, which the fast path refuses.
    #[inline]
    const fn new(tag: u8) -> Self {
        match tag & 3 {
            1 => CopyTag { len: (tag >> 2 & 7) + 4, field_mask: 0xff, high_bits: (tag as u16 >> 5) << 8 },
            2 => CopyTag { len: (tag >> 2) + 1, field_mask: 0xffff, high_bits: 0 },
            _ => CopyTag { len: 1, field_mask: 0, high_bits: 0 },
        }
    }

    #[inline]
    fn offset(self, after_tag: [u8; 2]) -> usize {
        usize::from(u16::from_le_bytes(after_tag) & self.field_mask | self.high_bits)
    }
}

/// The size of an element, and of its output.
type Done = (usize, usize);

/// An error in an element.
enum Fault {
    /// The block ends inside it.
    Cut,
    /// It refers to bytes before the output, or writes past its end.
    Element,
}

/// Decodes any element, and writes only its own bytes.
#[cold]
#[inline(never)]
fn decode_element(tag: u8, rest: &[u8], out: &mut [u8], end: usize) -> Result<Done, Fault> {
    let (before, free) = out.split_at_mut_checked(end).ok_or(Fault::Element)?;
    let more = usize::from(tag >> 2);
    // A copy has its length in the tag, followed by its little-endian offset.
    let (used, len, offset) = match (tag & 3, rest) {
        (0, _) => return literal(more, rest, free),
        (1, [_, a, ..]) => (2, (more & 7) + 4, usize::from(tag >> 5) << 8 | usize::from(*a)),
        (2, [_, a, b, ..]) => (3, more + 1, usize::from(u16::from_le_bytes([*a, *b]))),
        (3, [_, a, b, c, d, ..]) => {
            let offset = u32::from_le_bytes([*a, *b, *c, *d]);
            (5, more + 1, usize::try_from(offset).unwrap_or(usize::MAX))
        }
        _ => return Err(Fault::Cut),
    };
    copy(before, free, offset, len).ok_or(Fault::Element)?;
    Ok((used, len))
}

/// Writes a literal.
fn literal(short: usize, rest: &[u8], free: &mut [u8]) -> Result<Done, Fault> {
    // Above 59, the tag states the size of the length field that follows. The length is one less than that of the literal.
    let more = short.saturating_sub(59);
    let last = match more {
        0 => short,
        _ => {
            let bytes = rest.get(1..=more).ok_or(Fault::Cut)?;
            bytes.iter().rev().fold(0, |last: usize, &byte| last << 8 | usize::from(byte))
        }
    };
    let start = more + 1;
    let literal = rest.get(start..).and_then(|rest| rest.get(..=last)).ok_or(Fault::Cut)?;
    window::fill(free.get_mut(..literal.len()).ok_or(Fault::Element)?, literal);
    Ok((start + literal.len(), literal.len()))
}

/// Copies `len` bytes from `offset` bytes before the end of `before`. If `len` exceeds `offset`, the bytes repeat.
fn copy(before: &[u8], free: &mut [u8], offset: usize, len: usize) -> Option<()> {
    let pattern = before.get(before.len().checked_sub(offset)?..)?;
    let free = free.get_mut(..len)?;
    if pattern.is_empty() {
        return None;
    }
    window::fill(free, pattern);
    // The written bytes are the next pattern, which doubles each time.
    let mut done = pattern.len();
    while let Some((written, after)) = free.split_at_mut_checked(done) {
        window::fill(after, written);
        done *= 2;
    }
    Some(())
}
