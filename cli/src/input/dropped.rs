//! Collects the values that encoding leaves out, because the version lacks their fields.

use kafka_view::schema::Field;
use std::fmt;

/// A field that has a value other than its default, in a version without it. As in Kafka, that is no error if the
/// schema marks the field as ignorable.
pub(crate) struct Dropped {
    /// Kafka's names of the struct and the field.
    pub(crate) field: (&'static str, &'static str),
    /// The path of its first value in the JSON.
    path: String,
    /// The number of its values.
    count: usize,
    /// The version that was encoded.
    version: i16,
    /// The first and the last version with the field.
    versions: (i16, Option<i16>),
}

impl Dropped {
    /// Adds a value to a list that has one entry per field.
    pub(super) fn add(
        all: &mut Vec<Dropped>,
        names: (&'static str, &'static str),
        field: &Field,
        version: i16,
        path: String,
    ) {
        match all.iter_mut().find(|dropped| dropped.field == names) {
            Some(dropped) => dropped.count += 1,
            None => all.push(Dropped { field: names, path, count: 1, version, versions: field.versions() }),
        }
    }
}

impl fmt::Display for Dropped {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "dropped {}", self.path)?;
        if self.count > 1 {
            write!(f, " and {} more", self.count - 1)?;
        }
        write!(f, ": version {} lacks this field, which ", self.version)?;
        match self.versions {
            (_, Some(last)) if last < self.version => write!(f, "ends with version {last}"),
            (first, _) => write!(f, "begins with version {first}"),
        }
    }
}
