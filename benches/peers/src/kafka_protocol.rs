//! The workloads with kafka-protocol. It decodes into owned structs with reference-counted slices of the input.

use ::kafka_protocol::messages::{
    FetchResponse, MetadataResponse, OffsetFetchResponse, ProduceRequest, ShareFetchRequest, ShareFetchResponse,
};
use ::kafka_protocol::protocol::{Decodable, Encodable, StrBytes};
use ::kafka_protocol::records::{Compression, RecordBatchDecoder, RecordBatchEncoder, RecordEncodeOptions};
use bytes::Bytes;
use std::cell::RefCell;
use workloads::floor::{PROXY_HOST, PROXY_PORT, TOPIC_PREFIX};
use workloads::member::Member;
use workloads::workload::{Workload, encoded};
use workloads::{consume, fetch, metadata, offset_fetch, produce, records, share_fetch};

const WAY: &str = "kafka-protocol";

pub fn workloads() -> Vec<Workload> {
    let mut all = Vec::new();
    for (name, bytes) in share_fetch::responses() {
        all.push(read(name, &bytes, share_fetch_response));
    }
    let plain = consume::responses().into_iter().map(|(name, bytes)| (name.to_owned(), bytes));
    for (name, bytes) in plain.chain(crate::compressed::responses()) {
        all.push(consume(&name, &bytes));
    }
    for (name, bytes) in offset_fetch::responses() {
        all.push(read(name, &bytes, |mut bytes| {
            let mut sum = 0;
            for group in OffsetFetchResponse::decode(&mut bytes, 9).unwrap().groups {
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
        all.push(read(name, &bytes, |mut bytes| {
            let mut led = 0;
            for topic in MetadataResponse::decode(&mut bytes, 12).unwrap().topics {
                for partition in topic.partitions {
                    led += u64::from(*partition.leader_id >= 0);
                }
            }
            led
        }));
    }
    all.push(read("read records", &records::large_batch(), |mut bytes| {
        let sets = RecordBatchDecoder::decode_all(&mut bytes).unwrap();
        sets.iter().flat_map(|set| &set.records).map(|r| r.value.as_ref().map_or(0, Bytes::len) as u64).sum()
    }));
    let batch = records::batch(100, 0);
    let set = RecordBatchDecoder::decode(&mut Bytes::from(batch.clone())).unwrap();
    let options = RecordEncodeOptions { version: 2, compression: Compression::None };
    all.push(write("write records", &batch, move |buf| {
        RecordBatchEncoder::encode(buf, &set.records, &options).unwrap()
    }));
    all.push(read("read Fetch", &fetch::response(), fetch_response));
    let request = encoded(&produce::request(), produce::VERSION);
    all.push(read("read Produce", &request, produce_request));
    all.push(append_produce("write Produce", &request, produce::batch));
    let request = encoded(&share_fetch::request(), 1);
    let value = ShareFetchRequest::decode(&mut Bytes::from(request.clone()), 1).unwrap();
    all.push(write("write ShareFetch", &request, move |buf| value.encode(buf, 1).unwrap()));
    all.push(append_offsets("write OffsetFetch", &encoded(&offset_fetch::response(), 9)));
    let response = metadata::large_response();
    all.push(rewrite("rewrite Metadata", &response, response.len(), |response| {
        for broker in &mut response.brokers {
            broker.host = StrBytes::from_static_str(PROXY_HOST);
            broker.port = PROXY_PORT + *broker.node_id;
        }
    }));
    all.push(rewrite("prefix topics in Metadata", &response, metadata::prefixed_len(&response), |response| {
        for name in response.topics.iter_mut().filter_map(|topic| topic.name.as_mut()) {
            *name = StrBytes::from_string(format!("{TOPIC_PREFIX}{}", name.as_str())).into();
        }
    }));
    all
}

pub fn consume(name: &str, response: &[u8]) -> Workload {
    let member = RefCell::new(Member::default());
    read(name, response, move |bytes| consume_share_fetch(bytes, &mut member.borrow_mut()))
}

/// Has the result of [`consume`] if all records are acquired, but neither selects nor acknowledges them.
pub fn read_acquired(name: &str, response: &[u8]) -> Workload {
    read(name, response, |mut bytes| {
        let mut sum = 0;
        for topic in ShareFetchResponse::decode(&mut bytes, 1).unwrap().responses {
            for p in topic.partitions {
                sum += p.acquired_records.iter().map(|r| (r.last_offset - r.first_offset + 1) as u64).sum::<u64>();
                sum += every_record(p.records);
            }
        }
        sum
    })
}

pub fn append_produce(name: &str, request: &[u8], batch: produce::BatchOf) -> Workload {
    let mut value = ProduceRequest::decode(&mut Bytes::copy_from_slice(request), produce::VERSION).unwrap();
    for partition in &mut value.topic_data[0].partition_data {
        partition.records = Some(Bytes::from_static(batch(partition.index)));
    }
    write(name, request, move |buf| value.encode(buf, produce::VERSION).unwrap())
}

pub fn append_offsets(name: &str, response: &[u8]) -> Workload {
    let value = OffsetFetchResponse::decode(&mut Bytes::copy_from_slice(response), 9).unwrap();
    write(name, response, move |buf| value.encode(buf, 9).unwrap())
}

/// Copies the input into the `Bytes` that the decoder needs. The copy is not part of the operation.
fn read(name: impl Into<String>, bytes: &[u8], run: impl Fn(Bytes) -> u64 + 'static) -> Workload {
    let counted = Bytes::copy_from_slice(bytes);
    Workload::read(name, WAY, bytes, move |_| run(counted.clone()))
}

fn write(name: &str, expected: &[u8], run: impl Fn(&mut Vec<u8>) + 'static) -> Workload {
    Workload::append(name, WAY, expected.len(), run)
}

fn rewrite(name: &str, bytes: &[u8], len: usize, change: impl Fn(&mut MetadataResponse) + 'static) -> Workload {
    let counted = Bytes::copy_from_slice(bytes);
    Workload::with_vec(name, WAY, bytes, len, move |_, buf| {
        buf.clear();
        let mut response = MetadataResponse::decode(&mut counted.clone(), 12).unwrap();
        change(&mut response);
        response.encode(buf, 12).unwrap();
        let written = buf.len();
        buf.resize(len, 0);
        written as u64
    })
}

fn share_fetch_response(mut bytes: Bytes) -> u64 {
    let response = ShareFetchResponse::decode(&mut bytes, 1).unwrap();
    let length = |string: &Option<StrBytes>| string.as_ref().map_or(0, |s| s.len() as u64);
    let mut sum = response.throttle_time_ms as u64 + response.error_code as u64;
    sum += response.acquisition_lock_timeout_ms as u64 + length(&response.error_message);
    for topic in response.responses {
        sum += u64::from(topic.topic_id.as_bytes()[0]);
        for p in topic.partitions {
            sum += p.partition_index as u64 + p.error_code as u64 + p.acknowledge_error_code as u64;
            sum += length(&p.error_message) + length(&p.acknowledge_error_message);
            sum += p.current_leader.leader_id as u64 + p.current_leader.leader_epoch as u64;
            sum += every_record(p.records);
            for range in p.acquired_records {
                sum += (range.first_offset + range.last_offset) as u64 + range.delivery_count as u64;
            }
        }
    }
    for node in response.node_endpoints {
        sum += *node.node_id as u64 + node.port as u64 + node.host.len() as u64 + length(&node.rack);
    }
    sum
}

fn consume_share_fetch(mut bytes: Bytes, member: &mut Member) -> u64 {
    let mut sum = 0;
    for topic in ShareFetchResponse::decode(&mut bytes, 1).unwrap().responses {
        for p in topic.partitions {
            member.start(p.acquired_records.iter().map(|range| (range.first_offset, range.last_offset)));
            sum += selected_records(p.records, |is_control, offset| !is_control && member.accept(offset));
            sum += member.finish();
        }
    }
    sum
}

fn fetch_response(mut bytes: Bytes) -> u64 {
    let mut sum = 0;
    for topic in FetchResponse::decode(&mut bytes, fetch::VERSION).unwrap().responses {
        for p in topic.partitions {
            sum += p.partition_index as u64 + p.error_code as u64 + p.high_watermark as u64 + every_record(p.records);
        }
    }
    sum
}

fn produce_request(mut bytes: Bytes) -> u64 {
    let mut sum = 0;
    for topic in ProduceRequest::decode(&mut bytes, produce::VERSION).unwrap().topic_data {
        for p in topic.partition_data {
            sum += p.index as u64 + every_record(p.records);
        }
    }
    sum
}

#[inline(always)]
fn every_record(batches: Option<Bytes>) -> u64 {
    selected_records(batches, |_, _| true)
}

/// `selects` gets whether a record is a control record, and its offset.
#[inline(always)]
fn selected_records(batches: Option<Bytes>, mut selects: impl FnMut(bool, i64) -> bool) -> u64 {
    let mut sum = 0u64;
    for set in RecordBatchDecoder::decode_all(&mut batches.unwrap_or_default()).unwrap() {
        for record in set.records {
            if !selects(record.control, record.offset) {
                continue;
            }
            sum = sum.wrapping_add(record.offset as u64).wrapping_add(record.timestamp as u64);
            sum += records::ends(record.key.as_deref());
            sum += records::ends(record.value.as_deref()) + record.headers.len() as u64;
        }
    }
    sum
}
