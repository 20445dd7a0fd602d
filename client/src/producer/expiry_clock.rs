//! Tells whether a broker may have forgotten the producer, so that repeating a batch could duplicate it.
//!
//! A broker forgets a producer once the timestamp of its last batch is older than `producer.id.expiration.ms`. That
//! timestamp is the records' own, or with `LogAppendTime` the time at which the broker appended them.

use super::config::ProducerConfig;
use super::encoded_batch::BatchFront;
use crate::time::Time;
use kafka_view::records::TimestampType;

/// Compares the timestamps of batches with the current time, to tell whether a broker may have forgotten the producer.
#[derive(Clone, Copy)]
pub(super) struct ProducerExpiryClock {
    now: FirstAttemptTime,
    /// A broker must still remember a producer whose last batch has a later timestamp than this.
    expiry_cutoff: i64,
}

/// When a batch was first sent.
#[derive(Clone, Copy)]
pub(super) struct FirstAttemptTime {
    /// The uptime if brokers set the timestamps. Otherwise the Unix time, or `i64::MAX` without a wall clock.
    pub at: i64,
    pub timestamp_type: TimestampType,
}

impl FirstAttemptTime {
    /// A lower bound for the timestamp from which a broker that stores `front` counts the producer's expiry.
    pub fn broker_timestamp(self, front: &BatchFront) -> i64 {
        if self.timestamp_type == TimestampType::LogAppend {
            return self.at;
        }
        // The topic may have `LogAppendTime` although the settings do not promise it, so a future timestamp proves nothing.
        self.at.min(front.max_timestamp)
    }
}

impl ProducerExpiryClock {
    /// For a caller that decides itself whether a batch may be repeated.
    pub const NEVER_EXPIRES: Self = ProducerExpiryClock {
        now: FirstAttemptTime { at: i64::MAX, timestamp_type: TimestampType::Create },
        expiry_cutoff: i64::MIN,
    };

    pub fn new(config: &ProducerConfig<'_>, now: Time) -> Self {
        // `log_append_time` has to be a setting, because the first batch may be in doubt before any response has shown the
        // topic's timestamp type.
        let (time, timestamp_type) = if config.log_append_time {
            (Some(now.uptime() as i64), TimestampType::LogAppend)
        } else {
            (now.date(), TimestampType::Create)
        };
        // The margins are for a clock that lags, and for the time until a request arrives.
        let safe_ms = (config.producer_expiry_ms / 16 * 15).saturating_sub(config.client.request_timeout_ms);
        ProducerExpiryClock {
            now: FirstAttemptTime { at: time.unwrap_or(i64::MAX), timestamp_type },
            expiry_cutoff: time.filter(|_| config.idempotent).map_or(i64::MAX, |time| time - i64::from(safe_ms)),
        }
    }

    /// The time of an attempt that starts now.
    pub fn attempt_time(&self) -> FirstAttemptTime {
        self.now
    }

    /// The time of an attempt that started `age_ms` ago. An attempt of unknown age counts as very old.
    pub fn earlier_attempt_time(&self, age_ms: Option<i64>) -> FirstAttemptTime {
        FirstAttemptTime { at: age_ms.map_or(i64::MIN + 1, |age_ms| self.now.at - age_ms.max(0)), ..self.now }
    }

    /// Whether a broker could forget the producer right after storing records that are sent now.
    pub fn would_expire_once_stored(&self, front: &BatchFront) -> bool {
        self.is_timestamp_expired(self.now.broker_timestamp(front))
    }

    /// Whether a broker may have forgotten a producer whose last batch has this timestamp.
    pub fn is_timestamp_expired(&self, timestamp: i64) -> bool {
        timestamp <= self.expiry_cutoff
    }
}
