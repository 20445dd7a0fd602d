//! Decodes text files, and undoes what web pages, chats and terminals do to text.

use std::io::{self, BufRead, BufReader, Read};

/// The number of bytes that decide whether an input is text.
const SAMPLE: usize = 512;

#[derive(Clone, Copy, PartialEq)]
enum Encoding {
    Utf8,
    Utf16Le,
    Utf16Be,
}

impl Encoding {
    /// Returns the encoding and the size of its BOM. UTF-16 must begin with ASCII, or after a BOM with Latin-1 or
    /// punctuation.
    fn of(bytes: &[u8]) -> (Self, usize) {
        match bytes {
            [0xef, 0xbb, 0xbf, ..] => (Encoding::Utf8, 3),
            [0xff, 0xfe] | [0xff, 0xfe, _, 0 | 0x20, ..] => (Encoding::Utf16Le, 2),
            [0xfe, 0xff] | [0xfe, 0xff, 0 | 0x20, ..] => (Encoding::Utf16Be, 2),
            [b'\t'..=b'~', 0, b'\t'..=b'~', 0, ..] => (Encoding::Utf16Le, 0),
            [0, b'\t'..=b'~', 0, b'\t'..=b'~', ..] => (Encoding::Utf16Be, 0),
            _ => (Encoding::Utf8, 0),
        }
    }
}

/// Converts a stream in UTF-8 or UTF-16 to UTF-8 without a BOM. What is invalid stays invalid.
pub(crate) fn to_utf8<'i>(input: &'i mut dyn BufRead) -> io::Result<Box<dyn BufRead + 'i>> {
    let (encoding, bom) = Encoding::of(input.fill_buf()?);
    input.consume(bom);
    Ok(match encoding {
        Encoding::Utf8 => Box::new(input),
        _ => Box::new(BufReader::new(Utf16 { input, encoding, line: io::Cursor::default() })),
    })
}

/// Converts a line at a time, because the writer may wait for an answer.
struct Utf16<'i> {
    input: &'i mut dyn BufRead,
    encoding: Encoding,
    line: io::Cursor<Vec<u8>>,
}

impl Read for Utf16<'_> {
    fn read(&mut self, out: &mut [u8]) -> io::Result<usize> {
        const LONE_SURROGATE: u16 = 0xdc00;
        /// A longer line is converted in parts, which never split a surrogate pair.
        const MAX_UNITS: usize = 1 << 16;
        const NOT_UTF8: u8 = 0xff;
        if self.line.fill_buf()?.is_empty() {
            let (mut units, mut line) = (Vec::new(), Vec::new());
            let mut bytes = (&mut self.input).bytes();
            let is_full = |len, last| len > MAX_UNITS || (len == MAX_UNITS && !matches!(last, 0xd800..LONE_SURROGATE));
            while !units.last().is_some_and(|&last| last == u16::from(b'\n') || is_full(units.len(), last)) {
                let Some(first) = bytes.next().transpose()? else { break };
                units.push(match bytes.next().transpose()? {
                    Some(second) if self.encoding == Encoding::Utf16Le => u16::from_le_bytes([first, second]),
                    Some(second) => u16::from_be_bytes([first, second]),
                    None => LONE_SURROGATE,
                });
            }
            for c in char::decode_utf16(units) {
                match c {
                    Ok(c) => line.extend(c.encode_utf8(&mut [0; 4]).bytes()),
                    Err(_) => line.push(NOT_UTF8),
                }
            }
            self.line = io::Cursor::new(line);
        }
        self.line.read(out)
    }
}

/// Like [`to_utf8`], for a whole input.
pub(super) fn utf8(mut bytes: &[u8]) -> Vec<u8> {
    let mut text = Vec::new();
    // Reading a slice cannot fail.
    let _ = to_utf8(&mut bytes).and_then(|mut reader| reader.read_to_end(&mut text));
    text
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
    let text = if text.starts_with('`') { text.trim_end().trim_matches('`') } else { &text };
    // Within real quotes or among escapes, an entity may be data.
    if text.contains(['"', '\'']) || text.trim_start().starts_with('\\') {
        return text.to_owned();
    }
    let entities = [
        ("&quot;", "\""),
        ("&#39;", "'"),
        ("&#x27;", "'"),
        ("&lt;", "<"),
        ("&gt;", ">"),
        ("&nbsp;", " "),
        ("&amp;", "&"),
    ];
    entities.iter().fold(text.to_owned(), |text, (entity, plain)| text.replace(entity, plain))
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

/// Applies [`plain`] to JSON, except for the content of its strings.
pub(super) fn plain_json(text: &str) -> String {
    let (mut opening, mut is_escaped) = (None, false);
    let convert = |c: char| {
        let Some(quote) = opening else {
            opening = Some(c).filter(|&c| plain(c) == Some('"'));
            return plain(c);
        };
        if !is_escaped && (c == '"' || (quote != '"' && plain(c) == Some('"'))) {
            opening = None;
            return Some('"');
        }
        is_escaped = c == '\\' && !is_escaped;
        Some(c)
    };
    text.chars().filter_map(convert).collect()
}
