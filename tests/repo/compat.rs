//! The names of release `701ee05` give the right values. `tests/compat/check` shows that all of them compile.
#![allow(deprecated, reason = "that is the subject")]

use kafka_view::correlation::InFlight;
use kafka_view::internal::Topic;
use kafka_view::messages::Message;
use kafka_view::messages::header::RequestHeaderView;
use kafka_view::messages::heartbeat::{HeartbeatRequest, HeartbeatResponse};
use kafka_view::records::{Batches, RecordBatch, RecordStream};
use kafka_view::{Encode, EncodeErrorKind, FieldId, Visitor, frame};

/// One record at offset 100 and time 1000, with the key "k".
const BATCH: &[u8] = b"\0\0\0\0\0\0\0\x64\0\0\0\x3e\0\0\0\x07\x02\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\x03\xe8\
    \0\0\0\0\0\0\x03\xe8\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\0\0\0\x01\
    \x18\0\0\0\x02k\x02v\x02\x02h\x02!";

fn framed(request: &impl Encode, correlation_id: i32) -> Result<Vec<u8>, EncodeErrorKind> {
    let mut buf = [0; 64];
    let len = frame::encode_request(request, 0, correlation_id, None, &mut buf).map_err(|error| error.kind)?;
    Ok(buf[frame::PREFIX..len].to_vec())
}

#[test]
fn a_record_stream_resumes_after_a_truncated_record() {
    let batch = Batches::new(BATCH).next().unwrap().unwrap();
    assert_eq!((RecordBatch::base_offset(&batch), RecordBatch::size(&batch)), (100, 74));
    let mut stream = batch.stream().unwrap();
    let error = stream.read(&batch.payload()[..5]).unwrap_err();
    assert_eq!((error.is_incomplete(), error.missing, stream.left()), (true, 8, 1));
    let (record, size) = stream.read(batch.payload()).unwrap().unwrap();
    assert_eq!((record.offset, record.timestamp, record.key, size), (100, 1000, Some(&b"k"[..]), 13));
    assert_eq!(stream.read(batch.payload()), Ok(None));
    assert_eq!(RecordStream::new(1).read(batch.payload()).unwrap().unwrap().0.offset, 0);
}

#[test]
fn a_message_of_the_wrong_kind_is_not_framed() {
    assert_eq!(framed(&HeartbeatResponse::default(), 1), Err(EncodeErrorKind::UnsupportedVersion));
    let error = frame::encode_response(&HeartbeatRequest::default(), 0, 1, &mut [0; 64]).unwrap_err();
    assert_eq!(error.kind, EncodeErrorKind::UnsupportedVersion);
}

#[test]
fn requests_in_flight_are_iterated_in_order_when_the_table_wraps() {
    let mut in_flight = InFlight::<3>::new();
    for id in 1..=4 {
        if id == 4 {
            in_flight.forget_oldest();
        }
        let frame = framed(&HeartbeatRequest::default(), id).unwrap();
        assert_eq!(RequestHeaderView::peek(&frame).unwrap().correlation_id, id);
        in_flight.request(&frame).unwrap();
    }
    assert_eq!(in_flight.iter().len(), 3);
    assert_eq!((&in_flight).into_iter().map(|(request, ())| request.correlation_id).collect::<Vec<_>>(), [2, 3, 4]);
}

#[test]
fn renamed_fields_have_their_values() {
    assert_eq!(FieldId { struct_id: 3, field: 5 }.node, 3);
    assert_eq!(Topic::ConsumerOffsets.key(b"\0\x02\0\x01g").unwrap().at, 2);
    assert!(matches!(Topic::ShareGroupState, Topic::ShareState));
}

#[test]
fn each_message_is_visited_through_its_own_view() {
    struct Outermost(Option<&'static str>);
    impl Visitor for Outermost {
        fn begin_struct(&mut self, name: &'static str) {
            self.0.get_or_insert(name);
        }
    }
    for message in Message::all() {
        let (version, mut bytes, mut outermost) = (*message.schema().versions().end(), Vec::new(), Outermost(None));
        message.append_to(version, (), &mut bytes).unwrap();
        bytes.push(7);
        assert_eq!(message.visit(&bytes, version, &mut outermost), Ok(&[7][..]));
        assert_eq!(outermost.0, Some(message.name()));
    }
}
