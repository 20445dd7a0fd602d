//! Compares two messages field by field.

use super::excerpts::excerpts;
use super::item::{Field, Item, List, Shape};
use super::leaf::Leaf;
use super::partners::Partners;
use super::reader::File;
use crate::error::Error;
use crate::inspect::changes::Change;
use crate::output::change::line;
use crate::output::text::Line;
use crate::value::{count, number};
use kafka_view::schema::FieldType;
use std::io;

/// Receives the lines of the differences.
pub(super) type AddLine<'s> = dyn FnMut(&Line) -> io::Result<()> + 's;

/// Finds the differences between the messages in two files.
pub(super) fn compare([a, b]: &[File; 2], add: &mut AddLine<'_>) -> Result<(), Error> {
    let mut comparison = Comparison { around: Vec::new(), add };
    let a = Item::parts(a)?;
    let b = Item::parts(b)?;
    for (at, (message, item)) in a.iter().enumerate() {
        let other = b.get(at).filter(|(other, _)| other == message).map(|(_, item)| item);
        comparison.items(Place::outermost(message.name()), Some(item), other)?;
    }
    for (at, (message, item)) in b.iter().enumerate() {
        if a.get(at).is_none_or(|(other, _)| other != message) {
            comparison.items(Place::outermost(message.name()), None, Some(item))?;
        }
    }
    Ok(())
}

/// A place in both messages.
#[derive(Clone, Copy)]
struct Place<'p> {
    depth: usize,
    name: &'p str,
    /// The meaning of the field.
    about: &'p str,
    /// The type of the field, or of its elements. `None` outside of Kafka's schemas.
    field_type: Option<FieldType>,
}

impl<'p> Place<'p> {
    const fn outermost(name: &'p str) -> Self {
        Place { depth: 0, name, about: "", field_type: None }
    }

    fn field(self, field: &'p Field<'_>) -> Self {
        Place { depth: self.depth + 1, name: &field.name, about: field.about, field_type: field.field_type }
    }

    fn line(self, change: Change, values: [String; 2]) -> Line {
        line(change, self.depth, self.name, values, self.about)
    }
}

struct Comparison<'c, 's> {
    /// The lines of the structs and arrays around the current place, in which no difference has been found yet.
    around: Vec<Line>,
    add: &'c mut AddLine<'s>,
}

impl Comparison<'_, '_> {
    /// Adds a line for each difference between two values.
    fn items(&mut self, place: Place<'_>, a: Option<&Item<'_>>, b: Option<&Item<'_>>) -> Result<(), Error> {
        if a.zip(b).is_some_and(|(a, b)| a.has_same_bytes(b)) {
            return Ok(());
        }
        match (a.map(Item::shape), b.map(Item::shape)) {
            (Some(Shape::Object(a)), Some(Shape::Object(b))) => {
                self.around.push(place.line(Change::Inside, Default::default()));
                self.objects(place, &a, &b)?;
            }
            (Some(Shape::List(a)), Some(Shape::List(b))) => {
                self.around
                    .push(place.line(Change::Inside, [a.len, b.len].map(|len| count(len, "element", "elements"))));
                self.lists(place, &a, &b)?;
            }
            (a, b) => return Ok(self.values(place, [a, b].map(|shape| shape.map(Shape::into_leaf)))?),
        }
        // Its line is still there if nothing in it differs.
        self.around.pop();
        Ok(())
    }

    fn values(&mut self, place: Place<'_>, leaves: [Option<Leaf<'_>>; 2]) -> io::Result<()> {
        let change = Change::between(&leaves);
        if change == Change::Inside {
            return Ok(());
        }
        let with_name = |text: String| match (text.parse(), place.field_type) {
            (Ok(value), Some(field_type)) => number(value, field_type),
            _ => text,
        };
        let at = if let [Some(a), Some(b)] = &leaves { a.first_difference(b) } else { 0 };
        let texts = leaves.map(|leaf| leaf.map_or_else(String::new, |leaf| with_name(leaf.text_around(at))));
        self.show_place()?;
        (self.add)(&place.line(change, excerpts(&texts)))
    }

    /// Adds the lines that lead to the current place.
    fn show_place(&mut self) -> io::Result<()> {
        self.around.drain(..).try_for_each(|line| (self.add)(&line))
    }

    fn objects(&mut self, place: Place<'_>, a: &[Field<'_>], b: &[Field<'_>]) -> Result<(), Error> {
        for field in a {
            let other = b.iter().find(|other| other.name == field.name);
            self.items(place.field(field), Some(&field.item), other.map(|other| &other.item))?;
        }
        for field in b.iter().filter(|field| a.iter().all(|other| other.name != field.name)) {
            self.items(place.field(field), None, Some(&field.item))?;
        }
        Ok(())
    }

    /// Pairs the elements with equal keys in order. Without a key, that pairs all by their index.
    fn lists(&mut self, place: Place<'_>, a: &List<'_>, b: &List<'_>) -> Result<(), Error> {
        // Most lists have the same keys in the same order, which takes no memory.
        let mut aligned = 0;
        for (a, b) in a.items().zip(b.items()).take_while(|(a, b)| a.key() == b.key()) {
            self.elements(place, aligned, Some(&a), Some(&b))?;
            aligned += 1;
        }
        if aligned == a.len && aligned == b.len {
            return Ok(());
        }
        self.show_place()?;
        let mut partners = if aligned < a.len { Partners::among(b, aligned)? } else { Partners::default() };
        for (index, item) in a.items().enumerate().skip(aligned) {
            let partner = partners.take(&item).and_then(|start| b.item_at(start));
            self.elements(place, index, Some(&item), partner.as_ref())?;
        }
        let mut taken = partners.into_taken();
        for (index, item) in b.items().enumerate().skip(aligned) {
            if taken.next() != Some(true) {
                self.elements(place, index, None, Some(&item))?;
            }
        }
        Ok(())
    }

    /// Compares two elements of the list at `place`. Their line shows their key, or else the `index`.
    fn elements(
        &mut self,
        place: Place<'_>,
        index: usize,
        a: Option<&Item<'_>>,
        b: Option<&Item<'_>>,
    ) -> Result<(), Error> {
        let key: Vec<_> = a.or(b).into_iter().flat_map(Item::key).map(|(_, value)| value.text_around(0)).collect();
        let name = if key.is_empty() { format!("[{index}]") } else { format!("[{}]", key.join(", ")) };
        self.items(Place { depth: place.depth + 1, name: &name, about: "", ..place }, a, b)
    }
}
