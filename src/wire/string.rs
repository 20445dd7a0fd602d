//! Strings, which may not be UTF-8.

use super::debug_bounded;
use crate::escape::is_unprintable;
use crate::show::padded;
use core::fmt::{self, Write as _};
use core::str::Utf8Error;

/// A string: bytes that should be UTF-8.
///
/// Kafka replaces bad UTF-8 and never refuses it, so decoding does not look at it either. Compare with a `&str`, print it
/// (bad bytes show as U+FFFD, as with [`String::from_utf8_lossy`]), or have it checked by [`Str::to_str`].
///
/// [`String::from_utf8_lossy`]: https://doc.rust-lang.org/std/string/struct.String.html#method.from_utf8_lossy
///
/// ```
/// use kafka_view::Str;
///
/// let topic = Str::from("orders");
/// assert!(topic == "orders");
/// assert_eq!(topic.to_str(), Ok("orders"));
/// assert_eq!(Str::from(&b"caf\xe9"[..]).to_string(), "caf\u{fffd}");
/// ```
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Str<'a>(&'a [u8]);

impl<'a> Str<'a> {
    /// The bytes as they are on the wire.
    #[must_use]
    pub const fn as_bytes(self) -> &'a [u8] {
        self.0
    }

    /// The length in bytes.
    #[must_use]
    pub const fn len(self) -> usize {
        self.0.len()
    }

    /// Whether there are no bytes.
    #[must_use]
    pub const fn is_empty(self) -> bool {
        self.0.is_empty()
    }

    /// The text, if the bytes are UTF-8.
    ///
    /// # Errors
    /// As [`core::str::from_utf8`].
    pub const fn to_str(self) -> Result<&'a str, Utf8Error> {
        core::str::from_utf8(self.0)
    }
}

impl<'a> From<&'a str> for Str<'a> {
    #[inline]
    fn from(text: &'a str) -> Self {
        Str(text.as_bytes())
    }
}

#[cfg(feature = "alloc")]
#[cfg_attr(docsrs, doc(cfg(feature = "alloc")))]
impl<'a> From<&'a alloc::string::String> for Str<'a> {
    #[inline]
    fn from(text: &'a alloc::string::String) -> Self {
        Str(text.as_bytes())
    }
}

impl<'a> From<&'a [u8]> for Str<'a> {
    #[inline]
    fn from(bytes: &'a [u8]) -> Self {
        Str(bytes)
    }
}

impl PartialEq<str> for Str<'_> {
    fn eq(&self, text: &str) -> bool {
        self.0 == text.as_bytes()
    }
}

impl PartialEq<&str> for Str<'_> {
    fn eq(&self, text: &&str) -> bool {
        self.0 == text.as_bytes()
    }
}

impl fmt::Display for Str<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        padded(f, &|f| {
            for chunk in self.0.utf8_chunks() {
                f.write_str(chunk.valid())?;
                if !chunk.invalid().is_empty() {
                    f.write_str("\u{fffd}")?;
                }
            }
            Ok(())
        })
    }
}

/// In quotes, with control characters and invalid bytes escaped, and at most 4 KiB.
impl fmt::Debug for Str<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        debug_bounded(f, &|f| {
            f.write_str("\"")?;
            for chunk in self.0.utf8_chunks() {
                for c in chunk.valid().chars() {
                    match c {
                        '"' | '\\' => write!(f, "\\{c}")?,
                        c if is_unprintable(c) => write!(f, "{}", c.escape_default())?,
                        c => f.write_char(c)?,
                    }
                }
                for byte in chunk.invalid() {
                    write!(f, "\\x{byte:02x}")?;
                }
            }
            f.write_str("\"")
        })
    }
}

#[cfg(feature = "defmt")]
impl defmt::Format for Str<'_> {
    fn format(&self, f: defmt::Formatter<'_>) {
        const SHOWN: usize = 64;
        let shown = self.0.get(..SHOWN).unwrap_or(self.0);
        // The text ends before invalid bytes, and before a character that is cut off.
        let text = shown.utf8_chunks().next().map_or("", |chunk| chunk.valid());
        let more = self.0.len().saturating_sub(text.len());
        if more == 0 {
            defmt::write!(f, "{=str:?}", text)
        } else {
            defmt::write!(f, "{=str:?} and {=usize} bytes", text, more)
        }
    }
}

#[cfg(test)]
mod tests {
    extern crate std;
    use super::*;
    use std::{format, string::ToString};

    #[test]
    fn text() {
        assert_eq!(Str::from("a").to_string(), "a");
        assert_eq!(Str::from(&b"a\xffb\xe2\x82"[..]).to_string(), "a\u{fffd}b\u{fffd}");
        assert_eq!(format!("{:?}", Str::from(&b"\n\"\xff\x1b"[..])), r#""\n\"\xff\u{1b}""#);
    }

    #[test]
    fn debug_is_bounded() {
        let long = [b'\x07'; 100_000];
        let shown = format!("{:?}", Str::from(&long[..]));
        assert!(shown.len() <= 4096 + 2 && shown.ends_with(".."), "{}", shown.len());
    }
}
