//! Reads text files as editors save them: UTF-8, or UTF-16 with a byte order mark.

use std::fs::File;
use std::io::{self, Read};
use std::path::{Path, PathBuf};
use toml_parser::Source;
use toml_parser::lexer::TokenKind;

/// Maximum size of a file. A bundle of all public CAs has about 200 KB.
const MAX_LEN: usize = 8 << 20;

#[derive(Debug, thiserror::Error)]
pub enum FileError {
    #[error("{path}: {1}", path = .0.display())]
    Io(PathBuf, io::Error),
    #[error("{}: the file is larger than {MAX_LEN} bytes", .0.display())]
    TooLarge(PathBuf),
    #[error("{}: line {line} cannot be decoded: save the file as UTF-8", path.display())]
    Encoding { path: PathBuf, line: usize },
    #[error("a setting holds PEM text instead of a path: save the text in a file")]
    Inline,
}

/// Reads a file in which every character matters.
pub fn read(path: &Path) -> Result<String, FileError> {
    decode(path, |text| text.find(char::REPLACEMENT_CHARACTER))
}

/// Reads a TOML file. Its comments may be in a legacy code page.
pub fn read_toml(path: &Path) -> Result<String, FileError> {
    decode(path, |text| {
        let settings = Source::new(text).lex().filter(|token| token.kind() != TokenKind::Comment);
        settings.map(|token| token.span()).find_map(|span| {
            let offset = text.get(span.start()..span.end())?.find(char::REPLACEMENT_CHARACTER)?;
            Some(span.start() + offset)
        })
    })
}

pub fn read_bytes(path: &Path) -> Result<Vec<u8>, FileError> {
    // The other errors would show it, and it may be a private key.
    if path.to_string_lossy().contains("-----BEGIN") {
        return Err(FileError::Inline);
    }
    let mut bytes = Vec::new();
    match File::open(path).and_then(|file| file.take(MAX_LEN as u64 + 1).read_to_end(&mut bytes)) {
        Ok(..=MAX_LEN) => Ok(bytes),
        Ok(_) => Err(FileError::TooLarge(path.into())),
        Err(error) => Err(FileError::Io(path.into(), error)),
    }
}

/// The number of the line with the byte at `offset`. The first line has number 1.
pub fn line_at(text: &str, offset: usize) -> usize {
    1 + text.bytes().take(offset).filter(|byte| *byte == b'\n').count()
}

/// Undecodable bytes become U+FFFD. `find_damage` returns the offset of the first one that matters.
fn decode(path: &Path, find_damage: impl FnOnce(&str) -> Option<usize>) -> Result<String, FileError> {
    let bytes = read_bytes(path)?;
    let (text, _, is_lossy) = encoding_rs::UTF_8.decode(&bytes);
    let damage = if is_lossy { find_damage(&text) } else { None };
    // UTF-16 without a byte order mark can be valid UTF-8, with a NUL beside each letter.
    match text.find('\0').or(damage) {
        Some(offset) => Err(FileError::Encoding { path: path.into(), line: line_at(&text, offset) }),
        None => Ok(text.into_owned()),
    }
}
