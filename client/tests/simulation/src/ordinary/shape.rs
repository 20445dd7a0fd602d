//! What a seed draws: a topic, a link, a workload and one event.

use super::event::Event;
use super::ledger::Item;
use crate::bottleneck::Bottleneck;
use crate::choose::Choose;
use crate::model::DAY;
use kafka_view::compression::Codec;
use test_support::rng::Rng;

/// By this time, a client has found its brokers and joined its group.
const WARM_UP_MS: u64 = 10_000;
/// Besides the backlog, one small record is due each second, for this long.
const TRICKLE_MS: u64 = 60_000;
/// The default `delivery_timeout_ms`.
const DELIVERY_TIMEOUT_MS: u64 = 120_000;
const MAX_BACKLOG_COUNT: usize = 2000;
/// Above Kafka's default `max.message.bytes`, and within an outbox's default buffer.
const OVERSIZED_LEN: usize = 1_100_000;

const LINKS: [Bottleneck; 6] = [
    Bottleneck::new(125_000_000, 0),
    Bottleneck::FAST,
    Bottleneck::new(1_250_000, 100),
    Bottleneck::new(64_000, 40),
    Bottleneck::new(32_000, 200),
    Bottleneck::SATELLITE,
];

#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Role {
    Producer,
    Outbox,
    Consumer,
    Group,
    Share,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Shape {
    pub role: Role,
    pub brokers: usize,
    pub partitions: usize,
    /// Whether the whole backlog belongs to partition 0.
    pub is_skewed: bool,
    pub link: Bottleneck,
    pub backlog_at: u64,
    pub backlog_count: usize,
    pub record_len: usize,
    pub age_ms: i64,
    /// The size before compression at which a batch for a consumer is full.
    pub batch_len: usize,
    /// The codec of the batches that a consumer reads.
    pub codec: Codec,
    pub outlier: Option<Outlier>,
    pub event: Option<Event>,
    pub event_at: u64,
}

/// Records of the backlog that differ from the rest.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Outlier {
    /// One valid record has this size.
    Large(usize),
    /// One record exceeds the topic's limit.
    Oversized,
    /// One record in twenty has a timestamp in the future, which the broker refuses.
    WrongClock,
    /// One job in fifty fails at its first attempt.
    FailingJobs,
}

impl Role {
    pub const ALL: [Role; 5] = [Role::Producer, Role::Outbox, Role::Consumer, Role::Group, Role::Share];

    pub fn name(self) -> &'static str {
        ["producer", "outbox", "consumer", "group", "share"][self as usize]
    }

    pub(super) fn is_sender(self) -> bool {
        matches!(self, Role::Producer | Role::Outbox)
    }
}

impl Shape {
    pub fn draw(role: Role, rng: &mut Rng) -> Self {
        let brokers = rng.choose(&[1, 3, 3]);
        let link = rng.choose(&LINKS);
        let carried_in = |seconds: usize| seconds * link.bytes_per_second as usize;
        // A batch has to cross the link well within the delivery timeout, or within an acquisition lock.
        let max_len = carried_in(if role.is_sender() { 40 } else { 4 });
        let record_len = rng.choose(&[10, 200, 2000, 20_000, 200_000]).min(max_len);
        let backlog_len = rng.choose(&[200_000, 2_000_000, 8_000_000]).min(carried_in(240));
        let backlog_count = (backlog_len / record_len).min(MAX_BACKLOG_COUNT);
        let codec = if rng.one_in(4) {
            rng.choose(&[Codec::Gzip, Codec::Snappy, Codec::Lz4, Codec::Zstd])
        } else {
            Codec::None
        };
        // A broker's limit applies after compression.
        let full_batch_len = if codec == Codec::None { 800_000 } else { 8_000_000 };
        let outliers: &[Outlier] = match role {
            // A producer reports the whole batch of an invalid record as refused, so it gets no wrong clock.
            Role::Producer if max_len < OVERSIZED_LEN => &[Outlier::Large(max_len)],
            Role::Producer => &[Outlier::Large(600_000), Outlier::Large(1_000_000), Outlier::Oversized],
            Role::Outbox if max_len < OVERSIZED_LEN => &[Outlier::Large(max_len), Outlier::WrongClock],
            Role::Outbox => &[Outlier::Large(600_000), Outlier::WrongClock, Outlier::Oversized],
            _ => &[Outlier::Large(max_len.min(2_000_000)), Outlier::FailingJobs],
        };
        let busy_ms = link.transfer_ms(backlog_count * record_len) + 2 * link.round_trip_ms + 10;
        Shape {
            role,
            brokers,
            partitions: rng.choose(&[1, 3, 6, 6, 24, 200]),
            is_skewed: rng.one_in(3),
            link,
            backlog_at: rng.choose(&[0, WARM_UP_MS, WARM_UP_MS]),
            backlog_count,
            record_len,
            age_ms: rng.choose(&[0, 0, 2 * DAY]),
            batch_len: rng.choose(&[16_000, full_batch_len]).min(max_len),
            codec,
            outlier: rng.one_in(2).then(|| rng.choose(outliers)),
            event: (!rng.one_in(6)).then(|| Event::draw(brokers, rng)),
            event_at: WARM_UP_MS + rng.below(busy_ms as usize) as u64,
        }
    }

    /// A producer's backlog for three brokers, which takes a narrow link three delivery timeouts. Nothing fails.
    pub fn draw_long_backlog(rng: &mut Rng) -> Self {
        let link = Bottleneck::new(rng.choose(&[8000, 16_000]), rng.choose(&[40, 200, 600]));
        let backlog_len = (3 * DELIVERY_TIMEOUT_MS / 1000 * link.bytes_per_second) as usize;
        let record_len = rng.choose(&[1000, 2000]);
        Shape {
            brokers: 3,
            partitions: rng.choose(&[3, 6]),
            link,
            backlog_count: backlog_len / record_len,
            record_len,
            outlier: None,
            event: None,
            ..Shape::draw(Role::Producer, rng)
        }
    }

    /// Whether a producer may accept more than the link carries in time, because `send` does not wait during a partition's outage.
    pub fn can_outage_overfill(&self, partition: usize) -> bool {
        let downtime_ms = self.event.map_or(0, |event| event.downtime_ms(partition, (partition % self.brokers) as i32));
        let transfer_ms = self.link.transfer_ms(self.backlog_count * self.record_len);
        downtime_ms > 0 && downtime_ms + transfer_ms > DELIVERY_TIMEOUT_MS
    }

    /// The records, in the order in which they are due.
    pub fn workload(&self, rng: &mut Rng) -> Vec<Item> {
        let mut items = Vec::new();
        let chosen = rng.below(self.backlog_count);
        for index in 0..self.backlog_count {
            let partition = if self.is_skewed { 0 } else { rng.below(self.partitions) };
            let mut item = Item::new(partition, self.record_len, self.backlog_at);
            item.age_ms = self.age_ms;
            match self.outlier {
                Some(Outlier::Large(len)) if index == chosen => item.len = len,
                Some(Outlier::Oversized) if index == chosen => {
                    item.len = OVERSIZED_LEN;
                    item.is_owed = false;
                }
                Some(Outlier::WrongClock) if rng.one_in(20) => {
                    item.age_ms = -DAY;
                    item.is_owed = false;
                }
                Some(Outlier::FailingJobs) => item.will_job_fail = rng.one_in(50),
                _ => {}
            }
            items.push(item);
        }
        for due_at in (0..TRICKLE_MS).step_by(1000) {
            let item = Item::new(rng.below(self.partitions), 100, due_at);
            items.push(Item { age_ms: self.age_ms, ..item });
        }
        items.sort_by_key(|item| item.due_at);
        items
    }
}
