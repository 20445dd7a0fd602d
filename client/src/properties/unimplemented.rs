//! Refuses the settings that this client lacks, if ignoring them would change where records go or which records are delivered.
//!
//! A value that describes what the client does anyway is accepted. `security` refuses the settings about security.

use super::error::PropertyError;
use super::keys::{self, PropertyKey};
use super::pairs::PropertyPairs;
use crate::group::GroupConfig;

const DEFAULT_PARTITIONER_CLASS: &str = "org.apache.kafka.clients.producer.internals.DefaultPartitioner";

/// The classic assignors that only balance the partitions, as the brokers' default assignor does.
const BALANCING_ASSIGNORS: [&str; 5] = [
    "roundrobin",
    "cooperative-sticky",
    "org.apache.kafka.clients.consumer.RoundRobinAssignor",
    "org.apache.kafka.clients.consumer.StickyAssignor",
    "org.apache.kafka.clients.consumer.CooperativeStickyAssignor",
];

pub(super) fn refuse_for_any_client(pairs: &PropertyPairs) -> Result<(), PropertyError> {
    for key in [keys::INTERCEPTORS, keys::PLUGINS] {
        refuse(pairs, key, "interceptors are not supported; do their work in your program, and remove this key")?;
    }
    refuse(
        pairs,
        keys::TOPIC_BLACKLIST,
        "hiding topics is not supported; leave them out in your program, and remove this key",
    )?;
    let problem = "must be rebootstrap, because the client returns to the bootstrap list when it has lost its brokers";
    accept_only(pairs, keys::RECOVERY_STRATEGY, "rebootstrap", problem)
}

pub(super) fn refuse_for_producer(pairs: &PropertyPairs) -> Result<(), PropertyError> {
    refuse(pairs, keys::TRANSACTIONAL_ID, "transactions are not supported")?;
    // librdkafka's `murmur2` differs for the records without a key, which it keeps in order in one partition.
    let problem =
        "only murmur2_random is supported; for another mapping, set each record's partition, and remove this key";
    accept_only(pairs, keys::PARTITIONER, "murmur2_random", problem)?;
    let problem =
        "only Java's default is supported; for another mapping, set each record's partition, and remove this key";
    accept_only(pairs, keys::PARTITIONER_CLASS, DEFAULT_PARTITIONER_CLASS, problem)?;
    let problem = "must be false, because a key selects the partition unless you set the record's partition";
    accept_only_bool(pairs, keys::IGNORE_KEYS, false, problem)?;
    accept_only_bool(pairs, keys::GAPLESS, false, "must be false, because the producer continues after a failed batch")
}

/// For partition consumers and group consumers.
pub(super) fn refuse_for_consumer(pairs: &PropertyPairs) -> Result<(), PropertyError> {
    accept_only(pairs, keys::OFFSET_STORE, "broker", "must be broker, because offsets are stored only in the cluster")
}

/// `config` has the settings that the same properties give.
pub(super) fn refuse_for_group(pairs: &PropertyPairs, config: &GroupConfig<'_>) -> Result<(), PropertyError> {
    if config.auto_commit_ms.is_some() {
        let problem =
            "automatic commits include every finished record; to choose them yourself, set enable.auto.commit=false";
        accept_only_bool(pairs, keys::AUTO_OFFSET_STORE, true, problem)?;
    }
    let Some(pair) = pairs.get(keys::CLASSIC_ASSIGNORS) else { return Ok(()) };
    let only_balances = pair.value.split(',').all(|name| BALANCING_ASSIGNORS.contains(&name.trim()));
    if only_balances || config.assignor.is_some() {
        return Ok(());
    }
    Err(pair.error("the broker assigns the partitions; set group.remote.assignor to range or uniform"))
}

fn refuse(pairs: &PropertyPairs, key: PropertyKey, problem: &str) -> Result<(), PropertyError> {
    pairs.validate_if_set(key, |pair| Err(pair.error(problem)))
}

fn accept_only(pairs: &PropertyPairs, key: PropertyKey, value: &str, problem: &str) -> Result<(), PropertyError> {
    pairs.validate_if_set(key, |pair| pair.parse_one_of(&[(value, ())]).map_err(|_| pair.error(problem)))
}

fn accept_only_bool(pairs: &PropertyPairs, key: PropertyKey, value: bool, problem: &str) -> Result<(), PropertyError> {
    pairs.validate_if_set(key, |pair| if pair.parse_bool()? == value { Ok(()) } else { Err(pair.error(problem)) })
}
