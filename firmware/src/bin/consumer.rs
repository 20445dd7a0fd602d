//! Consumes a topic in a share group, in 64 KiB of RAM and without a heap. firmware/README.md explains it.
//!
//! Arguments: the broker's port on the computer that runs QEMU, and how many milliseconds to wait for another record.
#![no_std]
#![no_main]

use core::fmt;
use core::ptr::NonNull;
use core::time::Duration;
use emulator::{console::argument, say};
use firmware::clock::{SysTickClock, uptime_ms};
use firmware::place;
use firmware::tcp::{self, Tcp};
use heapless::{String, Vec};
use kafka_view::compression::{DecompressError, DecompressErrorKind, Decompressor};
use kafka_view::{ErrorCode, ReadError, Str};
use kafka_view_client::adapters::EmbeddedNetwork;
use kafka_view_client::blocking::ShareConsumer;
use kafka_view_client::share::{
    AcknowledgeType, Acknowledged, ConsumeError, Memory, Receipt, RecordPart, ShareConfig, Unreadable,
};
use kafka_view_client::{Error, Resource};

const USAGE: &str = "PORT MILLISECONDS (how long to wait for another record)";
const GROUP: &str = "devices";
const TOPIC: &str = "telemetry";

/// The receive window, which must hold a compressed block of lz4, and the record buffer. They get what the codecs leave.
/// Larger records are read in pieces.
const BUFFER_LENS: (usize, usize) = match (cfg!(feature = "gzip"), cfg!(feature = "lz4")) {
    (true, _) => (6 << 10, 1 << 10),
    (false, true) => (6 << 10, 6 << 10),
    (false, false) => (1 << 10, 40 << 10),
};

const CONFIG: ShareConfig<'_> = {
    let mut config = ShareConfig::new("", GROUP, &[TOPIC]);
    config.client.client_id = "firmware";
    config.window_len = BUFFER_LENS.0;
    config.max_records = 16;
    config.max_wait_ms = 250;
    config
};

const MEMORY_LEN: usize = CONFIG.memory_len(1, BUFFER_LENS.1);
const PARTITIONS: usize = 4;

const HAS_CODEC: bool = cfg!(any(feature = "gzip", feature = "lz4"));

/// The buffer for decompressed bytes. Gzip refers to the last 32 KiB.
const DECOMPRESSED_LEN: usize = if HAS_CODEC { 33 << 10 } else { 0 };

/// Bounds the work of decompressing one batch. A higher limit costs no RAM.
const MAX_DECOMPRESSED_BATCH: u64 = 64 << 20;

/// How long to wait for the first assignment.
const JOIN_TIMEOUT_MS: u64 = 60_000;

/// How often to look for changes in the group while no record arrives.
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// How much is printed of the key of a record that is read in pieces.
const MAX_KEY_LEN: usize = 64;

/// The delivery in which a record that asks to be released is accepted. The broker archives it after the fifth.
const LAST_DELIVERY: i16 = 4;

type Consumer = ShareConsumer<'static, EmbeddedNetwork<Tcp, SysTickClock>>;

#[cortex_m_rt::entry]
fn main() -> ! {
    let port = argument(1, USAGE);
    let patience_ms = argument::<u32>(2, USAGE);
    let tcp = Tcp::start(place!([u8; 1024]), place!([u8; 512]));
    match create(tcp, port) {
        Ok(consumer) => run(consumer, patience_ms.into()),
        Err(error) => emulator::exit(Err(error)),
    }
}

/// Its error type is the same as in `consume`, so that the firmware links only one `emulator::exit`.
#[inline(never)] // its temporaries must not stay on the stack
fn create(tcp: Tcp, port: u16) -> Result<&'static mut Consumer, Failure> {
    let config = place!(ShareConfig<'static> = CONFIG);
    config.client.bootstrap = place!(String<24> = tcp::bootstrap(port));

    let network = EmbeddedNetwork::new(tcp, SysTickClock { start_unix_ms: None }, emulator::entropy());
    let bytes: &mut [u8] = place!([u8; MEMORY_LEN]);
    let memory = place!(Memory<'static, &mut [u8], 1, PARTITIONS> = Memory::new(bytes));
    let consumer: Consumer = ShareConsumer::new(network, config, memory)?.on_acknowledged(print_result);
    Ok(place!(Consumer = consumer))
}

/// Keeps the decompressor on the stack. With gzip it takes 11 KB, and moving it to a static would need that twice.
#[inline(never)]
fn run(consumer: &mut Consumer, patience_ms: u64) -> ! {
    let mut decompressor = Decompressor::new(place!([u8; DECOMPRESSED_LEN]), MAX_DECOMPRESSED_BATCH);
    if HAS_CODEC {
        // SAFETY: this function neither returns nor uses the decompressor again, and a panic does not unwind.
        consumer.set_decompressor(unsafe { NonNull::from(&mut decompressor).as_mut() });
    }
    emulator::exit(consume(consumer, patience_ms))
}

/// Joins the group and processes records. It leaves the group even if processing fails.
#[inline(never)]
fn consume(consumer: &mut Consumer, patience_ms: u64) -> Result<(), Failure> {
    let mut shown = Shown::default();
    while consumer.machine().assignment().next().is_none() {
        if uptime_ms() > JOIN_TIMEOUT_MS {
            return Err(consumer.machine().last_error().unwrap_or(Error::TimedOut).into());
        }
        idle(consumer, 100)?;
    }
    shown.update(consumer);
    say!("joined");
    let processed = process_records(consumer, &mut shown, patience_ms);
    let left = leave(consumer);
    processed.and(left.map_err(Failure::Client))
}

/// Processes records until none has come for `patience_ms`.
fn process_records(consumer: &mut Consumer, shown: &mut Shown, patience_ms: u64) -> Result<(), Failure> {
    let mut last_record_at = uptime_ms();
    let mut was_slow = false;
    while uptime_ms() - last_record_at < patience_ms {
        shown.update(consumer);
        let (receipt, value) = match receive(consumer)? {
            Received::Nothing => continue,
            Received::Record(receipt, value) => (receipt, value),
            Received::Large(receipt, partition, offset) => (receipt, read_large(consumer, receipt, partition, offset)?),
        };
        if value.as_ref().is_some_and(|value| value.start.starts_with(b"[slow]")) && !was_slow {
            was_slow = true;
            let lock_ms = consumer.machine().lock_timeout_ms().unwrap_or(0);
            say!("takes longer than the lock of {lock_ms} ms");
            idle(consumer, lock_ms + 1000)?;
        }
        // A record that was damaged on the way may be intact in its next delivery.
        acknowledge(consumer, receipt, value.map_or(AcknowledgeType::RELEASE, |value| value.verdict(receipt)))?;
        last_record_at = uptime_ms();
    }
    Ok(())
}

/// Why the firmware gives up.
enum Failure {
    Client(Error),
    /// The records are intact, but this firmware lacks the codec or the memory for them.
    Configuration(Unreadable),
}

impl From<Error> for Failure {
    fn from(error: Error) -> Self {
        Failure::Client(error)
    }
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Failure::Client(error) => error.fmt(f),
            Failure::Configuration(cause) => cause.fmt(f),
        }
    }
}

enum Received {
    Nothing,
    /// It has no value if it is unreadable.
    Record(Receipt, Option<Value>),
    /// A record to read in pieces, with its partition and offset.
    Large(Receipt, i32, i64),
}

// Each call of the client has its own function, so that only one future is on the stack at a time.
#[inline(never)]
fn receive(consumer: &mut Consumer) -> Result<Received, Failure> {
    Ok(match consumer.recv_timeout(POLL_INTERVAL) {
        Ok(None) => Received::Nothing,
        Ok(Some(record)) => {
            let mut value = Value::EMPTY;
            value.add(record.value.unwrap_or_default());
            print_record(record.receipt, record.partition, record.offset, record.key.unwrap_or_default(), &value);
            Received::Record(record.receipt, Some(value))
        }
        Err(ConsumeError::Client(error)) => tolerate(error).map(|()| Received::Nothing)?,
        Err(ConsumeError::Unreadable { partition, first_offset, cause: Unreadable::TooLarge { .. }, .. }) => {
            consumer.unreadable().map_or(Received::Nothing, |receipt| Received::Large(receipt, partition, first_offset))
        }
        Err(ref error) => {
            report_or_stop(error)?;
            consumer.unreadable().map_or(Received::Nothing, |receipt| Received::Record(receipt, None))
        }
    })
}

#[inline(never)]
fn read_large(
    consumer: &mut Consumer,
    receipt: Receipt,
    partition: i32,
    offset: i64,
) -> Result<Option<Value>, Failure> {
    let mut key = Vec::<u8, MAX_KEY_LEN>::new();
    let mut value = Value::EMPTY;
    let result = consumer.read_in_pieces(receipt, |piece| match piece.part {
        RecordPart::Key => key.extend(piece.bytes.iter().copied().take(MAX_KEY_LEN - key.len())),
        RecordPart::Value => value.add(piece.bytes),
        _ => {}
    });
    if let Err(error) = &result {
        report_or_stop(error)?;
        return Ok(None);
    }
    print_record(receipt, partition, offset, &key, &value);
    Ok(Some(value))
}

/// Prints an error. Fails if this firmware lacks a codec or memory, because releasing the intact records would get them archived.
#[inline(never)]
fn report_or_stop(error: &ConsumeError) -> Result<(), Failure> {
    print_error(error);
    match error {
        ConsumeError::Unreadable { cause, .. } if cause.is_configuration() => Err(Failure::Configuration(*cause)),
        _ => Ok(()),
    }
}

#[inline(never)]
fn acknowledge(consumer: &mut Consumer, receipt: Receipt, verdict: AcknowledgeType) -> Result<(), Error> {
    consumer.acknowledge(receipt, verdict)
}

#[inline(never)]
fn idle(consumer: &mut Consumer, ms: u32) -> Result<(), Error> {
    consumer.run_for(Duration::from_millis(ms.into())).or_else(tolerate)
}

#[inline(never)]
fn leave(consumer: &mut Consumer) -> Result<(), Error> {
    let _ = consumer.flush(); // `print_result` has shown the failures
    consumer.close()?;
    say!("left");
    Ok(())
}

/// Continues with the partitions that fit.
fn tolerate(error: Error) -> Result<(), Error> {
    let Error::TooSmall { resource: Resource::Partitions, needed, .. } = error else { return Err(error) };
    say!("{} partitions are not read: this firmware has room for {PARTITIONS}", needed - PARTITIONS);
    Ok(())
}

/// What the firmware keeps of a value.
struct Value {
    len: usize,
    /// 32-bit FNV-1a.
    hash: u32,
    start: Vec<u8, 9>,
}

impl Value {
    const EMPTY: Self = Value { len: 0, hash: 0x811c_9dc5, start: Vec::new() };

    fn add(&mut self, bytes: &[u8]) {
        self.len += bytes.len();
        self.hash = bytes.iter().fold(self.hash, |hash, byte| (hash ^ u32::from(*byte)).wrapping_mul(0x0100_0193));
        self.start.extend(bytes.iter().copied().take(self.start.capacity() - self.start.len()));
    }

    /// For the test, the start of a value determines how it is acknowledged.
    fn verdict(&self, receipt: Receipt) -> AcknowledgeType {
        if self.start.starts_with(b"[reject]") {
            AcknowledgeType::REJECT
        } else if self.start.starts_with(b"[release]") && receipt.delivery_count() < LAST_DELIVERY {
            AcknowledgeType::RELEASE
        } else {
            AcknowledgeType::ACCEPT
        }
    }
}

/// What has been printed about the membership.
#[derive(Default)]
struct Shown {
    partitions: Vec<i32, PARTITIONS>,
    error: Option<Error>,
}

impl Shown {
    #[inline(never)]
    fn update(&mut self, consumer: &Consumer) {
        let mut now = Shown { partitions: Vec::new(), error: consumer.machine().last_error() };
        if let Some(Error::Broker(_, code)) = now.error.filter(|_| now.error != self.error) {
            match code {
                ErrorCode::UNKNOWN_MEMBER_ID | ErrorCode::FENCED_MEMBER_EPOCH => say!("rejoins: {code}"),
                ErrorCode::SHARE_SESSION_NOT_FOUND | ErrorCode::INVALID_SHARE_SESSION_EPOCH => {
                    say!("opens a new session: {code}")
                }
                _ => {}
            }
        }
        for (_, partition) in consumer.machine().assignment() {
            let _ = now.partitions.insert(now.partitions.partition_point(|other| *other < partition), partition);
        }
        if now.partitions != self.partitions {
            say!("assigned: {:?} in epoch {}", now.partitions, consumer.machine().member_epoch());
        }
        *self = now;
    }
}

#[inline(never)]
fn print_record(receipt: Receipt, partition: i32, offset: i64, key: &[u8], value: &Value) {
    say!("record {partition} {offset} {} {} {:08x}", Str::from(key), value.len, value.hash);
    say!("acquired {partition} {offset} {offset} delivery {}", receipt.delivery_count());
}

fn print_error(error: &ConsumeError) {
    use DecompressErrorKind::Unavailable;
    match error {
        ConsumeError::Unreadable { partition, first_offset, cause, .. } => match cause {
            Unreadable::Compressed(codec)
            | Unreadable::Batch(ReadError::Decompress(DecompressError { kind: Unavailable(codec), .. })) => {
                say!("batch {partition} {first_offset}: cannot read {codec}");
            }
            _ => say!("batch {partition} {first_offset}: {cause}"),
        },
        _ => say!("error: {error}"),
    }
}

fn print_result(acknowledged: &Acknowledged<'_>) {
    let Acknowledged { partition, first_offset: first, last_offset: last, kind, result, .. } = acknowledged;
    let kind = match *kind {
        AcknowledgeType::ACCEPT => "Accept",
        AcknowledgeType::RELEASE => "Release",
        AcknowledgeType::REJECT => "Reject",
        _ => "Gap",
    };
    match result {
        Ok(()) => say!("acknowledged {partition} {first} {last} {kind}"),
        Err(Error::Broker(_, code)) => say!("refused {partition} {first} {last} {kind}: {code}"),
        Err(error) => say!("unconfirmed {partition} {first} {last} {kind}: {error}"),
    }
}
