//! A name that outlives the window in which it arrived.

use crate::Str;

/// The most bytes of a name that the relay remembers. Kafka limits topic names to 249.
pub(super) const MAX_LEN: usize = 255;

/// A copy of a group ID or a topic name.
#[derive(Default)]
pub(super) struct Name(heapless::Vec<u8, MAX_LEN, u8>);

impl Name {
    pub(super) const EMPTY: Self = Name(heapless::Vec::new());

    pub(super) fn fits(name: Str<'_>) -> bool {
        name.len() <= MAX_LEN
    }

    /// Copies a name. Returns `false` if it is too long.
    pub(super) fn set(&mut self, name: Str<'_>) -> bool {
        self.0.clear();
        self.0.extend_from_slice(name.as_bytes()).is_ok()
    }

    /// Replaces a copy. A name that is too long becomes `None`.
    #[cfg_attr(kafka_view_small, inline(never))]
    pub(super) fn remember(copy: &mut Option<Name>, name: Option<Str<'_>>) {
        if !name.is_some_and(|name| copy.get_or_insert_default().set(name)) {
            *copy = None;
        }
    }

    pub(super) fn as_str(&self) -> Str<'_> {
        self.0.as_slice().into()
    }
}

/// Takes the first `MAX_LEN` bytes.
impl FromIterator<u8> for Name {
    fn from_iter<I: IntoIterator<Item = u8>>(bytes: I) -> Self {
        let mut name = Name::EMPTY;
        _ = bytes.into_iter().try_for_each(|byte| name.0.push(byte));
        name
    }
}
