//! Parses certificates and keys in PEM format. Errors name the file, and never quote a key.

use super::diagnosis::{Content, Format, conversion_advice};
use super::error::tls_error;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use std::borrow::Cow;
use std::path::Path;
use std::string::String;
use std::vec::Vec;
use std::{format, fs, io};

/// Bytes that should be PEM, and the file that they come from.
pub(crate) struct Pem<'a> {
    bytes: Cow<'a, [u8]>,
    path: Option<&'a Path>,
}

impl<'a> Pem<'a> {
    pub fn from_text(text: &'a [u8]) -> Self {
        Pem { bytes: text.into(), path: None }
    }

    pub fn from_file(path: &'a Path) -> io::Result<Self> {
        Ok(Pem { bytes: read_file(path)?.into(), path: Some(path) })
    }

    /// The file to name in a suggested command. `placeholder` stands in if the text has no file.
    pub(super) fn path_or(&self, placeholder: &'static str) -> &Path {
        self.path.unwrap_or(placeholder.as_ref())
    }

    /// Parses one or more certificates.
    pub(super) fn certificates(&self) -> io::Result<Vec<CertificateDer<'static>>> {
        let text = normalize_pem(&self.bytes);
        match Result::<Vec<_>, _>::from_iter(CertificateDer::pem_slice_iter(text.as_bytes())) {
            Ok(found) if !found.is_empty() => Ok(found),
            Ok(_) if text.contains("BEGIN PKCS7") => Err(self.format_error(Format::Pkcs7, Content::Certificates)),
            Ok(_) => Err(self.absence_error(Content::Certificates, "no certificate in PEM format")),
            Err(_) => Err(self.error("a PEM section is damaged or cut off")),
        }
    }

    /// Parses the first key.
    pub(super) fn private_key(&self) -> io::Result<PrivateKeyDer<'static>> {
        let text = normalize_pem(&self.bytes);
        if text.contains("BEGIN ENCRYPTED") || text.contains("4,ENCRYPTED") {
            return Err(self.error("the key is encrypted; decrypt it with `openssl pkey`"));
        }
        // The PEM parser's error is discarded, because it may quote the key.
        PrivateKeyDer::from_pem_slice(text.as_bytes())
            .map_err(|_| self.absence_error(Content::Key, "no complete private key in PEM format"))
    }

    /// Creates an error that names the file, if there is one.
    pub(super) fn error(&self, problem: &str) -> io::Error {
        let error = tls_error(problem);
        match self.path {
            Some(path) => add_path_to_error(path, &error),
            None => error,
        }
    }

    /// Explains why the content was not found. `problem` applies unless the bytes have another known format.
    fn absence_error(&self, content: Content, problem: &str) -> io::Error {
        match Format::of_binary(&self.bytes) {
            Some(format) => self.format_error(format, content),
            None => self.error(problem),
        }
    }

    fn format_error(&self, format: Format, content: Content) -> io::Error {
        self.error(&conversion_advice(self.path_or("FILE"), format, content))
    }
}

/// Puts each `BEGIN` and `END` boundary on a line of its own, and removes other whitespace.
///
/// This repairs common damage to PEM text: a byte order mark from an editor, indentation from YAML, and lines that a properties
/// file has joined.
fn normalize_pem(pem: &[u8]) -> String {
    let text = String::from_utf8_lossy(pem);
    let mut normalized = String::new();
    for part in text.split("-----") {
        if part.starts_with("BEGIN ") || part.starts_with("END ") {
            normalized += &format!("\n-----{part}-----\n");
        } else {
            normalized.extend(part.split_whitespace());
        }
    }
    normalized
}

/// Reads a file. An error names the file.
pub(crate) fn read_file(path: &Path) -> io::Result<Vec<u8>> {
    fs::read(path).map_err(|error| add_path_to_error(path, &error))
}

/// Adds the path to an error's message. If PEM text was passed in place of a path, it is left out, because it may contain a key.
pub(super) fn add_path_to_error(path: &Path, error: &io::Error) -> io::Error {
    let name = path.to_string_lossy();
    let name = if name.contains("-----BEGIN") { "PEM text in place of a path" } else { &name };
    io::Error::new(error.kind(), format!("{name}: {error}"))
}
