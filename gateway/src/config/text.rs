//! Reads text files as editors save them: UTF-8 or UTF-16, with or without a byte order mark.

use std::borrow::Cow;
use std::fs::File;
use std::io::{self, Read};
use std::path::{Path, PathBuf};

/// Maximum size of a file. A bundle of all public CAs has about 200 KB.
const MAX_LEN: usize = 8 << 20;

#[derive(Debug, thiserror::Error)]
pub enum FileError {
    #[error("{path}: {1}", path = .0.display())]
    Io(PathBuf, io::Error),
    #[error("{}: the file is larger than {MAX_LEN} bytes", .0.display())]
    TooLarge(PathBuf),
    #[error("{}: the text has an unknown encoding: save it as UTF-8", .0.display())]
    Encoding(PathBuf),
    #[error("a setting holds PEM text instead of a path: save the text in a file")]
    Inline,
}

/// Reads a file in which every character matters.
pub fn read(path: &Path) -> Result<String, FileError> {
    let Text { text, is_lossy } = Text::decode(&read_bytes(path)?);
    if is_lossy { Err(FileError::Encoding(path.into())) } else { Ok(text) }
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

pub struct Text {
    pub text: String,
    /// Whether invalid bytes became U+FFFD.
    pub is_lossy: bool,
}

impl Text {
    pub fn decode(bytes: &[u8]) -> Self {
        match bytes {
            [0xef, 0xbb, 0xbf, rest @ ..] => Self::utf8(rest),
            [0xff, 0xfe, rest @ ..] => Self::utf16(rest, u16::from_le_bytes),
            [0xfe, 0xff, rest @ ..] => Self::utf16(rest, u16::from_be_bytes),
            [1..=0x7f, 0, 1..=0x7f, 0, ..] => Self::utf16(bytes, u16::from_le_bytes),
            [0, 1..=0x7f, 0, 1..=0x7f, ..] => Self::utf16(bytes, u16::from_be_bytes),
            _ => Self::utf8(bytes),
        }
    }

    fn utf8(bytes: &[u8]) -> Self {
        let text = String::from_utf8_lossy(bytes);
        Text { is_lossy: matches!(text, Cow::Owned(_)), text: text.into() }
    }

    fn utf16(bytes: &[u8], unit: fn([u8; 2]) -> u16) -> Self {
        let units: Vec<_> = bytes.chunks(2).map(|pair| pair.try_into().map_or(0xfffd, unit)).collect();
        let text = String::from_utf16_lossy(&units);
        Text { is_lossy: text.contains(char::REPLACEMENT_CHARACTER), text }
    }
}
