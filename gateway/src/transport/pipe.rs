//! Moves bytes from one plain connection to another within the kernel. That takes half as much time as to receive and send them.

pub use system::Pipe;

/// For fewer bytes, a pipe is not worth it.
pub const MIN_LEN: usize = 16 << 10;

#[cfg(target_os = "linux")]
mod system {
    use crate::sync::lock;
    use rustix::io::write;
    use rustix::pipe::{PipeFlags, SpliceFlags, fcntl_setpipe_size, pipe_with, splice};
    use std::io;
    use std::os::fd::{AsFd, OwnedFd};
    use std::sync::Mutex;
    use tokio::io::Interest;
    use tokio::net::TcpStream;
    use tokio::sync::{Semaphore, SemaphorePermit};

    /// The size of a pipe. If Linux refuses it, the bytes are copied instead.
    const SIZE: usize = 256 << 10;

    /// The pipes that may exist. Most messages pass at once, so that a few pipes serve many connections. With slow peers, they stay full.
    static PERMITS: Semaphore = Semaphore::const_new(16);

    /// Empty pipes for the next messages.
    static SPARE: Mutex<Vec<Pipe>> = Mutex::new(Vec::new());

    pub struct Pipe {
        end: OwnedFd,
        start: OwnedFd,
        _permit: SemaphorePermit<'static>,
    }

    impl Pipe {
        /// A pipe that holds these bytes.
        pub fn with(bytes: &[u8]) -> io::Result<Self> {
            let spare = lock(&SPARE).pop();
            let pipe = match spare {
                Some(pipe) => pipe,
                None => {
                    let permit = PERMITS.try_acquire().map_err(|_| io::ErrorKind::ResourceBusy)?;
                    let (end, start) = pipe_with(PipeFlags::NONBLOCK | PipeFlags::CLOEXEC)?;
                    fcntl_setpipe_size(&start, SIZE)?;
                    Pipe { end, start, _permit: permit }
                }
            };
            match write(&pipe.start, bytes)? {
                n if n == bytes.len() => Ok(pipe),
                _ => Err(io::ErrorKind::StorageFull.into()),
            }
        }

        /// Keeps the pipe for others. It must be empty.
        pub fn put_back(self) {
            lock(&SPARE).push(self);
        }

        /// Receives at most `len` bytes into the pipe, which must have room. Returns 0 at the end of the connection.
        pub async fn receive(&self, from: &TcpStream, len: usize) -> io::Result<usize> {
            from.async_io(Interest::READABLE, || transfer(from, &self.start, len)).await
        }

        /// Sends at most `len` of the bytes in the pipe.
        pub async fn send(&self, to: &TcpStream, len: usize) -> io::Result<usize> {
            to.async_io(Interest::WRITABLE, || transfer(&self.end, to, len)).await
        }
    }

    fn transfer(from: impl AsFd, to: impl AsFd, len: usize) -> io::Result<usize> {
        Ok(splice(from, None, to, None, len, SpliceFlags::MOVE | SpliceFlags::NONBLOCK)?)
    }
}

/// Other systems cannot do that.
#[cfg(not(target_os = "linux"))]
mod system {
    use std::io;
    use tokio::net::TcpStream;

    pub enum Pipe {}

    impl Pipe {
        pub fn with(_: &[u8]) -> io::Result<Self> {
            Err(io::ErrorKind::Unsupported.into())
        }

        pub fn put_back(self) {}

        pub async fn receive(&self, _: &TcpStream, _: usize) -> io::Result<usize> {
            match *self {}
        }

        pub async fn send(&self, _: &TcpStream, _: usize) -> io::Result<usize> {
            match *self {}
        }
    }
}
