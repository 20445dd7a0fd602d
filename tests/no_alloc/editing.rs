//! Rebuilding batches, forwarding headers, error actions and padding.

use crate::armed;
use kafka_view::compression::Codec;
use kafka_view::messages::header::RequestHeader;
use kafka_view::messages::heartbeat::HeartbeatRequest;
use kafka_view::records::{BatchSettings, NewRecord, Recipient, RecordBatchBuilder, RecordHeader};
use kafka_view::{ApiKey, ErrorAction, ErrorCode, Str, Uuid, frame};
use std::io::Write as _;

#[test]
fn rebuilds_batches() {
    let [mut plain, mut compressed, mut scratch, mut out] = [[0; 512]; 4];
    armed(|| {
        let mut builder = RecordBatchBuilder::for_produce(&mut plain, BatchSettings::default()).unwrap();
        builder.push(&NewRecord { value: Some(&[b'a'; 200]), ..Default::default() }).unwrap();
        let (plain, mark) = (builder.finish().unwrap(), [RecordHeader::new("mark", None)]);
        for codec in [Codec::None, Codec::Snappy, Codec::Lz4] {
            let batch = plain.compress(codec, &mut compressed).unwrap();
            for recipient in [Recipient::Consumer, Recipient::Broker] {
                let marked = batch.rebuild(recipient, &mut scratch, &mut out, |record, batch| {
                    batch.push(&NewRecord { headers: record.headers.with(&mark), ..record.into() })
                });
                assert_eq!(marked.unwrap().codec(), codec);
            }
        }
    });
}

#[test]
fn frames_a_request_with_its_header() {
    let header = RequestHeader { request_api_key: ApiKey::HEARTBEAT, ..Default::default() };
    assert_eq!(
        armed(|| frame::encode_request_with_header(&HeartbeatRequest::default(), &header, &mut [0; 64])),
        Ok(22)
    );
}

#[test]
fn chooses_actions() {
    let code = ErrorCode::INVALID_PRODUCER_EPOCH;
    let actions = armed(|| (code.action_for(ApiKey::PRODUCE), code.action_in_transaction(ApiKey::PRODUCE)));
    assert_eq!(actions, (ErrorAction::GiveUp, ErrorAction::AbortTransaction));
}

#[test]
fn pads_text() {
    let mut text = [0; 8];
    armed(|| write!(&mut text[..], "{:<4}{:>4.2}", Str::from("t"), Uuid::ZERO)).unwrap();
    assert_eq!(&text, b"t     AA");
}
