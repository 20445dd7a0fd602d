use kafka_view::frame::{self, FrameKind};
use kafka_view::share::{AcknowledgeType, ShareDelivery, ShareError, Step};
use kafka_view::{compression::Decompressor, messages::share_fetch::ShareFetchRequest};

const BUFFER_SIZE: usize = 64 << 10;

/// `fetch` sends a request of this `version`, and receives as much of the response as fits.
/// It returns that length, or `None` to finish.
fn consume(
    mut fetch: impl FnMut(&mut [u8]) -> Option<usize>,
    version: i16,
) -> Result<(), ShareError> {
    let mut buffer = [0; BUFFER_SIZE];
    let mut memory = [0; 320 << 10];
    // 64 MiB limits a decompressed batch, and costs no memory.
    let mut decompressor = Decompressor::new(&mut memory, 64 << 20);
    while let Some(len) = fetch(&mut buffer) {
        match read(&buffer[..len], version, &mut decompressor) {
            // Fetching again would lose jobs.
            Err(error) if error.is_configuration() => return Err(error),
            Err(error) => eprintln!("{error}"),
            Ok(()) => {}
        }
    }
    Ok(())
}

fn read(
    received: &[u8],
    version: i16,
    decompressor: &mut Decompressor<'_>,
) -> Result<(), ShareError> {
    let limit = BUFFER_SIZE - frame::PREFIX;
    let (content, _rest) = frame::split(received, FrameKind::Response, limit)?;
    let (_, response) = frame::decode_response::<ShareFetchRequest>(content, version)?;
    // Holds 32 acknowledgement ranges.
    let mut delivery = ShareDelivery::<32>::new(&response, decompressor);
    while let Some((topic_id, partition, step)) = delivery.next_step()? {
        match step {
            Step::Process(record) => {
                println!("offset {}: {:?}", record.offset, record.value);
                delivery.acknowledge(AcknowledgeType::ACCEPT);
            }
            Step::Report(error) => eprintln!("{topic_id}-{partition}: {error}"),
            Step::Send(acks) => println!("put {acks:?} into your next request"),
        }
    }
    Ok(())
}
