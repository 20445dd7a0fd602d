use kafka_view::frame::{self, FrameKind};
use kafka_view::messages::share_fetch::{ShareFetchRequest, ShareFetchResponseView};

const BUFFER_SIZE: usize = 64 << 10; // what a real program receives into

fn main() -> Result<(), kafka_view::DecodeError> {
    let received = include_bytes!("share-fetch-response.bin");
    let limit = BUFFER_SIZE - frame::PREFIX;
    let (content, _rest) = frame::split(received, FrameKind::Response, limit)?;
    let response: ShareFetchResponseView<'_> =
        frame::decode_response::<ShareFetchRequest>(content, 1)?.1;
    for partition in response.responses.iter().flat_map(|topic| topic.partitions) {
        for range in partition.acquired_records {
            println!(
                "partition {}: offsets {} to {}",
                partition.partition_index, range.first_offset, range.last_offset
            );
        }
    }
    Ok(())
}
