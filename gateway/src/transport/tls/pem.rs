//! Reads certificates and keys from PEM files, and recognizes the other formats that they come in.

use crate::config::text::{FileError, Text, read_bytes};
use kafka_view_client::adapters::tls_diagnosis::{Content, Format, conversion_advice};
use pkcs8::der::{Decode, asn1::AnyRef};
use pkcs8::{EncryptedPrivateKeyInfo, pkcs5};
use std::path::{Path, PathBuf};
use tokio_rustls::rustls::RootCertStore;
use tokio_rustls::rustls::pki_types::pem::{self, PemObject};
use tokio_rustls::rustls::pki_types::{CertificateDer, CertificateRevocationListDer, PrivateKeyDer};

const BEGIN: &str = "-----BEGIN ";

#[derive(Debug, thiserror::Error)]
pub enum Error {
    #[error(transparent)]
    Read(#[from] FileError),
    #[error("{}: {}", path.display(), conversion_advice(path, *format, *content))]
    Format { path: PathBuf, format: Format, content: Content },
    #[error("{}: {problem}", path.display())]
    Content { path: PathBuf, problem: Problem },
}

#[derive(Debug, thiserror::Error)]
pub enum Problem {
    #[error("no {0} in PEM format")]
    Missing(&'static str),
    #[error("no {wanted} in PEM format, but a section \"{label}\"")]
    OtherLabel { wanted: &'static str, label: String },
    #[error("a PEM section has no END line, so the file may be cut off")]
    Truncated,
    #[error("a PEM section is damaged: it needs complete base64 between separate BEGIN and END lines")]
    Damaged,
    #[error("the key is encrypted: set key_password_file or key_password_env")]
    NoPassword,
    #[error("the key is encrypted, but its password file or variable is empty")]
    EmptyPassword,
    #[error("the password does not decrypt the key")]
    WrongPassword,
}

/// Trusts the certificates from this file as CAs.
pub fn roots(path: &Path, certificates: Vec<CertificateDer<'_>>) -> Result<RootCertStore, Error> {
    let mut roots = RootCertStore::empty();
    for certificate in certificates {
        roots.add(certificate).map_err(|_| Error::Content { path: path.into(), problem: Problem::Damaged })?;
    }
    Ok(roots)
}

/// Reads one or more certificates.
pub fn certificates(path: &Path) -> Result<Vec<CertificateDer<'static>>, Error> {
    File::read(path, Content::Certificates)?.sections()
}

/// Reads one or more CRLs.
pub fn revocation_lists(path: &Path) -> Result<Vec<CertificateRevocationListDer<'static>>, Error> {
    File::read(path, Content::RevocationLists)?.sections()
}

/// Reads the first unencrypted key, or else decrypts the first encrypted one.
pub fn private_key(path: &Path, password: Option<&str>) -> Result<PrivateKeyDer<'static>, Error> {
    let file = File::read(path, Content::Key)?;
    match PrivateKeyDer::from_pem_slice(file.text.as_bytes()) {
        Err(pem::Error::NoItemsFound) => file.decrypt(password),
        result => result.map_err(|error| file.explain(&error)),
    }
}

struct File<'a> {
    path: &'a Path,
    content: Content,
    bytes: Vec<u8>,
    text: String,
}

impl<'a> File<'a> {
    fn read(path: &'a Path, content: Content) -> Result<Self, Error> {
        let bytes = read_bytes(path)?;
        // Concatenated files have byte order marks in the middle, and may lack a line break between them.
        let mut text =
            Text::decode(&bytes).text.replace('\u{feff}', "").replace("----------BEGIN ", "-----\n-----BEGIN ");
        // Text that was copied from YAML is indented.
        if !text.lines().any(|line| line.starts_with(BEGIN)) {
            text = text.lines().flat_map(|line| [line.trim(), "\n"]).collect();
        }
        Ok(File { path, content, bytes, text })
    }

    fn sections<T: PemObject>(&self) -> Result<Vec<T>, Error> {
        match T::pem_slice_iter(self.text.as_bytes()).collect::<Result<Vec<_>, _>>() {
            Ok(sections) if sections.is_empty() => Err(self.explain(&pem::Error::NoItemsFound)),
            result => result.map_err(|error| self.explain(&error)),
        }
    }

    fn decrypt(&self, password: Option<&str>) -> Result<PrivateKeyDer<'static>, Error> {
        // The PEM reader skips labels that it does not know.
        let text = self.text.replace("ENCRYPTED PRIVATE KEY", "PRIVATE KEY");
        let encrypted = PrivateKeyDer::from_pem_slice(text.as_bytes()).map_err(|error| self.explain(&error))?;
        AnyRef::from_der(encrypted.secret_der()).map_err(|_| self.problem(Problem::Damaged))?;
        let info = EncryptedPrivateKeyInfo::from_der(encrypted.secret_der()).ok();
        let info = info.filter(|info| info.encryption_algorithm.pbes2().is_some());
        let info = info.ok_or_else(|| self.foreign(Format::LegacyEncryption))?;
        let typed = password.unwrap_or_default();
        // Whitespace around a password is rarely part of it, and here a second try tells.
        match info.decrypt(typed).or_else(|_| info.decrypt(typed.trim())) {
            Ok(key) => Ok(PrivateKeyDer::Pkcs8(key.as_bytes().to_vec().into())),
            Err(pkcs8::Error::EncryptedPrivateKey(pkcs5::Error::UnsupportedAlgorithm { .. })) => {
                Err(self.foreign(Format::LegacyEncryption))
            }
            Err(_) if password.is_none() => Err(self.problem(Problem::NoPassword)),
            Err(_) if typed.is_empty() => Err(self.problem(Problem::EmptyPassword)),
            Err(_) => Err(self.problem(Problem::WrongPassword)),
        }
    }

    /// Replaces the reader's error, which may quote a key.
    fn explain(&self, error: &pem::Error) -> Error {
        match error {
            pem::Error::NoItemsFound => self.explain_absence(),
            pem::Error::MissingSectionEnd { .. } if !self.text.trim_end().ends_with('-') => {
                self.problem(Problem::Truncated)
            }
            _ if self.text.contains("Proc-Type: 4,ENCRYPTED") => {
                Error::Format { path: self.path.into(), format: Format::LegacyEncryption, content: Content::Key }
            }
            _ => self.problem(Problem::Damaged),
        }
    }

    fn explain_absence(&self) -> Error {
        let wanted = match self.content {
            Content::Certificates => "certificate",
            Content::Key => "private key",
            Content::RevocationLists => "CRL",
        };
        let label = self.text.lines().find_map(|line| Some(line.strip_prefix(BEGIN)?.split_once('-')?.0));
        match (Format::of_binary(&self.bytes), label, self.content) {
            (Some(format), ..) => self.foreign(format),
            (_, Some("PKCS7"), Content::Certificates) => self.foreign(Format::Pkcs7),
            (_, Some(label), _) => self.problem(Problem::OtherLabel { wanted, label: label.into() }),
            (_, None, _) => self.problem(Problem::Missing(wanted)),
        }
    }

    fn foreign(&self, format: Format) -> Error {
        Error::Format { path: self.path.into(), format, content: self.content }
    }

    fn problem(&self, problem: Problem) -> Error {
        Error::Content { path: self.path.into(), problem }
    }
}
