//! The back end for hosts: `zlib-rs`. It allocates its state and its own copy of the history, once.

use super::inflater::{Inflater, Stop};
use crate::compression::output::size;
use zlib_rs::{Inflate, InflateFlush, Status};

/// A history of 32 KiB, the maximum.
const WINDOW_BITS: u8 = 15;

pub(crate) struct Decoder {
    /// `None` until the first member, so that other codecs do not pay for it.
    stream: Option<Inflate>,
    /// The next byte of output. Without room, reading ahead is the only way to learn whether `zlib-rs` has more.
    next: Option<u8>,
}

impl Inflater for Decoder {
    fn new() -> Self {
        Decoder { stream: None, next: None }
    }

    fn start(&mut self) {
        self.next = None;
        if let Some(stream) = &mut self.stream {
            stream.reset(false);
        }
    }

    fn inflate(&mut self, input: &[u8], _: bool, output: &mut [u8], at: usize) -> (Stop, usize, usize) {
        match (self.next, output.get_mut(at..).unwrap_or_default()) {
            (Some(_), []) => (Stop::NeedsRoom, 0, 0),
            (Some(next), [first, rest @ ..]) => {
                (*first, self.next) = (next, None);
                let (stop, used, written) = self.run(input, rest);
                (stop, used, written + 1)
            }
            (None, []) => {
                let mut next = [0];
                let (stop, used, written) = self.run(input, &mut next);
                self.next = (written > 0).then_some(next[0]);
                (if written > 0 { Stop::NeedsRoom } else { stop }, used, 0)
            }
            (None, room) => self.run(input, room),
        }
    }
}

impl Decoder {
    fn run(&mut self, input: &[u8], room: &mut [u8]) -> (Stop, usize, usize) {
        let stream = self.stream.get_or_insert_with(|| Inflate::new(false, WINDOW_BITS));
        let (read, written) = (stream.total_in(), stream.total_out());
        // `Finish` only saves the copy of the history at the end of the stream. An unfinished stream can continue.
        let stop = match stream.decompress(input, room, InflateFlush::Finish) {
            Ok(Status::StreamEnd) => Stop::End,
            Ok(Status::Ok | Status::BufError) => Stop::NeedsInput,
            Err(_) => Stop::Invalid,
        };
        (stop, size(stream.total_in() - read), size(stream.total_out() - written))
    }
}
