//! Reads the response to a ShareFetch, which may be larger than memory.
//!
//! Only the end of a partition tells which of its records this member has acquired. So each record is printed and judged
//! as it arrives, and the verdict counts once [`ChunkedAcquiredReader`] confirms it.

use crate::broker::{Broker, Error};
use crate::console::say;
use crate::verdicts::{RANGES, Verdicts};
use core::fmt::Write;
use heapless::{String, Vec};
use kafka_view::compression::Decompressor;
use kafka_view::events::Next;
use kafka_view::messages::share_fetch::{ShareFetchResponseEvent as Event, ShareFetchResponseView};
use kafka_view::records::{BatchEvent, RecordPart};
use kafka_view::share::{AcknowledgeType, Acknowledgements, ChunkedAcquiredReader};
use kafka_view::{ApiKey, ErrorCode, Str};

/// How many bytes of a key are printed.
const KEY: usize = 40;

/// An assigned partition.
pub struct Assigned {
    pub index: i32,
    /// Acknowledgements for the next request. Its response, which has their result, replaces them.
    pub acks: Acknowledgements<RANGES>,
    /// Where [`Verdicts`] last ran out of room.
    deferred: i64,
}

impl Assigned {
    pub fn new(index: i32) -> Self {
        Assigned { index, acks: Acknowledgements::new(), deferred: 0 }
    }

    /// Prints the result of the acknowledgements, and drops them. Refused ones are not sent again: the records belong to
    /// another member, or will be delivered again.
    fn settle(&mut self, code: ErrorCode) {
        for (offsets, kind) in self.acks.iter() {
            let (partition, (first, last)) = (self.index, offsets.into_inner());
            let kind = match kind {
                AcknowledgeType::ACCEPT => "Accept",
                AcknowledgeType::RELEASE => "Release",
                AcknowledgeType::REJECT => "Reject",
                _ => "Gap",
            };
            if code.is_ok() {
                say!("acknowledged {partition} {first} {last} {kind}");
            } else {
                say!("refused {partition} {first} {last} {kind}: {code}");
            }
        }
        self.acks.clear();
    }
}

/// The result of a fetch.
pub struct Response {
    pub error_code: ErrorCode,
    /// The number of records that this member acquired.
    pub records: usize,
    /// The duration of a record's lock in milliseconds, if processing one of the records takes longer than that.
    pub slow: Option<u32>,
}

/// Reads a response, and replaces the acknowledgements of its partitions with those for the new records.
pub fn read(broker: &mut Broker, codecs: &mut Decompressor<'_>, assigned: &mut [Assigned]) -> Result<Response, Error> {
    let api = ApiKey::SHARE_FETCH;
    let mut response = Response { error_code: ErrorCode::NONE, records: 0, slow: None };
    let (mut acquired, mut processor) = (ChunkedAcquiredReader::<RANGES>::new(), Processor::default());
    let mut lock = 0;
    let mut events = broker.receive::<ShareFetchResponseView<'_>>(api)?;
    let size = events.left();
    loop {
        let next = events.next_with(&mut broker.window, codecs).map_err(|error| Error::Decode(api, error))?;
        let candidate = acquired.observe(&events, &next);
        let index = acquired.partition_index();
        match candidate {
            Ok(Some(event)) => processor.read(index, event),
            Ok(None) => {}
            Err(error) => say!("error in {index}: {error}"),
        }
        match (next, assigned.iter_mut().find(|partition| partition.index == index)) {
            (Next::More, _) => broker.fill()?,
            (Next::End, _) => break,
            (Next::Event(Event::ShareFetchResponse(all)), _) => {
                response.error_code = all.error_code().unwrap_or(response.error_code);
                lock = all.acquisition_lock_timeout_ms().unwrap_or(lock);
            }
            (Next::Event(Event::PartitionData(data)), Some(partition)) => {
                if let Some(code) = data.acknowledge_error_code() {
                    partition.settle(code);
                    (processor.verdicts, processor.slow_record) = (Verdicts::new(partition.deferred), None);
                }
                if let Some(offset) = processor.verdicts.deferred.filter(|_| data.is_end()) {
                    say!("deferred {index} from {offset}: too many ranges for one delivery");
                    partition.deferred = offset;
                }
            }
            (Next::Records(Ok(BatchEvent::Begin(batch))), _) => {
                let (first, last) = (batch.base_offset(), batch.last_offset());
                say!("batch {index} {first} {last} {} {} bytes", batch.codec(), batch.size());
            }
            (Next::Event(Event::AcquiredRecords(_)), Some(partition)) => {
                while let Some(range) = acquired.next_range(&mut partition.acks) {
                    let (first, last) = (range.first_offset, range.last_offset);
                    say!("acquired {index} {first} {last} delivery {}", range.delivery_count);
                    response.records += usize::try_from((last - first).saturating_add(1)).unwrap_or_default();
                    if processor.slow_record.is_some_and(|offset| range.offsets().contains(&offset)) {
                        response.slow = u32::try_from(lock).ok();
                    }
                    processor.verdicts.acknowledge(range.offsets(), range.delivery_count, &mut partition.acks);
                }
            }
            _ => {}
        }
    }
    if response.records > 0 {
        say!("response of {size} bytes through {}", broker.window.capacity());
    }
    Ok(response)
}

/// What the firmware has made of the records of a partition.
#[derive(Default)]
struct Processor {
    verdicts: Verdicts,
    /// The offset of a record that takes long to process.
    slow_record: Option<i64>,
    large: LargeRecord,
}

/// A record that is larger than the window, and arrives in pieces.
#[derive(Default)]
struct LargeRecord {
    offset: i64,
    key: String<KEY>,
    value: Value,
}

/// The properties of a value that the firmware uses.
#[derive(Default)]
struct Value {
    len: usize,
    hash: u32,
    start: Vec<u8, 9>,
}

impl Value {
    /// Adds the next bytes. The hash is 32-bit FNV-1a.
    fn add(&mut self, bytes: &[u8]) {
        if self.len == 0 {
            self.hash = 0x811c_9dc5;
        }
        for b in bytes {
            self.hash = (self.hash ^ u32::from(*b)).wrapping_mul(0x0100_0193);
            let _ = self.start.push(*b); // only the first bytes fit
        }
        self.len += bytes.len();
    }
}

impl Processor {
    /// Takes a record, or a piece of one.
    fn read(&mut self, partition: i32, event: BatchEvent<'_>) {
        match event {
            BatchEvent::Record(record) => {
                let mut value = Value::default();
                value.add(record.value.unwrap_or_default());
                self.judge(partition, record.offset, Str::from(record.key.unwrap_or_default()), &value);
            }
            BatchEvent::LargeRecord { numbers: record, .. } => {
                self.large = LargeRecord { offset: record.offset, ..Default::default() };
            }
            BatchEvent::Piece { part: RecordPart::Key, bytes, .. } => {
                let _ = write!(self.large.key, "{}", Str::from(bytes)); // the rest is cut off
            }
            BatchEvent::Piece { part: RecordPart::Value, bytes, left } => {
                self.large.value.add(bytes);
                if left == 0 {
                    let LargeRecord { offset, key, value } = core::mem::take(&mut self.large);
                    self.judge(partition, offset, Str::from(key.as_str()), &value);
                }
            }
            _ => {}
        }
    }

    /// Prints a record. For the test, the start of its value determines how it is acknowledged.
    fn judge(&mut self, partition: i32, offset: i64, key: Str<'_>, value: &Value) {
        say!("record {partition} {offset} {key} {} {:08x}", value.len, value.hash);
        let kind = match &value.start {
            start if start.starts_with(b"[reject]") => AcknowledgeType::REJECT,
            start if start.starts_with(b"[release]") => AcknowledgeType::RELEASE,
            _ => AcknowledgeType::ACCEPT,
        };
        self.verdicts.add(offset, kind);
        if value.start.starts_with(b"[slow]") {
            self.slow_record = Some(offset);
        }
    }
}
