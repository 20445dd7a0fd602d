//! Edits of responses, read from a fuzzer's input.

use kafka_view::frame::PREFIX;
use kafka_view::records::Batches;
use std::collections::VecDeque;

/// Numbers at which arithmetic goes wrong. An edit writes their first 2, 4 or 8 bytes.
const EXTREMES: [i64; 4] = [0, -1, i64::MIN, i64::MAX];

/// A byte below 128 passes the response on. Any other selects an edit, and is followed by two bytes of position, an
/// argument, and the bytes to insert, if any.
pub(crate) struct Tamper(pub VecDeque<u8>);

impl Tamper {
    pub fn apply(&mut self, frame: &mut Vec<u8>) {
        while let edit @ 128.. = self.byte() {
            let position = usize::from(u16::from_le_bytes([self.byte(), self.byte()]));
            let (argument, Some(at)) = (usize::from(self.byte()), position.checked_rem(frame.len())) else { return };
            event!("response edited", "edit {edit} at {at} with {argument}");
            match edit % 8 {
                0 => frame.truncate(at),
                1 => drop(frame.drain(at..frame.len().min(at + argument))),
                2 => drop(frame.splice(at..at, self.0.drain(..argument.min(self.0.len())))),
                3 => frame[at] = argument as u8,
                4 => frame[at] = frame[at].wrapping_add(argument as u8 % 5).wrapping_sub(2),
                width => {
                    let number = EXTREMES[argument % EXTREMES.len()].to_be_bytes();
                    frame[at..].iter_mut().zip(&number[..1 << (width - 4)]).for_each(|(old, new)| *old = *new);
                }
            }
            if edit < 240 && frame.len() >= PREFIX {
                reseal(frame);
            }
        }
    }

    fn byte(&mut self) -> u8 {
        self.0.pop_front().unwrap_or(0)
    }
}

/// Corrects the frame's length and the checksum of whatever looks like a batch, so that an edit gets past them.
fn reseal(frame: &mut [u8]) {
    const MAGIC_AT: usize = 16;
    let len = (frame.len() - PREFIX) as u32;
    frame[..PREFIX].copy_from_slice(&len.to_be_bytes());
    for start in 0..frame.len().saturating_sub(MAGIC_AT) {
        if frame[start + MAGIC_AT] == 2 {
            if let Some(Ok(batch)) = Batches::new(&frame[start..]).next() {
                let crc = batch.compute_crc();
                frame[start + MAGIC_AT + 1..][..4].copy_from_slice(&crc.to_be_bytes());
            }
        }
    }
}
