//! Runs `device.rs` on this computer. The socket replays a recorded response, nine bytes at a time. The window has 128
//! bytes.
//!
//! ```console
//! $ cargo run --example async_fetch --features embedded-io-async
//! ```

mod device;

use embedded_io_async::{ErrorType, Read, Write};
use kafka_view::messages::share_fetch::ShareFetchRequest;
use kafka_view::records::{BatchEvent, RecordPart};
use kafka_view::share::{AcknowledgeType, Acknowledgements, AcquiredRange};
use kafka_view::{Request, Str, Uuid, VersionError, Window};
use std::convert::Infallible;
use std::future::Future;
use std::pin::pin;
use std::task::{Context, Poll, Waker};

/// The correlation id of the recorded response.
const CORRELATION_ID: i32 = 159;

fn main() -> Result<(), VersionError> {
    let mut socket = Replay(include_bytes!("../data/share-fetch-response.bin"));
    let mut memory = [0; 128];
    let mut window = Window::new(&mut memory);
    // A request in an open session need not repeat its partitions.
    let request = ShareFetchRequest::new("group", "S2Fma2EtVmlldy1EZXZpYw", 1, &[]);
    let version = request.best_version(1..=1)?; // the version of the recording
    let mut printer = Printer::default();
    match block_on(device::fetch(&mut socket, &mut window, &request, version, CORRELATION_ID, &mut printer)) {
        Ok(()) => println!("{} records", printer.printed),
        Err(error) => println!("failed: {error:?}"),
    }
    Ok(())
}

/// Prints the values of acquired records. A device would stage them in a fixed buffer or in flash.
#[derive(Default)]
struct Printer {
    staged: Vec<(i64, Vec<u8>)>,
    printed: usize,
}

impl device::Worker for Printer {
    fn stage(&mut self, event: BatchEvent<'_>) {
        match (event, self.staged.last_mut()) {
            (BatchEvent::Record(record), _) => {
                self.staged.push((record.offset, record.value.unwrap_or_default().into()))
            }
            (BatchEvent::LargeRecord { numbers, .. }, _) => self.staged.push((numbers.offset, Vec::new())),
            (BatchEvent::Piece { part: RecordPart::Value, bytes, .. }, Some((_, value))) => value.extend(bytes),
            _ => {}
        }
    }

    fn commit(&mut self, partition: i32, range: AcquiredRange) -> AcknowledgeType {
        for (offset, value) in self.staged.iter().filter(|(offset, _)| range.offsets().contains(offset)) {
            println!("partition {partition}, offset {offset}: {}", Str::from(&value[..]));
            self.printed += 1;
        }
        AcknowledgeType::ACCEPT
    }

    /// The recording ends here, so there is no next request for the acknowledgements.
    fn finish(&mut self, _: Uuid, _: i32, _: Acknowledgements<{ device::RANGES }>) {
        self.staged.clear();
    }
}

/// A socket that returns these bytes and ignores what is written.
struct Replay(&'static [u8]);

impl ErrorType for Replay {
    type Error = Infallible;
}

impl Read for Replay {
    async fn read(&mut self, buf: &mut [u8]) -> Result<usize, Infallible> {
        let (chunk, rest) = self.0.split_at(self.0.len().min(buf.len()).min(9));
        buf[..chunk.len()].copy_from_slice(chunk);
        self.0 = rest;
        Ok(chunk.len())
    }
}

impl Write for Replay {
    async fn write(&mut self, buf: &[u8]) -> Result<usize, Infallible> {
        Ok(buf.len())
    }
    async fn flush(&mut self) -> Result<(), Infallible> {
        Ok(())
    }
}

/// A device has an executor for this, such as embassy's. `Replay` never waits, so polling in a loop is enough here.
fn block_on<T>(future: impl Future<Output = T>) -> T {
    let mut future = pin!(future);
    loop {
        if let Poll::Ready(result) = future.as_mut().poll(&mut Context::from_waker(Waker::noop())) {
            return result;
        }
    }
}
