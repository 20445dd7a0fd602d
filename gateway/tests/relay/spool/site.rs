//! A gateway with a spool, its folder, and its cluster.

use super::cluster::Cluster;
use super::records::{PLAIN, Record, Stamp, batch, records};
use crate::relay::topics_with;
use crate::support::{Gateway, NONE, Scratch, eventually, retry};
use kafka_view::compression::Codec;
use kafka_view::messages::metadata::*;
use kafka_view::messages::produce::*;
use kafka_view::{ErrorCode, Uuid};
use std::os::unix::fs::FileExt;
use std::path::PathBuf;
use std::time::Duration;

/// The cluster has more partitions, which shows when the gateway has seen it.
pub const READINGS: &str = "spool.topics.readings = { size = '16MiB', partitions = 2 }";
pub const BOTH: &str = "spool.topics.readings = { size = '16MiB', partitions = 2 }
                        spool.topics.events = { size = '16MiB', partitions = 2 }";

/// For this long after a refusal, a producer's later batches get the same error. After that, they count as a gap.
pub const RETRY_TIMEOUT: Duration = Duration::from_secs(30);
pub const GAP: ErrorCode = ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER;

pub struct Site {
    pub gateway: Gateway,
    pub cluster: Cluster,
    scratch: Scratch,
}

impl Site {
    /// Starts without a link. `listener` is added to the settings of the listener.
    pub fn offline(listener: &str) -> Self {
        Self::start(Cluster::start(), Scratch::new(), listener)
    }

    /// Starts with a link, and waits until the gateway knows these configs of `readings`.
    pub fn online(listener: &str, configs: &[(&'static str, &'static str)]) -> Self {
        let cluster = Cluster::start();
        cluster.state().configs = configs.into();
        cluster.come_up();
        let site = Self::start(cluster, Scratch::new(), listener);
        eventually(|| site.partitions("readings") == 3);
        site
    }

    /// The spool's `dir` is the scratch folder.
    pub fn start(cluster: Cluster, scratch: Scratch, listener: &str) -> Self {
        Site { gateway: Gateway::start(&cluster.broker.address, &with_dir(&scratch, listener)), cluster, scratch }
    }

    /// Starts without a link. `listener` has to set the `dir`.
    pub fn with_own_dir(scratch: Scratch, listener: &str) -> Self {
        let cluster = Cluster::start();
        Site { gateway: Gateway::start(&cluster.broker.address, listener), cluster, scratch }
    }

    /// Starts another gateway with the same `dir` and cluster.
    pub fn rival(&self, listener: &str) -> Gateway {
        Gateway::start(&self.cluster.broker.address, &with_dir(&self.scratch, listener))
    }

    pub fn reload(&self, listener: &str) {
        self.gateway.reload(&self.cluster.broker.address, &with_dir(&self.scratch, listener));
    }

    pub fn restart_with(&mut self, listener: &str) {
        self.gateway.configure(&self.cluster.broker.address, &with_dir(&self.scratch, listener));
        self.gateway.restart();
    }

    pub fn path(&self, name: &str) -> PathBuf {
        self.scratch.path(name)
    }

    /// Kills the gateway, zeroes `len` bytes of a topic's outbox from the start of a text, and starts it again.
    pub fn restart_without(&mut self, topic: &str, text: &str, len: usize) {
        self.gateway.kill();
        let file = std::fs::File::options().read(true).write(true).open(self.path(topic).join("outbox")).unwrap();
        // The log starts in sector 1.
        let (start, mut bytes) = (2 << 20, [0; 4096]);
        file.read_exact_at(&mut bytes, start).unwrap();
        let at = bytes.windows(text.len()).position(|bytes| bytes == text.as_bytes()).unwrap();
        file.write_all_at(&vec![0; len], start + at as u64).unwrap();
        self.gateway.restart();
    }

    /// Sends a records field, and returns the error code.
    pub fn produce(&self, topic: &str, index: i32, records: &[u8]) -> ErrorCode {
        self.produce_with(ProduceRequest { acks: -1, ..Default::default() }, topic, index, records).0
    }

    /// Adds a records field to a request. Returns the error code, and the throttle time in milliseconds.
    pub fn produce_with(
        &self,
        request: ProduceRequest<'_>,
        topic: &str,
        index: i32,
        records: &[u8],
    ) -> (ErrorCode, i32) {
        let partitions = [PartitionProduceData { index, records: Some(records.into()), ..Default::default() }];
        let topics = topics_with([(topic, Uuid::default())], &partitions);
        self.gateway.client().call(&ProduceRequest { topic_data: (&topics).into(), ..request }, 12, |response| {
            let answered = response.responses.iter().next().unwrap();
            let partition = answered.partition_responses.iter().next().unwrap();
            assert_eq!((answered.name, partition.index, partition.base_offset), (topic.into(), index, -1));
            (partition.error_code, response.throttle_time_ms)
        })
    }

    /// Sends a batch to the partition of its first record.
    pub fn send(&self, topic: &str, stamp: Stamp, records: &[Record]) -> ErrorCode {
        self.produce(topic, records[0].partition, &batch(records, stamp, Codec::None))
    }

    /// Stores a record for each word.
    #[track_caller]
    pub fn store(&self, topic: &str, values: &str) {
        assert_eq!(self.send(topic, PLAIN, &records(values)), NONE);
    }

    /// The number of partitions that clients see.
    pub fn partitions(&self, topic: &str) -> usize {
        retry(|| self.metadata(topic))
    }

    pub fn metadata(&self, topic: &str) -> Result<usize, ErrorCode> {
        self.gateway.client().call(&MetadataRequest::new(&[MetadataRequestTopic::by_name(topic)]), 12, |response| {
            let topic = response.topics.iter().next().unwrap();
            if topic.error_code == NONE { Ok(topic.partitions.len()) } else { Err(topic.error_code) }
        })
    }

    pub fn metric(&self, topic: &str, name: &str) -> Option<u64> {
        let folder = self.path(topic);
        let dir = folder.parent().unwrap().display();
        let series = format!("kafka_gateway_spool_{name}{{dir=\"{dir}\",topic=\"{topic}\"}} ");
        self.gateway.page("/metrics").1.lines().find_map(|line| Some(line.strip_prefix(&series)?.parse().unwrap()))
    }

    /// Waits until a topic's metrics have these values.
    #[track_caller]
    pub fn expect(&self, topic: &str, metrics: &[(&str, u64)]) {
        eventually(|| metrics.iter().all(|&(name, value)| self.metric(topic, name) == Some(value)));
    }

    /// Brings the link up. Waits until the topic has accepted this many records, and returns them from the cluster.
    #[track_caller]
    pub fn forward(&self, topic: &str, accepted: u64) -> Vec<Record> {
        self.cluster.come_up();
        eventually(|| self.cluster.state().topics.get(topic).is_some_and(|records| records.len() as u64 >= accepted));
        self.expect(topic, &[("accepted_records_total", accepted)]);
        self.cluster.records(topic)
    }

    /// Brings the link up. Waits until the topic has accepted this many records in its life, and none is left. Returns
    /// what the cluster has. It takes up to a second longer than `forward`, until the metrics are updated.
    #[track_caller]
    pub fn drain(&self, topic: &str, accepted: u64) -> Vec<Record> {
        self.cluster.come_up();
        self.expect(topic, &[("accepted_records_total", accepted), ("backlog_records", 0)]);
        self.cluster.records(topic)
    }
}

fn with_dir(scratch: &Scratch, listener: &str) -> String {
    format!("spool.dir = {:?}\n{listener}", scratch.path(""))
}
