//! Compares two versions of a message: `diff` prints the changes, and `site` puts them on its pages.

use crate::names::{self, type_name};
use kafka_view::messages::Message;
use kafka_view::schema::{Field, MessageKind};

/// The differences between two versions of a message.
pub(crate) struct Changes {
    /// How each version is encoded, such as `flexible, header v2`. `None` if both are encoded alike.
    pub(crate) encoding: Option<[String; 2]>,
    /// The fields that differ, or have fields that differ.
    pub(crate) fields: Vec<FieldChange>,
}

/// What `encoding` tells about a version.
pub(crate) const ABOUT_ENCODING: &str = "How lengths are written, and the header before the body.";

/// A field that differs between two versions, or has fields that differ.
pub(crate) struct FieldChange {
    pub(crate) name: &'static str,
    /// What the field means.
    pub(crate) about: &'static str,
    pub(crate) change: Change,
    /// Its type in each version, such as `string, nullable`. Empty where the version lacks it.
    pub(crate) types: [String; 2],
    /// The fields of its struct that differ: all fields, if the struct was added or removed.
    pub(crate) fields: Vec<FieldChange>,
}

/// How the new one of two fields or values differs from the old one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Change {
    /// It is the same, apart from what it contains.
    Inside,
    Changed,
    Removed,
    Added,
}

impl Change {
    /// Compares an old and a new value. `None` means that there is none.
    pub(crate) fn between<T: PartialEq>([old, new]: &[Option<T>; 2]) -> Self {
        match (old, new) {
            _ if old == new => Change::Inside,
            (Some(_), None) => Change::Removed,
            (None, _) => Change::Added,
            _ => Change::Changed,
        }
    }
}

impl Changes {
    /// Compares an old and a new version of a message.
    pub(crate) fn between(message: Message, versions: [i16; 2]) -> Self {
        let encodings = versions.map(|version| encoding(message, version));
        let [old, new] = &encodings;
        Changes { encoding: (old != new).then_some(encodings), fields: fields(message, 0, versions.map(Some)) }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.encoding.is_none() && self.fields.is_empty()
    }

    /// The fields that were added, removed or changed, each with its path, such as `Responses.Partitions.Records`. The
    /// fields of an added or removed struct are not listed.
    pub(crate) fn with_paths(&self) -> Vec<(String, &FieldChange)> {
        let mut found = Vec::new();
        add_with_paths(&self.fields, "", &mut found);
        found
    }
}

fn add_with_paths<'c>(fields: &'c [FieldChange], front: &str, found: &mut Vec<(String, &'c FieldChange)>) {
    for field in fields {
        let path = format!("{front}{}", field.name);
        if matches!(field.change, Change::Inside | Change::Changed) {
            add_with_paths(&field.fields, &format!("{path}."), found);
        }
        if field.change != Change::Inside {
            found.push((path, field));
        }
    }
}

/// Compares the fields of a struct. `None` stands for a version without the struct.
fn fields(message: Message, node: u8, versions: [Option<i16>; 2]) -> Vec<FieldChange> {
    let compared = names::fields(message, node).map(|(field, info)| {
        let versions = versions.map(|version| version.filter(|&version| field.is_in(version)));
        let types = versions.map(|version| version.map(|version| type_in(message, field, version)));
        FieldChange {
            name: info.name,
            about: info.about,
            change: Change::between(&types),
            types: types.map(Option::unwrap_or_default),
            fields: field.struct_id().map_or_else(Vec::new, |node| fields(message, node, versions)),
        }
    });
    compared.filter(|field| field.change != Change::Inside || !field.fields.is_empty()).collect()
}

/// The type of a field in a version, such as `string, nullable`.
fn type_in(message: Message, field: &Field, version: i16) -> String {
    let nullable = if field.is_nullable_in(version) { ", nullable" } else { "" };
    let tag = field.tag().map_or_else(String::new, |tag| format!(", tag {tag}"));
    format!("{}{nullable}{tag}", type_name(message, field))
}

/// Whether a version is flexible, and the version of the header before it.
fn encoding(message: Message, version: i16) -> String {
    let api = message.schema().api_key.unwrap_or_default();
    let header = match message.schema().kind {
        MessageKind::Response => api.response_header_version(version),
        _ => api.request_header_version(version),
    };
    let flexible = if message.schema().is_flexible(version) { "flexible" } else { "classic" };
    header.map_or_else(|| flexible.to_owned(), |header| format!("{flexible}, header v{header}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The changes as a site lists them.
    fn texts(name: &str, old: i16, new: i16) -> Vec<String> {
        let changes = Changes::between(Message::from_name(name).unwrap(), [old, new]);
        let text = |(path, field): (String, &FieldChange)| format!("{:?} {path}: {:?}", field.change, field.types);
        changes.with_paths().into_iter().map(text).collect()
    }

    #[test]
    fn neighbours() {
        assert_eq!(
            texts("ShareFetchResponse", 0, 1),
            [
                r#"Added AcquisitionLockTimeoutMs: ["", "int32"]"#,
                r#"Changed Responses.Partitions.Records: ["records, nullable", "records"]"#
            ]
        );
        assert_eq!(texts("ShareFetchResponse", 1, 0)[0], r#"Removed AcquisitionLockTimeoutMs: ["int32", ""]"#);
        assert!(Changes::between(Message::from_name("OffsetFetchResponse").unwrap(), [8, 9]).is_empty());
        assert_eq!(
            texts("OffsetFetchRequest", 7, 8),
            [
                r#"Removed GroupId: ["string", ""]"#,
                r#"Removed Topics: ["[]OffsetFetchRequestTopic, nullable", ""]"#,
                r#"Added Groups: ["", "[]OffsetFetchRequestGroup"]"#
            ]
        );
        assert_eq!(
            texts("OffsetFetchRequest", 1, 2),
            [r#"Changed Topics: ["[]OffsetFetchRequestTopic", "[]OffsetFetchRequestTopic, nullable"]"#]
        );
    }

    #[test]
    fn encodings() {
        let encoding =
            |old, new| Changes::between(Message::from_name("HeartbeatRequest").unwrap(), [old, new]).encoding;
        assert_eq!(encoding(3, 4), Some(["classic, header v1".to_owned(), "flexible, header v2".to_owned()]));
        assert_eq!(encoding(2, 3), None);
    }
}
