//! Fuzzes a stream of frames, which is split by their lengths. It makes no difference where the received bytes end.
#![no_main]

use kafka_view::frame::{self, FrameKind};
use kafka_view::{DecodeError, DecodeErrorKind as Kind};
use kafka_view_fuzz::Input;
use libfuzzer_sys::fuzz_target;

fuzz_target!(|data: &[u8]| frames(data));

/// Input: kind of the frames, limit, where to cut the stream, the stream.
fn frames(data: &[u8]) {
    let mut input = Input(data);
    let kind = [FrameKind::Request, FrameKind::Response, FrameKind::Raw][usize::from(input.byte() % 3)];
    let limit = match input.byte() {
        255 => usize::MAX,
        limit => usize::from(limit),
    };
    let cut = usize::from(input.byte());
    let mut stream = input.0;
    loop {
        let split = frame::split(stream, kind, limit);
        let length = stream.first_chunk().map(|length| i64::from(i32::from_be_bytes(*length)));
        let have = stream.len() as i64;
        let expected = match length {
            None => Err((Kind::Incomplete, have, 4 - have)),
            Some(..0) => Err((Kind::NegativeFrame, 0, 0)),
            Some(length) if length < kind.min_len() as i64 => Err((Kind::FrameTooSmall, 0, 0)),
            Some(length) if length as u64 > limit as u64 => Err((Kind::FrameTooLarge, 0, length)),
            Some(length) if have - 4 < length => Err((Kind::Incomplete, have, length - (have - 4))),
            Some(length) => Ok(length as usize),
        };
        let error_fields = |error: DecodeError| (error.kind, i64::from(error.offset), i64::from(error.missing));
        assert_eq!(split.map(|(content, _)| content.len()).map_err(error_fields), expected);
        // A truncated frame misses at most the bytes that were cut off, or has the same error as the whole frame.
        let part = &stream[..cut.min(stream.len())];
        match (frame::split(part, kind, limit), split) {
            (Ok((content, _)), whole) => assert_eq!(Ok(content), whole.map(|(content, _)| content)),
            (Err(error), whole) if error.is_incomplete() => {
                assert!(whole.is_err() || error.missing as usize <= stream.len() - part.len());
            }
            (Err(error), whole) => assert_eq!(Err(error), whole),
        }
        let Ok((content, rest)) = split else { break };
        assert_eq!(stream[4..4 + content.len()], *content);
        assert_eq!(stream[4 + content.len()..], *rest);
        stream = rest;
    }
}
