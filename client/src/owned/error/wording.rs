//! Writes the message of an error: what the application has lost, the cause, the broker's own words, and the likely remedy.

use super::facts::{ErrorFacts, ResendMethod};
use super::kind::ErrorKind;
use crate::connection::LoginFailure;
use crate::consumer::{ConsumeError, Unreadable};
use crate::error::{AuthError, Error, Invalid, NetworkError, ProtocolError, Resource, write_start_offset_advice};
use crate::outbox::{Obstacle, OutboxError};
#[cfg(feature = "tokio")]
use crate::owned::delivery_error::DeliveryError;
use crate::producer::{GiveUpReason, ProduceError};
use core::fmt::{self, Formatter};
use kafka_view::compression::DecompressErrorKind;
use kafka_view::{ApiKey, ErrorCode, ReadError};
use std::format;
use std::string::String;

/// An error's message, without the remedy.
pub(super) fn write_problem(f: &mut Formatter<'_>, kind: ErrorKind, facts: &ErrorFacts) -> fmt::Result {
    if let Some(path) = &facts.path {
        write!(f, "{}: ", path.display())?;
    }
    if let Some(reason) = kind.reason() {
        write_consequence(f, kind, facts)?;
        if facts.give_up_reason == Some(GiveUpReason::DeliveryTimeout) {
            f.write_str("the delivery timeout passed: ")?;
        }
        write_cause(f, facts.connection_error.unwrap_or(reason), facts)?;
        if facts.give_up_reason == Some(GiveUpReason::UnsafeToResend) {
            f.write_str(", and the producer did not retry, because that can duplicate records with old timestamps or without idempotence")?;
        }
    } else {
        match (kind, &facts.source) {
            (ErrorKind::Consume(ConsumeError::Partition { partition, code, .. }), _) => {
                write_partition_error(f, partition, code, facts)?;
            }
            (ErrorKind::Consume(error), _) => write!(f, "partition {error}")?,
            #[cfg(feature = "tokio")]
            (ErrorKind::Job { partition, offset }, _) => {
                let topic = facts.topic.as_deref().unwrap_or_default();
                write!(f, "the job for offset {offset} in partition {partition} of topic {topic:?} failed")?;
            }
            (ErrorKind::Dropped { records }, _) => {
                write!(f, "the outbox was full, and has dropped {}", count_records(records))?;
            }
            (ErrorKind::Outbox(OutboxError::Storage(_)), Some(source)) => write!(f, "the file failed: {source}")?,
            (ErrorKind::Outbox(error), _) => write!(f, "{error}")?,
            (_, Some(source)) => write!(f, "{source}")?,
            (kind, None) => write!(f, "{kind:?}")?,
        }
    }
    if let Some(message) = &facts.broker_message {
        write!(f, "; the broker says {message:?}")?;
    }
    if let Some(keys) = &facts.unknown_keys {
        write!(f, "; these keys are unknown: {keys}")?;
    }
    Ok(())
}

/// Whether the message includes the text of the error's source.
pub(super) fn quotes_source(kind: ErrorKind, facts: &ErrorFacts) -> bool {
    use NetworkError::{Closed, Refused, Resolve, TimedOut, Tls};
    match kind.reason().map(|reason| facts.connection_error.unwrap_or(reason)) {
        Some(Error::Network(Closed | Refused | Resolve | TimedOut | Tls)) => facts.is_tls_failure,
        #[cfg(feature = "tokio")]
        None if matches!(kind, ErrorKind::Job { .. }) => false,
        _ => true,
    }
}

/// Says what has become of the records, and ends with a colon. Writes nothing if the error is not about records.
fn write_consequence(f: &mut Formatter<'_>, kind: ErrorKind, facts: &ErrorFacts) -> fmt::Result {
    if let ErrorKind::Produce(error) = kind {
        f.write_str(error.preface())?;
    }
    match kind {
        ErrorKind::Produce(ProduceError::Undelivered { refused, unknown, .. }) => match (refused, unknown) {
            (1, 0) => f.write_str("1 record was not stored")?,
            (_, 0) => write!(f, "{refused} records were not stored")?,
            (0, _) => write!(f, "{} may not have been stored", count_records(unknown as u64))?,
            _ => write!(f, "{refused} of the records were not stored, and {unknown} may not have been")?,
        },
        #[cfg(feature = "tokio")]
        ErrorKind::Delivery(DeliveryError::Refused(_)) => f.write_str("the record was not stored")?,
        #[cfg(feature = "tokio")]
        ErrorKind::Delivery(DeliveryError::Unknown(_)) => f.write_str("the record may not have been stored")?,
        ErrorKind::Outbox(OutboxError::Held(_)) => {
            f.write_str("the records wait in the outbox")?;
            if let (Some(file), Some(failure)) = (&facts.refused_file, &facts.refused_file_failure) {
                write!(f, ", because a refused record cannot be moved to {} ({failure})", file.display())?;
            }
        }
        ErrorKind::Outbox(OutboxError::Refused { records, .. }) => {
            write!(f, "the cluster refused {}, which the outbox has ", count_records(records))?;
            match &facts.refused_file {
                Some(file) => write!(f, "moved to {}", file.display())?,
                None => f.write_str("passed to `on_refusal`")?,
            }
        }
        _ => return Ok(()),
    }
    if facts.has_other_topics {
        f.write_str(", in several topics, and this is the first failure")?;
    }
    // The text for a broker's error code names the topic itself.
    match (&facts.topic, kind.reason()) {
        (None, _) | (_, Some(Error::Broker(..))) => f.write_str(": "),
        (Some(topic), _) => write!(f, " (topic {topic:?}): "),
    }
}

pub(in crate::owned) fn count_records(count: u64) -> String {
    if count == 1 { "1 record".into() } else { format!("{count} records") }
}

fn write_cause(f: &mut Formatter<'_>, cause: Error, facts: &ErrorFacts) -> fmt::Result {
    let peer = facts.peer.as_ref().map_or("the broker", |peer| &peer.name);
    if let Some(explanation) = facts.source.as_ref().filter(|_| facts.is_tls_failure) {
        return write!(f, "TLS with {peer} failed: {explanation}");
    }
    match cause {
        Error::TimedOut if facts.is_member_blocked => {
            f.write_str("the member has not been called for so long that its session has probably expired")
        }
        Error::TimedOut if facts.has_expired_without_outage() => {
            write!(f, "the producer was still waiting for {peer}")
        }
        Error::Network(NetworkError::Resolve) => write!(f, "cannot resolve the host name of {peer}"),
        Error::Network(NetworkError::Refused) => write!(f, "{peer} refused the connection"),
        Error::Network(NetworkError::Closed) => match facts.hint {
            Some(LoginFailure::MayExpectSasl) => {
                write!(f, "{peer} closed the connection, and probably expects a login")
            }
            Some(_) if facts.has_tls => write!(f, "{peer} closed the TLS connection without answering"),
            Some(_) => write!(f, "{peer} closed the connection without answering"),
            None => write!(f, "{peer} closed the connection"),
        },
        Error::Network(NetworkError::TimedOut) | Error::TimedOut => write!(f, "{peer} did not answer in time"),
        Error::Network(NetworkError::Tls) => write!(f, "TLS with {peer} failed"),
        Error::Network(NetworkError::PlaintextLogin) => {
            write!(f, "the login to {peer} would send the password or token without TLS")
        }
        Error::Network(_) => {
            write!(f, "the connection to {peer} failed")?;
            facts.source.as_ref().map_or(Ok(()), |source| write!(f, ": {source}"))
        }
        Error::Protocol(ProtocolError::Tls) => write!(f, "{peer} expects TLS"),
        Error::Protocol(ProtocolError::NotKafka) => write!(f, "{peer} does not speak Kafka"),
        Error::Authentication(error) => {
            write!(f, "the login to {peer} failed: {error}")?;
            facts.offered_mechanisms.as_ref().map_or(Ok(()), |offer| write!(f, "; {offer}"))
        }
        Error::Broker(ApiKey::METADATA, code) if facts.topic.is_some() => write_partition_error(f, None, code, facts),
        Error::Broker(api, code) => {
            write!(f, "{peer} answered {api} with {code}")?;
            facts.topic.as_ref().map_or(Ok(()), |topic| write!(f, " for topic {topic:?}"))
        }
        Error::Invalid(Invalid::TopicName) => {
            facts.topic.as_ref().map_or(Ok(()), |topic| write!(f, "topic {topic:?} is invalid: "))?;
            write!(f, "{cause}")
        }
        Error::Invalid(Invalid::StartOffset) => match &facts.share_group {
            Some((bootstrap, group)) => write_start_offset_advice(f, bootstrap, group),
            None => write!(f, "{cause}"),
        },
        _ if facts.peer.is_some() => write!(f, "{peer}: {cause}"),
        _ => write!(f, "{cause}"),
    }
}

fn write_partition_error(
    f: &mut Formatter<'_>,
    partition: Option<i32>,
    code: ErrorCode,
    facts: &ErrorFacts,
) -> fmt::Result {
    if let Some(partition) = partition {
        write!(f, "partition {partition} of ")?;
    }
    match &facts.topic {
        Some(topic) => write!(f, "topic {topic:?}")?,
        None => f.write_str("a topic")?,
    }
    let was_missing = facts.give_up_reason == Some(GiveUpReason::MissingTopic);
    match code {
        ErrorCode::UNKNOWN_TOPIC_OR_PARTITION if facts.topic_exists && was_missing => {
            f.write_str(" did not exist yet")?
        }
        ErrorCode::UNKNOWN_TOPIC_OR_PARTITION if facts.topic_exists => f.write_str(" lacks the partition")?,
        ErrorCode::UNKNOWN_TOPIC_OR_PARTITION => f.write_str(" does not exist")?,
        ErrorCode::TOPIC_AUTHORIZATION_FAILED => f.write_str(" is forbidden to this user")?,
        _ => f.write_str(" cannot be used")?,
    }
    write!(f, " ({code})")
}

/// What most often fixes an error.
pub(super) fn remedy(kind: ErrorKind, facts: &ErrorFacts) -> Option<&'static str> {
    const UNKNOWN: Error = Error::Broker(ApiKey::METADATA, ErrorCode::UNKNOWN_TOPIC_OR_PARTITION);
    if kind == ErrorKind::Outbox(OutboxError::Held(Obstacle::Fault(UNKNOWN))) {
        // Correcting the program does not help the records that are already stored.
        return Some(if facts.topic_exists {
            "add the partition, or call `Outbox::repartition`"
        } else {
            "create the topic, or if it is misspelled, give up its records with `Outbox::refuse_next`"
        });
    }
    if facts.refused_file_failure.is_some() {
        return Some("rename that file, or make sure that the program can create and write it");
    }
    if let Some(reason) = kind.reason() {
        return remedy_for_cause(facts.connection_error.unwrap_or(reason), facts);
    }
    Some(match kind {
        ErrorKind::Consume(ConsumeError::Partition {
            partition: Some(_),
            code: ErrorCode::UNKNOWN_TOPIC_OR_PARTITION,
            ..
        }) => "check the topic's name, and its number of partitions",
        ErrorKind::Consume(ConsumeError::Partition { code, .. }) => return remedy_for_code(code, facts),
        ErrorKind::Consume(ConsumeError::Unreadable { cause, .. }) => remedy_for_unreadable(cause),
        ErrorKind::Consume(ConsumeError::BadResponse { .. }) => {
            "receive again to retry, and check the broker and any proxy in front of it"
        }
        ErrorKind::Consume(ConsumeError::OutOfRange { .. } | ConsumeError::Truncated { .. }) => {
            "receive again to continue at the reset position, or choose a position if `reset` is `Reset::Fail`"
        }
        ErrorKind::Consume(ConsumeError::NoOffset { .. }) => "choose a position, or set auto.offset.reset",
        ErrorKind::Dropped { .. } => "to keep more records, create a new file with a larger `Client::outbox_size`",
        ErrorKind::Outbox(OutboxError::Foreign) => "choose another path",
        ErrorKind::Outbox(OutboxError::OtherGeometry) => {
            "restore the file's original size, because it may hold records"
        }
        ErrorKind::Outbox(OutboxError::Held(Obstacle::OtherCluster)) => {
            "correct the bootstrap list, or call `Outbox::bind` to forward to the new cluster"
        }
        _ => return None,
    })
}

/// Suggests skipping or rejecting only corrupt records. Intact records need a change of configuration.
fn remedy_for_unreadable(cause: Unreadable) -> &'static str {
    const RAISE_MEMORY: &str = "set `memory_limit` in `Client::configure` to at least twice that size";
    const FREE_MEMORY: &str = "give the process more memory";
    const USE_ANOTHER_CONSUMER: &str = "read these records with a consumer that supports their format and size";
    if !cause.is_configuration() {
        return "the records stay unread until you skip or reject them";
    }
    match cause {
        Unreadable::TooLarge { .. } => RAISE_MEMORY,
        Unreadable::Batch(ReadError::WindowTooSmall { .. }) => {
            "set `Client::memory` to more than the size of the batch, or raise `window_len` for the format before Kafka 0.11"
        }
        Unreadable::OutOfMemory { .. } => FREE_MEMORY,
        Unreadable::Batch(ReadError::Decompress(error)) => match error.kind {
            DecompressErrorKind::Unavailable(_) => "enable the Cargo feature of the batch's codec",
            DecompressErrorKind::MemoryTooSmall { .. } => RAISE_MEMORY,
            DecompressErrorKind::OutOfMemory => FREE_MEMORY,
            _ => USE_ANOTHER_CONSUMER,
        },
        _ => USE_ANOTHER_CONSUMER,
    }
}

fn remedy_for_cause(cause: Error, facts: &ErrorFacts) -> Option<&'static str> {
    let is_advertised = facts.peer.as_ref().is_some_and(|peer| peer.broker_id.is_some());
    Some(match cause {
        _ if facts.give_up_reason == Some(GiveUpReason::UnsafeToResend) => match facts.resend_method {
            ResendMethod::Send => "if duplicates are acceptable, call `send` again, or use `Client::outbox`",
            ResendMethod::Handler => {
                "if duplicates are acceptable, call `Delivery::send_again` in a handler, or use `Client::outbox`"
            }
            ResendMethod::NewPipeline => {
                "close the pipeline and create a new one, which repeats the uncommitted inputs"
            }
        },
        Error::TimedOut if facts.has_expired_without_outage() => {
            "check for a quota, a slow link or a stalled broker; send less, or raise `delivery_timeout_ms` (delivery.timeout.ms)"
        }
        // The explanation of a failed handshake has its own remedy.
        _ if facts.is_tls_failure => return None,
        Error::TimedOut if facts.is_member_blocked => "check what blocks its loop, and wait with `run_for`",
        Error::Network(NetworkError::Tls) => return None,
        Error::Network(NetworkError::PlaintextLogin) => {
            "turn TLS on with `Client::tls`, or if you trust the network or your connector encrypts, call `Client::allow_plaintext_secrets`"
        }
        Error::Network(_) | Error::TimedOut
            if facts.has_connector && facts.hint != Some(LoginFailure::MayExpectSasl) =>
        {
            "check the connector and its tunnel or TLS settings, and that the broker is running"
        }
        Error::Network(NetworkError::Closed) => match facts.hint {
            Some(LoginFailure::MayExpectSasl) => {
                "log in with `Client::sasl`, or with security.protocol and sasl.mechanism"
            }
            Some(_) if facts.has_tls => "check the broker's log, and whether it requires a client certificate",
            Some(_) => "if this is a TLS port, turn TLS on with `Client::tls` or security.protocol",
            None if is_advertised => {
                "check the broker's log, and that its advertised.listeners leads to the right listener"
            }
            None => "check the broker's log",
        },
        Error::Network(NetworkError::Resolve) if is_advertised => {
            "set the broker's advertised.listeners to a name that this host can resolve"
        }
        Error::Network(NetworkError::Resolve) => "check the spelling in the bootstrap list, and this host's DNS",
        Error::Network(_) | Error::TimedOut if is_advertised => {
            "check that the broker is running, and that its advertised.listeners names an address that this host can reach"
        }
        Error::Network(NetworkError::Refused) => "check the host and the port, and that the broker is running",
        Error::Network(_) | Error::TimedOut => "check the host and the port, and any firewall or VPN on the way",
        Error::Protocol(ProtocolError::Tls) => {
            "turn TLS on with `Client::tls` or security.protocol, or use the broker's plaintext port"
        }
        Error::Protocol(ProtocolError::NotKafka | ProtocolError::OtherCluster) if is_advertised => {
            "check the broker's advertised.listeners"
        }
        Error::Protocol(ProtocolError::NotKafka) => "check the port, which seems to belong to another service",
        Error::Authentication(AuthError::Rejected) => {
            "check the user name and the password or token, and that the user exists for this mechanism"
        }
        Error::Authentication(AuthError::Mechanism) => {
            "choose an offered mechanism in `Client::sasl` or sasl.mechanism"
        }
        Error::Authentication(AuthError::NotEnabled) => "use the broker's SASL port, or connect without a login",
        Error::Unsupported(ApiKey::METADATA) => "use a broker's port, because this one seems to be a controller's",
        Error::Unsupported(ApiKey::SHARE_GROUP_HEARTBEAT)
        | Error::Broker(ApiKey::SHARE_GROUP_HEARTBEAT, ErrorCode::UNSUPPORTED_VERSION) => {
            "share groups need Kafka 4.1 or later, with the feature share.version=1"
        }
        Error::Unsupported(ApiKey::CONSUMER_GROUP_HEARTBEAT) => {
            "consumer groups need Kafka 4.0 or later; on an older cluster, assign partitions to a `Client::consumer`"
        }
        Error::TooSmall { resource: Resource::OutboxBuffer, .. } => {
            "send smaller records, or raise `buffer_len` in `Client::configure_outbox`"
        }
        Error::TooSmall { resource: Resource::Sector, .. } => "send smaller records",
        Error::RequestTooLarge => {
            "raise the broker's socket.request.max.bytes, or give up the record with `refuse_next`"
        }
        Error::Invalid(Invalid::Bootstrap) => "check each port, and leave out any prefix such as SSL://",
        Error::TooSmall { resource: Resource::Memory | Resource::Batches | Resource::Window, .. } => {
            "raise `Client::memory`"
        }
        Error::Invalid(Invalid::TopicName) => {
            "check the name for spaces, commas and slashes, and pass each topic separately"
        }
        Error::Broker(ApiKey::OFFSET_COMMIT, ErrorCode::UNKNOWN_MEMBER_ID) => {
            "only members can commit while a group has any; stop them, use `Client::group_consumer`, \
             or choose another `Client::offset_group`"
        }
        Error::Broker(_, code) => return remedy_for_code(code, facts),
        _ => return None,
    })
}

fn remedy_for_code(code: ErrorCode, facts: &ErrorFacts) -> Option<&'static str> {
    let was_missing = facts.give_up_reason == Some(GiveUpReason::MissingTopic);
    Some(match code {
        ErrorCode::UNKNOWN_TOPIC_OR_PARTITION if facts.topic_exists && was_missing => {
            "create the topic first, or raise `Client::grace_period`"
        }
        ErrorCode::UNKNOWN_TOPIC_OR_PARTITION if was_missing => {
            "check the spelling, or create the topic; `Client::grace_period` sets how long records wait for a new topic"
        }
        ErrorCode::UNKNOWN_TOPIC_OR_PARTITION if facts.topic_exists => "check the record's partition",
        ErrorCode::UNKNOWN_TOPIC_OR_PARTITION => "check the spelling, or create the topic",
        ErrorCode::TOPIC_AUTHORIZATION_FAILED => {
            "grant the user an ACL for the topic: Write to produce, or Read to consume"
        }
        ErrorCode::GROUP_AUTHORIZATION_FAILED => "grant the user the ACL Read for the group",
        ErrorCode::CLUSTER_AUTHORIZATION_FAILED => "an idempotent producer needs the ACL Write for at least one topic",
        ErrorCode::MESSAGE_TOO_LARGE => "send smaller records, or raise the topic's max.message.bytes",
        ErrorCode::NOT_ENOUGH_REPLICAS | ErrorCode::NOT_ENOUGH_REPLICAS_AFTER_APPEND => {
            "bring the missing replicas back, or check the topic's min.insync.replicas"
        }
        ErrorCode::INVALID_RECORD_STATE => {
            "a lock has probably expired, so its records are delivered again; \
             raise the group's share.record.lock.duration.ms, or on Kafka 4.1 produce smaller batches"
        }
        // During a failover, a cluster of three lists only two brokers.
        ErrorCode::COORDINATOR_NOT_AVAILABLE if facts.has_several_brokers => {
            "wait for the coordinator to move; if this lasts, check that all brokers run, and that __consumer_offsets exists"
        }
        ErrorCode::COORDINATOR_NOT_AVAILABLE => {
            "if the cluster has fewer than three brokers, lower offsets.topic.replication.factor"
        }
        ErrorCode::GROUP_ID_NOT_FOUND => {
            "if a classic group has this name, stop its members or check group.consumer.migration.policy; \
             otherwise choose another name, because consumer groups and share groups cannot share one"
        }
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use kafka_view::compression::{Codec, Decompressor};
    use kafka_view::{DecodeErrorKind, frame};

    fn decompress_failure(kind: DecompressErrorKind) -> Unreadable {
        let mut error = Decompressor::new(&mut [], 0).start(Codec::Unknown(7)).unwrap_err();
        error.kind = kind;
        Unreadable::Batch(error.into())
    }

    fn decode_failure(kind: DecodeErrorKind) -> Unreadable {
        let mut error = frame::length(&[], frame::FrameKind::Response, 0).unwrap_err();
        error.kind = kind;
        error.into()
    }

    fn message(cause: Unreadable) -> String {
        format!("{cause}; {}", remedy_for_unreadable(cause))
    }

    fn offers_to_discard(message: &str) -> bool {
        ["skip", "reject", "release", "discard", "give up"].iter().any(|verb| message.contains(verb))
    }

    #[test]
    fn no_message_offers_to_discard_intact_records() {
        for cause in [
            Unreadable::TooLarge { needed: 100 },
            Unreadable::OutOfMemory { needed: 100 },
            Unreadable::Compressed(Codec::Gzip),
            Unreadable::Batch(ReadError::WindowTooSmall { needed: 100 }),
            decompress_failure(DecompressErrorKind::Unavailable(Codec::Zstd)),
            decompress_failure(DecompressErrorKind::Unavailable(Codec::Unknown(7))),
            decompress_failure(DecompressErrorKind::TooLarge { needed: 100 }),
            decompress_failure(DecompressErrorKind::MemoryTooSmall { needed: 100 }),
            decompress_failure(DecompressErrorKind::OutOfMemory),
            decode_failure(DecodeErrorKind::UnsupportedMagic(0)),
            decode_failure(DecodeErrorKind::UnsupportedMagic(1)),
        ] {
            assert!(cause.is_configuration(), "{cause:?}");
            assert!(!offers_to_discard(&message(cause)), "{}", message(cause));
        }
    }

    #[test]
    fn the_message_for_corrupt_records_offers_to_discard_them() {
        for cause in [
            Unreadable::Inconsistent,
            Unreadable::RecordCount,
            Unreadable::Changed,
            decompress_failure(DecompressErrorKind::InvalidData),
            decode_failure(DecodeErrorKind::CrcMismatch),
            decode_failure(DecodeErrorKind::UnsupportedMagic(3)),
        ] {
            assert!(offers_to_discard(&message(cause)), "{}", message(cause));
        }
    }

    #[test]
    fn only_a_single_broker_gets_the_advice_to_lower_the_replication_factor() {
        for has_several_brokers in [false, true] {
            let facts = ErrorFacts { has_several_brokers, ..ErrorFacts::default() };
            let remedy = remedy_for_code(ErrorCode::COORDINATOR_NOT_AVAILABLE, &facts).unwrap();
            assert_eq!(remedy.contains("replication.factor"), !has_several_brokers);
        }
    }
}
