//! Decides whether a trusted certificate may vouch for others. webpki treats every trusted certificate as a CA.
//!
//! This module is public only so that `kafka-view-tls` decides in the same way, which is also why it uses no heap. It is not part
//! of the API, and any release may change it.

use der::asn1::{AnyRef, OctetStringRef};
use der::{Decode, Reader, SliceReader, Tag, TagNumber, Tagged};

/// The tag of the field `extensions` in a certificate (RFC 5280, section 4.1).
const EXTENSIONS: Tag = Tag::ContextSpecific { constructed: true, number: TagNumber::N3 };

/// The object identifier 2.5.29.19.
const BASIC_CONSTRAINTS: [u8; 3] = [0x55, 0x1d, 0x13];

/// Whether a trusted certificate in DER may issue others. It may not if it has `CA:FALSE`, or cannot be read.
///
/// A certificate without basic constraints counts as a CA, because version 1 has no extensions, and keytool omits this one.
#[must_use]
pub fn may_issue(certificate: &[u8]) -> bool {
    match find_basic_constraints(certificate) {
        Ok(Some(constraints)) => is_ca(constraints).unwrap_or(false),
        Ok(None) => true,
        Err(_) => false,
    }
}

fn find_basic_constraints(certificate: &[u8]) -> der::Result<Option<&[u8]>> {
    let Some(extensions) = find_extensions(certificate)? else { return Ok(None) };
    let mut extensions = elements(AnyRef::from_der(extensions)?)?;
    while !extensions.is_finished() {
        let mut extension = elements(extensions.decode()?)?;
        let id: AnyRef<'_> = extension.decode()?;
        if id.value() == BASIC_CONSTRAINTS {
            let _is_critical: Option<bool> = extension.decode()?;
            let value: OctetStringRef<'_> = extension.decode()?;
            return Ok(Some(value.as_bytes()));
        }
    }
    Ok(None)
}

fn find_extensions(certificate: &[u8]) -> der::Result<Option<&[u8]>> {
    let signed_part = elements(AnyRef::from_der(certificate)?)?.decode()?;
    let mut fields = elements(signed_part)?;
    while !fields.is_finished() {
        let field: AnyRef<'_> = fields.decode()?;
        if field.tag() == EXTENSIONS {
            return Ok(Some(field.value()));
        }
    }
    Ok(None)
}

/// DER leaves the flag out if it is false.
fn is_ca(constraints: &[u8]) -> der::Result<bool> {
    let flag: Option<bool> = elements(AnyRef::from_der(constraints)?)?.decode()?;
    Ok(flag == Some(true))
}

fn elements(sequence: AnyRef<'_>) -> der::Result<SliceReader<'_>> {
    sequence.tag().assert_eq(Tag::Sequence)?;
    SliceReader::new(sequence.value())
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::vec::Vec;

    fn element(tag: u8, parts: &[&[u8]]) -> Vec<u8> {
        let content = parts.concat();
        [&[tag, content.len().try_into().unwrap()], &content[..]].concat()
    }

    /// The outline of a certificate with a serial number, and then these bytes.
    fn certificate(extensions: &[u8]) -> Vec<u8> {
        element(0x30, &[&element(0x30, &[&[2, 1, 7], extensions])])
    }

    fn with_constraints(critical: &[u8], constraints: &[u8]) -> Vec<u8> {
        let key_usage = element(0x30, &[&[6, 3, 0x55, 0x1d, 0x0f], &[4, 0]]);
        let value = element(4, &[&element(0x30, &[constraints])]);
        let basic_constraints = element(0x30, &[&element(6, &[&BASIC_CONSTRAINTS]), critical, &value]);
        certificate(&element(0xa3, &[&element(0x30, &[&key_usage, &basic_constraints])]))
    }

    #[test]
    fn only_basic_constraints_without_the_flag_forbid_issuing() {
        assert!(may_issue(&certificate(&[])), "version 1");
        for critical in [&[][..], &[1, 1, 0xff]] {
            assert!(may_issue(&with_constraints(critical, &[1, 1, 0xff])));
            assert!(may_issue(&with_constraints(critical, &[1, 1, 0xff, 2, 1, 0])));
            for constraints in [&[][..], &[1, 1, 0], &[2, 1, 1]] {
                assert!(!may_issue(&with_constraints(critical, constraints)), "{constraints:?}");
            }
        }
    }

    #[test]
    fn a_certificate_that_cannot_be_read_may_not_issue() {
        let whole = with_constraints(&[], &[1, 1, 0xff]);
        assert!((0..whole.len()).all(|len| !may_issue(&whole[..len])));
        assert!(!may_issue(&with_constraints(&[], &[1, 2, 0xff])));
    }
}
