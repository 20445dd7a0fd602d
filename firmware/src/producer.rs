//! An idempotent producer: the topic gets each reading exactly once, even if connections break.
//!
//! A reading waits in memory until a broker has confirmed it. If the response to a batch is lost, the same batch is sent
//! again. The broker recognizes it by its producer ID and sequence number, and does not store it twice.

use crate::broker::{Broker, Error, check};
use crate::console::say;
use heapless::{Deque, String, Vec, format};
use kafka_view::compression::Codec;
use kafka_view::messages::init_producer_id::InitProducerIdRequest;
use kafka_view::messages::metadata::{MetadataRequest, MetadataRequestTopic};
use kafka_view::messages::produce::{PartitionProduceData, ProduceRequest, TopicProduceData};
use kafka_view::records::{BatchSettings, BuildError, NewRecord, RecordBatch, RecordBatchBuilder, partition_for_key};
use kafka_view::{ApiKey, ErrorAction, ErrorCode, Uuid};

/// How many partitions the topic can have, and how many readings can wait for each.
const PARTITIONS: usize = 4;
const WAITING: usize = 96;

/// The largest batch in bytes.
const BATCH: usize = 4096;

/// What a sensor has measured.
pub struct Reading {
    pub number: u32,
    pub sensor: u32,
    /// Milliseconds since 1970.
    pub time: i64,
    pub millikelvin: u32,
}

impl Reading {
    /// Readings with the same key stay in order.
    fn key(&self) -> String<16> {
        format!("sensor-{}", self.sensor).unwrap_or_default()
    }

    fn value(&self) -> String<96> {
        let Reading { number, sensor, millikelvin, .. } = self;
        format!(r#"{{"number":{number},"sensor":{sensor},"millikelvin":{millikelvin}}}"#).unwrap_or_default()
    }
}

#[derive(Default)]
struct Partition {
    index: i32,
    /// The port of the broker that leads it; 0 if there is none.
    leader: u16,
    next_sequence: i32,
    waiting: Deque<Reading, WAITING>,
    /// The number of readings in a batch that was sent and not confirmed. The next batch must have the same readings.
    unconfirmed: i32,
}

impl Partition {
    /// Writes a batch of the readings that have waited longest: at most `max_count`, and as many as fit.
    fn batch<'b>(&self, id: (i64, i16), max_count: i32, buf: &'b mut [u8]) -> Result<RecordBatch<'b>, BuildError> {
        let (producer_id, producer_epoch) = id;
        let settings =
            BatchSettings { producer_id, producer_epoch, base_sequence: self.next_sequence, ..Default::default() };
        let mut batch = RecordBatchBuilder::new(buf, settings)?;
        for reading in &self.waiting {
            let (timestamp, key, value) = (reading.time, reading.key(), reading.value());
            let (key, value) = (Some(key.as_bytes()), Some(value.as_bytes()));
            let record = NewRecord { timestamp, key, value, ..Default::default() };
            if batch.count() == max_count || batch.push(&record).is_err() {
                break;
            }
        }
        batch.finish()
    }

    /// Sends a batch to the connected leader. Returns the result, after the pause that the leader asks for.
    fn send(&self, batch: &[u8], topic: &str, topic_id: Uuid, broker: &mut Broker) -> Result<ErrorCode, Error> {
        let partitions =
            [PartitionProduceData { index: self.index, records: Some(batch.into()), ..Default::default() }];
        // The topic has a name up to version 12, and an ID in later ones.
        let (name, partition_data) = (topic.into(), (&partitions).into());
        let topics = [TopicProduceData { name, topic_id, partition_data, ..Default::default() }];
        let response = broker.call(&ProduceRequest { timeout_ms: 10_000, ..ProduceRequest::new(&topics) })?;
        let result = response.responses.iter().flat_map(|topic| topic.partition_responses).next();
        let code = result.map_or(ErrorCode::UNKNOWN_SERVER_ERROR, |result| result.error_code);
        let pause = u32::try_from(response.throttle_time_ms).unwrap_or_default();
        broker.idle(pause);
        Ok(code)
    }
}

/// A producer for one topic, with one batch in flight.
pub struct Producer {
    topic: &'static str,
    topic_id: Uuid,
    /// The producer ID and its epoch.
    id: Option<(i64, i16)>,
    partitions: Vec<Partition, PARTITIONS>,
    /// The number of readings that a batch can have. It falls when the broker refuses a batch as too large.
    max_count: i32,
    batch: [u8; BATCH],
    compressed: [u8; BATCH],
}

impl Producer {
    pub fn new(topic: &'static str) -> Self {
        Producer {
            topic,
            topic_id: Uuid::ZERO,
            id: None,
            partitions: Vec::new(),
            max_count: i32::MAX,
            batch: [0; BATCH],
            compressed: [0; BATCH],
        }
    }

    /// Adds a reading. Returns `false` if there is no room for it.
    pub fn push(&mut self, reading: Reading) -> bool {
        let index = partition_for_key(reading.key().as_bytes(), self.partitions.len());
        let partition = self.partitions.iter_mut().find(|partition| Some(partition.index) == index);
        partition.is_some_and(|partition| partition.waiting.push_back(reading).is_ok())
    }

    /// Asks any broker for the leader of each partition, and for a producer ID if there is none.
    pub fn prepare(&mut self, broker: &mut Broker) -> Result<(), Error> {
        let response = broker.call(&MetadataRequest::new(&[MetadataRequestTopic::by_name(self.topic)]))?;
        for topic in response.topics {
            check(ApiKey::METADATA, topic.error_code)?;
            self.topic_id = topic.topic_id;
            for found in topic.partitions {
                let leader = response.brokers.iter().find(|broker| broker.node_id == found.leader_id);
                let leader = leader.and_then(|broker| u16::try_from(broker.port).ok()).unwrap_or_default();
                let index = found.partition_index;
                match self.partitions.iter_mut().find(|partition| partition.index == index) {
                    Some(partition) => partition.leader = leader,
                    None => {
                        let partition = Partition { index, leader, ..Default::default() };
                        self.partitions.push(partition).map_err(|_| Error::TooManyPartitions)?;
                    }
                }
            }
        }
        if self.id.is_none() {
            let response = broker.call(&InitProducerIdRequest::idempotent())?;
            check(ApiKey::INIT_PRODUCER_ID, response.error_code)?;
            self.id = Some((response.producer_id, response.producer_epoch));
            self.partitions.iter_mut().for_each(|partition| partition.next_sequence = 0);
        }
        Ok(())
    }

    /// Sends a batch for the partition with the most readings, if at least `min_count` are waiting. Returns whether it did.
    /// After an error, connect and call [`prepare`](Self::prepare) again.
    pub fn send(&mut self, min_count: usize, broker: &mut Broker) -> Result<bool, Error> {
        // An unconfirmed batch comes first, so that there is only one. After a new producer ID, a broker would not recognize
        // the others.
        let next = self.partitions.iter_mut().max_by_key(|next| (next.unconfirmed, next.waiting.len()));
        let (Some(id), Some(partition)) = (self.id, next.filter(|next| next.waiting.len() >= min_count)) else {
            return Ok(false);
        };
        if broker.port != partition.leader {
            broker.connect(partition.leader)?;
        }
        let max_count = if partition.unconfirmed > 0 { partition.unconfirmed } else { self.max_count };
        let plain = partition.batch(id, max_count, &mut self.batch).map_err(Error::Batch)?;
        let batch = plain.compress(Codec::Lz4, &mut self.compressed).map_err(Error::Batch)?;
        let (count, next_sequence) = (batch.records_count().unwrap_or(0), batch.next_sequence().unwrap_or(0));
        if partition.unconfirmed > 0 {
            say!("sends {count} readings to partition {} again", partition.index);
        }
        partition.unconfirmed = count;
        let code = partition.send(batch.as_bytes(), self.topic, self.topic_id, broker)?;
        match code.action() {
            ErrorAction::Continue => {
                (0..count).for_each(|_| _ = partition.waiting.pop_front());
                (partition.next_sequence, partition.unconfirmed) = (next_sequence, 0);
            }
            ErrorAction::SplitBatch if count > 1 => {
                say!("{count} readings are too large a batch");
                (self.max_count, partition.unconfirmed) = (count / 2, 0);
            }
            action => {
                self.id = self.id.filter(|_| action != ErrorAction::RenewProducerId);
                return Err(Error::Refused(ApiKey::PRODUCE, code));
            }
        }
        Ok(true)
    }
}
