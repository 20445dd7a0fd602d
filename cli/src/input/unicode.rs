//! Decodes text files, and undoes what web pages, chats and terminals do to text.

use encoding_rs::{Decoder, DecoderResult, UTF_8};
use std::borrow::Cow;
use std::io::{self, BufRead, Read};
use std::ops::Range;

/// The number of bytes that decide whether an input is text.
const SAMPLE: usize = 512;

/// The most bytes of text that are decoded at once.
const CHUNK: usize = 8 << 10;

/// Stands for undecodable input. It is invalid in UTF-8, whereas U+FFFD would pass for data.
const UNDECODABLE: u8 = 0xff;

/// Reads a stream as UTF-8, or in the encoding of its BOM. Yields UTF-8 without a BOM. What is invalid stays invalid.
///
/// It never waits for more input than the next character needs, because the writer may be waiting for an answer.
pub(crate) fn to_utf8(input: impl BufRead) -> impl BufRead {
    Utf8 { input, decoder: Some(UTF_8.new_decoder()), text: vec![0; CHUNK], unread: 0..0 }
}

struct Utf8<R> {
    input: R,
    /// `None` after the end of the input.
    decoder: Option<Decoder>,
    text: Vec<u8>,
    unread: Range<usize>,
}

impl<R: BufRead> BufRead for Utf8<R> {
    fn fill_buf(&mut self) -> io::Result<&[u8]> {
        while self.unread.is_empty() {
            let Some(decoder) = &mut self.decoder else { break };
            let bytes = self.input.fill_buf()?;
            let is_last = bytes.is_empty();
            // The last byte is kept free for `UNDECODABLE`.
            let (room, _) = self.text.split_at_mut(CHUNK - 1);
            let (result, read, written) = decoder.decode_to_utf8_without_replacement(bytes, room, is_last);
            self.input.consume(read);
            self.unread = 0..written;
            match result {
                DecoderResult::InputEmpty if is_last => self.decoder = None,
                DecoderResult::InputEmpty | DecoderResult::OutputFull => {}
                DecoderResult::Malformed(..) => {
                    self.text.splice(written..=written, [UNDECODABLE]);
                    self.unread.end += 1;
                }
            }
        }
        Ok(self.text.get(self.unread.clone()).unwrap_or_default())
    }

    fn consume(&mut self, amount: usize) {
        self.unread.start += amount;
    }
}

impl<R: BufRead> Read for Utf8<R> {
    fn read(&mut self, out: &mut [u8]) -> io::Result<usize> {
        let len = self.fill_buf()?.read(out)?;
        self.consume(len);
        Ok(len)
    }
}

/// Like [`to_utf8`], for a whole input.
pub(super) fn utf8(bytes: &[u8]) -> Cow<'_, [u8]> {
    if std::str::from_utf8(bytes).is_ok_and(|text| !text.starts_with('\u{feff}')) {
        return bytes.into();
    }
    let mut text = Vec::with_capacity(bytes.len());
    // Reading a slice cannot fail.
    let _ = to_utf8(bytes).read_to_end(&mut text);
    text.into()
}

/// The position of the first byte from [`to_utf8`] that is not text. UTF-16 without a BOM shows as zero bytes.
pub(crate) fn first_undecodable(text: &[u8]) -> Option<usize> {
    text.iter().position(|&byte| matches!(byte, 0 | UNDECODABLE))
}

/// An error that names the line of [`first_undecodable`].
pub(super) fn encoding_error(text: &[u8]) -> Option<String> {
    let (before, _) = text.split_at(first_undecodable(text)?);
    let line = before.split(|&byte| byte == b'\n').count();
    Some(format!("line {line} is not UTF-8 text: save the file as UTF-8"))
}

/// Whether an input begins like text.
pub(crate) fn is_text(bytes: &[u8]) -> bool {
    let sample = utf8(bytes.get(..SAMPLE).unwrap_or(bytes));
    let is_binary = |byte: &u8| byte.is_ascii_control() && !byte.is_ascii_whitespace() && *byte != 0x1b;
    sample.iter().any(u8::is_ascii) && !sample.iter().any(is_binary)
}

/// Removes color codes, Markdown's fences and quotation marks, and shell prompts. Lines keep their numbers.
pub(super) fn without_markup(text: &str) -> String {
    let mut text = text.replace("\r\n", "\n").replace('\r', "\n");
    if text.contains('\x1b') {
        text = anstream::adapter::strip_str(&text).to_string();
    }
    let is_quoted = text.lines().all(|line| line.is_empty() || line.starts_with('>'));
    let lines = text.lines().enumerate().map(|(index, line)| {
        let line = if is_quoted { line.trim_start_matches(['>', ' ']) } else { line };
        let fence = line.trim().strip_prefix("```");
        let is_fence = fence.is_some_and(|language| language.chars().all(|c| c.is_ascii_lowercase()));
        if is_fence || (index <= 1 && line.starts_with("$ ")) { "" } else { line }
    });
    text = lines.flat_map(|line| ["\n", line]).skip(1).collect();
    if text.starts_with('`') { text.trim_end().trim_matches('`').to_owned() } else { text }
}

/// Returns the ASCII character for a typographic one, and `None` for an invisible one.
pub(super) fn plain(c: char) -> Option<char> {
    match c {
        _ if c.is_ascii() => Some(c),
        '\u{ad}' | '\u{200b}'..='\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{2060}' | '\u{feff}' => None,
        '“' | '”' | '„' => Some('"'),
        '‘' | '’' => Some('\''),
        '\u{2010}'..='\u{2014}' | '−' => Some('-'),
        '│' => Some('|'),
        _ if c.is_whitespace() => Some(' '),
        _ => Some(c),
    }
}

/// Applies [`plain`] to a text.
pub(super) fn plain_text(text: &str) -> String {
    text.chars().filter_map(plain).collect()
}
