//! The errors of all clients.
//!
//! The inner enums are `repr(u32)`, so that Thumb code copies an error in words instead of bytes.

use crate::limits;
use crate::platform::IS_HOST;
use core::fmt;
use kafka_view::{ApiKey, ErrorCode, ReadError, Str};

/// Why an operation failed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
#[non_exhaustive]
pub enum Error {
    /// A connection could not be opened, or broke.
    Network(NetworkError),
    /// A broker did not answer in time.
    TimedOut,
    /// The peer broke the protocol.
    Protocol(ProtocolError),
    /// The login failed.
    Authentication(AuthError),
    /// The broker has no suitable version of an API.
    Unsupported(ApiKey),
    /// The broker answered a request with an error.
    Broker(ApiKey, ErrorCode),
    /// A buffer or table is too small.
    #[non_exhaustive]
    TooSmall {
        /// What to enlarge.
        resource: Resource,
        /// A lower bound for its bytes or entries. For `max_records`, it is a value that holds the whole response.
        needed: usize,
    },
    /// A setting or argument is invalid.
    Invalid(Invalid),
    /// Backpressure: a sans-IO client has no room for the record or request until it has made progress.
    Full,
    /// The group has taken partitions from a member before it committed their offsets, so their records are delivered again.
    PartitionsLost,
    /// A job has outlasted the group session twice in a row. Its record cannot be committed, and is delivered again.
    JobTooLong,
    /// The client has found its own state inconsistent, which is a bug. It sends and confirms nothing more, so replace it.
    Internal,
    /// The broker closes the connection whenever it gets a certain large record, as it does for a request above its size limit.
    RequestTooLarge,
    /// A job of a share consumer's `serve` has panicked, and its record is released. A [`ClientError`](crate::ClientError) has
    /// the kind `Job` instead, which names the record.
    JobPanicked,
    /// The broker does not answer a share consumer's check of its group's [start offset](Invalid::StartOffset). The member keeps
    /// asking, and does not join.
    StartOffsetUnanswered,
    /// The application has released many records in a row, so its share consumer
    /// [pauses between records](crate::share::ShareConfig::release_pause_ms). No call fails with this error.
    JobsReleased,
    /// The application has received many records, and then acknowledged or renewed none for a lock duration, so its share consumer
    /// [pauses between records](crate::share::ShareConfig::release_pause_ms). No call fails with this error.
    JobsUnacknowledged,
}

impl Error {
    /// Whether the cause may go away by itself. For example, an outage may, and a wrong password does not.
    #[must_use]
    pub const fn is_retriable(self) -> bool {
        match self {
            Error::Network(error) => error.is_retriable(),
            Error::Protocol(ProtocolError::Tls) => false,
            Error::Protocol(_) | Error::TimedOut | Error::Full | Error::StartOffsetUnanswered => true,
            Error::JobsReleased | Error::JobsUnacknowledged => true,
            Error::Broker(_, code) => code.is_retriable(),
            _ => false,
        }
    }

    /// Converts the error of a response that is decoded in chunks.
    pub(crate) fn from_read_error(api: ApiKey, error: &ReadError) -> Self {
        match error {
            ReadError::WindowTooSmall { needed } => Resource::Window.too_small_error(*needed),
            _ => ProtocolError::Malformed(api).into(),
        }
    }
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Error::Network(error) => error.fmt(f),
            Error::TimedOut => f.write_str("no answer in time"),
            Error::Protocol(error) => error.fmt(f),
            Error::Authentication(error) => write!(f, "the login failed: {error}"),
            Error::Unsupported(ApiKey::CONSUMER_GROUP_HEARTBEAT) => f.write_str(
                "the broker lacks the consumer group protocol of Kafka 4.0 (KIP-848); use the partition consumer instead",
            ),
            Error::Unsupported(api) => write!(f, "the broker has no suitable version of {api}"),
            Error::Broker(api, code) => write!(f, "{api} failed with {code}"),
            Error::TooSmall { resource, needed } => {
                write!(f, "{resource} must be at least {needed}")?;
                match resource.heap_limit() {
                    Some(limit) if *needed > limit => write!(f, "; Memory::on_heap has room for {limit}"),
                    _ => Ok(()),
                }
            }
            Error::Invalid(error) => error.fmt(f),
            Error::Full => f.write_str("the client has no room yet"),
            Error::PartitionsLost => f.write_str("the member has lost partitions, whose records will be delivered again"),
            Error::JobTooLong => f.write_str(
                "a job has outlasted the group's session twice in a row, so its record keeps coming back; call run_for \
                 during long jobs after recv, do not block the thread in a job of serve, or raise both session_timeout_ms and \
                 the group's consumer.session.timeout.ms",
            ),
            Error::RequestTooLarge => {
                f.write_str("the broker keeps closing the connection on a large record, which may exceed its request limit")
            }
            Error::JobPanicked => f.write_str("a job has panicked, so its record is released"),
            Error::StartOffsetUnanswered => {
                f.write_str("the broker does not answer DescribeConfigs for the share group's start offset; check the broker")?;
                f.write_str(OR_SKIP_START_OFFSET_CHECK)
            }
            Error::JobsReleased => f.write_str(
                "the latest jobs were all released, so the worker waits for `release_pause_ms` (release.pause.ms) between \
                 records until one is accepted or rejected; Kafka still archives each job that runs out of deliveries",
            ),
            Error::JobsUnacknowledged => f.write_str(
                "the locks of many jobs have expired without an acknowledgement, so the worker waits for `release_pause_ms` \
                 (release.pause.ms) between records until one is accepted or rejected; accept, release or reject every job, \
                 and renew the lock of a long job or raise the group's share.record.lock.duration.ms",
            ),
            Error::Internal => f.write_str("the client has stopped, because a bug has made its state inconsistent"),
        }
    }
}

impl core::error::Error for Error {}

/// Why a socket failed.
///
/// The variants for single causes of a TLS failure come from a device's connector, such as `kafka-view-tls`. A host's networks
/// report [`Tls`](Self::Tls), and keep the details in their `last_error`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
#[non_exhaustive]
#[repr(u32)]
pub enum NetworkError {
    /// DNS has no address for the host.
    Resolve,
    /// Nothing listens on the port.
    Refused,
    /// The peer closed or reset the connection. A listener that expects SASL or TLS does this if the client does not use it.
    /// See [`LoginFailure`](crate::LoginFailure).
    Closed,
    /// TLS failed. On a host, this covers every cause, such as an untrusted certificate. On a device, it covers those that
    /// have no variant below, such as a peer that does not speak TLS.
    Tls,
    /// Connecting or writing took too long.
    TimedOut,
    /// Any other failure.
    Other,
    /// The TLS handshake was cut off or damaged, so another attempt may succeed. A listener without TLS also causes this.
    TlsInterrupted,
    /// The peer does not offer TLS 1.3.
    TlsVersion,
    /// The peer's certificates, key exchange or cipher need an algorithm that this build lacks. An old server that offers only
    /// TLS 1.2 may refuse the handshake in the same way.
    TlsAlgorithm,
    /// A TLS record does not fit into the buffer.
    TlsBufferTooSmall,
    /// The certificate chain does not lead to a trusted root CA.
    TlsUnknownCa,
    /// The certificate is not valid for the host's name or IP address.
    TlsWrongName,
    /// A certificate has expired, by the device's clock.
    TlsExpired,
    /// A certificate is not valid yet, by the device's clock.
    TlsNotYetValid,
    /// The device has no date with which to check a certificate's expiry. It is not retriable, so wait for the date first.
    TlsNoDate,
    /// A certificate is malformed or misused, for example because its issuer is not a CA.
    TlsInvalidCertificate,
    /// The peer has not proved that it holds a certificate's private key.
    TlsUnauthenticated,
    /// The peer requires a client certificate, and the device has none that the peer accepts.
    TlsClientCertificate,
    /// The peer asked for a client certificate, and the connection ended before the peer accepted or refused it. A refusal looks
    /// like this if its alert is lost. So does a broken link, so another attempt may succeed.
    TlsClientAuthInterrupted,
    /// The network has refused to connect, because the client would send its password or token to another machine without TLS. Turn
    /// TLS on, or call `allow_plaintext_secrets` on the `Client` or the network.
    PlaintextLogin,
}

impl NetworkError {
    const fn is_retriable(self) -> bool {
        use NetworkError::{Closed, Other, Refused, Resolve, TimedOut, TlsClientAuthInterrupted, TlsInterrupted};
        matches!(self, Resolve | Refused | Closed | TimedOut | Other | TlsInterrupted | TlsClientAuthInterrupted)
    }
}

impl fmt::Display for NetworkError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            NetworkError::Resolve => "the host name cannot be resolved",
            NetworkError::Refused => "the connection was refused",
            NetworkError::Closed => "the broker closed the connection; if it always does, it may expect SASL or TLS",
            NetworkError::Tls => "TLS failed",
            NetworkError::TimedOut => "the connection timed out",
            NetworkError::Other => "the connection failed",
            NetworkError::TlsInterrupted => "the TLS handshake was cut off; if it always is, the port may not use TLS",
            NetworkError::TlsVersion => "the broker does not offer TLS 1.3",
            NetworkError::TlsAlgorithm => {
                "the broker's TLS needs another algorithm; rsa and p384 are features, and P-521, Ed25519 and SHA-1 are unsupported"
            }
            NetworkError::TlsBufferTooSmall => "the TLS buffer is too small for the broker's records",
            NetworkError::TlsUnknownCa => "the broker's certificate is from an unknown CA",
            NetworkError::TlsWrongName => "the broker's certificate is for another name",
            NetworkError::TlsExpired => "the broker's certificate has expired, or the clock is ahead",
            NetworkError::TlsNotYetValid => "the broker's certificate is not valid yet, or the clock is behind",
            NetworkError::TlsNoDate => "the clock has no date to check the certificate's expiry",
            NetworkError::TlsInvalidCertificate => "the broker's certificate chain is invalid",
            NetworkError::TlsUnauthenticated => "the broker has not proved its identity",
            NetworkError::TlsClientCertificate => "the broker requires a client certificate that it trusts",
            NetworkError::TlsClientAuthInterrupted => {
                "TLS was cut off at the client certificate; if it always is, the broker may be refusing it"
            }
            NetworkError::PlaintextLogin => "the login needs TLS",
        })
    }
}

impl core::error::Error for NetworkError {}

impl From<NetworkError> for Error {
    fn from(error: NetworkError) -> Self {
        Error::Network(error)
    }
}

/// How a peer broke the protocol.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
#[non_exhaustive]
#[repr(u32)]
pub enum ProtocolError {
    /// The peer answered plaintext with a TLS alert.
    Tls,
    /// The peer's first bytes are not a Kafka response.
    NotKafka,
    /// A response does not belong to the oldest request in flight.
    Correlation,
    /// A response cannot be decoded, or lacks what was asked for.
    Malformed(ApiKey),
    /// The peer belongs to another cluster, which has taken over the address of a broker.
    OtherCluster,
}

impl fmt::Display for ProtocolError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            ProtocolError::Tls => "the broker expects TLS on this port",
            ProtocolError::NotKafka => "the peer does not speak Kafka on this port",
            ProtocolError::Correlation => "a response matches no request",
            ProtocolError::OtherCluster => "the address leads to another cluster",
            ProtocolError::Malformed(api) => return write!(f, "the response to {api} is malformed"),
        })
    }
}

impl From<ProtocolError> for Error {
    fn from(error: ProtocolError) -> Self {
        Error::Protocol(error)
    }
}

/// Why a login failed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
#[non_exhaustive]
#[repr(u32)]
pub enum AuthError {
    /// The broker rejected the user, password or token.
    Rejected,
    /// The listener uses SASL, but other mechanisms.
    Mechanism,
    /// The listener expects no login.
    NotEnabled,
    /// The credentials cannot be sent with this mechanism.
    Credentials,
    /// The broker's SCRAM message is malformed, or has another nonce.
    Challenge,
    /// The SCRAM iteration count would expose the password, or stall the client.
    Iterations(u32),
    /// The SCRAM server did not prove that it knows the password.
    ServerSignature,
}

impl fmt::Display for AuthError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            AuthError::Rejected => "the broker rejected the credentials",
            AuthError::Mechanism => "the broker does not offer this SASL mechanism",
            AuthError::NotEnabled => "the broker does not use SASL on this port",
            AuthError::Credentials => "the credentials are empty or contain a forbidden character",
            AuthError::Challenge => "the SCRAM challenge is invalid",
            AuthError::Iterations(count) => {
                return write!(f, "the broker asks for {count} SCRAM iterations; 4096 to 1048576 are safe");
            }
            AuthError::ServerSignature => "the broker does not know the password: it may be another server",
        })
    }
}

impl From<AuthError> for Error {
    fn from(error: AuthError) -> Self {
        Error::Authentication(error)
    }
}

/// Which setting or argument is invalid.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
#[non_exhaustive]
#[repr(u32)]
pub enum Invalid {
    /// The bootstrap list is empty, or has an invalid entry.
    Bootstrap,
    /// A timeout or interval is 0.
    Timeout,
    /// An idempotent producer does not wait for all replicas.
    Acks,
    /// `log_append_time` is set, but a broker reports no append time. This is only a warning, because some brokers never do.
    LogAppendTime,
    /// `max_in_flight` is out of range.
    MaxInFlight,
    /// Kafka does not allow the name.
    TopicName,
    /// A partition index is negative.
    Partition,
    /// A timestamp is below -1. The value -1 means that there is no timestamp.
    Timestamp,
    /// A finished batch is damaged, empty, transactional, of an old format, or has gaps in its offsets.
    Batch,
    /// The group is missing or empty.
    Group,
    /// An offset, or the timestamp to start at, is negative.
    Start,
    /// The consumer does not read the partition.
    Unassigned,
    /// A member of a group has no topics, or too many.
    Subscription,
    /// `max_records` is 0.
    MaxRecords,
    /// An application cannot acknowledge with this type.
    AcknowledgeType,
    /// The receipt covers several offsets, and the call needs one record.
    Receipt,
    /// The client has been closed.
    Closed,
    /// A request cannot be encoded in the chosen version.
    Request(ApiKey),
    /// An owned client cannot keep the [`TokenSource`](crate::TokenSource).
    TokenSource,
    /// A long poll could keep a heartbeat waiting until the session ends.
    SessionTimeout,
    /// The limit of concurrent jobs is 0.
    JobLimit,
    /// The producer of an outbox is not idempotent, or has a delivery timeout.
    Outbox,
    /// The [`Geometry`](crate::outbox::Geometry) of a storage does not suit an outbox. For flash, `checked` gives the cause.
    Geometry,
    /// The range of an outbox's flash does not start at an erase block.
    FlashStart,
    /// The range of an outbox's flash ends within a sector.
    FlashEnd,
    /// The range of an outbox's flash exceeds the driver's capacity.
    FlashCapacity,
    /// The range of an outbox's flash has fewer than four sectors.
    FlashTooShort,
    /// The `READ_SIZE` of a flash driver does not divide 32.
    FlashReadSize,
    /// A broker refuses the codec. This is only a warning, and the client sends the records uncompressed.
    Compression,
    /// There is no unfinished record to defer.
    NothingToDefer,
    /// The share group has not chosen its `share.auto.offset.reset`, and Kafka's default can skip records without an error. The
    /// member keeps asking, and joins once the group has any value.
    StartOffset,
    /// The broker does not show whether the share group has chosen its [start offset](Self::StartOffset), usually because the user
    /// lacks the ACL `DescribeConfigs` for the group. The member keeps asking, and does not join.
    ///
    /// The code is the broker's, `UNSUPPORTED_VERSION` if it lacks the API, or `NONE` if its response is of no use.
    StartOffsetUnreadable(ErrorCode),
    /// The producer was created before a `fork`, and belongs to the parent process.
    #[cfg(feature = "std")]
    Forked,
}

/// Ends the message of an error that keeps a share consumer from checking its group's start offset.
const OR_SKIP_START_OFFSET_CHECK: &str =
    ", or if the group has chosen its start offset, set `skip_start_offset_check` (skip.start.offset.check=true)";

impl fmt::Display for Invalid {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Invalid::Bootstrap => "bootstrap must be a list like host:9092,[::1]:9092",
            Invalid::Timeout => "timeouts and intervals must not be 0",
            Invalid::Acks => "idempotence needs Acks::All",
            Invalid::Compression => "the broker refuses the codec, so the records are sent uncompressed",
            Invalid::LogAppendTime => "no append time is reported; log_append_time needs message.timestamp.type=LogAppendTime",
            Invalid::MaxInFlight => "max_in_flight must be 1 to 5",
            Invalid::TopicName => "a topic name has 1 to 249 letters, digits, '.', '_' or '-'",
            Invalid::Partition => "a partition must not be negative",
            Invalid::Timestamp => "a timestamp must not be below -1",
            Invalid::Batch => "a batch needs magic 2, a valid checksum, records without gaps, and no transaction",
            Invalid::Group => "the group has no name: set `group`, or call `Client::offset_group`",
            Invalid::Start => "an offset, or the timestamp to start at, must not be negative",
            Invalid::Unassigned => "the partition is not assigned",
            Invalid::Subscription => "topics must have 1 to 2048 names, or 1 to 8 on a microcontroller",
            Invalid::MaxRecords => "max_records must not be 0",
            Invalid::AcknowledgeType => "a record can be accepted, released, rejected or renewed",
            Invalid::Receipt => "the receipt is not for a single record",
            Invalid::NothingToDefer => "call defer once, right after receiving a record",
            Invalid::Closed => "the client is closed",
            #[cfg(feature = "std")]
            Invalid::Forked => "the producer belongs to the parent process; create a new one after the fork",
            Invalid::JobLimit => "the limit of concurrent jobs must not be 0",
            Invalid::Outbox => "an outbox needs an idempotent producer without delivery_timeout_ms",
            Invalid::Geometry => {
                "an outbox needs at least 4 whole sectors of 1 KiB to 16 MiB, each with at least 8 units of a power of two"
            }
            Invalid::FlashStart => "the flash range must start at a multiple of the driver's ERASE_SIZE",
            Invalid::FlashEnd => "the length of the flash range must be a multiple of the sector length",
            Invalid::FlashCapacity => "the flash range ends beyond the driver's capacity; it takes offsets, not memory addresses",
            Invalid::FlashTooShort => "the flash range must have at least 4 sectors",
            Invalid::FlashReadSize => "the flash driver's READ_SIZE must divide 32",
            Invalid::TokenSource => "an owned client needs its token source in an Arc",
            Invalid::SessionTimeout => "session_timeout_ms must be more than twice max_wait_ms",
            Invalid::StartOffset if IS_HOST => return write_start_offset_advice(f, "HOST:PORT", "GROUP"),
            Invalid::StartOffset => "the share group must choose its share.auto.offset.reset",
            Invalid::StartOffsetUnreadable(code) => return write_unreadable_start_offset(f, *code),
            Invalid::Request(api) => return write!(f, "the {api} request cannot be encoded"),
        })
    }
}

/// Explains [`Invalid::StartOffset`], with the command for this cluster and group.
pub(crate) fn write_start_offset_advice(f: &mut fmt::Formatter<'_>, bootstrap: &str, group: &str) -> fmt::Result {
    // The `Debug` of `str` contains a bounds check, which the panic proof rejects.
    let bootstrap = Str::from(bootstrap);
    let group = Str::from(group);
    write!(
        f,
        "the share group has not chosen a start offset; run `kafka-configs.sh --bootstrap-server {bootstrap:?} --alter \
         --group {group:?} --add-config share.auto.offset.reset=earliest`; `earliest` misses nothing, but replays the \
         partitions without a stored start, and `latest` can skip jobs"
    )
}

fn write_unreadable_start_offset(f: &mut fmt::Formatter<'_>, code: ErrorCode) -> fmt::Result {
    f.write_str("the share group's share.auto.offset.reset cannot be read (")?;
    if code.is_ok() {
        f.write_str("the response lacks it, or exceeds window_len")?;
    } else {
        write!(f, "{code}")?;
    }
    f.write_str("); grant the user the ACL DescribeConfigs for the group")?;
    f.write_str(OR_SKIP_START_OFFSET_CHECK)
}

impl From<Invalid> for Error {
    fn from(error: Invalid) -> Self {
        Error::Invalid(error)
    }
}

/// A buffer or table of limited size.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
#[non_exhaustive]
#[repr(u32)]
pub enum Resource {
    /// The bytes given to the client.
    Memory,
    /// [`Config::request_buffer_len`](crate::Config::request_buffer_len).
    RequestBuffer,
    /// The bytes in which one socket receives. A producer's window has `request_buffer_len` bytes.
    Window,
    /// The part of a producer's bytes that holds batches.
    Batches,
    /// The sockets of the network. The network needs at least as many as the client's `Memory` has.
    Sockets,
    /// `PARTITIONS` of the `Memory`, which counts those of all topics.
    Partitions,
    /// `TOPICS` of the `Memory`.
    Topics,
    /// `BROKERS` of the `Memory`, which counts the leaders and coordinators in use.
    Brokers,
    /// The room for a broker's host name: 127 bytes on microcontrollers, and 255 on hosts.
    HostName,
    /// A share consumer's `max_records`, which sizes its table of acquired ranges.
    MaxRecords,
    /// [`OutboxConfig::buffer_len`](crate::outbox::OutboxConfig::buffer_len).
    OutboxBuffer,
    /// The bytes of one sector of an outbox's storage.
    Sector,
    /// [`ProducerConfig::max_request_size`](crate::producer::ProducerConfig::max_request_size).
    RequestSize,
}

impl fmt::Display for Resource {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Resource::Memory => "the bytes of memory",
            Resource::RequestBuffer => "request_buffer_len",
            Resource::Window => "the bytes of a socket's receive window",
            Resource::Batches => "the bytes of memory for batches",
            Resource::Sockets => "the number of sockets",
            Resource::Partitions => "PARTITIONS",
            Resource::Topics => "TOPICS",
            Resource::Brokers => "BROKERS",
            Resource::MaxRecords => "max_records",
            Resource::OutboxBuffer => "the outbox's buffer_len",
            Resource::Sector => "the bytes of a sector",
            Resource::RequestSize => "max_request_size",
            Resource::HostName => "the room for a host name",
        })
    }
}

impl Resource {
    /// The size of this table in `Memory::on_heap`, if that size is fixed.
    fn heap_limit(self) -> Option<usize> {
        match self {
            Resource::Partitions => Some(limits::PARTITIONS),
            Resource::Topics => Some(limits::TOPICS),
            Resource::Brokers => Some(limits::BROKERS),
            _ => None,
        }
    }

    /// The error that this resource is too small.
    pub(crate) const fn too_small_error(self, needed: usize) -> Error {
        Error::TooSmall { resource: self, needed }
    }

    /// Fails if `available` is less than `needed`.
    pub(crate) const fn check_capacity(self, available: usize, needed: usize) -> Result<(), Error> {
        if available < needed { Err(self.too_small_error(needed)) } else { Ok(()) }
    }
}
