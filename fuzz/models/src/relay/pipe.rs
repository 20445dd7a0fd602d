//! The two non-blocking sockets of one direction. They read in random chunks, and take random parts of a write.

use super::coverage::{Coverage, Situation};
use super::seen::{Counted, Log, Observed};
use super::slot::{Half, Step};
use super::tapped::{Recorder, Tapped};
use std::collections::VecDeque;
use std::io::Read;
use std::mem;
use test_support::rng::Rng;

/// The bytes of one message, and what the taps have made of it.
#[derive(Default)]
pub struct Passed {
    pub frame: Vec<u8>,
    pub reports: Vec<Observed>,
    pub counts: Vec<Counted>,
    pub tapped: Tapped,
    /// Whether the tap got a piece after the last `Send`.
    pub has_late_piece: bool,
}

pub struct Pipe {
    /// The bytes that the peer has sent, and the half has not read.
    pub unread: VecDeque<u8>,
    /// Whether the peer sends nothing after these bytes.
    pub is_closed: bool,
    /// The messages up to the latest `Flush`.
    pub passed: Vec<Passed>,
    pub current: Passed,
    handed_back: Vec<u8>,
    log: Log,
    recorder: Recorder,
    rng: Rng,
    max_chunk: usize,
    has_partial_writes: bool,
    /// Whether the user also reads without a `Receive`.
    reads_early: bool,
}

impl Pipe {
    pub fn new(log: Log, recorder: Recorder, seed: u64) -> Self {
        let mut rng = Rng::new(seed);
        Pipe {
            unread: VecDeque::new(),
            is_closed: false,
            passed: Vec::new(),
            current: Passed::default(),
            handed_back: Vec::new(),
            log,
            recorder,
            max_chunk: [1, 7, 100, 100_000][rng.below(4)],
            has_partial_writes: !rng.one_in(4),
            reads_early: rng.one_in(2),
            rng,
        }
    }

    /// Whether a read would block.
    pub fn is_silent(&self) -> bool {
        self.unread.is_empty() && !self.is_closed
    }

    /// Adds what the taps have done in the latest step to the current message. Returns whether they have done anything.
    pub fn collect(&mut self) -> bool {
        let (reports, counts) = self.log.take();
        let tapped = self.recorder.take();
        let has_calls = !reports.is_empty() || !counts.is_empty() || tapped != Tapped::default();
        self.current.reports.extend(reports);
        self.current.counts.extend(counts);
        self.current.tapped.extend(tapped);
        has_calls
    }

    /// Does what the step asks for.
    pub fn follow(&mut self, step: &Step, half: &mut dyn Half, coverage: &mut Coverage) {
        let observed = (self.current.reports.len(), self.current.counts.len());
        let has_calls = self.collect();
        let handed_back = mem::take(&mut self.handed_back);
        let is_repeated = !handed_back.is_empty();
        if is_repeated {
            assert_eq!(*step, Step::Send(handed_back), "the bytes that were handed back do not come next");
            assert!(!has_calls, "a tap runs for bytes that were handed back");
        }
        match step {
            Step::Receive => {
                assert!(!half.space().is_empty(), "the relay has no space");
                self.read(half);
            }
            Step::Send(bytes) => {
                self.write(bytes, half, coverage);
                coverage.add_if(is_repeated && !self.handed_back.is_empty(), Situation::RepeatedHandBack);
            }
            Step::Flush => {
                let now_observed = (self.current.reports.len(), self.current.counts.len());
                assert_eq!(now_observed, observed, "a report comes after the end of its message");
                self.current.has_late_piece = has_calls;
                self.passed.push(mem::take(&mut self.current));
            }
            Step::Wait | Step::Closed => {}
        }
        self.read_early(half);
    }

    /// Returns the number of bytes.
    fn read(&mut self, half: &mut dyn Half) -> usize {
        if self.is_silent() {
            return 0;
        }
        let space = half.space();
        // A socket may overwrite more of the space than it reports.
        space.fill(0xee);
        let chunk = space.len().min(1 + self.rng.below(self.max_chunk));
        let len = self.unread.read(&mut space[..chunk]).unwrap();
        half.filled(len);
        len
    }

    fn read_early(&mut self, half: &mut dyn Half) -> usize {
        if self.reads_early && self.rng.one_in(2) { self.read(half) } else { 0 }
    }

    fn write(&mut self, bytes: &[u8], half: &mut dyn Half, coverage: &mut Coverage) {
        assert!(!bytes.is_empty(), "a Send is empty");
        if !self.has_partial_writes {
            return self.current.frame.extend(bytes);
        }
        let len = [0, 1, self.rng.below(bytes.len()), bytes.len() - 1, bytes.len()][self.rng.below(5)];
        let (written, rest) = bytes.split_at(len);
        self.current.frame.extend(written);
        let has_read = self.read_early(half) > 0;
        coverage.add_if(has_read && !rest.is_empty(), Situation::ReadBeforeHandBack);
        // No more than the Send can be handed back.
        let excess = if written.is_empty() { self.rng.below(2) } else { 0 };
        half.unsent(rest.len() + excess);
        self.handed_back = rest.to_vec();
    }
}
