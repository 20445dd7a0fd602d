//! Runs `device.rs` on this computer. The socket replays a recorded response, nine bytes at a time. The window has 128
//! bytes.
//!
//! ```console
//! $ cargo run --example async_fetch
//! ```

pub mod device;
pub mod replay;

use kafka_view::messages::share_fetch::ShareFetchRequest;
use kafka_view::records::{BatchEvent, RecordPart};
use kafka_view::share::{AcknowledgeType, Acknowledgements, AcquiredRange, ShareError};
use kafka_view::{ApiKey, Str, Uuid};
use kafka_view_client::Config;
use kafka_view_client::adapters::{Connection, block_on};

fn main() -> Result<(), device::FetchError> {
    let mut printer = Printer::default();
    run(include_bytes!("response.bin"), &mut printer)?;
    println!("{} records", printer.printed);
    Ok(())
}

/// Fetches a recorded response of version 1. A device has an `EmbeddedNetwork` and an executor instead.
pub fn run(recording: &[u8], worker: &mut impl device::Worker) -> Result<(), device::FetchError> {
    let network = replay::Replay::new(ApiKey::SHARE_FETCH, 1, recording);
    let mut config = Config::new("recording");
    config.request_buffer_len = 256;
    let mut memory = [0; 256 + 128];
    let mut connection = Connection::new(network, &config, &mut memory).map_err(device::FetchError::Client)?;
    // A request in an open session need not repeat its partitions.
    let request = ShareFetchRequest::new("group", "S2Fma2EtVmlldy1EZXZpYw", 1, &[]);
    block_on(device::fetch(&mut connection, &request, worker))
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

    fn discard(&mut self) {
        self.staged.clear();
    }

    /// The recording ends here, so there is no next request for the acknowledgements.
    fn queue(&mut self, _: Uuid, _: i32, _: Acknowledgements<{ device::RANGES }>) {}

    fn report(&mut self, partition: i32, error: ShareError) {
        eprintln!("partition {partition}: {error}");
    }
}
