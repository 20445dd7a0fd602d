//! The subjects of certificates, written as in RFC 4514.

use serde::{Serialize, Serializer};
use std::str::FromStr;
use x509_cert::attr::AttributeTypeAndValue;
use x509_cert::der::asn1::ObjectIdentifier;
use x509_cert::name::Name;

/// A subject such as `CN=*,OU=plant-7,O=Acme`. A `*` in the place of a value matches any value.
#[derive(Clone, Debug, PartialEq)]
pub struct Subject {
    text: String,
    attributes: Vec<Attribute>,
}

#[derive(Clone, Debug, PartialEq)]
enum Attribute {
    Any(ObjectIdentifier),
    /// Type and value as text, because CAs choose between several string types.
    Exactly(ObjectIdentifier, String),
}

impl Attribute {
    fn overlaps(&self, other: &Attribute) -> bool {
        use Attribute::{Any, Exactly};
        match (self, other) {
            (Exactly(..), Exactly(..)) => self == other,
            (Any(own) | Exactly(own, _), Any(other) | Exactly(other, _)) => own == other,
        }
    }
}

#[derive(Debug, thiserror::Error)]
#[error("{0:?} is not a subject such as \"CN=device-1,O=Acme\"")]
pub struct SubjectError(String);

impl Subject {
    /// Whether `name` has these attributes in this order, and no others.
    pub fn matches(&self, name: &Name) -> bool {
        // The text of a name starts with its last part.
        let found = || name.0.iter().rev().flat_map(|part| part.0.iter());
        found().count() == self.attributes.len()
            && found().zip(&self.attributes).all(|(found, wanted)| match wanted {
                Attribute::Any(oid) => found.oid == *oid,
                Attribute::Exactly(_, text) => found.to_string() == *text,
            })
    }

    /// Whether some name matches both.
    pub fn overlaps(&self, other: &Subject) -> bool {
        self.attributes.len() == other.attributes.len()
            && self.attributes.iter().zip(&other.attributes).all(|(own, other)| own.overlaps(other))
    }

    /// Whether it has no wildcard.
    pub fn is_exact(&self) -> bool {
        self.attributes.iter().all(|attribute| matches!(attribute, Attribute::Exactly(..)))
    }

    /// The subject as it was written.
    pub fn as_str(&self) -> &str {
        &self.text
    }
}

impl FromStr for Subject {
    type Err = SubjectError;

    fn from_str(text: &str) -> Result<Self, SubjectError> {
        let mut is_escaped = false;
        let parts = text.split(|char| {
            let is_separator = !is_escaped && matches!(char, ',' | '+');
            is_escaped = !is_escaped && char == '\\';
            is_separator
        });
        let attributes = parts.map(attribute).collect::<Option<_>>().filter(|_| !is_escaped);
        Ok(Subject { text: text.into(), attributes: attributes.ok_or_else(|| SubjectError(text.into()))? })
    }
}

impl Serialize for Subject {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        to.serialize_str(&self.text)
    }
}

/// Parses `type=value`, with or without spaces around both.
fn attribute(text: &str) -> Option<Attribute> {
    let (name, value) = text.split_once('=')?;
    let ends_with_escaped_space = value.trim_end().ends_with('\\');
    let value = if ends_with_escaped_space { value.trim_start() } else { value.trim() };
    let parsed: AttributeTypeAndValue = format!("{}={value}", name.trim()).parse().ok()?;
    Some(if value == "*" { Attribute::Any(parsed.oid) } else { Attribute::Exactly(parsed.oid, parsed.to_string()) })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_subject_matches_whole_attributes_in_order() {
        for (subject, name, matches) in [
            ("CN=a,O=b", "CN=a,O=b", true),
            (" cn = a, o = b ", "CN=a,O=b", true),
            ("CN=*,O=b", "CN=any,O=b", true),
            (r"CN=a\,O=b", r"CN=a\,O=b", true),
            (r"CN=a\ ", r"CN=a\ ", true),
            ("CN=a+O=b", "CN=a+O=b", true),
            ("emailAddress=a@b,CN=Zürich", "EMAIL=a@b,CN=Zürich", true),
            // The value is a PrintableString.
            ("CN=a", "CN=#130161", true),
            ("CN=a,O=b", r"CN=a\,O=b", false),
            ("CN=*,O=b", r"CN=a\,O=b", false),
            ("CN=*,O=b", "OU=a,O=b", false),
            ("CN=a,O=b", "O=b,CN=a", false),
            ("CN=a", "CN=a,O=b", false),
            ("CN=a,O=b", "CN=a", false),
            ("CN=a", "CN=A", false),
            ("CN=a*", "CN=ab", false),
            (r"CN=\2a", "CN=a", false),
            (r"CN=a\ ", "CN=a", false),
        ] {
            assert_eq!(
                subject.parse::<Subject>().unwrap().matches(&name.parse().unwrap()),
                matches,
                "{subject} {name}"
            );
        }
    }

    #[test]
    fn two_subjects_overlap_exactly_if_a_name_matches_both() {
        let all = |values: &[&str]| {
            let attributes = ["CN", "O"].map(|name| values.iter().map(move |value| format!("{name}={value}")));
            let short = Vec::from_iter(attributes.into_iter().flatten());
            let long = short.iter().flat_map(|first| short.iter().map(move |second| format!("{first},{second}")));
            Vec::from_iter(long.chain(short.clone()))
        };
        let names: Vec<Name> = all(&["a", "b", r"\2a"]).iter().map(|name| name.parse().unwrap()).collect();
        // The last value is "a" as a PrintableString.
        let subjects = all(&["a", "b", "*", r"\2a", "#130161"]);
        let subjects: Vec<Subject> = subjects.iter().map(|subject| subject.parse().unwrap()).collect();
        let matches = |subject: &Subject| Vec::from_iter(names.iter().map(|name| subject.matches(name)));
        let subjects = Vec::from_iter(subjects.iter().map(|subject| (subject, matches(subject))));
        for (first, own) in &subjects {
            assert_eq!(first.is_exact(), own.iter().filter(|matches| **matches).count() == 1, "{first:?}");
            for (second, other) in &subjects {
                let has_common_name = own.iter().zip(other).any(|(own, other)| *own && *other);
                assert_eq!(first.overlaps(second), has_common_name, "{first:?} {second:?}");
            }
        }
    }

    #[test]
    fn other_text_is_an_error() {
        for text in ["", "*", "device-1", "CN=a,", "/CN=a/O=b", "subject=CN=a", "XY=a", r"CN=a\", "CN=#1"] {
            assert!(text.parse::<Subject>().is_err(), "{text}");
        }
    }
}
