//! The times at which the bytes of both streams arrived.

use super::stream::Dir;
use crate::error::Error;
use crate::input::Document;

/// The chunks in which the two streams arrived.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Timing {
    /// The chunks of each direction: end offset, position in the order of arrival, and time.
    chunks: [Vec<(usize, usize, u64)>; 2],
}

impl Timing {
    /// Parses `{"chunks": [[0 for C2S or 1 for S2C, offset, length, microseconds], ..]}`. Other keys are ignored.
    ///
    /// # Errors
    /// Fails if the JSON has another shape or the chunks have gaps.
    pub(crate) fn from_json(json: &Document<'_>) -> Result<Self, Error> {
        let bad = |what: &str| Error::input(format_args!("invalid timing: {what}"));
        let chunks =
            json.get("chunks").and_then(Document::as_array).ok_or_else(|| bad("the array \"chunks\" is missing"))?;
        let mut timing = Timing::default();
        for (place, chunk) in chunks.iter().enumerate() {
            let number = |i: usize| chunk.as_array()?.get(i)?.as_integer::<u64>();
            let (Some(dir), Some(offset), Some(length), Some(time)) = (number(0), number(1), number(2), number(3))
            else {
                return Err(bad(&format!("chunk {place} is not [direction, offset, length, microseconds]")));
            };
            let ends = usize::try_from(dir).ok().and_then(|dir| timing.chunks.get_mut(dir));
            let ends = ends.ok_or_else(|| bad(&format!("chunk {place} has direction {dir}, which must be 0 or 1")))?;
            let begins = ends.last().map_or(0, |&(end, ..)| end);
            let end = offset.checked_add(length).and_then(|end| usize::try_from(end).ok());
            let end = end.filter(|_| usize::try_from(offset) == Ok(begins));
            let end = end.ok_or_else(|| {
                bad(&format!("chunk {place} does not begin at {begins}, where the previous one ends"))
            })?;
            ends.push((end, place, time));
        }
        Ok(timing)
    }

    /// Finds the chunk that contains the byte before `end`. Returns its position in the order of arrival, and its time
    /// in microseconds.
    #[must_use]
    pub fn of(&self, dir: Dir, end: usize) -> (usize, Option<u64>) {
        let [c2s, s2c] = &self.chunks;
        let chunks = if dir == Dir::C2s { c2s } else { s2c };
        let at = chunks.partition_point(|&(chunk_end, ..)| chunk_end < end);
        chunks.get(at).map_or((usize::MAX, None), |&(_, place, time)| (place, Some(time)))
    }
}
