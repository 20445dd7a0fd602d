//! `Display` pads and truncates as it does for a `str`.

use kafka_view::compression::{Codec, compress, decompress};
use kafka_view::in_flight::CorrelationError;
use kafka_view::io::IoError;
use kafka_view::messages::fetch::AbortedTransaction;
use kafka_view::messages::heartbeat::{HeartbeatRequest, HeartbeatRequestView};
use kafka_view::records::{BuildError, ControlType, ReadCommitted};
use kafka_view::rewrite::RewriteError;
use kafka_view::schema::{self, Strict};
use kafka_view::{ApiKey, Decode, Encode, ErrorCode, ParseUuidError, ReadError, Str, Uuid};
use std::fmt::Display;

fn formats(v: &dyn Display) -> String {
    format!("{v:2}|{v:<12}|{v:150}|{v:>150}|{v:é^150}|{v:*^151}|{v:.0}|{v:.4}|{v:>9.3}|{v:.200}")
}

#[test]
fn every_type_is_padded() {
    let (schema, names, body) = (HeartbeatRequest::SCHEMA, HeartbeatRequest::NAMES, b"\0\x01\xff\0\0\0\0\0\0");
    let decode = HeartbeatRequestView::decode(&body[..2], 0).unwrap_err();
    let encode = HeartbeatRequest::default().encode(0, &mut []).unwrap_err();
    let decompress = decompress(Codec::None, b"a", &mut []).unwrap_err();
    let finding = Strict::new(schema, names, body, 0).unwrap().next().unwrap().unwrap();
    let values: &[&dyn Display] = &[
        &Str::from(""),
        &Str::from("größe"),
        &Str::from(&b"a\xffb\xe2\x82"[..]),
        &Uuid([7; 16]),
        &ParseUuidError,
        &ApiKey::FETCH,
        &ErrorCode::NONE,
        &Codec::Lz4,
        &Codec::Unknown(7),
        &ControlType::ABORT,
        &ControlType(99),
        &decode,
        &decode.kind,
        &encode,
        &encode.kind,
        &decode.named::<HeartbeatRequestView<'_>>(&body[..2], 0),
        &encode.named::<HeartbeatRequest<'_>>(),
        &decompress,
        &decompress.kind,
        &compress(Codec::None, b"a", &mut []).unwrap_err(),
        &finding,
        &finding.kind,
        &schema::locate(schema, body, 0, 1).with(names),
        &BuildError::Magic,
        &CorrelationError::Full,
        &IoError::<&str>::Closed,
        &ReadError::Decompress(decompress),
        &RewriteError::WindowTooSmall { needed: 1 },
        &ReadCommitted::new(&[AbortedTransaction::default()], &mut []).unwrap_err(),
    ];
    for value in values {
        assert_eq!(formats(value), formats(&value.to_string()));
    }
    assert_eq!(format!("{:>#38}", Uuid::ZERO), "  00000000-0000-0000-0000-000000000000");
    assert_eq!(format!("{:<5}|{:>5}", ErrorCode(999), ApiKey(999)), "999  |  999");
}
