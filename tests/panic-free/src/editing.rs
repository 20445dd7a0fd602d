//! Rebuilding batches, forwarding headers, error actions and padding.

use crate::{Text, input, number, output, show};
use core::fmt::Write as _;
use core::hint::black_box;
use kafka_view::messages::header::RequestHeaderView;
use kafka_view::messages::heartbeat::HeartbeatRequest;
use kafka_view::records::{BatchSettings, Batches, NewRecord, Recipient, RecordBatchBuilder, RecordHeader};
use kafka_view::{ApiKey, ErrorCode, Str, Uuid, frame};

pub fn run() {
    let (mut scratch, mut out) = ([0; 256], [0; 256]);
    let (scratch, out) = black_box((&mut scratch[..], &mut out[..]));
    for batch in Batches::new(input()).flatten() {
        let (recipient, mark) = (black_box(Recipient::Broker), [RecordHeader::new(input(), Some(input()))]);
        let rebuilt = batch.rebuild(recipient, scratch, out, |record, batch| {
            batch.push(&NewRecord { headers: record.headers.with(black_box(&mark[..])), ..record.into() })
        });
        show(recipient);
        output(rebuilt.map_err(|error| write!(Text, "{error} {error:?}")));
        output(RecordBatchBuilder::for_produce(out, black_box(BatchSettings::of(&batch))));
    }
    if let Ok((header, _)) = RequestHeaderView::split(input()) {
        output(frame::encode_request_with_header(&black_box(HeartbeatRequest::default()), &header.into(), out));
    }
    let (code, api) = (ErrorCode(number()), ApiKey(number()));
    output((code.action_for(api), code.action_in_transaction(api)));
    output(write!(Text, "{:<12} {:^40.8}", Str::from(input()), black_box(Uuid::ZERO)));
    output(write!(Text, "{}", kafka_view::escape::Escaped(Str::from(input()))));
    output(kafka_view::escape::is_unprintable(black_box('a')));
}
