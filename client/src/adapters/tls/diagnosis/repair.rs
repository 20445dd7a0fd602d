//! The shell commands that error messages suggest. They write new files. The tests of the client and of the gateway run them.

use super::defect::Defect;
use super::format::Format;
use rustls::pki_types::ServerName;
use std::format;
use std::path::{Path, PathBuf};
use std::string::String;

/// A certificate and its key.
#[derive(Debug)]
pub struct Files {
    pub certificate: PathBuf,
    pub key: PathBuf,
}

/// What a file should contain.
#[derive(Clone, Copy, Debug)]
pub enum Content {
    Certificates,
    Key,
    RevocationLists,
}

/// The end of a message about a defect: how to reissue the certificate, if that helps. The key and the subject stay, so
/// ACLs still match.
pub fn reissue_advice(defect: &Defect, files: &Files) -> String {
    let Some(name) = alt_name_to_issue(defect) else { return String::new() };
    let certificate = quoted(&files.certificate);
    let key = quoted(&files.key);
    let (how, signer) = match defect {
        // `openssl req -x509` makes certificates with CA:TRUE, so there is usually no CA.
        Defect::Authority | Defect::SelfSigned(_) => {
            ("self-signs a new one, which you then have to trust", format!("-signkey {key}"))
        }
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

/// The subjectAltName for a reissued certificate, or `None` if reissuing does not repair the defect.
fn alt_name_to_issue(defect: &Defect) -> Option<String> {
    match defect {
        Defect::NoAltName(Some(name)) | Defect::OtherCommonName { expected: name, .. } => {
            let kind = if matches!(name, ServerName::IpAddress(_)) { "IP" } else { "DNS" };
            Some(format!("{kind}:{}", name.to_str()))
        }
        Defect::NoAltName(None)
        | Defect::Version1
        | Defect::Authority
        | Defect::IssuedAuthority
        | Defect::Algorithm
        | Defect::Purpose => Some("DNS:HOST".into()),
        Defect::SelfSigned(defect) => alt_name_to_issue(defect),
        _ => None,
    }
}

/// Names the format of a file, and gives the command that converts it to PEM. A key from a store stays encrypted.
pub fn conversion_advice(path: &Path, format: Format, content: Content) -> String {
    let path = quoted(path);
    let (tool, only, out) = match content {
        Content::Certificates => ("x509", "-nokeys", format!("-out {path}.pem")),
        Content::Key => ("pkey", "-nocerts", format!("-out {path}.key")),
        Content::RevocationLists => ("crl", "-nokeys", format!("-out {path}.pem")),
    };
    let command = match format {
        Format::Pkcs12 => format!("openssl pkcs12 -in {path} {only} {out}"),
        Format::Jks => format!(
            "keytool -importkeystore -noprompt -srckeystore {path} -destkeystore {path}.p12 -deststoretype pkcs12 \
             && openssl pkcs12 -in {path}.p12 {only} {out}"
        ),
        Format::Der => format!("openssl {tool} -inform der -in {path} {out}"),
        Format::Pkcs7 => format!("openssl pkcs7 -print_certs -in {path} {out}"),
        Format::LegacyEncryption => format!("openssl pkcs8 -topk8 -v2 aes-256-cbc -in {path} {out}"),
    };
    let effect = match format {
        Format::LegacyEncryption => "encrypts it with PBES2",
        _ => "converts it to PEM",
    };
    format!("{format}; `{command}` {effect}")
}

/// Says what ring needs of an EC key, and gives the command that writes the key in that form.
pub fn ec_key_advice(path: &Path, encrypt: bool) -> String {
    let path = quoted(path);
    let cipher = if encrypt { "-v2 aes-256-cbc" } else { "-nocrypt" };
    format!(
        "an EC key must name the curve P-256 or P-384, and include its public key, which keytool omits; rewrite it: \
         `openssl ec -in {path} -param_enc named_curve -conv_form uncompressed \
         | openssl pkcs8 -topk8 {cipher} -out {path}.key`"
    )
}

/// A path as one word for a POSIX shell.
fn quoted(path: &Path) -> String {
    let path = path.to_string_lossy();
    let is_plain = path.chars().all(|char| char.is_alphanumeric() || "/._-".contains(char));
    if is_plain { path.into() } else { format!("'{}'", path.replace('\'', r"'\''")) }
}
