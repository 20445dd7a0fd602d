//! Turns the bytes of an input into values.

use std::sync::LazyLock;

/// An input as a source of choices, for targets that need values. After its end every choice is 0, null or empty.
#[derive(Clone)]
pub struct Input<'a>(pub &'a [u8]);

impl<'a> Input<'a> {
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub fn byte(&mut self) -> u8 {
        self.chunk::<1>()[0]
    }

    pub fn bool(&mut self) -> bool {
        self.byte() & 1 == 1
    }

    pub fn chunk<const N: usize>(&mut self) -> [u8; N] {
        let (chunk, rest) = self.0.split_first_chunk().map_or(([0; N], &[][..]), |(chunk, rest)| (*chunk, rest));
        self.0 = rest;
        chunk
    }

    /// The next `n` bytes, or all that are left.
    pub fn take(&mut self, n: usize) -> &'a [u8] {
        let (taken, rest) = self.0.split_at(n.min(self.0.len()));
        self.0 = rest;
        taken
    }

    /// A number. Most are close to 0 or to the limit of an integer type.
    pub fn number(&mut self) -> i64 {
        let [kind, small] = self.chunk();
        let small = i64::from(small.cast_signed());
        match kind % 8 {
            0..=3 => small,
            4 => i64::from(i32::MAX).wrapping_add(small),
            5 => i64::MAX.wrapping_add(small),
            6 => i64::from_be_bytes(self.chunk()),
            _ => 1_700_000_000_000 + small,
        }
    }

    pub fn int(&mut self) -> i32 {
        let number = self.number();
        number as i32
    }

    pub fn short(&mut self) -> i16 {
        let number = self.number();
        number as i16
    }

    /// Null, up to 40 bytes of the input, or a longer pattern. Many lengths are close to one at which a varint grows.
    ///
    /// Kilobytes slow an execution down, so they take two choices.
    pub fn bytes(&mut self) -> Option<&'a [u8]> {
        static PATTERN: LazyLock<Vec<u8>> = LazyLock::new(|| (b'a'..=b'w').cycle().take(20_000).collect());
        let len = match self.byte() {
            n @ 0..=40 => return Some(self.take(n.into())),
            n @ (56..=65 | 126..=128 | 200..=254) => usize::from(n),
            255 => match self.byte() {
                n @ 160..166 => [1024, 8191, 8192, 16_382, 16_383, 20_000][usize::from(n - 160)],
                n => 255 + usize::from(n % 2),
            },
            _ => return None,
        };
        Some(&PATTERN[..len])
    }

    /// The length of a long array, close to where a compact length gets its second byte or a `u8` overflows. Usually `None`.
    pub fn long_count(&mut self) -> Option<usize> {
        let choice = self.byte().checked_sub(160)?;
        [126, 127, 255, 256, 257, 300].get(usize::from(choice)).copied()
    }
}
