//! A walk that tracks its message and its position in the input.

use kafka_view::DecodeError;
use kafka_view::messages::Message;
use kafka_view::schema::{Event, Step, Walk};

/// Yields the steps up to the first error.
#[derive(Clone)]
pub(super) struct Cursor<'a> {
    walk: Walk<'a>,
    input: &'a [u8],
    pub(super) message: Message,
    pub(super) version: i16,
    /// The offset in the input from which the steps count.
    pub(super) origin: usize,
    /// The offset in the input at which the last step ends.
    pub(super) position: usize,
    pub(super) error: Option<DecodeError>,
}

impl<'a> Cursor<'a> {
    /// Begins at the first field of a struct, which is at offset `start`.
    pub(super) fn new(
        message: Message,
        version: i16,
        struct_id: u8,
        input: &'a [u8],
        start: usize,
    ) -> Result<Self, DecodeError> {
        let walk = Walk::in_struct(message.schema(), struct_id, input.get(start..).unwrap_or_default(), version)?;
        Ok(Cursor { walk, input, message, version, origin: start, position: start, error: None })
    }

    /// Begins at another struct of the same message.
    pub(super) fn at_struct(&self, struct_id: u8, start: usize) -> Result<Self, DecodeError> {
        Cursor::new(self.message, self.version, struct_id, self.input, start)
    }

    /// Moves past the end of the innermost open struct or array. Returns whether there were unknown tagged fields.
    pub(super) fn leave(&mut self) -> bool {
        let mut depth = 0_usize;
        let mut has_unknown = false;
        for step in self {
            match step.event {
                Event::BeginStruct { .. } | Event::BeginArray { .. } => depth += 1,
                Event::EndStruct { .. } | Event::EndArray if depth == 0 => break,
                Event::EndStruct { .. } | Event::EndArray => depth -= 1,
                Event::UnknownTag(_) => has_unknown = true,
                _ => {}
            }
        }
        has_unknown
    }
}

impl<'a> Iterator for Cursor<'a> {
    type Item = Step<'a>;

    fn next(&mut self) -> Option<Step<'a>> {
        match self.walk.next()? {
            Ok(step) => {
                self.position = self.origin + step.end as usize;
                Some(step)
            }
            Err(error) => {
                self.error = Some(error);
                None
            }
        }
    }
}
