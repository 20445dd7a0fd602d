//! Recognizes the formats other than PEM that certificates and keys come in.

use core::fmt;
use x509_cert::der::{Decode, asn1::AnyRef};

/// A format that has to be converted.
#[derive(Clone, Copy, Debug)]
pub enum Format {
    Pkcs12,
    Jks,
    Der,
    Pkcs7,
    LegacyEncryption,
}

impl Format {
    /// Recognizes a file that is not text.
    pub fn of_binary(bytes: &[u8]) -> Option<Self> {
        match bytes {
            [0xfe, 0xed, 0xfe, 0xed, ..] | [0xce, 0xce, 0xce, 0xce, ..] => Some(Format::Jks),
            // An ASN.1 sequence, its length, and version 3.
            [0x30, 0x80, 2, 1, 3, ..] | [0x30, 0x82, _, _, 2, 1, 3, ..] | [0x30, 0x83, _, _, _, 2, 1, 3, ..] => {
                Some(Format::Pkcs12)
            }
            [0x30, ..] if AnyRef::from_der(bytes).is_ok() => Some(Format::Der),
            _ => None,
        }
    }
}

impl fmt::Display for Format {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Format::Pkcs12 => "this is a PKCS#12 store, not PEM",
            Format::Jks => "this is a Java keystore, not PEM",
            Format::Der => "this is binary DER, not PEM",
            Format::Pkcs7 => "this is a PKCS#7 bundle, not a list of PEM certificates",
            Format::LegacyEncryption => "the key is encrypted with another scheme than PKCS#8 with PBES2",
        })
    }
}
