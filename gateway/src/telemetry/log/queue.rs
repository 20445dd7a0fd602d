//! The lines that wait to be written.

use crate::sync::lock;
use std::collections::VecDeque;
use std::io;
use std::sync::{Condvar, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

/// A queue that never makes its producers wait. When it is full, the oldest lines go, so the cause of an exit survives.
pub struct Queue {
    max_bytes: usize,
    state: Mutex<State>,
    changed: Condvar,
}

struct State {
    lines: VecDeque<Vec<u8>>,
    bytes: usize,
    is_writing: bool,
    dropped: u64,
    /// The last result of `changed_drop_count`.
    reported: u64,
}

impl Queue {
    pub const fn new(max_bytes: usize) -> Self {
        let state = State { lines: VecDeque::new(), bytes: 0, is_writing: false, dropped: 0, reported: 0 };
        Queue { max_bytes, state: Mutex::new(state), changed: Condvar::new() }
    }

    pub fn is_empty(&self) -> bool {
        lock(&self.state).lines.is_empty()
    }

    /// The number of all lines that were dropped, if it has changed since the last call.
    pub fn changed_drop_count(&self) -> Option<u64> {
        let state = &mut *lock(&self.state);
        (std::mem::replace(&mut state.reported, state.dropped) != state.dropped).then_some(state.dropped)
    }

    /// Waits for a line, and passes it to `write`, which may block. If that fails, the line counts as dropped.
    pub fn write_next(&self, timeout: Duration, write: impl FnOnce(&[u8]) -> io::Result<()>) {
        let mut state = self.wait_while(timeout, |state| state.lines.is_empty());
        let Some(line) = state.pop() else { return };
        state.is_writing = true;
        drop(state);
        let result = write(&line);
        let mut state = lock(&self.state);
        state.is_writing = false;
        state.dropped += u64::from(result.is_err());
        self.changed.notify_all();
    }

    pub fn wait_until_written(&self, timeout: Duration) {
        drop(self.wait_while(timeout, |state| state.is_writing || !state.lines.is_empty()));
    }

    fn wait_while(&self, timeout: Duration, condition: fn(&mut State) -> bool) -> MutexGuard<'_, State> {
        self.changed.wait_timeout_while(lock(&self.state), timeout, condition).unwrap_or_else(PoisonError::into_inner).0
    }
}

impl State {
    fn pop(&mut self) -> Option<Vec<u8>> {
        self.lines.pop_front().inspect(|line| self.bytes -= line.len())
    }
}

/// The subscriber writes each event with one call.
impl io::Write for &Queue {
    fn write(&mut self, line: &[u8]) -> io::Result<usize> {
        let mut state = lock(&self.state);
        while state.bytes + line.len() > self.max_bytes && state.pop().is_some() {
            state.dropped += 1;
        }
        state.bytes += line.len();
        state.lines.push_back(line.into());
        self.changed.notify_all();
        Ok(line.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::io::Write;

    #[test]
    fn the_newest_lines_stay_and_the_others_are_counted() {
        let mut queue = &Queue::new(3);
        b"abcde".chunks(1).for_each(|line| queue.write_all(line).unwrap());
        assert_eq!((queue.changed_drop_count(), queue.changed_drop_count()), (Some(2), None));

        queue.write_next(Duration::ZERO, |_| Err(io::ErrorKind::StorageFull.into()));
        let mut written = Vec::new();
        (0..5).for_each(|_| queue.write_next(Duration::ZERO, |line| written.write_all(line)));
        assert_eq!((written.as_slice(), queue.changed_drop_count()), (&b"de"[..], Some(3)));
    }
}
