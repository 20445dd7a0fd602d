use embedded_io::{Error, ErrorKind};
use kafka_view::frame::{self, FrameKind};
use kafka_view::io::{self, IoError};
use kafka_view::{ReadError, Window, share::ShareError};

#[derive(Debug)]
enum Failure<E> {
    /// A signal has arrived. The connection is intact, so call `receive` again with the same window.
    /// That restarts the socket's timeout.
    Interrupted,
    Stop(ReadError),
    Reconnect(IoError<E>),
}

/// Returns the next response, without its four-byte length.
fn receive<'w, S: embedded_io::Read>(socket: &mut S, window: &'w mut Window<'_>) -> Result<&'w [u8], Failure<S::Error>> {
    let limit = window.capacity() - frame::PREFIX;
    match io::read_frame(socket, window, FrameKind::Response, limit) {
        Ok(response) => Ok(response),
        Err(IoError::Io(error)) if error.kind() == ErrorKind::Interrupted => Err(Failure::Interrupted),
        Err(IoError::Read(error)) if ShareError::from(error).is_configuration() => Err(Failure::Stop(error)),
        Err(error) => Err(Failure::Reconnect(error)),
    }
}
