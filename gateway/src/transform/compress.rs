//! Compresses what clients send uncompressed, for a thin link to the cluster.

use kafka_view::Records;
use kafka_view::compression::Codec;
use kafka_view::messages::header::RequestHeaderView;
use kafka_view::rewrite::Rewriter;
use kafka_view::schema::{Entity, Value};

/// The first version of Produce that may have batches in zstd.
const FIRST_WITH_ZSTD: i16 = 7;

/// A Produce request with compressed batches, as a frame that is shorter than before. `None` if there is nothing to gain, or if the
/// frame would exceed `limit`. It allocates twice the limit: for the frame, and for one batch.
pub fn request(content: &[u8], codec: Codec, limit: usize) -> Option<Vec<u8>> {
    if codec == Codec::Zstd && RequestHeaderView::preamble(content).ok()?.api_version < FIRST_WITH_ZSTD {
        return None;
    }
    let (mut frame, mut scratch) = (vec![0; limit], vec![0; limit]);
    let mut rewriter = Rewriter::new(&[Entity::Records], |field| {
        if let Value::Records(records) = field.value()
            && let Some(shorter) = batch(records, codec, &mut scratch)
        {
            field.replace(shorter);
        }
    });
    let len = rewriter.request(content, &mut frame).ok()??;
    frame.truncate(len);
    Some(frame)
}

/// The compressed batch, if it is shorter.
fn batch<'o>(records: Records<'_>, codec: Codec, out: &'o mut [u8]) -> Option<&'o [u8]> {
    let mut batches = records.batches();
    let batch = batches.next()?.ok()?;
    if batches.next().is_some() || batch.codec() != Codec::None {
        return None;
    }
    // This fails for a bad checksum. The batch then passes unchanged, so that the broker refuses it.
    let compressed = batch.compress(codec, out).ok()?;
    (compressed.size() < batch.size()).then(|| compressed.as_bytes())
}

#[cfg(test)]
mod tests {
    use super::*;
    use kafka_view::Decode;
    use kafka_view::frame::{self, PREFIX};
    use kafka_view::messages::produce::{PartitionProduceData, ProduceRequest, ProduceRequestView, TopicProduceData};
    use kafka_view::records::{BatchSettings, NewRecord, RecordBatchBuilder};

    #[test]
    fn batches_become_shorter() {
        let mut scratch = [0; 1000];
        let mut builder = RecordBatchBuilder::new(&mut scratch, BatchSettings::default()).unwrap();
        builder.push(&NewRecord { value: Some(&[b'a'; 500]), ..Default::default() }).unwrap();
        let batch = builder.finish().unwrap().as_bytes();
        let mut damaged = batch.to_vec();
        damaged[80] ^= 1;
        let data = |records| PartitionProduceData { records: Some(Records::from(records)), ..Default::default() };
        let partitions = [data(batch), data(&damaged), data(batch)];
        let topics = [1, 2].map(|n| TopicProduceData { partition_data: partitions[..n].into(), ..Default::default() });
        let original = ProduceRequest { topic_data: (&topics).into(), ..Default::default() };
        let mut request_frame = Vec::new();
        frame::append_request(&kafka_view::UncheckedPartitions(&original), 9, 1, Some("c".into()), &mut request_frame)
            .unwrap();
        request_frame.extend(b"more");

        for codec in [Codec::Gzip, Codec::Lz4, Codec::Zstd] {
            let short = request(&request_frame[PREFIX..], codec, 1000).unwrap();
            assert_eq!(request(&request_frame[PREFIX..], codec, short.len() - 1), None);
            assert!(short.ends_with(b"more") && short.len() < 900);
            let (content, _) = frame::split(&short, frame::FrameKind::Request, 1000).unwrap();
            let (_, body) = RequestHeaderView::split(content).unwrap();
            let (view, _) = ProduceRequestView::decode_prefix(body, 9).unwrap();
            let records: Vec<_> = view
                .topic_data
                .iter()
                .flat_map(|topic| topic.partition_data.iter().map(|data| data.records.unwrap()))
                .collect();
            assert_eq!((records.len(), records[2].as_bytes()), (3, &damaged[..]));
            let batch = records[0].batches().next().unwrap().unwrap();
            assert_eq!((batch.codec(), batch.verify_crc()), (codec, Ok(())));
            assert_eq!(request(content, codec, 1000), None); // nothing is left to do
        }
    }
}
