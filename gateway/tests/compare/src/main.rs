//! A client that measures a proxy.
//!
//! compare ADDRESS produce TOPIC MEGABYTES     writes records, and prints the bytes and the microseconds
//! compare ADDRESS small TOPIC COUNT           the same with requests of 200 bytes
//! compare ADDRESS fetch TOPIC MEGABYTES       reads the records
//! compare ADDRESS delete TOPIC                deletes a topic
//! compare ADDRESS latency TOPIC COUNT         writes one small record after the other, and prints p50 and p99 in microseconds
//! compare ADDRESS idle COUNT SECONDS          opens connections that ask once and then wait
//! compare ADDRESS rude CLIENTS SECONDS        never reads, leaves within a request, closes one direction, or sends garbage

mod client;

use client::{Client, encode, leader};
use kafka_view::frame::FrameKind;
use kafka_view::messages::api_versions::ApiVersionsRequest;
use kafka_view::messages::delete_topics::DeleteTopicsRequest;
use kafka_view::messages::fetch::*;
use kafka_view::messages::metadata::*;
use kafka_view::messages::produce::*;
use kafka_view::records::{BatchSettings, NewRecord, RecordBatchBuilder};
use kafka_view::{ErrorCode, frame};
use std::collections::VecDeque;
use std::io::{Read, Write};
use std::net::{Shutdown, TcpStream};
use std::time::{Duration, Instant};

/// The requests that wait for a response, as in Kafka's producer.
const IN_FLIGHT: usize = 5;

/// A Produce request with this many records of `len` bytes.
fn produce(topic: &str, records: usize, len: usize) -> Vec<u8> {
    let mut scratch = vec![0; records * (len + 100) + 100];
    let mut builder = RecordBatchBuilder::new(&mut scratch, BatchSettings::default()).unwrap();
    let value: Vec<u8> = (0..len).map(|i| (i * 31 % 251) as u8).collect();
    for _ in 0..records {
        builder.push(&NewRecord { value: Some(&value), ..Default::default() }).unwrap();
    }
    let batch = builder.finish().unwrap().as_bytes();
    let partitions = [PartitionProduceData { records: Some(batch.into()), ..Default::default() }];
    let topics = [TopicProduceData { name: topic.into(), partition_data: (&partitions).into(), ..Default::default() }];
    encode(&ProduceRequest { acks: 1, timeout_ms: 30_000, topic_data: (&topics).into(), ..Default::default() }, 9)
}

fn receive_error(client: &mut Client) -> ErrorCode {
    let topic = client.receive::<ProduceRequest>(9).responses.iter().next().unwrap();
    topic.partition_responses.iter().next().unwrap().error_code
}

/// Sends a request `count` times, and prints the bytes and the microseconds.
fn repeat(mut client: Client, request: &[u8], count: usize) {
    // The metadata lists a new partition before its leader is ready.
    let is_ready = (0..100).any(|attempt| {
        std::thread::sleep(Duration::from_millis(attempt * 10));
        client.send(request);
        receive_error(&mut client) == ErrorCode::NONE
    });
    assert!(is_ready, "the broker refuses the request");
    let start = Instant::now();
    for sent in 0..count + IN_FLIGHT {
        if sent >= IN_FLIGHT {
            assert_eq!(receive_error(&mut client), ErrorCode::NONE);
        }
        if sent < count {
            client.send(request);
        }
    }
    println!("{} {}", count * request.len(), start.elapsed().as_micros());
}

fn main() {
    let args: Vec<_> = std::env::args().collect();
    let (address, topic, count) = (&args[1], &args[3], args.get(4).map_or(0, |count| count.parse::<usize>().unwrap()));
    let start = Instant::now();
    match args[2].as_str() {
        "produce" => {
            let request = produce(topic, 100, 1000);
            repeat(leader(address, topic), &request, count * 1_000_000 / request.len());
        }
        "small" => {
            let request = (0..200).map(|len| produce(topic, 1, len)).find(|request| request.len() >= 200).unwrap();
            repeat(leader(address, topic), &request, count);
        }
        "delete" => {
            let names = [topic.as_str().into()];
            let request =
                DeleteTopicsRequest { topic_names: (&names).into(), timeout_ms: 30_000, ..Default::default() };
            let error = Client::connect(address).call(&request, 5).responses.iter().next().unwrap().error_code;
            assert_eq!(error, ErrorCode::NONE);
        }
        "fetch" => {
            let mut client = leader(address, topic);
            let (mut offset, mut bytes) = (0, 0);
            while bytes < count * 990_000 {
                let partitions =
                    [FetchPartition { fetch_offset: offset, partition_max_bytes: 1 << 20, ..Default::default() }];
                let topics = [FetchTopic {
                    topic: topic.as_str().into(),
                    partitions: (&partitions).into(),
                    ..Default::default()
                }];
                let request =
                    FetchRequest { max_wait_ms: 500, min_bytes: 1, topics: (&topics).into(), ..Default::default() };
                let response = client.call(&request, 11);
                let topic = response.responses.iter().next().unwrap();
                let records = topic.partitions.iter().next().unwrap().records.unwrap();
                for batch in records.batches().map_while(Result::ok) {
                    offset = batch.next_offset();
                    bytes += batch.size();
                }
            }
            println!("{bytes} {}", start.elapsed().as_micros());
        }
        "latency" => {
            let mut client = leader(address, topic);
            let request = produce(topic, 1, 1000);
            let mut times: Vec<_> = (0..count)
                .map(|_| {
                    let start = Instant::now();
                    client.send(&request);
                    assert_eq!(receive_error(&mut client), ErrorCode::NONE);
                    start.elapsed().as_micros()
                })
                .collect();
            times.sort_unstable();
            println!("{} {}", times[count / 2], times[count * 99 / 100]);
        }
        "idle" => {
            let seconds = count as u64;
            let clients: Vec<_> = (0..topic.parse().unwrap())
                .map(|_| {
                    let mut client = Client::connect(address);
                    let _ = client.call(&ApiVersionsRequest::default(), 0);
                    client
                })
                .collect();
            println!("{}", clients.len());
            std::thread::sleep(Duration::from_secs(seconds));
        }
        "rude" => {
            let questions = encode(&MetadataRequest::default(), 9).repeat(1000);
            let (mut open, mut asked, mut answered) = (VecDeque::new(), 0, 0);
            for round in 0.. {
                if start.elapsed() > Duration::from_secs(count as u64) {
                    break;
                }
                std::thread::sleep(Duration::from_millis(100));
                let Ok(mut stream) = TcpStream::connect(address) else { continue };
                stream.set_write_timeout(Some(Duration::from_secs(1))).unwrap();
                stream.set_read_timeout(Some(Duration::from_secs(10))).unwrap();
                // An error only means that the gateway has had enough.
                match round % 4 {
                    0 => {
                        while stream.write_all(&questions).is_ok() {}
                        open.push_back(stream);
                        if open.len() > topic.parse().unwrap() {
                            open.pop_front();
                        }
                    }
                    1 => drop(stream.write_all(&produce("steady", 100, 1000)[..70_000])),
                    2 => drop(stream.write_all(&[0x5a; 1000])),
                    _ => {
                        let _ = stream.write_all(&encode(&MetadataRequest::default(), 9));
                        let _ = stream.shutdown(Shutdown::Write);
                        let mut answer = Vec::new();
                        let _ = stream.read_to_end(&mut answer);
                        (asked, answered) = (
                            asked + 1,
                            answered + usize::from(frame::split(&answer, FrameKind::Response, 1 << 20).is_ok()),
                        );
                    }
                }
            }
            println!("{answered} of {asked} half-closed connections got their answer");
        }
        other => panic!("{other}"),
    }
}
