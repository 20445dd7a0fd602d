//! One value of a message, and what becomes of it. The same rules thus serve buffered messages and those that stream.

use super::FieldName;
use kafka_view::Uuid;
use kafka_view::rewrite::Field;
use kafka_view::schema::{Entity, FieldInfo, Value};

/// A value of a message that streams.
#[derive(Clone, Copy)]
pub struct Seen<'v> {
    pub entity: Option<Entity>,
    pub value: Value<'v>,
    /// `None` inside a consumer's subscription or assignment.
    pub info: Option<&'static FieldInfo>,
}

impl Seen<'_> {
    /// Whether the value belongs to a field of this name.
    pub fn is(&self, name: FieldName) -> bool {
        self.info.is_some_and(|info| name.is(info))
    }
}

/// What takes the place of a value.
pub enum Edit<'e> {
    Keep,
    Flag(bool),
    Id(Uuid),
    /// A string of two pieces.
    Joined([&'e [u8]; 2]),
    Text(String),
    /// No string.
    Null,
    /// The array element that has the value is left out.
    Remove,
}

impl Edit<'_> {
    /// Changes a field of a buffered message.
    pub fn apply(self, field: &mut Field<'_, '_>) {
        match self {
            Edit::Keep => {}
            Edit::Flag(flag) => field.replace(Value::Bool(flag)),
            Edit::Id(id) => field.replace(id),
            Edit::Joined(pieces) => field.replace_pieces(&pieces),
            Edit::Text(text) => field.replace(text.as_str()),
            Edit::Null => field.replace(Value::Null),
            Edit::Remove => field.remove_element(),
        }
    }
}
