//! The shell commands that error messages suggest. They write new files. `tests/relay/certificates.rs` runs them.

use super::defect::Defect;
use std::path::{Path, PathBuf};
use tokio_rustls::rustls::pki_types::ServerName;

/// A certificate and its key.
#[derive(Debug)]
pub struct Files {
    pub certificate: PathBuf,
    pub key: PathBuf,
}

/// The end of a message about a defect: how to reissue the certificate, if that helps. The key and the subject stay, so
/// ACLs still match.
pub fn advice(defect: &Defect, files: &Files) -> String {
    let (certificate, key) = (quoted(&files.certificate), quoted(&files.key));
    let name = match defect {
        Defect::NoAltName(Some(name @ ServerName::IpAddress(_))) => format!("IP:{}", name.to_str()),
        Defect::NoAltName(Some(name)) => format!("DNS:{}", name.to_str()),
        Defect::NoAltName(None) | Defect::Version1 | Defect::Authority | Defect::Algorithm | Defect::Purpose => {
            "DNS:HOST".into()
        }
        _ => return String::new(),
    };
    let (how, signer) = match defect {
        // `openssl req -x509` makes such certificates, so there is usually no CA.
        Defect::Authority => ("self-signs a new one, which you then have to trust", format!("-signkey {key}")),
        _ => (
            "has your CA reissue it, as version 3 with a subjectAltName",
            "-CA ca.pem -CAkey ca.key -CAcreateserial".into(),
        ),
    };
    format!(
        "; `echo subjectAltName={name} > san.ext && openssl x509 -x509toreq -in {certificate} -signkey {key} \
         | openssl x509 -req {signer} -days 365 -extfile san.ext -out {certificate}.new` {how}"
    )
}

/// A format that the gateway does not read.
#[derive(Clone, Copy, Debug, thiserror::Error)]
pub enum Format {
    #[error("this is a PKCS#12 store, not PEM")]
    Pkcs12,
    #[error("this is a Java keystore, not PEM")]
    Jks,
    #[error("this is binary DER, not PEM")]
    Der,
    #[error("this is a PKCS#7 bundle, not a list of PEM certificates")]
    Pkcs7,
    #[error("the key is encrypted with another scheme than PKCS#8 with PBES2")]
    LegacyEncryption,
}

impl Format {
    /// What [`conversion`] does to such a file.
    pub fn remedy(self) -> &'static str {
        match self {
            Format::LegacyEncryption => "encrypts it with PBES2",
            _ => "converts it to PEM",
        }
    }
}

/// What a file should contain.
#[derive(Clone, Copy, Debug)]
pub enum Content {
    Certificates,
    Key,
    RevocationLists,
}

/// The command that converts a file to PEM. A key from a store stays encrypted.
pub fn conversion(path: &Path, format: Format, content: Content) -> String {
    let path = quoted(path);
    let (tool, only, out) = match content {
        Content::Certificates => ("x509", "-nokeys", format!("-out {path}.pem")),
        Content::Key => ("pkey", "-nocerts", format!("-out {path}.key")),
        Content::RevocationLists => ("crl", "-nokeys", format!("-out {path}.pem")),
    };
    match format {
        Format::Pkcs12 => format!("openssl pkcs12 -in {path} {only} {out}"),
        Format::Jks => format!(
            "keytool -importkeystore -noprompt -srckeystore {path} -destkeystore {path}.p12 -deststoretype pkcs12 \
             && openssl pkcs12 -in {path}.p12 {only} {out}"
        ),
        Format::Der => format!("openssl {tool} -inform der -in {path} {out}"),
        Format::Pkcs7 => format!("openssl pkcs7 -print_certs -in {path} {out}"),
        Format::LegacyEncryption => format!("openssl pkcs8 -topk8 -v2 aes-256-cbc -in {path} {out}"),
    }
}

/// The command that writes an EC key with the name of its curve and its whole public key, as ring needs it.
pub fn complete_ec_key(path: &Path, encrypt: bool) -> String {
    let (path, cipher) = (quoted(path), if encrypt { "-v2 aes-256-cbc" } else { "-nocrypt" });
    format!(
        "openssl ec -in {path} -param_enc named_curve -conv_form uncompressed \
         | openssl pkcs8 -topk8 {cipher} -out {path}.key"
    )
}

/// A path as one word for a POSIX shell.
fn quoted(path: &Path) -> String {
    let path = path.to_string_lossy();
    let is_plain = path.chars().all(|char| char.is_alphanumeric() || "/._-".contains(char));
    if is_plain { path.into() } else { format!("'{}'", path.replace('\'', r"'\''")) }
}
