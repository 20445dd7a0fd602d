//! Fuzzes message bodies: view, cursor, table walk and skip agree on the length, or on kind and offset of the error.
#![no_main]

use kafka_view::schema::{self, Event, Walk};
use kafka_view::{DecodeError, DecodeErrorKind};
use kafka_view_fuzz::choose_message;
use libfuzzer_sys::{Corpus, fuzz_target};
use test_support::any_message::AnyMessage;

fuzz_target!(|data: &[u8]| -> Corpus { decode(data) });

/// Kind and offset of an error. The number of missing bytes may differ, because some readers know it earlier.
fn kind_and_offset(error: DecodeError) -> (DecodeErrorKind, u32) {
    (error.kind, error.offset)
}

fn decode(data: &[u8]) -> Corpus {
    let Some((message, version, body)) = choose_message(data) else { return Corpus::Reject };
    let skipped = schema::skip(message.schema(), body, version).map_err(kind_and_offset);
    let expected = match skipped {
        Ok(len) if len < body.len() => Err((DecodeErrorKind::TrailingBytes, len as u32)),
        skipped => skipped.map(|_| ()),
    };
    assert_eq!(AnyMessage::from(message).decode(body, version).map_err(kind_and_offset), expected);
    assert_eq!(AnyMessage::from(message).check_events(body, version).map_err(kind_and_offset), expected);

    let mut walk = Walk::new(message.schema(), body, version).expect("the message has this version");
    let (mut end, mut depth) = (0, 0_usize);
    let walked = walk.by_ref().try_for_each(|step| {
        let step = step?;
        assert!(step.start >= end && step.end >= step.start, "{step:?} begins before byte {end}");
        end = step.end;
        match step.event {
            Event::BeginStruct { .. } | Event::BeginArray { .. } => depth += 1,
            Event::EndStruct { .. } | Event::EndArray => depth -= 1,
            _ => {}
        }
        Ok(())
    });
    assert_eq!(walked.map(|()| body.len() - walk.rest().len()).map_err(kind_and_offset), skipped);
    match skipped {
        Ok(len) => assert_eq!((depth, end as usize), (0, len)),
        Err((_, offset)) => {
            let path = schema::locate(message.schema(), body, version, offset);
            assert!(path.segments().iter().all(|segment| message.names().field(segment.field).is_some()));
        }
    }
    Corpus::Keep
}
