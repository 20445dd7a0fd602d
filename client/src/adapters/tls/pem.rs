//! Parses certificates, keys and CRLs in PEM format, and recognizes the other formats that they come in. Errors name the file, and
//! never quote a key.

use super::diagnosis::{Content, Format, conversion_advice};
use super::error::tls_error;
use core::char::REPLACEMENT_CHARACTER;
use encoding_rs::UTF_8;
use pkcs8::der::{Decode, asn1::AnyRef};
use pkcs8::{EncryptedPrivateKeyInfo, pkcs5};
use rustls::pki_types::pem::{self, PemObject};
use rustls::pki_types::{CertificateDer, CertificateRevocationListDer, PrivateKeyDer};
use std::path::{Path, PathBuf};
use std::string::String;
use std::vec::Vec;
use std::{format, fs, io};

const DASHES: &str = "-----";
const COMMENT_MARKERS: [&str; 3] = ["#", ";", "//"];

/// Bytes that should be PEM, and the file that they come from. They may be a secret, so there is no `Debug`.
#[derive(Clone, PartialEq)]
pub struct Pem {
    bytes: Vec<u8>,
    path: Option<PathBuf>,
    skips_indented_sections: bool,
}

/// The password for an encrypted key.
#[derive(Clone, Copy)]
pub enum KeyPassword<'a> {
    Given(&'a str),
    /// The text says how to give one.
    Missing(&'static str),
}

impl Pem {
    pub fn new(bytes: Vec<u8>, path: Option<&Path>) -> Self {
        Pem { bytes, path: path.map(PathBuf::from), skips_indented_sections: false }
    }

    /// If any section begins at the start of a line, drops the sections that do not, as OpenSSL does. An operator may have disabled
    /// a CA by indenting it. The client does not call this, because text in a program is often indented unevenly.
    pub fn without_indented_sections(self) -> Self {
        Pem { skips_indented_sections: true, ..self }
    }

    pub(crate) fn from_text(text: &[u8]) -> Self {
        Self::new(text.into(), None)
    }

    pub(crate) fn from_file(path: &Path) -> io::Result<Self> {
        Ok(Self::new(read_file(path)?, Some(path)))
    }

    pub(super) fn path(&self) -> Option<&Path> {
        self.path.as_deref()
    }

    /// The file to name in a suggested command. `placeholder` stands in if the text has no file.
    pub(super) fn path_or(&self, placeholder: &'static str) -> &Path {
        self.path().unwrap_or(placeholder.as_ref())
    }

    /// Parses one or more certificates.
    pub fn certificates(&self) -> io::Result<Vec<CertificateDer<'static>>> {
        self.sections(Content::Certificates)
    }

    /// Parses one or more CRLs.
    pub fn revocation_lists(&self) -> io::Result<Vec<CertificateRevocationListDer<'static>>> {
        self.sections(Content::RevocationLists)
    }

    /// Parses the first unencrypted key, or else decrypts the first encrypted one.
    pub(super) fn private_key(&self, password: KeyPassword<'_>) -> io::Result<PrivateKeyDer<'static>> {
        let text = self.text(Content::Key)?;
        if text.contains("Proc-Type:4,ENCRYPTED") {
            return Err(self.format_error(Format::LegacyEncryption, Content::Key));
        }
        match PrivateKeyDer::from_pem_slice(text.as_bytes()) {
            Err(pem::Error::NoItemsFound) => self.decrypt(&text, password),
            result => result.map_err(|error| self.parse_error(&error, &text, Content::Key)),
        }
    }

    /// Creates an error that names the file, if there is one.
    pub(super) fn error(&self, problem: &str) -> io::Error {
        let error = tls_error(problem);
        match &self.path {
            Some(path) => add_path_to_error(path, &error),
            None => error,
        }
    }

    /// The text in the form that the PEM parser accepts.
    fn text(&self, content: Content) -> io::Result<String> {
        if let Some(format) = Format::of_binary(&self.bytes) {
            return Err(self.format_error(format, content));
        }
        // A byte order mark can select UTF-16.
        let (text, _, _) = UTF_8.decode(&self.bytes);
        // Text that also serves a C library ends with a NUL.
        let mut text = text.trim_end_matches('\0').replace("\r\n", "\n").replace('\r', "\n");
        if let Some(line) = find_undecodable_line(&text) {
            return Err(self.error(&format!("line {line} cannot be decoded; save the file as UTF-8")));
        }
        // PEM is ASCII, but concatenated files have byte order marks in the middle.
        text.retain(|character| character.is_ascii());
        if self.skips_indented_sections {
            text = remove_indented_boundaries(&text);
        }
        Ok(normalize(&text))
    }

    fn sections<T: PemObject>(&self, content: Content) -> io::Result<Vec<T>> {
        let text = self.text(content)?;
        match Result::<Vec<_>, _>::from_iter(T::pem_slice_iter(text.as_bytes())) {
            Ok(sections) if sections.is_empty() => Err(self.absence_error(&text, content)),
            result => result.map_err(|error| self.parse_error(&error, &text, content)),
        }
    }

    fn decrypt(&self, text: &str, password: KeyPassword<'_>) -> io::Result<PrivateKeyDer<'static>> {
        let legacy_error = || self.format_error(Format::LegacyEncryption, Content::Key);
        // The PEM parser skips labels that it does not know.
        let text = text.replace("ENCRYPTED PRIVATE KEY", "PRIVATE KEY");
        let encrypted = PrivateKeyDer::from_pem_slice(text.as_bytes());
        let encrypted = encrypted.map_err(|error| self.parse_error(&error, &text, Content::Key))?;
        AnyRef::from_der(encrypted.secret_der()).map_err(|_| self.damage_error())?;
        let info = EncryptedPrivateKeyInfo::from_der(encrypted.secret_der()).ok();
        let info = info.filter(|info| info.encryption_algorithm.pbes2().is_some()).ok_or_else(legacy_error)?;
        let typed = if let KeyPassword::Given(typed) = password { typed } else { "" };
        // Whitespace around a password is usually accidental, so also try without it.
        match (info.decrypt(typed).or_else(|_| info.decrypt(typed.trim())), password) {
            (Ok(key), _) => Ok(PrivateKeyDer::Pkcs8(key.as_bytes().to_vec().into())),
            (Err(pkcs8::Error::EncryptedPrivateKey(pkcs5::Error::UnsupportedAlgorithm { .. })), _) => {
                Err(legacy_error())
            }
            (Err(_), KeyPassword::Missing(remedy)) => Err(self.error(&format!("the key is encrypted: {remedy}"))),
            (Err(_), KeyPassword::Given("")) => Err(self.error("the key is encrypted, but its password is empty")),
            (Err(_), KeyPassword::Given(_)) => Err(self.error("the password does not decrypt the key")),
        }
    }

    /// Replaces the parser's error, which may quote a key.
    fn parse_error(&self, error: &pem::Error, text: &str, content: Content) -> io::Error {
        match error {
            pem::Error::NoItemsFound => self.absence_error(text, content),
            pem::Error::MissingSectionEnd { .. } => {
                self.error("a PEM section has no END line, so the file may be cut off")
            }
            _ => self.damage_error(),
        }
    }

    pub(super) fn damage_error(&self) -> io::Error {
        self.error("a PEM section is damaged: it needs complete base64 between its BEGIN and END lines")
    }

    /// Says what the text contains in place of `content`.
    fn absence_error(&self, text: &str, content: Content) -> io::Error {
        let wanted = match content {
            Content::Certificates => "certificate",
            Content::Key => "private key",
            Content::RevocationLists => "CRL",
        };
        let label = text.lines().find_map(|line| line.strip_prefix("-----BEGIN ")?.strip_suffix(DASHES));
        match (label, content) {
            (Some("PKCS7"), Content::Certificates) => self.format_error(Format::Pkcs7, content),
            (Some(label), _) => self.error(&format!("no {wanted} in PEM format, but a section {label:?}")),
            (None, _) => self.error(&format!("no {wanted} in PEM format")),
        }
    }

    fn format_error(&self, format: Format, content: Content) -> io::Error {
        self.error(&conversion_advice(self.path_or("FILE"), format, content))
    }
}

/// The number of the first line that is in another encoding. Text outside of the sections is a comment, and may be in any
/// encoding that extends ASCII.
fn find_undecodable_line(text: &str) -> Option<usize> {
    let mut is_in_section = false;
    for (line, number) in text.lines().zip(1..).filter(|(line, _)| !is_commented_out(line)) {
        is_in_section |= line.contains("-----BEGIN ");
        // UTF-16 without a byte order mark is valid UTF-8, with a NUL beside each letter.
        if line.contains('\0') || (is_in_section && line.contains(REPLACEMENT_CHARACTER)) {
            return Some(number);
        }
        is_in_section &= !line.contains("-----END ");
    }
    None
}

/// If any section begins at the start of a line, removes the boundaries that do not.
fn remove_indented_boundaries(text: &str) -> String {
    let text = text.replace("----------BEGIN ", "-----\n-----BEGIN ");
    if !text.lines().any(|line| line.starts_with("-----BEGIN ")) {
        return text;
    }
    let kept = text.lines().filter(|line| line.starts_with(DASHES) || !has_boundary(line));
    kept.flat_map(|line| [line, "\n"]).collect()
}

/// Puts each `BEGIN` and `END` boundary on a line of its own, and removes other whitespace and boundaries that are commented out.
///
/// This repairs common damage to PEM text: indentation from YAML, and lines that a properties file or `cat` has joined.
fn normalize(text: &str) -> String {
    let mut normalized = String::new();
    for line in text.lines().filter(|line| !is_commented_out(line)) {
        for (index, part) in line.split(DASHES).enumerate() {
            if index > 0 && is_boundary(part) {
                normalized += &format!("\n{DASHES}{part}{DASHES}\n");
            } else {
                normalized.extend(part.split_whitespace());
            }
        }
    }
    normalized
}

fn is_commented_out(line: &str) -> bool {
    has_boundary(line) && COMMENT_MARKERS.iter().any(|marker| line.trim_start().starts_with(marker))
}

fn has_boundary(line: &str) -> bool {
    line.contains("-----BEGIN ") || line.contains("-----END ")
}

/// Whether the text between two runs of dashes begins or ends a section. Errors quote a label, so one in which missing dashes have
/// left part of a key does not count.
fn is_boundary(text: &str) -> bool {
    let label = text.strip_prefix("BEGIN ").or_else(|| text.strip_prefix("END "));
    label.is_some_and(|label| label.bytes().all(|byte| matches!(byte, b'A'..=b'Z' | b'0'..=b'9' | b' ' | b'.' | b'#')))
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

#[cfg(test)]
mod tests {
    use super::*;

    fn section(body: &str) -> String {
        format!("-----BEGIN CERTIFICATE-----\n{body}\n-----END CERTIFICATE-----\n")
    }

    fn bodies(text: &str) -> Vec<Vec<u8>> {
        Pem::from_text(text.as_bytes()).certificates().unwrap().iter().map(|der| der.to_vec()).collect()
    }

    #[test]
    fn a_certificate_that_is_commented_out_is_not_read() {
        for marker in ["#", "  # ", ";", "// "] {
            let disabled: String = section("AQID").lines().map(|line| format!("{marker}{line}\n")).collect();
            assert_eq!(bodies(&(disabled + &section("//8A"))), [[255, 255, 0]], "{marker}");
        }
    }

    #[test]
    fn an_indented_certificate_counts_for_the_gateway_only_if_all_are_indented() {
        let count =
            |text: String| Pem::from_text(text.as_bytes()).without_indented_sections().certificates().unwrap().len();
        let indented = |prefix| section("AQID").lines().map(|line| format!("{prefix}{line}\n")).collect::<String>();
        for prefix in ["  ", "\t", "> ", "REM "] {
            assert_eq!(count(indented(prefix) + &section("//8A")), 1, "{prefix}");
            assert_eq!(count(section("//8A") + &indented(prefix)), 1, "{prefix}");
        }
        assert_eq!(count(indented("  ").repeat(2)), 2);
        assert_eq!(count(format!("\u{feff}{}", section("AQID").trim_end()).repeat(2)), 2);
        assert_eq!(bodies(&(section("//8A") + &indented("  "))).len(), 2);
    }

    fn utf16(text: &str) -> [Vec<u8>; 2] {
        [u16::to_le_bytes, u16::to_be_bytes].map(|unit| text.encode_utf16().flat_map(unit).collect())
    }

    #[test]
    fn a_byte_order_mark_selects_the_encoding_and_a_comment_may_have_another() {
        let plain = section("AQID");
        let marked = format!("\u{feff}{}", plain.replace('\n', "\r\n"));
        let commented = [b"friendlyName: Z\xe4hler\n", plain.as_bytes(), b"# Z\xe4hler\n"].concat();
        let terminated = format!("{plain}\0").into_bytes();
        for bytes in utf16(&marked).into_iter().chain([marked.into_bytes(), commented, terminated]) {
            assert_eq!(*Pem::from_text(&bytes).certificates().unwrap()[0], [1, 2, 3], "{bytes:?}");
        }
    }

    #[test]
    fn a_section_in_another_encoding_is_an_error_that_names_the_line() {
        let plain = section("AQID");
        let [little_endian, big_endian] = utf16(&plain);
        let appended = [plain.as_bytes(), &little_endian].concat();
        let latin_1 = b"-----BEGIN CERTIFICATE-----\r\nAQ\xa0ID\r\n-----END CERTIFICATE-----".to_vec();
        for (bytes, line) in [(little_endian, 1), (big_endian, 1), (appended, 4), (latin_1, 2)] {
            let pem = Pem::from_text(&bytes).without_indented_sections();
            let expected = format!("line {line} cannot be decoded; save the file as UTF-8");
            assert_eq!(format!("{}", pem.certificates().unwrap_err()), expected);
            assert_eq!(format!("{}", pem.private_key(KeyPassword::Given("")).unwrap_err()), expected);
        }
    }

    #[test]
    fn sections_may_share_a_line() {
        assert_eq!(bodies(&(section("AQID") + &section("//8A")).replace('\n', "")), [[1, 2, 3], [255, 255, 0]]);
    }

    #[test]
    fn a_boundary_without_its_closing_dashes_does_not_reveal_the_key() {
        let pem = Pem::from_text(b"-----BEGIN PRIVATE KEY c2VjcmV0 -----END PRIVATE KEY-----");
        let error = pem.private_key(KeyPassword::Given("")).unwrap_err();
        assert_eq!(format!("{error}"), "no private key in PEM format");
    }
}
