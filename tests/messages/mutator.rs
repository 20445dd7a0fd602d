//! The mutator keeps every message valid, and reaches every kind of field.

use crate::readme::work;
use crate::records::share::batch;
use crate::support::cases::one_of;
use crate::support::content::CODECS;
use crate::support::rng::Rng;
use crate::support::vectors::{bytes_of, rows};
use kafka_view::compression::{Codec, Decompressor};
use kafka_view::messages::Message;
use kafka_view::messages::api_versions::{ApiVersionsRequest, ApiVersionsResponse};
use kafka_view::messages::fetch::{FetchResponse, FetchableTopicResponse, PartitionData};
use kafka_view::messages::header::{RequestHeader, RequestHeaderView, ResponseHeaderView};
use kafka_view::messages::share_fetch::{self, ShareFetchRequest, ShareFetchResponse, ShareFetchableTopicResponse};
use kafka_view::mutator::{Input, mutate};
use kafka_view::records::{BatchSettings, NewRecord, RecordBatchBuilder};
use kafka_view::schema::{self, Event, MessageKind, Value, Walk};
use kafka_view::share::{AcknowledgeType, AcquiredRecord, ShareError};
use kafka_view::{ApiKey, Encode, ErrorCode, frame};
use std::collections::{BTreeMap, BTreeSet};

const MAX_SIZE: usize = 1000;

/// Mutates once, with a stand-in for libFuzzer that changes the length and one byte.
fn mutated(input: Input<'_>, old: &[u8], max_size: usize, seed: u32) -> Vec<u8> {
    let mut rng = Rng::new(seed.into());
    let mut data = [old, &vec![0; max_size]].concat();
    let size = mutate(input, &mut data, old.len(), max_size, seed, |bytes, size, max_size| {
        assert!(size <= max_size && (1..=bytes.len()).contains(&max_size), "libFuzzer requires it");
        let size = (size + rng.below(4)).clamp(1, max_size);
        bytes[rng.below(size)] = rng.byte();
        size
    });
    assert!(size <= max_size);
    data.truncate(size);
    data
}

fn split<'a>(input: Input<'_>, content: &'a [u8]) -> (Message, i16, &'a [u8]) {
    if let Input::Response(api_key, version) = input {
        let (_, body) = ResponseHeaderView::split(content, api_key, version).unwrap();
        return (Message::of(api_key, MessageKind::Response).unwrap(), version, body);
    }
    let (header, body) = RequestHeaderView::split(content).unwrap();
    assert!(matches!(input, Input::Request(api_keys) if api_keys.contains(&header.request_api_key)));
    (Message::of(header.request_api_key, MessageKind::Request).unwrap(), header.request_api_version, body)
}

/// Checks a body and its records, and returns the name and value of each field.
fn checked_fields((message, version, body): (Message, i16, &[u8])) -> Vec<(&'static str, String)> {
    assert_eq!(schema::skip(message.schema(), body, version), Ok(body.len()), "{message:?} {version}");
    let mut fields = Vec::new();
    for step in Walk::new(message.schema(), body, version).unwrap().map(Result::unwrap) {
        let name = step.field.and_then(|id| message.names().field(id)).map_or("", |(_, name)| name);
        match step.event {
            Event::Value(Value::Records(records)) => {
                for batch in records.batches().map(Result::unwrap) {
                    batch.verify_crc().unwrap();
                    let mut plain = Vec::new();
                    let records = batch.records().unwrap_or_else(|_| {
                        batch.append_decompressed(1 << 24, &mut plain).unwrap();
                        batch.records_in(&plain).unwrap()
                    });
                    fields.push(("codec", batch.codec().to_string()));
                    for record in records.map(Result::unwrap) {
                        fields.push(("key", format!("{:?}", record.key.map(<[u8]>::len))));
                        fields.push(("value", format!("{:?}", record.value.map(<[u8]>::len))));
                        fields.push(("headers", record.headers.len().to_string()));
                        for header in record.headers {
                            fields.push(("header key", header.key.to_string()));
                            fields.push(("header value", format!("{:?}", header.value)));
                        }
                    }
                }
            }
            Event::Value(value) => fields.push((name, format!("{value:?}"))),
            Event::BeginArray { len } => fields.push((name, len.to_string())),
            Event::KnownTag { tag, .. } => fields.push(("known tag", tag.to_string())),
            Event::UnknownTag(field) => fields.push(("unknown tag", field.tag.to_string())),
            _ => {}
        }
    }
    fields
}

/// Mutates the request and the response of every API and version `steps` times in a row, and returns the bodies.
pub fn mutants(steps: usize) -> Vec<(Message, i16, Vec<u8>)> {
    let mut seeds = 0..;
    let mut all = Vec::new();
    for &api_key in ApiKey::ALL {
        for version in api_key.versions().unwrap() {
            let mut request = Vec::new();
            let header = RequestHeader { request_api_key: api_key, request_api_version: version, ..Default::default() };
            header.append_to(api_key.request_header_version(version).unwrap(), &mut request).unwrap();
            Message::of(api_key, MessageKind::Request).unwrap().append_to(version, (), &mut request).unwrap();
            for (input, mut content) in
                [(Input::Request(&[api_key]), request), (Input::Response(api_key, version), vec![])]
            {
                for seed in seeds.by_ref().take(steps) {
                    let next = mutated(input, &content, MAX_SIZE, seed);
                    let (message, next_version, body) = split(input, &next);
                    all.push((message, next_version, body.to_vec()));
                    if next_version == version {
                        content = next;
                    }
                }
            }
        }
    }
    all
}

#[test]
fn mutants_of_every_api_and_version_decode() {
    let mut seen = BTreeSet::new();
    for (message, version, body) in mutants(200 / one_of(10)) {
        checked_fields((message, version, &body));
        seen.insert((message.name(), version));
    }
    let versions: usize = ApiKey::ALL.iter().map(|api_key| api_key.versions().unwrap().count()).sum();
    assert_eq!(seen.len(), 2 * versions);
}

#[test]
fn the_result_depends_only_on_the_arguments() {
    assert!(mutants(3) == mutants(3));
}

#[test]
fn every_kind_of_field_changes() {
    let input = Input::Response(ApiKey::FETCH, 12);
    let mut values = BTreeMap::<_, BTreeSet<_>>::new();
    let mut content = Vec::new();
    let mut was_shortened = BTreeSet::new();
    let mut previous = Vec::new();
    for seed in 0..4000 {
        let is_new = seed % 40 == 0;
        content = mutated(input, if is_new { &[] } else { &content }, MAX_SIZE, seed);
        let fields = checked_fields(split(input, &content));
        let count = |fields: &[(&str, String)], name| fields.iter().filter(|field| field.0 == name).count();
        let is_same_shape = !is_new && count(&fields, "PartitionIndex") == count(&previous, "PartitionIndex");
        let names = ["known tag", "unknown tag", "ProducerId", "key"].into_iter();
        was_shortened.extend(names.filter(|name| is_same_shape && count(&fields, *name) < count(&previous, *name)));
        for (name, value) in &fields {
            values.entry(*name).or_default().insert(value.clone());
        }
        previous = fields;
    }
    assert_eq!(was_shortened.len(), 4, "{was_shortened:?}");
    let of_records = ["key", "value", "headers", "header key", "header value"];
    for name in ["SessionId", "Topic", "Partitions", "LeaderId", "known tag", "unknown tag"].iter().chain(&of_records) {
        assert!(values[name].len() >= 3, "{name}: {:?}", values[name]);
    }
    assert!(values["AbortedTransactions"].contains("Null") && values["value"].contains("None"));
}

#[test]
fn a_request_reaches_every_version_of_its_apis() {
    let input = Input::Request(&[ApiKey::SHARE_FETCH, ApiKey(999), ApiKey::OFFSET_FETCH]);
    let mut content = Vec::new();
    let mut seen = BTreeSet::new();
    for seed in 0..3000 {
        content = mutated(input, &content, MAX_SIZE, seed);
        let (message, version, _) = split(input, &content);
        seen.insert((message.name(), version));
    }
    assert_eq!(seen.len(), 3 + 11);
}

#[test]
fn damaged_input_and_any_size_limit_give_a_valid_message() {
    let input = Input::Request(&[ApiKey::PRODUCE]);
    let mut rng = Rng::new(88);
    let mut content = Vec::new();
    for seed in 0..3000 {
        let max_size = if rng.one_in(20) { 24 + rng.below(150) } else { MAX_SIZE };
        content = mutated(input, &content, max_size, seed);
        checked_fields(split(input, &content));
        let at = rng.below(content.len());
        content[at] ^= 1 << rng.below(8);
    }
    assert!(mutated(input, &content, 8, 0).is_empty());
    for unknown in [Input::Request(&[]), Input::Response(ApiKey::FETCH, 99), Input::Response(ApiKey(999), 0)] {
        assert!(mutated(unknown, &content, MAX_SIZE, 0).is_empty());
    }
}

/// The checked fields of one mutant of a Fetch response with this log.
fn fields_of_mutated_log(log: &[u8], seed: u32) -> Vec<(&'static str, String)> {
    let input = Input::Response(ApiKey::FETCH, 4);
    let partitions = [PartitionData { records: Some(log.into()), ..Default::default() }];
    let topics = [FetchableTopicResponse { partitions: (&partitions).into(), ..Default::default() }];
    let mut content = vec![0; 4]; // the correlation ID
    FetchResponse { responses: (&topics).into(), ..Default::default() }.append_to(4, &mut content).unwrap();
    checked_fields(split(input, &mutated(input, &content, 4000, seed)))
}

#[test]
fn seeds_with_any_batch_become_valid() {
    let logs = Vec::from_iter(rows("records/batches.jsonl").iter().map(bytes_of).filter(|log| log.len() < 2000));
    let fields = logs.iter().cycle().zip(0..1000).flat_map(|(log, seed)| fields_of_mutated_log(log, seed));
    let codecs = BTreeSet::from_iter(fields.filter(|field| field.0 == "codec").map(|field| field.1));
    assert_eq!(Vec::from_iter(codecs), ["gzip", "lz4", "none", "snappy", "zstd"]);
}

#[test]
fn a_changed_batch_is_compressed_again() {
    for codec in CODECS {
        // Its records have no keys.
        let log = batch(&[0, 1, 2, 3], codec);
        let has_key = |fields: &Vec<(&str, String)>| fields.iter().any(|field| field.0 == "key" && field.1 != "None");
        let fields = (0..1000).map(|seed| fields_of_mutated_log(&log, seed)).find(has_key).unwrap();
        assert!(fields.contains(&("codec", codec.to_string())), "{codec}");
    }
}

fn partitions(content: &[u8], version: i16) -> impl Iterator<Item = share_fetch::PartitionDataView<'_>> {
    let (_, response) = frame::decode_response::<ShareFetchRequest>(content, version).unwrap();
    response.responses.iter().flat_map(|topic| topic.partitions)
}

/// What a consumer meets in a ShareFetch response of version 1.
fn properties(content: &[u8], decompressor: &mut Decompressor<'_>) -> BTreeSet<&'static str> {
    let mut properties = BTreeSet::new();
    let mut delivered = 0;
    let process = |_: &AcquiredRecord<'_>| {
        delivered += 1;
        AcknowledgeType::ACCEPT
    };
    let report = |_, _, error| match error {
        ShareError::BatchOrder => _ = properties.insert("overlapping batches"),
        ShareError::InvalidRange => _ = properties.insert("invalid range"),
        _ => {}
    };
    // The response may have an error code.
    let _ = work(content, 1, decompressor, process, report, |_| {});
    for (count, property) in [(2, "2 records"), (5, "5 records"), (24, "24 records")] {
        if delivered >= count {
            properties.insert(property);
        }
    }
    let mut batches = partitions(content, 1).flat_map(|partition| partition.records.unwrap().batches());
    if batches.any(|batch| batch.unwrap().codec() != Codec::None) {
        properties.insert("compressed batch");
    }
    properties
}

#[test]
fn share_fetch_responses_are_often_realistic_and_sometimes_odd() {
    const MUTANTS: u32 = 4000;
    let input = Input::Response(ApiKey::SHARE_FETCH, 1);
    let mut memory = vec![0; 1 << 20];
    let mut decompressor = Decompressor::new(&mut memory, 1 << 20);
    let mut counts = BTreeMap::<_, u32>::new();
    let mut content = Vec::new();
    for seed in 0..MUTANTS {
        // Without a fuzzer's selection, a long series of changes piles up error codes.
        if seed % 20 == 0 {
            content.clear();
        }
        content = mutated(input, &content, 4096, seed);
        for property in properties(&content, &mut decompressor) {
            *counts.entry(property).or_default() += 1;
        }
    }
    println!("of {MUTANTS} mutants: {counts:?}");
    assert!(counts["2 records"] > MUTANTS / 6);
    assert!(counts["5 records"] > MUTANTS / 50);
    assert!(counts["24 records"] > MUTANTS / 100);
    assert!(counts["compressed batch"] > MUTANTS / 50);
    assert!(counts["invalid range"] > MUTANTS / 50);
    assert!((1..MUTANTS / 20).contains(&counts["overlapping batches"]));
}

#[test]
fn a_new_acquired_range_covers_the_records() {
    let log = [batch(&[500, 501], Codec::None), batch(&[507, 509], Codec::Lz4)].concat();
    let unacquired = [share_fetch::PartitionData { records: Some(log.as_slice().into()), ..Default::default() }];
    let topics = [ShareFetchableTopicResponse { partitions: (&unacquired).into(), ..Default::default() }];
    let response = ShareFetchResponse { responses: (&topics).into(), ..Default::default() };
    for version in ApiKey::SHARE_FETCH.versions().unwrap() {
        let mut original = Vec::new();
        frame::append_response(&response, version, 0, &mut original).unwrap();
        let mut seen = BTreeSet::new();
        for seed in 0..200 {
            let content =
                mutated(Input::Response(ApiKey::SHARE_FETCH, version), &original[frame::PREFIX..], MAX_SIZE, seed);
            let ranges = partitions(&content, version).flat_map(|partition| partition.acquired_records);
            seen.extend(ranges.map(|range| (range.first_offset, range.last_offset)));
        }
        // A new partition has one record, at offset 0.
        assert_eq!(Vec::from_iter(seen), [(0, 0), (500, 509)], "version {version}");
    }
}

#[test]
fn a_batch_that_cannot_shrink_gets_every_codec() {
    // The minimal message has one record of nine bytes.
    let input = Input::Response(ApiKey::FETCH, 4);
    let fields = (0..2000).flat_map(|seed| checked_fields(split(input, &mutated(input, &[], MAX_SIZE, seed))));
    let codecs = BTreeSet::from_iter(fields.filter(|field| field.0 == "codec").map(|field| field.1));
    assert_eq!(codecs, CODECS.map(|codec| codec.to_string()).into());
}

#[test]
fn compression_does_not_hide_growth_from_the_size_limit() {
    let value = vec![0; 40_000];
    let mut plain = vec![0; 41_000];
    let mut builder = RecordBatchBuilder::new(&mut plain, BatchSettings::default()).unwrap();
    builder.push(&NewRecord { value: Some(&value), ..Default::default() }).unwrap();
    let mut compressed = vec![0; 50_000];
    let batch = builder.finish().unwrap().compress(Codec::Lz4, &mut compressed).unwrap();
    let fetched = [share_fetch::PartitionData { records: Some(batch.as_bytes().into()), ..Default::default() }];
    let topics = [ShareFetchableTopicResponse { partitions: (&fetched).into(), ..Default::default() }];
    let response = ShareFetchResponse { responses: (&topics).into(), ..Default::default() };
    let mut original = Vec::new();
    frame::append_response(&response, 1, 0, &mut original).unwrap();
    for seed in 0..200 {
        let content = mutated(Input::Response(ApiKey::SHARE_FETCH, 1), &original[frame::PREFIX..], MAX_SIZE, seed);
        for batch in partitions(&content, 1).flat_map(|partition| partition.records.unwrap().batches()) {
            batch.unwrap().append_decompressed(64 << 10, &mut Vec::new()).unwrap();
        }
    }
}

#[test]
fn an_api_versions_response_does_not_pass_for_version_0() {
    let mut content = vec![0; 4];
    let response = ApiVersionsResponse { error_code: ErrorCode::UNSUPPORTED_VERSION, ..Default::default() };
    response.append_to(3, &mut content).unwrap();
    for seed in 0..100 {
        let content = mutated(Input::Response(ApiKey::API_VERSIONS, 3), &content, MAX_SIZE, seed);
        frame::decode_response::<ApiVersionsRequest>(&content, 3).unwrap();
    }
}
