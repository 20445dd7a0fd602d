//! Tells whether a broker may have forgotten the producer, so that repeating a batch could duplicate it.
//!
//! A broker forgets a producer once the timestamp of its last batch is older than `producer.id.expiration.ms`. That
//! timestamp is the records' own, or with `LogAppendTime` the time at which the broker appended them.

use super::config::ProducerConfig;
use super::producer_batch::ProducerBatch;
use crate::time::Time;

/// A wall clock that shows a time before this one (September 2001) has not been set.
pub(super) const MIN_UNIX_MS: i64 = 1_000_000_000_000;

/// Compares the timestamps of batches with the current time, to tell whether a broker may have forgotten the producer.
#[derive(Clone, Copy)]
pub(super) struct ProducerExpiryClock {
    /// The uptime, if brokers set the timestamps.
    append_time: Option<i64>,
    /// A broker must still remember a producer whose last batch has a later timestamp than this.
    expiry_cutoff: i64,
}

impl ProducerExpiryClock {
    pub fn new(config: &ProducerConfig<'_>, now: Time) -> Self {
        // `log_append_time` has to be a setting, because the first batch may be in doubt before any response has shown the
        // topic's timestamp type.
        let append_time = config.log_append_time.then_some(now.uptime() as i64);
        let time = append_time.or(now.unix_ms.filter(|time| *time >= MIN_UNIX_MS)).filter(|_| config.idempotent);
        // The margins are for a clock that lags, and for the time until a request arrives.
        let safe_ms = (config.producer_expiry_ms / 16 * 15).saturating_sub(config.client.request_timeout_ms);
        ProducerExpiryClock { append_time, expiry_cutoff: time.map_or(i64::MAX, |time| time - i64::from(safe_ms)) }
    }

    /// For a caller that decides itself whether a batch may be repeated.
    pub const NEVER_EXPIRES: Self = ProducerExpiryClock { append_time: None, expiry_cutoff: i64::MIN };

    /// Whether a broker that has stored the numbered batch may have forgotten its producer.
    pub fn is_batch_expired(&self, batch: &ProducerBatch) -> bool {
        batch.broker_timestamp().is_some_and(|timestamp| self.is_timestamp_expired(timestamp))
    }

    /// The append time of a batch that was first sent `age_ms` ago, if brokers set the timestamps. A batch of unknown age counts
    /// as very old.
    pub fn earlier_append_time(&self, age_ms: Option<i64>) -> Option<i64> {
        self.append_time.map(|now| age_ms.map_or(i64::MIN + 1, |age_ms| now - age_ms))
    }

    /// Whether a broker could forget the producer right after storing the batch, even if it has no sequence number yet.
    pub fn would_expire_once_stored(&self, batch: &ProducerBatch) -> bool {
        self.is_timestamp_expired(
            batch.broker_timestamp().or(self.append_time).unwrap_or(batch.encoded.front.max_timestamp),
        )
    }

    /// Whether a broker may have forgotten a producer whose last batch has this timestamp.
    pub fn is_timestamp_expired(&self, timestamp: i64) -> bool {
        timestamp <= self.expiry_cutoff
    }

    /// The timestamp that a batch gets if it is sent now, if brokers set the timestamps.
    pub fn append_time(&self) -> Option<i64> {
        self.append_time
    }
}
