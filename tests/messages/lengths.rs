//! Lengths, counts and tags at their boundaries, in bodies that are written without the library.

use crate::records::share::encode;
use kafka_view::messages::header::{ResponseHeader, ResponseHeaderView};
use kafka_view::messages::offset_fetch::*;
use kafka_view::messages::share_fetch::{ShareFetchResponse, ShareFetchResponseView};
use kafka_view::{Decode, DecodeError, DecodeErrorKind as Kind, Encode, EncodeErrorKind, Events, TaggedField};
use test_support::boundaries::{LENGTHS, numbers};
use test_support::varints::unsigned_varint;

/// The versions of OffsetFetch before and after its lengths became compact.
const CLASSIC: i16 = 5;
const COMPACT: i16 = 6;

/// An OffsetFetch request for the group "g" and the topic "t", up to the count of its partitions.
const BEFORE_CLASSIC_COUNT: &[u8] = b"\0\x01g\0\0\0\x01\0\x01t";
const BEFORE_COMPACT_COUNT: &[u8] = b"\x02g\x02\x02t";

/// An OffsetFetch response in version 9 for the same group and topic, around its array of partitions.
pub const BEFORE_OFFSETS: &[u8] = b"\0\0\0\0\x02\x02g\x02\x02t";
pub const AFTER_OFFSETS: &[u8] = &[0; 5];

/// A ShareFetch response in version 1 with one partition, up to the length of its records.
fn before_records() -> Vec<u8> {
    [&[0; 11][..], &[2], &[7; 16], &[2], &[0; 19]].concat()
}

fn compact(len: usize) -> Vec<u8> {
    unsigned_varint(len as u64 + 1)
}

fn incomplete(body: &[u8], missing: u32) -> DecodeError {
    DecodeError { kind: Kind::Incomplete, offset: body.len() as u32, missing }
}

fn invalid(kind: Kind, before: &[u8]) -> DecodeError {
    DecodeError { kind, offset: before.len() as u32, missing: 0 }
}

#[test]
fn an_array_of_numbers_has_all_its_elements() {
    for len in [0, 126, 127, 256, 32_768, 65_537] {
        let indexes = Vec::from_iter(0..len as i32);
        let elements = Vec::from_iter(indexes.iter().flat_map(|index| index.to_be_bytes()));
        for (version, body) in [
            (CLASSIC, [BEFORE_CLASSIC_COUNT, &(len as i32).to_be_bytes(), &elements].concat()),
            (COMPACT, [BEFORE_COMPACT_COUNT, &compact(len), &elements, &[0, 0]].concat()),
        ] {
            let topic = OffsetFetchRequestView::decode(&body, version).unwrap().topics.unwrap().iter().next().unwrap();
            let array = topic.partition_indexes;
            assert_eq!((array.len(), array.iter().len(), array.is_empty()), (len, len, len == 0));
            assert!(array.iter().eq(0..len as i32), "{len} elements in version {version}");
            assert_eq!((array.get(len.wrapping_sub(1)), array.get(len)), (indexes.last().copied(), None));

            let topics = [OffsetFetchRequestTopic { partition_indexes: indexes[..].into(), ..topic.into() }];
            let request = OffsetFetchRequest::single_group("g", Some((&topics).into()), version);
            assert!(encode(&request, version) == body, "{len} elements in version {version}");
        }
    }
}

#[test]
fn an_array_of_structs_has_more_than_65_536_elements() {
    const LEN: i32 = 65_537;
    let mut body = [BEFORE_OFFSETS, &compact(LEN as usize)].concat();
    for index in 0..LEN {
        body.extend_from_slice(&index.to_be_bytes());
        body.extend_from_slice(b"\0\0\0\0\0\0\0\x2a\0\0\0\0\x01\0\0\0");
    }
    body.extend(AFTER_OFFSETS);
    let response = OffsetFetchResponseView::decode(&body, 9).unwrap();
    assert!(response.committed_offsets().map(|committed| committed.unwrap().partition_index).eq(0..LEN));
    let events = Events::<OffsetFetchResponseView<'_>>::new(&body, 9).unwrap().map(Result::unwrap);
    let partitions = events.filter(|event| matches!(event, OffsetFetchResponseEvent::OffsetFetchResponsePartitions(_)));
    assert_eq!(partitions.count(), LEN as usize);
}

#[test]
fn only_a_classic_string_is_limited_to_32_767_bytes() {
    for len in LENGTHS {
        let group_id = "g".repeat(len);
        let request = OffsetFetchRequest::single_group(group_id.as_str(), None, CLASSIC);
        let mut bodies = vec![(COMPACT, [&compact(len), group_id.as_bytes(), &[0, 0]].concat())];
        match i16::try_from(len) {
            Ok(len) => bodies.push((CLASSIC, [&len.to_be_bytes(), group_id.as_bytes(), &[0xff; 4]].concat())),
            Err(_) => assert_eq!(request.encoded_len(CLASSIC).unwrap_err().kind, EncodeErrorKind::TooLong),
        }
        for (version, body) in bodies {
            assert_eq!(OffsetFetchRequestView::decode(&body, version).unwrap().group_id, group_id.as_str());
            assert!(encode(&request, version) == body, "{len} bytes in version {version}");
        }
    }
}

/// The metadata consists of zeros, which would pass for the end of the partition if its length were misread.
#[test]
fn a_string_in_an_array_of_structs_has_all_its_bytes() {
    for len in LENGTHS.into_iter().chain([20_000]) {
        let partition = [vec![0; 16], compact(len), vec![0; len], vec![0; 3]].concat();
        let body = [BEFORE_OFFSETS, &compact(2), &partition, &partition, AFTER_OFFSETS].concat();
        let offsets = OffsetFetchResponseView::decode(&body, 9).unwrap().committed_offsets();
        assert_eq!(Vec::from_iter(offsets.map(|committed| committed.unwrap().metadata.unwrap().len())), [len; 2]);
    }
}

#[test]
fn a_records_field_has_all_its_bytes() {
    // The last two lengths take three and four bytes.
    for len in LENGTHS.into_iter().chain([(1 << 21) - 2, (1 << 21) - 1]) {
        let body = [before_records(), compact(len), vec![9; len], vec![1, 0, 0, 1, 0]].concat();
        let response = ShareFetchResponseView::decode(&body, 1).unwrap();
        let (_, partition) = response.partitions().unwrap().next().unwrap();
        assert_eq!(partition.records.unwrap().len(), len);
        assert!(encode(&ShareFetchResponse::from(response), 2) == body, "{len} bytes");
    }
}

#[test]
fn a_compact_length_is_awaited_up_to_31_bits() {
    type ErrorOf = fn(&[u8]) -> DecodeError;
    let of_request: ErrorOf = |body| OffsetFetchRequestView::decode(body, COMPACT).unwrap_err();
    let of_response: ErrorOf = |body| ShareFetchResponseView::decode(body, 1).unwrap_err();
    for (field, before, error_of, min_element_size) in [
        ("string", &[][..], of_request, 1),
        ("structs", b"\x02g", of_request, 1),
        ("numbers", BEFORE_COMPACT_COUNT, of_request, 4),
        ("records", &before_records(), of_response, 1),
    ] {
        for len in numbers::<u64>().filter(|&len| len > 0) {
            let body = [before, &unsigned_varint(len + 1)].concat();
            let expected = match len {
                ..0x8000_0000 => incomplete(&body, (len as u32).saturating_mul(min_element_size)),
                0x8000_0000..0xffff_ffff => invalid(Kind::InvalidLength, before),
                _ => invalid(Kind::InvalidVarint, before),
            };
            assert_eq!(error_of(&body), expected, "{field}: {len}");
        }
    }
}

#[test]
fn a_classic_length_is_awaited_unless_it_is_negative() {
    let error_of = |body: &[u8]| OffsetFetchRequestView::decode(body, CLASSIC).unwrap_err();
    for len in numbers::<i16>().filter(|&len| len != 0) {
        let body = len.to_be_bytes();
        let expected = if len > 0 { incomplete(&body, len as u32) } else { invalid(Kind::UnexpectedNull, &[]) };
        assert_eq!(error_of(&body), expected, "a string of {len} bytes");
    }
    for count in numbers::<i32>().filter(|&count| count != 0) {
        let body = [BEFORE_CLASSIC_COUNT, &count.to_be_bytes()].concat();
        let expected = match u32::try_from(count) {
            Ok(count) => incomplete(&body, count.saturating_mul(4)),
            Err(_) => invalid(Kind::UnexpectedNull, BEFORE_CLASSIC_COUNT),
        };
        assert_eq!(error_of(&body), expected, "{count} numbers");
    }
}

#[test]
fn any_negative_count_asks_for_all_topics_from_version_2() {
    for count in numbers::<i32>().filter(|&count| count < 0) {
        let body = [&b"\0\x01g"[..], &count.to_be_bytes()].concat();
        assert_eq!(OffsetFetchRequestView::decode(&body, 1), Err(invalid(Kind::UnexpectedNull, &body[..3])));
        assert_eq!(OffsetFetchRequestView::decode(&body, 2).unwrap().topics, None, "{count}");
    }
}

#[test]
fn unknown_tagged_fields_keep_their_tags_sizes_and_count() {
    let bytes = vec![9; 65_537];
    let tags = Vec::from_iter(numbers().map(|tag| TaggedField { tag, bytes: b"!" }));
    let sizes = Vec::from_iter((0..).zip(LENGTHS).map(|(tag, len)| TaggedField { tag, bytes: &bytes[..len] }));
    let many = Vec::from_iter((0..65_537).map(|tag| TaggedField { tag, bytes: &[] }));
    for fields in [tags, sizes, many] {
        let mut header = [vec![0; 4], unsigned_varint(fields.len() as u64)].concat();
        for field in &fields {
            header.extend(unsigned_varint(field.tag.into()));
            header.extend(unsigned_varint(field.bytes.len() as u64));
            header.extend(field.bytes);
        }
        let value = ResponseHeader { correlation_id: 0, unknown_tagged_fields: fields[..].into() };
        assert!(encode(&value, 1) == header, "{value:?}");
        let view = ResponseHeaderView::decode(&header, 1).unwrap();
        assert!(view.unknown_tagged_fields().iter().eq(fields), "{view:?}");
    }
}

#[test]
fn tagged_fields_are_awaited_by_their_count_and_size() {
    for number in numbers::<u32>().filter(|&number| number > 0) {
        // Each field takes at least two bytes, for its tag and its size.
        for (before, missing) in [(&[0, 0, 0, 7][..], number.saturating_mul(2)), (&[0, 0, 0, 7, 1, 9], number)] {
            let header = [before, &unsigned_varint(number.into())].concat();
            assert_eq!(ResponseHeaderView::decode(&header, 1), Err(incomplete(&header, missing)));
        }
    }
}
