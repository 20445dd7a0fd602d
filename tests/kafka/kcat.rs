//! Sends batches that we compress to a broker, and reads them with kcat.

use crate::support::content::{self, CODECS};
use crate::support::java;
use kafka_view::messages::create_topics::{CreatableTopic, CreateTopicsRequest};
use kafka_view::messages::produce::{PartitionProduceData, ProduceRequest, TopicProduceData};
use kafka_view::records::{Batches, RecordBatch};
use kafka_view::{ErrorCode, Request, frame};
use std::io::{Read as _, Write as _};
use std::net::TcpStream;
use std::process::Command;
use std::time::Duration;

/// Sends a request, and returns the response without the length of its frame.
fn ask(socket: &mut TcpStream, request: &impl Request, version: i16) -> Vec<u8> {
    let mut bytes = vec![0; frame::request_len(request, version, None).unwrap()];
    frame::encode_request(request, version, 1, None, &mut bytes).unwrap();
    socket.write_all(&bytes).unwrap();
    let mut length = [0; 4];
    socket.read_exact(&mut length).unwrap();
    let mut response = vec![0; u32::from_be_bytes(length) as usize];
    socket.read_exact(&mut response).unwrap();
    response
}

/// Appends a batch to partition 0 of a topic.
fn produce(socket: &mut TcpStream, topic: &str, batch: &RecordBatch<'_>) -> ErrorCode {
    let partitions = [PartitionProduceData { index: 0, records: Some(batch.as_bytes().into()), ..Default::default() }];
    let topics = [TopicProduceData { name: topic.into(), partition_data: (&partitions).into(), ..Default::default() }];
    let request = ProduceRequest { acks: -1, timeout_ms: 10_000, topic_data: (&topics).into(), ..Default::default() };
    let response = ask(socket, &request, 9);
    let (_, response) = frame::decode_response::<ProduceRequest>(&response, 9).unwrap();
    response.responses.iter().next().unwrap().partition_responses.iter().next().unwrap().error_code
}

/// What kcat should print: offset, timestamp, key and value of each record.
fn expected(batches: &[&RecordBatch<'_>]) -> String {
    let records = batches.iter().flat_map(|batch| batch.records().unwrap()).map(Result::unwrap);
    let text = |bytes: Option<&[u8]>| String::from_utf8(bytes.unwrap().to_vec()).unwrap();
    let lines =
        records.zip(0..).map(|(r, offset)| format!("{offset} {} {} {}\n", r.timestamp, text(r.key), text(r.value)));
    lines.collect()
}

#[test]
#[ignore = "needs a broker and kcat"]
fn kcat_reads_what_we_compress() {
    let broker = java::broker();
    let mut socket = TcpStream::connect(&broker).unwrap();
    let names = CODECS.map(|codec| codec.to_string());
    let topics = names.each_ref().map(|name| CreatableTopic {
        name: name.as_str().into(),
        num_partitions: 1,
        replication_factor: 1,
        ..Default::default()
    });
    let request = CreateTopicsRequest { topics: (&topics).into(), ..Default::default() };
    let response = ask(&mut socket, &request, 7);
    let (_, created) = frame::decode_response::<CreateTopicsRequest>(&response, 7).unwrap();
    assert!(created.topics.iter().all(|topic| topic.error_code == ErrorCode::NONE), "{created:?}");

    // One block of each codec, and several.
    let (small, large) = (content::events(10), content::events(3000));
    let [small, large] = [&small, &large].map(|bytes| Batches::new(bytes).next().unwrap().unwrap());
    let expected = expected(&[&small, &large]);
    for (codec, topic) in CODECS.iter().zip(&names) {
        for plain in [small, large] {
            let mut out = vec![0; plain.size()];
            let batch = plain.compress(*codec, &mut out).unwrap();
            assert_eq!(batch.codec(), *codec);
            // A new partition needs a moment to get its leader.
            let sent = (0..50).any(|_| match produce(&mut socket, topic, &batch) {
                ErrorCode::NONE => true,
                error => {
                    assert!(error.is_retriable(), "{topic}: {error}");
                    std::thread::sleep(Duration::from_millis(200));
                    false
                }
            });
            assert!(sent, "{topic}: no leader");
        }
        let options = ["-C", "-q", "-e", "-X", "check.crcs=true", "-o", "beginning", "-f", "%o %T %k %s\n"];
        let output = Command::new("kcat").args(["-b", &broker, "-t", topic]).args(options).output().unwrap();
        assert!(output.status.success(), "{topic}: {}", String::from_utf8_lossy(&output.stderr));
        assert!(String::from_utf8(output.stdout).unwrap() == expected, "{topic}: kcat reads other records");
        println!("kcat reads 3010 records with {codec}");
    }
}
