//! The back end for hosts: `zlib-rs`. The decoder allocates its state and its own copy of the history, once.

use super::inflater::{Inflater, Stop};
use crate::compression::output::size;
#[cfg(feature = "alloc")]
use crate::compression::sink::Sink;
#[cfg(feature = "alloc")]
use zlib_rs::{Deflate, DeflateConfig, DeflateFlush};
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

/// Writes one deflate stream.
#[cfg(feature = "alloc")]
pub(super) fn deflate(input: &[u8], out: &mut Sink<'_>) {
    let mut stream = Deflate::new_with_config(deflate_config(input.len()));
    // With a buffer of its own, the stream does not depend on the space in `out`, and its length is known even if it does not fit.
    let mut buffer = [0; 4096];
    loop {
        let rest = input.get(size(stream.total_in())..).unwrap_or_default();
        // One call sees less than 4 GiB of the input, and `Finish` would end the stream there.
        let flush = if u32::try_from(rest.len()).is_ok() { DeflateFlush::Finish } else { DeflateFlush::NoFlush };
        let before = stream.total_out();
        let status = stream.compress(rest, &mut buffer, flush);
        out.write(buffer.get(..size(stream.total_out() - before)).unwrap_or_default());
        // Each call has space for output and allocates nothing, so the only other status is the end of the stream.
        if status != Ok(Status::Ok) {
            return;
        }
    }
}

/// Returns zlib's defaults, with buffers no larger than `len` bytes of input need. Clearing the buffers is most of the work for a
/// short input.
#[cfg(feature = "alloc")]
fn deflate_config(len: usize) -> DeflateConfig {
    const MIN_WINDOW_BITS: u8 = 9;
    /// The part of zlib's window that a match cannot reach.
    const LOOKAHEAD: usize = 262;

    let bits = (MIN_WINDOW_BITS..WINDOW_BITS).find(|bits| len + LOOKAHEAD <= 1 << bits).unwrap_or(WINDOW_BITS);
    let default = DeflateConfig::default();
    DeflateConfig {
        // A negative number omits the header of zlib.
        window_bits: -i32::from(bits),
        // A block holds up to 2^(mem_level + 6) symbols.
        mem_level: default.mem_level.min(i32::from(bits) - 6),
        ..default
    }
}
