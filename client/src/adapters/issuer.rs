//! Decides whether a certificate may vouch for others. webpki treats every trusted certificate as a CA, and ignores the key usage
//! of intermediates.
//!
//! This module is public only so that `kafka-view-tls` decides in the same way, which is also why it uses no heap. It is not part
//! of the API, and any release may change it.

use der::asn1::{AnyRef, BitStringRef, OctetStringRef};
use der::{Decode, Reader, SliceReader, Tag, TagNumber, Tagged};

/// The tags of the fields `version` and `extensions` in a certificate (RFC 5280, section 4.1).
const VERSION: Tag = Tag::ContextSpecific { constructed: true, number: TagNumber::N0 };
const EXTENSIONS: Tag = Tag::ContextSpecific { constructed: true, number: TagNumber::N3 };

/// The object identifier 2.5.29.15.
const KEY_USAGE: &[u8] = &[0x55, 0x1d, 0x0f];
/// The object identifier 2.5.29.19.
const BASIC_CONSTRAINTS: &[u8] = &[0x55, 0x1d, 0x13];

/// The bit `keyCertSign` in the first byte of a key usage.
const KEY_CERT_SIGN: u8 = 0x04;

/// Whether a certificate in DER may issue others, by OpenSSL's rules. One that cannot be read may not.
///
/// A certificate needs `CA:TRUE` or the key usage `keyCertSign`, and neither extension may contradict the other. Version 1 has
/// no extensions, so such a certificate has to be self-signed instead.
#[must_use]
pub fn may_issue(certificate: &[u8]) -> bool {
    check_certificate(certificate).unwrap_or(false)
}

fn check_certificate(certificate: &[u8]) -> der::Result<bool> {
    let signed_part = elements(AnyRef::from_der(certificate)?)?.decode()?;
    let mut fields = elements(signed_part)?;
    // Version 1 omits its version, and starts with the serial number.
    let first_field: AnyRef<'_> = fields.decode()?;
    if first_field.tag() != VERSION {
        let _signature_algorithm: AnyRef<'_> = fields.decode()?;
        let issuer: AnyRef<'_> = fields.decode()?;
        let _validity: AnyRef<'_> = fields.decode()?;
        let subject: AnyRef<'_> = fields.decode()?;
        return Ok(issuer == subject);
    }
    while !fields.is_finished() {
        let field: AnyRef<'_> = fields.decode()?;
        if field.tag() == EXTENSIONS {
            return check_extensions(field.value());
        }
    }
    Ok(false)
}

fn check_extensions(extensions: &[u8]) -> der::Result<bool> {
    let mut extensions = elements(AnyRef::from_der(extensions)?)?;
    let mut is_authority = false;
    while !extensions.is_finished() {
        let mut extension = elements(extensions.decode()?)?;
        let id: AnyRef<'_> = extension.decode()?;
        let _is_critical: Option<bool> = extension.decode()?;
        let value: OctetStringRef<'_> = extension.decode()?;
        is_authority = match id.value() {
            BASIC_CONSTRAINTS => has_ca_true(value.as_bytes())?,
            KEY_USAGE => has_key_cert_sign(value.as_bytes())?,
            _ => continue,
        };
        if !is_authority {
            break;
        }
    }
    Ok(is_authority)
}

/// DER leaves the flag out if it is false.
fn has_ca_true(constraints: &[u8]) -> der::Result<bool> {
    let flag: Option<bool> = elements(AnyRef::from_der(constraints)?)?.decode()?;
    Ok(flag == Some(true))
}

fn has_key_cert_sign(key_usage: &[u8]) -> der::Result<bool> {
    let bits = BitStringRef::from_der(key_usage)?;
    Ok(bits.raw_bytes().first().is_some_and(|byte| byte & KEY_CERT_SIGN != 0))
}

fn elements(sequence: AnyRef<'_>) -> der::Result<SliceReader<'_>> {
    sequence.tag().assert_eq(Tag::Sequence)?;
    SliceReader::new(sequence.value())
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::vec::Vec;

    const CA_TRUE: &[u8] = &[1, 1, 0xff];

    fn element(tag: u8, parts: &[&[u8]]) -> Vec<u8> {
        let content = parts.concat();
        [&[tag, content.len().try_into().unwrap()], &content[..]].concat()
    }

    /// The outline of a certificate whose subject is "a".
    fn certificate(version: &[u8], issuer: &[u8], extensions: &[u8]) -> Vec<u8> {
        let empty = element(0x30, &[]);
        let issuer = element(0x30, &[issuer]);
        let subject = element(0x30, &[b"a"]);
        element(0x30, &[&element(0x30, &[version, &[2, 1, 7], &empty, &issuer, &empty, &subject, &empty, extensions])])
    }

    fn version_3(extensions: &[&[u8]]) -> Vec<u8> {
        certificate(&[0xa0, 3, 2, 1, 2], b"a", &element(0xa3, &[&element(0x30, extensions)]))
    }

    fn extension(id: &[u8], critical: &[u8], value: &[u8]) -> Vec<u8> {
        element(0x30, &[&element(6, &[id]), critical, &element(4, &[value])])
    }

    #[test]
    fn one_extension_has_to_allow_issuing_and_none_may_forbid_it() {
        let key_id = extension(&[0x55, 0x1d, 0x0e], &[], &[4, 1, 9]);
        for critical in [&[][..], &[1, 1, 0xff]] {
            let constraints = |content| extension(BASIC_CONSTRAINTS, critical, &element(0x30, &[content]));
            let usage = |bits| extension(KEY_USAGE, critical, &element(3, &[bits]));
            let allowing =
                [constraints(CA_TRUE), constraints(&[1, 1, 0xff, 2, 1, 0]), usage(&[2, 0x04]), usage(&[1, 0x86])];
            let forbidding =
                [constraints(&[]), constraints(&[1, 1, 0]), constraints(&[2, 1, 1]), usage(&[1, 0xfa]), usage(&[0])];
            assert!(may_issue(&version_3(&[&allowing[0], &allowing[2]])));
            for yes in &allowing {
                assert!(may_issue(&version_3(&[&key_id, yes, &key_id])), "{yes:?}");
                for no in &forbidding {
                    for extensions in [&[&no[..]][..], &[yes, no], &[no, yes]] {
                        assert!(!may_issue(&version_3(extensions)), "{extensions:?}");
                    }
                }
            }
        }
        assert!(!may_issue(&version_3(&[&key_id])), "as from keytool");
    }

    #[test]
    fn without_extensions_only_a_self_signed_certificate_of_version_1_may_issue() {
        assert!(may_issue(&certificate(&[], b"a", &[])));
        assert!(!may_issue(&certificate(&[], b"b", &[])));
        assert!(!may_issue(&certificate(&[0xa0, 3, 2, 1, 2], b"a", &[])));
    }

    #[test]
    fn a_certificate_that_cannot_be_read_may_not_issue() {
        let with_constraints = |content| version_3(&[&extension(BASIC_CONSTRAINTS, &[], &element(0x30, &[content]))]);
        let whole = with_constraints(CA_TRUE);
        assert!((0..whole.len()).all(|len| !may_issue(&whole[..len])));
        assert!(!may_issue(&with_constraints(&[1, 2, 0xff])));
    }
}
