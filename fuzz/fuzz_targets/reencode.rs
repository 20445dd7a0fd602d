//! Fuzzes encoding. A body that decodes encodes to an equal value in no more bytes, and a second time to the same
//! bytes. The same holds in any other version that can hold the value.
#![no_main]

use kafka_view::{EncodeErrorKind, schema};
use kafka_view_fuzz::{choose_message, with_buffers};
use libfuzzer_sys::{Corpus, fuzz_target};
use test_support::any_message::AnyMessage;

/// Enough for the value of any input, in any version.
const ROOM: usize = 1 << 16;

fuzz_target!(|data: &[u8]| -> Corpus {
    let Some((message, version, body)) = choose_message(data) else { return Corpus::Reject };
    let Ok(size) = schema::skip(message.schema(), body, version) else { return Corpus::Reject };
    let versions = message.schema().versions();
    let message = AnyMessage::from(message);
    with_buffers([ROOM; 2], |[first, second]| {
        let len = message.encoded_len(body, version, version).expect("a decoded value can be encoded");
        assert!(len <= size, "{len} bytes, not {size}");
        if let Some(less) = len.checked_sub(1) {
            let error =
                message.encode(body, version, version, &mut first[..less]).expect_err("the buffer is too small");
            assert_eq!(error.kind, EncodeErrorKind::BufferTooSmall { needed: len });
        }
        let once = encode_twice(message, body, version, version, first, second);
        assert_eq!(message.are_equal(once, body, version), Ok(true));

        // The next version; after the last one, the first.
        let other = if version == *versions.end() { *versions.start() } else { version + 1 };
        match message.encoded_len(body, version, other) {
            Ok(len) if len <= ROOM => _ = encode_twice(message, body, version, other, first, second),
            Ok(_) => {}
            Err(error) => assert_eq!(message.encode(body, version, other, first), Err(error)),
        }
    });
    Corpus::Keep
});

/// Encodes the value of a body in the version `other`, decodes it, and encodes it again to the same bytes.
fn encode_twice<'b>(
    message: AnyMessage,
    body: &[u8],
    version: i16,
    other: i16,
    first: &'b mut [u8],
    second: &mut [u8],
) -> &'b [u8] {
    let len = message.encoded_len(body, version, other).expect("the version can hold the value");
    let (first, second) = (&mut first[..len], &mut second[..len]);
    assert_eq!(message.encode(body, version, other, first), Ok(len));
    assert_eq!(message.decode(first, other), Ok(()));
    assert_eq!(message.encode(first, other, other, second), Ok(len));
    assert_eq!(first, second);
    first
}
