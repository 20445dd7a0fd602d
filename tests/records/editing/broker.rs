//! A real broker stores rebuilt batches.

use super::{CODECS, batch, first, idempotent, keep, positions, rebuilt, without};
use crate::support::java;
use kafka_view::messages::create_topics::{CreatableTopic, CreatableTopicConfig, CreateTopicsRequest};
use kafka_view::messages::fetch::{FetchPartition, FetchRequest, FetchTopic};
use kafka_view::messages::init_producer_id::InitProducerIdRequest;
use kafka_view::messages::produce::{PartitionProduceData, ProduceRequest, TopicProduceData};
use kafka_view::records::{BatchSettings, Recipient};
use kafka_view::{ErrorCode, Request, frame};
use std::io::{Read as _, Write as _};
use std::net::TcpStream;
use std::time::Duration;

#[test]
#[ignore = "needs a broker"]
fn a_batch_with_a_dropped_record_is_stored() {
    for codec in CODECS {
        let name = format!("rebuilt-{codec}");
        let mut topic = Topic::create(&name);
        let bytes = batch(BatchSettings::default(), codec, &[-5000, 2, -3000]);
        let with_gap = without(2, &bytes, Recipient::Consumer).unwrap();
        assert_eq!(topic.produce(&with_gap), Err(ErrorCode::INVALID_RECORD));
        for (dropped, offset) in [(-5000, 0), (2, 2), (-3000, 4)] {
            assert_eq!(topic.produce(&without(dropped, &bytes, Recipient::Broker).unwrap()), Ok(offset));
        }
        assert_eq!(topic.timestamps(), [2, -3000, -5000, -3000, -5000, 2]);
    }
}

#[test]
#[ignore = "needs a broker"]
fn an_idempotent_producer_continues_after_a_dropped_record() {
    for codec in CODECS {
        let name = format!("rebuilt-idempotent-{codec}");
        let mut topic = Topic::create(&name);
        let id = retry(|| {
            let response = topic.call(&InitProducerIdRequest { transactional_id: None, ..Default::default() }, 4);
            (response.error_code, response.producer_id)
        });
        let [a, b, c] = [0, 3, 6].map(|sequence| batch(idempotent(id.unwrap(), sequence), codec, &[1, 2, 3]));
        assert_eq!(topic.produce(&rebuilt(&a, Recipient::Broker, keep).unwrap()), Ok(0));
        let shorter = without(2, &b, Recipient::BrokerAtSequence { base_sequence: 3 }).unwrap();
        assert_eq!(topic.produce(&shorter), Ok(3));
        assert_eq!(topic.produce(&c), Err(ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER));
        let next = Recipient::BrokerAtSequence { base_sequence: first(&shorter).next_sequence().unwrap() };
        assert_eq!(topic.produce(&rebuilt(&c, next, keep).unwrap()), Ok(5));
        assert_eq!(topic.produce(&shorter), Ok(3), "a retry is recognized");
        assert_eq!(topic.timestamps(), [1, 2, 3, 1, 3, 1, 2, 3]);
    }
}

/// A new topic with one partition, and a connection to its broker.
struct Topic<'n> {
    name: &'n str,
    socket: TcpStream,
    buf: Vec<u8>,
}

impl<'n> Topic<'n> {
    fn create(name: &'n str) -> Self {
        let mut topic = Topic { name, socket: TcpStream::connect(java::broker()).unwrap(), buf: Vec::new() };
        // The records are old enough for retention to delete them.
        let configs =
            [CreatableTopicConfig { name: "retention.ms".into(), value: Some("-1".into()), ..Default::default() }];
        let topics = [CreatableTopic {
            name: name.into(),
            num_partitions: 1,
            replication_factor: 1,
            configs: (&configs).into(),
            ..Default::default()
        }];
        let created = topic.call(&CreateTopicsRequest { topics: (&topics).into(), ..Default::default() }, 7);
        assert!(created.topics.iter().all(|topic| topic.error_code.is_ok()), "{created:?}");
        topic
    }

    /// Returns the offset of the batch.
    fn produce(&mut self, batch: &[u8]) -> Result<i64, ErrorCode> {
        let partitions = [PartitionProduceData { records: Some(batch.into()), ..Default::default() }];
        let topics =
            [TopicProduceData { name: self.name.into(), partition_data: (&partitions).into(), ..Default::default() }];
        let request =
            ProduceRequest { acks: -1, timeout_ms: 30_000, topic_data: (&topics).into(), ..Default::default() };
        retry(|| {
            let result =
                self.call(&request, 9).responses.iter().flat_map(|topic| topic.partition_responses).next().unwrap();
            (result.error_code, result.base_offset)
        })
    }

    /// Fetches all records, and checks that their offsets have no gap.
    fn timestamps(&mut self) -> Vec<i64> {
        let partitions = [FetchPartition { partition_max_bytes: 1 << 20, ..Default::default() }];
        let topics = [FetchTopic { topic: self.name.into(), partitions: (&partitions).into(), ..Default::default() }];
        let response = self.call(&FetchRequest { topics: (&topics).into(), ..Default::default() }, 12);
        let partition = response.responses.iter().flat_map(|topic| topic.partitions).next().unwrap();
        let (offsets, timestamps): (Vec<_>, _) = positions(partition.records.unwrap().as_bytes()).into_iter().unzip();
        assert!(offsets.into_iter().eq(0..partition.high_watermark));
        timestamps
    }

    fn call<R: Request>(&mut self, request: &R, version: i16) -> R::Response<'_> {
        self.buf.clear();
        frame::append_request(request, version, 1, None, &mut self.buf).unwrap();
        self.socket.write_all(&self.buf).unwrap();
        let mut length = [0; frame::PREFIX];
        self.socket.read_exact(&mut length).unwrap();
        self.buf.resize(u32::from_be_bytes(length) as usize, 0);
        self.socket.read_exact(&mut self.buf).unwrap();
        frame::decode_response::<R>(&self.buf, version).unwrap().1
    }
}

/// Waits for a new partition to get its leader, or a new broker its producer IDs.
fn retry(mut call: impl FnMut() -> (ErrorCode, i64)) -> Result<i64, ErrorCode> {
    let mut attempts = 0..300;
    loop {
        match call() {
            (ErrorCode::NONE, value) => return Ok(value),
            (code, _) if code.is_retriable() && attempts.next().is_some() => {
                std::thread::sleep(Duration::from_millis(100))
            }
            (code, _) => return Err(code),
        }
    }
}
