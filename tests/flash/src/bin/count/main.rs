//! Operations on records, for the script `count` to count their instructions in an emulator. It counts from each
//! `measure_start` to the next `measure_stop`. The program prints what it does in between, in the same order.
#![cfg_attr(target_os = "none", no_std, no_main)]

mod floor;
mod readme;

use core::hint::black_box;
use kafka_view::compression::{Codec, Decompressor, compress, decompress};
use kafka_view::events::{ChunkedEvents, Next};
use kafka_view::messages::produce::{PartitionProduceData, ProduceRequest, TopicProduceData};
use kafka_view::messages::share_fetch::{
    AcquiredRecords, PartitionData, ShareFetchResponse, ShareFetchResponseView, ShareFetchableTopicResponse,
};
use kafka_view::records::{BatchEvent, BatchSettings, HEADER_LEN, NewRecord, RecordBatchBuilder};
use kafka_view::share::{Acknowledgements, ShareError};
use kafka_view::{Decode, DecodeError, Events, Records, Window, frame};
#[cfg(target_os = "none")]
use semihosting::{println, process};
#[cfg(not(target_os = "none"))]
use std::process;

// The bodies differ because the compiler would merge equal ones.
#[unsafe(no_mangle)]
#[inline(never)]
extern "C" fn measure_start() {
    // SAFETY: does nothing.
    unsafe { core::arch::asm!("nop", "nop") }
}
#[unsafe(no_mangle)]
#[inline(never)]
extern "C" fn measure_stop() {
    // SAFETY: does nothing.
    unsafe { core::arch::asm!("nop") }
}

const RECORDS: usize = 100;
const VALUE: usize = 100;

fn region(what: &str, per: usize, run: impl FnOnce() -> usize) {
    measure_start();
    let count = black_box(run());
    measure_stop();
    println!("region {per} {what}");
    if count != per {
        println!("{what}: {count} and not {per}");
        process::exit(1);
    }
}

/// Reads the same fields as the baseline, and returns the number of records.
#[inline(never)]
fn read_records(bytes: &[u8]) -> Result<usize, DecodeError> {
    let mut count = 0;
    for batch in Records::from(bytes).batches() {
        for record in batch?.assume_intact().records()? {
            let record = record?;
            black_box((record.offset, record.timestamp, record.key, record.value, record.headers.len()));
            count += 1;
        }
    }
    Ok(count)
}

/// The same for the acquired records of a response, which it also accepts.
#[inline(never)]
fn accept_records(body: &[u8], decompressor: &mut Decompressor<'_>) -> Result<usize, ShareError> {
    let mut count = 0;
    for (_, partition) in ShareFetchResponseView::decode(body, 1)?.partitions()? {
        let mut acks = Acknowledgements::<8>::new();
        let mut records = partition.acquired(decompressor)?;
        while let Some(record) = records.next_record(&mut acks)? {
            black_box((record.offset, record.timestamp, record.key, record.value, record.headers.len()));
            acks.accept(record.offset)?;
            count += 1;
        }
        black_box(&acks);
    }
    Ok(count)
}

#[cfg_attr(target_os = "none", cortex_m_rt::entry)]
fn main() -> ! {
    let mut batch = [0; 16 << 10];
    let mut builder = RecordBatchBuilder::new(&mut batch, BatchSettings::default()).expect("room");
    let value = [b'v'; VALUE];
    for _ in 0..RECORDS {
        builder.push(&NewRecord { key: Some(b"key"), value: Some(&value), ..Default::default() }).expect("room");
    }
    let batch = builder.finish().expect("records");
    let batch = black_box(batch.as_bytes());
    let acquired = [AcquiredRecords { first_offset: 0, last_offset: 99, delivery_count: 1, ..Default::default() }];
    let partitions = [PartitionData {
        records: Some(Records::from(batch)),
        acquired_records: (&acquired).into(),
        ..Default::default()
    }];
    let topics = [ShareFetchableTopicResponse { partitions: (&partitions).into(), ..Default::default() }];
    let response = ShareFetchResponse { responses: (&topics).into(), ..Default::default() };
    let mut received = [0; 16 << 10];
    let len = frame::encode_response(&response, 1, 0, &mut received).expect("room");
    let response = black_box(&received[frame::PREFIX..len]);
    let body = &response[5..]; // after the correlation ID and an empty tag section
    let mut memory = [0; 16 << 10];
    let decompressor = &mut Decompressor::new(&mut memory, 1 << 20);

    region("a record: baseline, without checksum", RECORDS, || floor::read_records(batch).unwrap_or(0));
    region("a record: for loop, without checksum", RECORDS, || read_records(batch).unwrap_or(0));
    region("a record: flat_map, without checksum", RECORDS, || {
        let mut count = 0;
        for record in Records::from(batch)
            .batches()
            .flatten()
            .flat_map(|batch| batch.assume_intact().records().into_iter().flatten())
        {
            count += usize::from(black_box(record).is_ok());
        }
        count
    });
    region("a byte: CRC-32C", batch.len() - 21, || {
        let good = Records::from(batch).batches().flatten().all(|batch| batch.verify_crc().is_ok());
        if good { batch.len() - 21 } else { 0 }
    });
    region("a ShareFetch response of one partition: view, every field but records", 1, || {
        let mut count = 0;
        if let Ok(view) = ShareFetchResponseView::decode(body, 1) {
            for topic in view.responses {
                for partition in topic.partitions {
                    count += partition.acquired_records.iter().map(|range| black_box(range)).count();
                    black_box(&partition);
                }
            }
        }
        count
    });
    region("the same: Events", 1, || {
        let events = Events::<ShareFetchResponseView<'_>>::new(body, 1).into_iter().flatten();
        events.filter(|event| black_box(event).is_ok()).count() / 6
    });
    region("a record: ShareDelivery, with checksum", RECORDS, || readme::accept_all(response, decompressor));
    region("a record: acquired and accept, with checksum", RECORDS, || accept_records(body, decompressor).unwrap_or(0));
    region("a record: ShareDelivery on a broker's response of 8 records", 8, || readme::read_recording(decompressor));
    region("a record: the same on 170 zstd records, with a checksum of each value", 170, || {
        readme::read_zstd_recording(decompressor)
    });
    region("a record: in chunks through 512 bytes, with checksum", RECORDS, || {
        let (mut memory, mut rest, mut count) = ([0; 512], body, 0);
        let mut window = Window::new(&mut memory);
        let Ok(mut stream) = ChunkedEvents::<ShareFetchResponseView<'_>>::new(body.len(), 1) else { return 0 };
        loop {
            match stream.next(&mut window) {
                Ok(Next::More) => {
                    let space = window.space();
                    let n = space.len().min(rest.len());
                    space[..n].copy_from_slice(&rest[..n]);
                    rest = &rest[n..];
                    window.filled(n);
                }
                Ok(Next::Records(Ok(BatchEvent::Record(record)))) => {
                    black_box(record);
                    count += 1;
                }
                Ok(Next::End) | Err(_) => return count,
                Ok(_) => {}
            }
        }
    });
    region("a record: written into a batch, with checksum", RECORDS, || {
        let mut batch = [0; 16 << 10];
        let Ok(mut builder) = RecordBatchBuilder::new(&mut batch, BatchSettings::default()) else { return 0 };
        let record = black_box(NewRecord { key: Some(b"key"), value: Some(&value), ..Default::default() });
        let count = (0..RECORDS).filter(|_| builder.push(&record).is_ok()).count();
        if black_box(builder.finish()).is_ok() { count } else { 0 }
    });
    region("a byte: compressed with snappy", batch.len(), || {
        let mut out = [0; 16 << 10];
        if black_box(compress(Codec::Snappy, batch, &mut out)).is_ok() { batch.len() } else { 0 }
    });
    region("a byte: decompressed with zstd-decode", 15_122, || {
        let batch = include_bytes!("../../../../data/zstd/java-16k.batch");
        decompress(Codec::Zstd, black_box(&batch[HEADER_LEN..]), &mut memory).map_or(0, <[u8]>::len)
    });
    let mut snappy = [0; 8 << 10];
    let snappy_len = compress(Codec::Snappy, &memory[..15_122], &mut snappy).unwrap_or(0);
    region("a byte: the same records, decompressed with snappy", 15_122, || {
        decompress(Codec::Snappy, black_box(&snappy[..snappy_len]), &mut memory).map_or(0, <[u8]>::len)
    });
    region("a Produce request around a batch, as pieces to send", 1, || {
        let partitions = [PartitionProduceData { records: Some(Records::from(batch)), ..Default::default() }];
        let topics =
            [TopicProduceData { name: "t".into(), partition_data: (&partitions).into(), ..Default::default() }];
        let request = ProduceRequest { acks: -1, topic_data: (&topics).into(), ..Default::default() };
        let mut buf = [0; 128];
        let Ok(pieces) = frame::request_pieces(&request, 9, 1, Some("device".into()), &mut buf) else { return 0 };
        pieces.map(|piece| black_box(piece)).count() / 3
    });
    process::exit(0)
}
