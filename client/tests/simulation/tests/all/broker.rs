//! What a broker does with repeated batches. Each case runs against the model and against Kafka, which checks the model.

use crate::kafka;
use client_simulation::model::{Cluster, Connection, Entry, HOUR, Served, Topic};
use client_simulation::writer;
use kafka_view::messages::produce::{PartitionProduceData, ProduceRequest, TopicProduceData};
use kafka_view::records::BatchSettings;
use kafka_view::{ErrorCode, frame};
use std::io::{Read, Write};
use std::net::TcpStream;
use std::time::{Duration, UNIX_EPOCH};

/// The leader of a new topic with one partition.
struct Broker {
    topic: &'static str,
    now: i64,
    leader: Leader,
}

enum Leader {
    Model(Box<Cluster>),
    Kafka(String),
}

/// Epoch, first sequence and number of records.
type Numbers = (i16, i32, i64);

const PLAIN: Topic = Topic::new("", 1);
const OUT_OF_ORDER: Result<i64, ErrorCode> = Err(ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER);

macro_rules! cases {
    ($($name:ident($broker:ident, $topic:expr) $body:block)+) => { $(
        mod $name {
            use super::*;
            const TOPIC: Topic = Topic { name: stringify!($name), ..$topic };

            fn case($broker: &mut Broker) $body

            #[test]
            fn model() {
                case(&mut Broker::model(TOPIC));
            }

            #[test]
            #[ignore = "needs Kafka: tests/kafka/run client"]
            fn kafka() {
                case(&mut Broker::kafka(TOPIC));
            }
        }
    )+ };
}

cases! {
    old_timestamps_are_stored_twice(broker, PLAIN) {
        assert_eq!(broker.repeat_after_sweep([broker.now - 25 * HOUR, 1000, -1]), [3, 4, 5]);
    }

    recent_timestamps_are_recognized(broker, PLAIN) {
        assert_eq!(broker.repeat_after_sweep([broker.now - 23 * HOUR, broker.now]), [0, 1]);
    }

    log_append_time_is_recognized(broker, Topic { log_append_time: true, ..PLAIN }) {
        assert_eq!(broker.repeat_after_sweep([broker.now - 25 * HOUR, 1000, -1]), [0, 1, 2]);
    }

    only_the_last_timestamp_counts(broker, PLAIN) {
        assert_eq!(broker.send((0, 0, 1)), Ok(0));
        assert_eq!(broker.produce(&batch(1, (0, 1, 1), 1000, b"old")), Ok(1));
        broker.sweep();
        assert_eq!(broker.send((0, 0, 1)), Ok(2));
    }

    the_fifth_last_batch_is_recognized(broker, PLAIN) {
        broker.send_six();
        assert_eq!(broker.send((0, 1, 1)), Ok(1));
    }

    the_sixth_last_batch_or_another_count_is_out_of_order(broker, PLAIN) {
        broker.send_six();
        assert_eq!([(0, 0, 1), (0, 5, 2), (0, 7, 1)].map(|numbers| broker.send(numbers)), [OUT_OF_ORDER; 3]);
    }

    other_records_are_confirmed_and_not_stored(broker, PLAIN) {
        assert_eq!(broker.send((0, 0, 2)), Ok(0));
        assert_eq!(broker.produce(&batch(1, (0, 0, 2), broker.now, b"other")), Ok(0));
        assert_eq!(broker.send((0, 2, 1)), Ok(2));
    }

    a_part_of_a_stored_batch_is_out_of_order(broker, PLAIN) {
        assert_eq!([(0, 0, 10), (0, 0, 5), (0, 5, 5)].map(|it| broker.send(it)), [Ok(0), OUT_OF_ORDER, OUT_OF_ORDER]);
    }

    a_stored_part_shuts_out_the_whole_batch_and_the_next(broker, PLAIN) {
        assert_eq!([(0, 0, 5), (0, 0, 10), (0, 10, 1)].map(|it| broker.send(it)), [Ok(0), OUT_OF_ORDER, OUT_OF_ORDER]);
        assert_eq!([(0, 5, 5), (0, 0, 10), (0, 10, 1)].map(|it| broker.send(it)), [Ok(5), OUT_OF_ORDER, Ok(10)]);
    }

    a_part_is_stored_again_once_the_producer_is_forgotten(broker, PLAIN) {
        assert_eq!(broker.produce(&batch(1, (0, 0, 10), 1000, b"old")), Ok(0));
        broker.sweep();
        assert_eq!(broker.produce(&batch(1, (0, 0, 5), 1000, b"old")), Ok(10));
    }

    an_unknown_producer_starts_at_any_sequence(broker, PLAIN) {
        assert_eq!(broker.send((0, 7, 1)), Ok(0));
    }

    the_sequence_wraps_inside_a_batch(broker, PLAIN) {
        assert_eq!([(0, i32::MAX - 1, 3), (0, 0, 1), (0, 1, 1)].map(|it| broker.send(it)), [Ok(0), OUT_OF_ORDER, Ok(3)]);
    }

    a_raised_epoch_fences_the_old_one(broker, PLAIN) {
        assert_eq!([(0, 0, 1), (1, 1, 1), (1, 0, 1)].map(|it| broker.send(it)), [Ok(0), OUT_OF_ORDER, Ok(1)]);
        assert_eq!([(0, 0, 1), (0, 1, 1)].map(|it| broker.send(it)), [Err(ErrorCode::INVALID_PRODUCER_EPOCH); 2]);
    }

    a_timestamp_two_hours_ahead_is_invalid(broker, PLAIN) {
        assert_eq!(broker.produce(&batch(1, (0, 0, 1), broker.now + 2 * HOUR, b"")), Err(ErrorCode::INVALID_TIMESTAMP));
    }

    a_compacted_topic_needs_keys(broker, Topic { is_compacted: true, ..PLAIN }) {
        assert_eq!(broker.send((0, 0, 1)), Err(ErrorCode::INVALID_RECORD));
    }

    two_batches_for_a_partition_are_invalid(broker, PLAIN) {
        let both = [0, 1].map(|sequence| batch(1, (0, sequence, 1), broker.now, b"")).concat();
        assert_eq!(broker.produce(&both), Err(ErrorCode::INVALID_RECORD));
    }

    the_size_is_checked_before_the_sequence(broker, Topic { max_message_bytes: 200, ..PLAIN }) {
        assert_eq!(broker.send((0, 0, 1)), Ok(0));
        assert_eq!(broker.produce(&batch(1, (0, 0, 1), broker.now, &[0; 200])), Err(ErrorCode::MESSAGE_TOO_LARGE));
    }
}

fn batch(producer_id: i64, (producer_epoch, base_sequence, count): Numbers, timestamp: i64, value: &[u8]) -> Vec<u8> {
    let entries: Vec<_> =
        (0..count).map(|offset| Entry { offset, timestamp, value: value.into(), ..Default::default() }).collect();
    writer::batch(BatchSettings { producer_id, producer_epoch, base_sequence, ..Default::default() }, &entries).bytes
}

impl Broker {
    fn model(topic: Topic) -> Self {
        let mut cluster = Box::new(Cluster::new(0, 1));
        cluster.sweeps_eagerly = false;
        cluster.create(topic);
        Broker { topic: topic.name, now: cluster.unix_ms(), leader: Leader::Model(cluster) }
    }

    fn kafka(topic: Topic) -> Self {
        let topic = kafka::create(topic);
        Broker {
            topic,
            now: UNIX_EPOCH.elapsed().unwrap().as_millis() as i64,
            leader: Leader::Kafka(kafka::leader(topic).1),
        }
    }

    fn send(&mut self, numbers: Numbers) -> Result<i64, ErrorCode> {
        self.produce(&batch(1, numbers, self.now, b"value"))
    }

    fn send_six(&mut self) {
        (0..6).for_each(|sequence| assert_eq!(self.send((0, sequence, 1)), Ok(sequence.into())));
    }

    /// Sends a batch of another producer for each timestamp, and returns the offsets of their repetitions.
    fn repeat_after_sweep<const N: usize>(&mut self, timestamps: [i64; N]) -> [i64; N] {
        let batches: [_; N] = std::array::from_fn(|at| batch(at as i64, (0, 0, 1), timestamps[at], b"value"));
        (0..).zip(&batches).for_each(|(offset, batch)| assert_eq!(self.produce(batch), Ok(offset)));
        self.sweep();
        batches.map(|batch| self.produce(&batch).unwrap())
    }

    fn sweep(&mut self) {
        match &mut self.leader {
            Leader::Model(cluster) => cluster.sweep_producers(),
            // The test cluster sweeps every second.
            Leader::Kafka(_) => std::thread::sleep(Duration::from_secs(4)),
        }
    }

    fn produce(&mut self, records: &[u8]) -> Result<i64, ErrorCode> {
        let partitions = [PartitionProduceData { records: Some(records.into()), ..Default::default() }];
        let topics =
            [TopicProduceData { name: self.topic.into(), partition_data: (&partitions).into(), ..Default::default() }];
        let mut request = Vec::new();
        frame::append_request(&ProduceRequest::new(&topics), 7, 1, None, &mut request).unwrap();
        let response = self.leader.exchange(request);
        let (_, response) = frame::decode_response::<ProduceRequest>(&response, 7).unwrap();
        let result = response.responses.iter().flat_map(|topic| topic.partition_responses).next().unwrap();
        if result.error_code.is_ok() { Ok(result.base_offset) } else { Err(result.error_code) }
    }
}

impl Leader {
    /// Sends a frame on a new connection, without the client, and returns the content of the response frame.
    fn exchange(&mut self, request: Vec<u8>) -> Vec<u8> {
        match self {
            Leader::Model(cluster) => {
                let mut connection = Connection::new(0, 0, 0);
                connection.input = request;
                assert!(matches!(connection.serve(cluster), Served::BusyUntil(0)));
                let Served::Response(response, _) = connection.serve(cluster) else { panic!("no response") };
                response[frame::PREFIX..].to_vec()
            }
            Leader::Kafka(address) => {
                let (mut stream, mut prefix) = (TcpStream::connect(&*address).unwrap(), [0; frame::PREFIX]);
                stream.write_all(&request).unwrap();
                stream.read_exact(&mut prefix).unwrap();
                let mut response = vec![0; u32::from_be_bytes(prefix) as usize];
                stream.read_exact(&mut response).unwrap();
                response
            }
        }
    }
}
