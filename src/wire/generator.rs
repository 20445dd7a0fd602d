//! The mechanism beneath all arrays whose elements exist only while they are encoded.

use super::{SMALL, Search, Write, Writer};
use crate::error::EncodeErrorKind;

/// Yields the elements of an array, as often as it is asked.
pub(crate) trait Generator: Sync {
    /// Whether the elements are known to be [flat](Write::IS_FLAT), and without records.
    const IS_FLAT: bool = false;

    /// Whether the elements replace those of an array in a view.
    const IS_FROM_VIEW: bool = false;

    /// The number of elements that every pass must yield.
    fn len(&self) -> usize;

    /// Pushes all elements.
    fn run(&self, sink: &mut ElementSink<'_>);
}

/// A [`Generator`] as a trait object. The passes and their checks are behind it, so a program without a generator links none of them.
pub(super) trait DynGenerator: Sync {
    /// Writes the elements, whose count has been written.
    fn write(&self, w: &mut Writer<'_>);

    /// Whether `search` finds any element.
    fn contains(&self, search: Search<'_>) -> bool;

    /// Returns [`Generator::IS_FROM_VIEW`].
    fn is_from_view(&self) -> bool;
}

impl<G: Generator> DynGenerator for G {
    fn write(&self, w: &mut Writer<'_>) {
        if G::IS_FLAT && !SMALL && w.is_full() {
            w.count_only(|w| write_elements(self, w));
        } else {
            write_elements(self, w);
        }
    }

    fn contains(&self, search: Search<'_>) -> bool {
        let mut sink = ElementSink::new(Purpose::Search(search));
        self.run(&mut sink);
        matches!(sink.purpose, Purpose::Found)
    }

    fn is_from_view(&self) -> bool {
        G::IS_FROM_VIEW
    }
}

#[inline(always)]
fn write_elements(generator: &impl Generator, w: &mut Writer<'_>) {
    if w.failed() {
        return;
    }
    let array_field = w.field();
    let mut sink = ElementSink::new(Purpose::Write(w.take()));
    generator.run(&mut sink);
    if let Purpose::Write(writer) = sink.purpose {
        *w = writer;
    }
    w.at(array_field.struct_id, array_field.field);
    if sink.len != generator.len() {
        w.fail(EncodeErrorKind::ElementsChanged);
    }
}

/// Receives the elements of a generator in one pass.
pub(crate) struct ElementSink<'b> {
    purpose: Purpose<'b>,
    len: usize,
}

/// What a pass does with an element, besides counting it.
enum Purpose<'b> {
    Count,
    Write(Writer<'b>),
    Search(Search<'b>),
    /// The search has succeeded.
    Found,
}

impl<'b> ElementSink<'b> {
    fn new(purpose: Purpose<'b>) -> Self {
        ElementSink { purpose, len: 0 }
    }

    /// A pass that only counts. It does not look into the elements, so it runs none of the generators inside them.
    pub(crate) fn counting() -> Self {
        ElementSink::new(Purpose::Count)
    }

    /// The number of elements so far.
    pub(crate) fn len(&self) -> usize {
        self.len
    }

    #[inline(always)]
    pub(crate) fn push(&mut self, element: &impl Write) {
        self.len = self.len.saturating_add(1);
        match &mut self.purpose {
            Purpose::Write(w) => element.write(w),
            Purpose::Search(search) if element.is_found_by(*search) => self.purpose = Purpose::Found,
            Purpose::Count | Purpose::Search(_) | Purpose::Found => {}
        }
    }

    /// Fails the encoding, because the generator has noticed that its data differs from an earlier pass.
    #[cfg_attr(test, expect(dead_code, reason = "the unit tests leave out OffsetFetch"))]
    pub(crate) fn report_change(&mut self) {
        if let Purpose::Write(w) = &mut self.purpose {
            w.fail(EncodeErrorKind::ElementsChanged);
        }
    }
}
