//! The workloads with krabka-protocol. It decodes into borrowing structs with a `Vec` for each array.

use krabka_protocol::borrowed::fetch_response::FetchResponse;
use krabka_protocol::borrowed::metadata_response::MetadataResponse;
use krabka_protocol::borrowed::offset_fetch_response::OffsetFetchResponse;
use krabka_protocol::borrowed::produce_request::ProduceRequest;
use krabka_protocol::borrowed::share_fetch_request::ShareFetchRequest;
use krabka_protocol::borrowed::share_fetch_response::ShareFetchResponse;
use krabka_protocol::records::{Record, RecordBatch, RecordsPayload, RecordsPayloadBorrowed, validate_one_v2_batch};
use krabka_protocol::{Decode, DecodeBorrow, Encode, owned};
use std::cell::RefCell;
use workloads::floor::{PROXY_HOST, PROXY_PORT, TOPIC_PREFIX};
use workloads::member::Member;
use workloads::workload::{Workload, encoded};
use workloads::{checksum, consume, fetch, metadata, offset_fetch, produce, records, share_fetch};

const WAY: &str = "krabka";

pub fn workloads() -> Vec<Workload> {
    let mut all = Vec::new();
    for (name, bytes) in share_fetch::responses() {
        all.push(Workload::read(name, WAY, &bytes, share_fetch_response));
    }
    for (name, bytes) in consume::responses() {
        all.push(consume(name, &bytes));
    }
    for (name, bytes) in offset_fetch::responses() {
        all.push(Workload::read(name, WAY, &bytes, |mut bytes| {
            let mut sum = 0;
            for group in OffsetFetchResponse::decode_borrow(&mut bytes, 9).unwrap().groups {
                for topic in group.topics {
                    for partition in topic.partitions {
                        sum += partition.committed_offset as u64;
                    }
                }
            }
            sum
        }));
    }
    for (name, bytes) in metadata::responses() {
        all.push(Workload::read(name, WAY, &bytes, |mut bytes| {
            let mut led = 0;
            for topic in MetadataResponse::decode_borrow(&mut bytes, 12).unwrap().topics {
                for partition in topic.partitions {
                    led += u64::from(partition.leader_id >= 0);
                }
            }
            led
        }));
    }
    // krabka's fastest way to read records: it allocates no `Vec` for their headers.
    all.push(Workload::read("read records", WAY, &records::large_batch(), |bytes| {
        let mut sum = 0;
        let batch = validate_one_v2_batch(bytes).unwrap();
        let add = |record: &krabka_protocol::records::RecordSummary<'_>| sum += record.value.map_or(0, <[u8]>::len);
        batch.validate_record_summaries_with(Default::default(), add).unwrap();
        sum as u64
    }));
    all.extend(checksum::of_each_size(WAY, krabka_protocol::records::crc32c));
    all.push(write_records());
    all.push(Workload::read("read Fetch", WAY, &fetch::response(), fetch_response));
    let request = encoded(&produce::request(), produce::VERSION);
    all.push(Workload::read("read Produce", WAY, &request, produce_request));
    all.push(write_produce(&request));
    let request = encoded(&share_fetch::request(), 1);
    let value = ShareFetchRequest::decode_borrow(&mut &*request.clone().leak(), 1).unwrap();
    all.push(Workload::write("write ShareFetch", WAY, request.len(), move |buf| write(&value, buf, 1)));
    let offsets = encoded(&offset_fetch::response(), 9);
    let value = OffsetFetchResponse::decode_borrow(&mut &*offsets.clone().leak(), 9).unwrap();
    all.push(Workload::write("write OffsetFetch", WAY, offsets.len(), move |buf| write(&value, buf, 9)));
    let bytes = metadata::large_response();
    all.push(Workload::transform("rewrite Metadata", WAY, &bytes, bytes.len(), |mut bytes, buf| {
        let mut response = MetadataResponse::decode_borrow(&mut bytes, 12).unwrap();
        for broker in &mut response.brokers {
            broker.host = PROXY_HOST;
            broker.port = PROXY_PORT + broker.node_id;
        }
        write(&response, buf, 12) as u64
    }));
    let len = metadata::prefixed_len(&bytes);
    all.push(Workload::transform("prefix topics in Metadata", WAY, &bytes, len, |mut bytes, buf| {
        let mut response = MetadataResponse::decode_borrow(&mut bytes, 12).unwrap();
        let names: Vec<_> =
            response.topics.iter().map(|topic| format!("{TOPIC_PREFIX}{}", topic.name.unwrap_or_default())).collect();
        for (topic, name) in response.topics.iter_mut().zip(&names) {
            topic.name = Some(name);
        }
        write(&response, buf, 12) as u64
    }));
    all
}

pub fn compressed_workloads() -> Vec<Workload> {
    crate::compressed::responses().iter().map(|(name, bytes)| consume(name, bytes)).collect()
}

pub fn consume(name: &str, response: &[u8]) -> Workload {
    let member = RefCell::new(Member::default());
    Workload::read(name, WAY, response, move |bytes| consume_share_fetch(bytes, &mut member.borrow_mut()))
}

/// Has the result of [`consume`] if all records are acquired, but neither selects nor acknowledges them.
pub fn read_acquired(name: &str, response: &[u8]) -> Workload {
    Workload::read(name, WAY, response, |mut bytes| {
        let mut sum = 0;
        for topic in ShareFetchResponse::decode_borrow(&mut bytes, 1).unwrap().responses {
            for p in topic.partitions {
                sum += p.acquired_records.iter().map(|r| (r.last_offset - r.first_offset + 1) as u64).sum::<u64>();
                sum += every_record(p.records);
            }
        }
        sum
    })
}

pub fn append_produce(name: &str, request: &[u8], batch: produce::BatchOf) -> Workload {
    let value = produce_value(request, batch);
    Workload::append(name, WAY, request.len(), move |out| value.encode(out, produce::VERSION).unwrap())
}

pub fn append_offsets(name: &str, response: &[u8]) -> Workload {
    let value = OffsetFetchResponse::decode_borrow(&mut &*response.to_vec().leak(), 9).unwrap();
    Workload::append(name, WAY, response.len(), move |out| value.encode(out, 9).unwrap())
}

fn write(message: &impl Encode, buf: &mut [u8], version: i16) -> usize {
    let size = buf.len();
    let mut rest = buf;
    message.encode(&mut rest, version).unwrap();
    size - rest.len()
}

fn share_fetch_response(mut bytes: &[u8]) -> u64 {
    let response = ShareFetchResponse::decode_borrow(&mut bytes, 1).unwrap();
    let length = |string: Option<&str>| string.map_or(0, |s| s.len() as u64);
    let mut sum = response.throttle_time_ms as u64 + response.error_code as u64;
    sum += response.acquisition_lock_timeout_ms as u64 + length(response.error_message);
    for topic in response.responses {
        sum += u64::from(topic.topic_id.0[0]);
        for p in topic.partitions {
            sum += p.partition_index as u64 + p.error_code as u64 + p.acknowledge_error_code as u64;
            sum += length(p.error_message) + length(p.acknowledge_error_message);
            sum += p.current_leader.leader_id as u64 + p.current_leader.leader_epoch as u64;
            sum += every_record(p.records);
            for range in p.acquired_records {
                sum += (range.first_offset + range.last_offset) as u64 + range.delivery_count as u64;
            }
        }
    }
    for node in response.node_endpoints {
        sum += node.node_id as u64 + node.port as u64 + node.host.len() as u64 + length(node.rack);
    }
    sum
}

fn consume_share_fetch(mut bytes: &[u8], member: &mut Member) -> u64 {
    let mut sum = 0;
    for topic in ShareFetchResponse::decode_borrow(&mut bytes, 1).unwrap().responses {
        for p in topic.partitions {
            member.start(p.acquired_records.iter().map(|range| (range.first_offset, range.last_offset)));
            sum += selected_records(p.records, |offset| member.accept(offset));
            sum += member.finish();
        }
    }
    sum
}

fn fetch_response(mut bytes: &[u8]) -> u64 {
    let mut sum = 0;
    for topic in FetchResponse::decode_borrow(&mut bytes, fetch::VERSION).unwrap().responses {
        for p in topic.partitions {
            sum += p.partition_index as u64 + p.error_code as u64 + p.high_watermark as u64 + every_record(p.records);
        }
    }
    sum
}

fn produce_request(mut bytes: &[u8]) -> u64 {
    let mut sum = 0;
    for topic in ProduceRequest::decode_borrow(&mut bytes, produce::VERSION).unwrap().topic_data {
        for p in topic.partition_data {
            sum += p.index as u64 + every_record(p.records);
        }
    }
    sum
}

#[inline(always)]
fn every_record(payload: Option<RecordsPayloadBorrowed<'_>>) -> u64 {
    selected_records(payload, |_| true)
}

/// Skips control batches, and the records whose offset `selects` refuses.
#[inline(always)]
fn selected_records(payload: Option<RecordsPayloadBorrowed<'_>>, mut selects: impl FnMut(i64) -> bool) -> u64 {
    let mut sum = 0u64;
    // Decoding the message has checked the CRCs.
    let Some(RecordsPayloadBorrowed::V2(batches)) = payload else { panic!("unexpected format of records") };
    for batch in batches.iter().filter(|batch| !batch.attributes().is_control_batch()) {
        let (offset, timestamp) = (batch.header().base_offset.get(), batch.header().base_timestamp.get());
        for record in batch {
            let record = record.unwrap();
            let offset = offset + i64::from(record.offset_delta);
            if !selects(offset) {
                continue;
            }
            sum = sum.wrapping_add(offset as u64);
            sum = sum.wrapping_add((timestamp + record.timestamp_delta) as u64);
            sum += records::ends(record.key) + records::ends(record.value);
            sum += record.headers.len() as u64;
        }
    }
    sum
}

/// Encodes a batch. Collecting its records is not part of the operation.
fn write_records() -> Workload {
    let (readings, size) = records::readings();
    let base_timestamp = readings[0].0;
    let records = (0..).zip(readings).map(|(offset_delta, &(timestamp, value))| Record {
        timestamp_delta: timestamp - base_timestamp,
        offset_delta,
        value: Some(value.into()),
        ..Default::default()
    });
    let batch = RecordBatch {
        partition_leader_epoch: -1,
        last_offset_delta: readings.len() as i32 - 1,
        base_timestamp,
        max_timestamp: readings[readings.len() - 1].0,
        records: records.collect(),
        ..Default::default()
    };
    Workload::write("write records", WAY, size, move |mut buf| {
        batch.encode_batch(&mut buf).unwrap();
        size - buf.len()
    })
}

fn write_produce(request: &[u8]) -> Workload {
    let value = produce_value(request, produce::batch);
    Workload::write("write Produce", WAY, request.len(), move |buf| write(&value, buf, produce::VERSION))
}

/// Only the owned struct takes finished batches as bytes. The borrowed one would encode their records again.
fn produce_value(request: &[u8], batch: produce::BatchOf) -> owned::produce_request::ProduceRequest {
    let mut value = owned::produce_request::ProduceRequest::decode(&mut &*request, produce::VERSION).unwrap();
    for partition in &mut value.topic_data[0].partition_data {
        partition.records = Some(RecordsPayload::Raw(batch(partition.index).into()));
    }
    value
}
