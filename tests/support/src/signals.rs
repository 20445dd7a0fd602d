//! A socket in a process that receives signals.

use std::io::{ErrorKind, Read, Result, Write};

/// Fails two of every three calls with `Interrupted`, starting with the first.
pub struct Interrupting<S> {
    socket: S,
    interruptions_left: u8,
}

impl<S> Interrupting<S> {
    const INTERRUPTIONS: u8 = 2;

    pub fn new(socket: S) -> Self {
        Interrupting { socket, interruptions_left: Self::INTERRUPTIONS }
    }

    fn unless_interrupted(&mut self) -> Result<&mut S> {
        if self.interruptions_left > 0 {
            self.interruptions_left -= 1;
            return Err(ErrorKind::Interrupted.into());
        }
        self.interruptions_left = Self::INTERRUPTIONS;
        Ok(&mut self.socket)
    }
}

impl<S: Read> Read for Interrupting<S> {
    fn read(&mut self, buf: &mut [u8]) -> Result<usize> {
        self.unless_interrupted()?.read(buf)
    }
}

impl<S: Write> Write for Interrupting<S> {
    fn write(&mut self, buf: &[u8]) -> Result<usize> {
        self.unless_interrupted()?.write(buf)
    }

    fn flush(&mut self) -> Result<()> {
        self.unless_interrupted()?.flush()
    }
}
