//! A request handler with three bugs. The variable `BUG` names the one whose check is left out.

use kafka_view::messages::header::RequestHeaderView;
use kafka_view::messages::offset_fetch::{OffsetFetchRequestView, OffsetFetchResponsePartitions};
use kafka_view::messages::produce::ProduceRequestView;
use kafka_view::messages::share_fetch::ShareFetchRequestView;
use kafka_view::{ApiKey, Decode, ErrorCode, frame};
use std::hint::black_box;
use std::sync::LazyLock;

type Result<T> = std::result::Result<T, Box<dyn std::error::Error>>;

static BUG: LazyLock<String> = LazyLock::new(|| std::env::var("BUG").unwrap_or_default());

const TOPIC: &str = "orders";
const COMMITTED_OFFSETS: [i64; 12] = [42; 12];

/// Has the signature of the manual's `respond`, but writes a response only for OffsetFetch.
pub fn respond(request: &[u8], out: &mut [u8]) -> Result<usize> {
    let (header, body) = RequestHeaderView::split(request)?;
    let version = header.request_api_version;
    match header.request_api_key {
        ApiKey::PRODUCE => produce(ProduceRequestView::decode_prefix(body, version)?.0).map(|()| 0),
        ApiKey::SHARE_FETCH => acknowledge(ShareFetchRequestView::decode_prefix(body, version)?.0).map(|()| 0),
        ApiKey::OFFSET_FETCH => answer_offsets(OffsetFetchRequestView::decode_prefix(body, version)?.0, version, out),
        _ => Err("another API".into()),
    }
}

/// The bug `header` assumes that a header's value has eight bytes.
fn produce(request: ProduceRequestView<'_>) -> Result<()> {
    let partitions = request.topic_data.iter().flat_map(|topic| topic.partition_data);
    for batch in partitions.flat_map(|partition| partition.records.unwrap_or_default().batches()) {
        let batch = batch?;
        batch.verify_crc()?;
        for record in batch.records()? {
            let header = record?.headers.iter().find(|header| header.key == "expires");
            let Some(value) = header.and_then(|header| header.value) else { continue };
            if value.len() == 8 || *BUG == "header" {
                black_box(i64::from_be_bytes(value.try_into().expect("planted")));
            }
        }
    }
    Ok(())
}

/// The bug `types` assumes that a batch with several acknowledgement types has one for each offset.
fn acknowledge(request: ShareFetchRequestView<'_>) -> Result<()> {
    let partitions = request.topics.iter().flat_map(|topic| topic.partitions);
    for batch in partitions.flat_map(|partition| partition.acknowledgement_batches) {
        let types: Vec<_> = batch.acknowledge_types.iter().collect();
        let is_in_log = 0 <= batch.first_offset && batch.first_offset <= batch.last_offset && batch.last_offset < 1000;
        if request.share_session_epoch == 0 || !is_in_log || types.iter().any(|kind| !(0..=4).contains(kind)) {
            return Err("invalid acknowledgements".into());
        }
        let count = (batch.last_offset - batch.first_offset + 1) as usize;
        if types.len() > 1 && (types.len() == count || *BUG == "types") {
            black_box(types.get(..count).expect("planted"));
        }
    }
    Ok(())
}

/// The bug `index` accepts the partition after the last one.
fn answer_offsets(request: OffsetFetchRequestView<'_>, version: i16, out: &mut [u8]) -> Result<usize> {
    let count = COMMITTED_OFFSETS.len() + usize::from(*BUG == "index");
    let partition = |index: i32| match usize::try_from(index) {
        Ok(at) if at < count => {
            OffsetFetchResponsePartitions::new(index, Some(*COMMITTED_OFFSETS.get(at).expect("planted")))
        }
        _ => OffsetFetchResponsePartitions::failed(index, ErrorCode::UNKNOWN_TOPIC_OR_PARTITION),
    };
    let response = request.answer(|group, topics| {
        for topic in group.topics().into_iter().flatten().filter(|topic| topic.name == TOPIC) {
            topics.push(topic.name, topic.topic_id, topic.partition_indexes.iter().map(partition));
        }
        Ok(())
    });
    Ok(frame::encode_response(&response, version, 0, out)?)
}
