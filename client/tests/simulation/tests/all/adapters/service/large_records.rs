//! Records and batches that exceed the memory with which a `Client` starts.

use super::allocator::with_max_allocation;
use super::deadline::{PATIENCE, patient};
use super::tcp_broker::TcpBroker;
use crate::adapters::TOPIC;
use client_simulation::model::Entry;
use client_simulation::writer;
use kafka_view::ReadError;
use kafka_view::compression::{Codec, DecompressErrorKind};
use kafka_view::records::{HEADER_LEN, crc32c};
use kafka_view_client::Client;
use kafka_view_client::consumer::{ConsumeError, Start, Unreadable};
use kafka_view_client::owned::{Consumer, ErrorKind, Std};
use kafka_view_client::producer::{Compression, Record};
use test_support::small_heap::{RECORD_COUNT, large_window_batch, with_small_heap};

const MIB: usize = 1 << 20;

fn value(len: usize) -> Vec<u8> {
    b"0123456789".repeat(len / 10)
}

/// A broker whose first partition has values of these lengths.
fn broker_with(lens: &[usize], compression: Option<Compression>) -> TcpBroker {
    let broker = TcpBroker::start();
    broker.cluster().partitions[0].topic.max_message_bytes = 100 * MIB;
    let client = broker.client().configure_producer(move |config| config.compression = compression);
    let mut producer = client.producer().unwrap();
    for len in lens {
        producer.send_record(&Record::new(TOPIC, &value(*len)).partition(0)).unwrap();
    }
    producer.flush().unwrap();
    broker
}

fn consumer(client: &Client) -> Consumer<Std> {
    let mut consumer = client.consumer().unwrap();
    consumer.assign(TOPIC, 0, Start::Earliest).unwrap();
    consumer
}

/// Skips the error that the consumer returns next, and returns its message.
fn skip_error(consumer: &mut Consumer<Std>) -> String {
    let error = consumer.recv().unwrap_err();
    let ErrorKind::Consume(unreadable) = error.kind() else { panic!("{error}") };
    consumer.skip(&unreadable);
    error.to_string()
}

#[test]
fn the_defaults_write_and_read_large_records() {
    let lens = [10, 5 * MIB, 20, 6 * MIB, 5 * MIB, 30];
    for compression in [None, Some(Compression::SNAPPY), Some(Compression::LZ4)] {
        let broker = broker_with(&lens, compression);
        let mut member = broker.client().group_consumer("billing", &[TOPIC]).unwrap();
        for len in lens {
            assert!(member.recv().unwrap().value == Some(&value(len)));
        }
        let mut worker = broker.client().share_consumer("workers", &[TOPIC]).unwrap();
        for len in lens {
            let job = worker.recv().unwrap();
            assert!(job.value == Some(&value(len)));
            let receipt = job.receipt;
            worker.accept(receipt).unwrap();
        }
    }
}

#[test]
fn an_explicit_memory_is_a_hard_limit_and_the_remedy_works() {
    for compression in [None, Some(Compression::LZ4)] {
        let broker = broker_with(&[5 * MIB, 10], compression);
        let limited = broker.client().memory(4 * MIB);
        assert!(limited.producer().unwrap().send(TOPIC, None, &value(5 * MIB)).is_err());

        let mut reader = consumer(&limited);
        let message = skip_error(&mut reader);
        assert!(message.contains("set `memory_limit` in `Client::configure` to at least twice that size"), "{message}");
        assert_eq!(reader.recv().unwrap().offset, 1);

        let mut worker = limited.share_consumer("workers", &[TOPIC]).unwrap();
        assert_eq!(worker.recv().unwrap_err().to_string(), message);
        let receipt = worker.unreadable().unwrap();
        worker.reject(receipt).unwrap();
        assert_eq!(worker.recv().unwrap().offset, 1);

        let raised = limited.clone().configure(|config| config.memory_limit = 11 * MIB);
        assert_eq!(consumer(&raised).recv().unwrap().offset, 0);
        assert_eq!(consumer(&limited.memory(11 * MIB)).recv().unwrap().offset, 0);
    }
}

#[test]
fn a_record_without_memory_does_not_cost_the_rest_of_its_batch() {
    for codec in [Codec::None, Codec::Lz4] {
        let entry = |(offset, len)| Entry { offset, value: value(len), ..Default::default() };
        let mut batch = writer::batch(Default::default(), &[(0, 10), (1, 6 * MIB), (2, 10)].map(entry));
        batch.bytes = batch.view().compress(codec, &mut vec![0; 8 * MIB]).unwrap().as_bytes().to_vec();
        let broker = TcpBroker::start();
        broker.cluster().partitions[0].log.append(batch);
        broker.cluster().partitions[0].log.replicate();
        let mut reader = consumer(&broker.client());
        let mut worker = broker.client().share_consumer("workers", &[TOPIC]).unwrap();
        with_max_allocation(5 * MIB, || {
            assert_eq!(reader.recv().unwrap().offset, 0);
            let message = skip_error(&mut reader);
            assert!(message.contains("give the process more memory"), "{codec}: {message}");
            assert_eq!(reader.recv_timeout(PATIENCE).unwrap().unwrap().offset, 2);

            let receipt = worker.recv().unwrap().receipt;
            worker.accept(receipt).unwrap();
            assert_eq!(worker.recv().unwrap_err().to_string(), message);
            let receipt = worker.unreadable().unwrap();
            worker.reject(receipt).unwrap();
            assert_eq!(worker.recv_timeout(PATIENCE).unwrap().unwrap().offset, 2);
        });
    }
}

/// The manual's program skips records unless their error is one of configuration.
#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs Linux")]
fn a_zstd_window_without_memory_is_not_taken_for_corrupt_data() {
    with_small_heap(|| {
        let entries = Vec::from_iter((0..RECORD_COUNT).map(|offset| Entry { offset, ..Default::default() }));
        let mut batch = writer::batch(Default::default(), &entries);
        batch.bytes = large_window_batch();
        let broker = TcpBroker::start();
        broker.cluster().partitions[0].log.append(batch);
        broker.cluster().partitions[0].log.replicate();
        let mut reader = consumer(&broker.client());
        let error = (0..RECORD_COUNT).find_map(|_| reader.recv().err()).expect("the window should not fit");
        let ErrorKind::Consume(ConsumeError::Unreadable { cause, .. }) = error.kind() else { panic!("{error}") };
        let Unreadable::Batch(ReadError::Decompress(decompress_error)) = cause else { panic!("{error}") };
        assert_eq!(decompress_error.kind, DecompressErrorKind::OutOfMemory);
        assert!(cause.is_configuration());
    });
}

fn varint(value: usize) -> [u8; 5] {
    [0, 7, 14, 21, 28].map(|shift| ((value * 2) >> shift) as u8 & 0x7f | if shift < 28 { 0x80 } else { 0 })
}

/// Replaces the only record of a batch with one whose value is `len` zeros, in a zstd frame of a few bytes per megabyte.
fn plant_bomb(batch: &mut Vec<u8>, len: usize) {
    const BLOCK_LEN: usize = 128 << 10;
    let block = |kind: usize, len: usize, body: &[u8]| [&(len << 3 | kind).to_le_bytes()[..3], body].concat();
    let prefix = [&varint(len + 10)[..], &[0, 0, 0, 1], &varint(len)].concat();
    batch.truncate(HEADER_LEN);
    batch.extend([0x28, 0xb5, 0x2f, 0xfd, 0, 0x38]);
    batch.extend(block(0, prefix.len(), &prefix));
    batch.extend(block(2, BLOCK_LEN, &[0]).repeat(len / BLOCK_LEN));
    batch.extend(block(1, 1, &[0]));
    let batch_length = batch.len() as u32 - 12;
    batch[8..12].copy_from_slice(&batch_length.to_be_bytes());
    batch[22] |= Codec::Zstd.id();
    let crc = crc32c(&batch[21..]);
    batch[17..21].copy_from_slice(&crc.to_be_bytes());
}

fn resident_anonymous_len() -> usize {
    let status = std::fs::read_to_string("/proc/self/status").unwrap();
    let kilobytes = status.split_whitespace().skip_while(|word| *word != "RssAnon:").nth(1).unwrap();
    kilobytes.parse::<usize>().unwrap() << 10
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs Linux")]
fn decompression_bombs_under_a_memory_cap_are_named_and_memory_is_given_back() {
    const VARIABLE: &str = "KAFKA_VIEW_CAPPED_BROKER";
    if let Ok(address) = std::env::var(VARIABLE) {
        let mut reader = consumer(&patient(Client::new(address)));
        assert!(skip_error(&mut reader).contains("set `memory_limit`"));
        assert!(skip_error(&mut reader).contains("give the process more memory"));
        let before = resident_anonymous_len();
        let lens = [(); 3].map(|()| reader.recv().unwrap().value.unwrap().len());
        assert_eq!(lens, [20 * MIB, 19 * MIB, 600_000]);
        assert!(resident_anonymous_len() < before + 4 * MIB);
        return;
    }
    let broker = broker_with(&[600_000; 5], None);
    for (batch, mib) in broker.cluster().partitions[0].log.batches.iter_mut().zip([1024, 120, 20, 19]) {
        plant_bomb(&mut batch.bytes, mib * MIB);
    }
    let mut capped = std::process::Command::new("sh");
    capped.args(["-c", r#"ulimit -d 110000 && exec "$0" decompression_bombs_under_a_memory_cap"#]);
    let output = capped.arg(std::env::current_exe().unwrap()).env(VARIABLE, &broker.address).output().unwrap();
    assert!(String::from_utf8_lossy(&output.stdout).contains(" 1 passed"), "{output:?}");
}
