//! Merges the packets of all files of a capture in the order of their times.

use super::file::{CaptureFile, Next, Packet};
use super::pipe::Pipe;
use crate::error::Error;
use crate::input;
use crate::input::compressed::{self, Counted};
use crate::value::count;
use std::cell::Cell;
use std::cmp::Reverse;
use std::collections::binary_heap::PeekMut;
use std::collections::{BinaryHeap, VecDeque};
use std::fs::{self, File};
use std::io::{self, BufRead, Read};
use std::rc::Rc;

/// The number of packets, and of their bytes, that are held to sort them. A capture from several network queues or
/// interfaces is slightly out of order.
const REORDER_PACKETS: usize = 1024;
const REORDER_BYTES: usize = 4 << 20;

/// The packets of a capture.
#[derive(Default)]
pub struct Packets<'r> {
    inputs: Vec<Input<'r>>,
    /// The inputs that have not ended: the time that each has reached, the time at which it begins, and its index.
    turns: BinaryHeap<Reverse<(u64, u64, usize)>>,
    /// The packets that were read but not returned yet, in order, each with the value of `pauses` at its arrival.
    held: VecDeque<(Packet, u64)>,
    held_bytes: usize,
    /// The latest time of a packet that a full buffer has let go. Older packets come too late.
    released: u64,
    /// The number of packets that came too late to be sorted.
    too_late: usize,
    /// The number of times that a pipe was idle.
    pauses: u64,
    position: Rc<Cell<u64>>,
    /// The size of all files. `None` if one is a pipe.
    pub size: Option<u64>,
    /// The reasons why files ended early. The packets before an error, and those of other files, are still returned.
    pub errors: Vec<String>,
}

struct Input<'r> {
    path: &'r str,
    /// A regular file is open only from its first packet to its last, so a capture may have any number of them.
    file: Option<CaptureFile<'r>>,
}

impl<'r> Packets<'r> {
    /// Opens files, in any order. `-` reads `stdin`, or the standard input of the process if that is `None`.
    pub fn open(paths: &[&'r String], mut stdin: Option<&'r mut dyn BufRead>) -> Result<Self, Error> {
        let mut packets = Packets { size: Some(0), ..Packets::default() };
        for path in paths {
            packets.add(path, &mut stdin).map_err(|error| input::cannot_read(path, &error))?;
        }
        Ok(packets)
    }

    fn add(&mut self, path: &'r str, stdin: &mut Option<&'r mut dyn BufRead>) -> io::Result<()> {
        let index = self.inputs.len();
        let metadata = (path != "-").then(|| fs::metadata(path)).transpose()?;
        let (start, file) = match metadata {
            Some(metadata) if metadata.is_dir() => return Err(io::ErrorKind::IsADirectory.into()),
            Some(metadata) if metadata.is_file() => {
                self.size = self.size.map(|size| size.saturating_add(metadata.len()));
                // Damage is reported when the file has its turn.
                let first = open_file(path, index, Rc::default())?.next();
                (if let Ok(Next::Packet(first)) = first { first.time } else { 0 }, None)
            }
            _ => {
                self.size = None;
                let content = Counted { inner: open_pipe(path, stdin)?, count: Rc::clone(&self.position) };
                (0, Some(CaptureFile::new(path, index, Box::new(content))))
            }
        };
        self.inputs.push(Input { path, file });
        self.turns.push(Reverse((start, start, index)));
        Ok(())
    }

    /// The next packet.
    pub fn next(&mut self) -> Next {
        while !self.is_first_due() {
            let Some(mut turn) = self.turns.peek_mut() else { break };
            let Reverse((time, _, index)) = &mut *turn;
            let Some(input) = self.inputs.get_mut(*index) else { break };
            match input.next(*index, &self.position) {
                Ok(Next::Packet(packet)) => {
                    *time = packet.time;
                    self.too_late += usize::from(packet.time < self.released);
                    self.held_bytes += packet.data.len();
                    let before = self.held.iter().rposition(|(held, _)| held.time <= packet.time);
                    self.held.insert(before.map_or(0, |at| at + 1), (packet, self.pauses));
                }
                Ok(Next::Idle) => {
                    self.pauses += 1;
                    return Next::Idle;
                }
                end => {
                    self.errors.extend(end.err());
                    input.file = None;
                    PeekMut::pop(turn);
                }
            }
        }
        let is_full = self.is_full();
        let Some((packet, _)) = self.held.pop_front() else { return Next::End };
        if is_full {
            self.released = self.released.max(packet.time);
        }
        self.held_bytes -= packet.data.len();
        Next::Packet(packet)
    }

    /// Whether the first packet has waited long enough for earlier ones. In a live capture, that is one whole pause.
    fn is_first_due(&self) -> bool {
        self.is_full() || self.held.front().is_some_and(|&(_, arrival)| self.pauses >= arrival + 2)
    }

    fn is_full(&self) -> bool {
        self.held.len() >= REORDER_PACKETS || self.held_bytes >= REORDER_BYTES
    }

    /// Says so if packets were too far out of order to be sorted.
    pub fn limit_note(&self) -> Option<String> {
        (self.too_late > 0).then(|| {
            format!(
                "the capture has {} further out of order than the limit of {REORDER_PACKETS} packets or {} MiB, so bytes \
                 may count as missing (sort it with `reordercap`)",
                count(self.too_late, "packet", "packets"),
                REORDER_BYTES >> 20
            )
        })
    }

    /// Reads nothing more. The packets that were already read are still returned.
    pub fn stop(&mut self) {
        self.turns.clear();
    }

    /// The number of bytes read so far.
    pub fn position(&self) -> u64 {
        self.position.get()
    }
}

impl Input<'_> {
    fn next(&mut self, index: usize, position: &Rc<Cell<u64>>) -> Result<Next, String> {
        if let Some(file) = &mut self.file {
            return file.next();
        }
        let file = open_file(self.path, index, Rc::clone(position));
        self.file.insert(file.map_err(|error| input::cannot_read(self.path, &error).to_string())?).next()
    }
}

fn open_file(path: &str, index: usize, count: Rc<Cell<u64>>) -> io::Result<CaptureFile<'_>> {
    Ok(CaptureFile::new(path, index, compressed::open(Counted { inner: File::open(path)?, count })?))
}

fn open_pipe<'r>(path: &str, stdin: &mut Option<&'r mut dyn BufRead>) -> io::Result<Box<dyn Read + 'r>> {
    if path != "-" {
        let path = path.to_owned();
        return Ok(Box::new(Pipe::spawn(|| File::open(path))?));
    }
    match stdin.take() {
        Some(stdin) => compressed::open(stdin),
        None => Ok(Box::new(Pipe::spawn(|| Ok(io::stdin()))?)),
    }
}
