//! A proxy in front of one broker that masks the digits in record values, in every version of Produce and with every codec.
//!
//! The broker has to advertise the proxy's address (`advertised.listeners`). `tenant_proxy.rs` shows how to rewrite addresses.
//!
//! ```console
//! $ cargo run --example mask_values --all-features -- 127.0.0.1:9000 127.0.0.1:9092 &
//! $ echo 'card 4111' | kcat -P -b 127.0.0.1:9000 -t orders -z zstd
//! $ kcat -C -q -e -b 127.0.0.1:9000 -t orders
//! card ****
//! ```

use kafka_view::frame::{self, FrameKind, PREFIX};
use kafka_view::records::{BuildError, NewRecord, Recipient, Record, RecordBatchBuilder, RecordHeader};
use kafka_view::rewrite::Rewriter;
use kafka_view::schema::{Entity, Value};
use std::error::Error;
use std::io::{self, Read, Write};
use std::net::{Shutdown, TcpListener, TcpStream};
use std::thread;

/// The largest request, and the largest batch after decompression.
const LIMIT: usize = 16 << 20;

fn mask_record(record: Record<'_>, batch: &mut RecordBatchBuilder<'_>) -> Result<(), BuildError> {
    let mask = |byte: &u8| if byte.is_ascii_digit() { b'*' } else { *byte };
    let value: Option<Vec<u8>> = record.value.map(|value| value.iter().map(mask).collect());
    let mark = [RecordHeader::new("masked", Some(b"digits"))];
    batch.push(&NewRecord { value: value.as_deref(), headers: record.headers.with(&mark), ..record.into() })
}

/// Returns the frame to forward. A batch that cannot be masked is an error, so that no digit gets through.
fn mask_request(frame: Vec<u8>) -> Result<Vec<u8>, Box<dyn Error>> {
    let (mut out, mut room) = (Vec::new(), Ok(LIMIT));
    let mut rewriter = Rewriter::new(&[Entity::Records], |field| {
        if let (Value::Records(records), Ok(limit)) = (field.value(), room) {
            let mut masked = Vec::new();
            room = records.append_rebuilt(Recipient::Broker, limit, &mut masked, mask_record).map(|len| limit - len);
            field.replace(masked.as_slice());
        }
    });
    let is_changed = rewriter.append_request(&frame[PREFIX..], &mut out)?.is_some();
    room?;
    Ok(if is_changed { out } else { frame })
}

fn main() -> Result<(), Box<dyn Error>> {
    let args: Vec<_> = std::env::args().skip(1).collect();
    let [listen, broker] = args.as_slice() else { return Err("usage: mask_values LISTEN BROKER".into()) };
    for client in TcpListener::bind(listen)?.incoming() {
        let (client, broker) = (client?, broker.clone());
        thread::spawn(move || relay(&client, &broker).unwrap_or_else(|error| eprintln!("mask_values: {error}")));
    }
    Ok(())
}

fn relay(mut client: &TcpStream, broker: &str) -> Result<(), Box<dyn Error>> {
    let mut broker = &TcpStream::connect(broker).map_err(|error| format!("no connection to {broker}: {error}"))?;
    thread::scope(|scope| {
        scope.spawn(move || (io::copy(&mut broker, &mut client), client.shutdown(Shutdown::Both)));
        let result = forward_requests(client, broker);
        let _ = broker.shutdown(Shutdown::Write);
        result
    })
}

fn forward_requests(mut client: impl Read, mut broker: impl Write) -> Result<(), Box<dyn Error>> {
    let mut length = [0; PREFIX];
    while client.read_exact(&mut length).is_ok() {
        let mut frame = length.to_vec();
        frame.resize(PREFIX + frame::length(&length, FrameKind::Request, LIMIT)?, 0);
        client.read_exact(&mut frame[PREFIX..])?;
        broker.write_all(&mask_request(frame)?)?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use kafka_view::messages::api_versions::ApiVersionsRequest;
    use kafka_view::messages::produce::{PartitionProduceData, ProduceRequest, TopicProduceData};
    use kafka_view::{Encode, compression::Codec, records::BatchSettings};

    /// An ApiVersions request, and a Produce request with one record.
    fn requests(version: i16, codec: Codec, text: &str, headers: &[RecordHeader<'_>]) -> Vec<u8> {
        let (mut plain, mut compressed, mut out, value) = ([0; 1024], [0; 1024], Vec::new(), text.repeat(50));
        let mut batch = RecordBatchBuilder::new(&mut plain, BatchSettings::default()).unwrap();
        batch
            .push(&NewRecord { value: Some(value.as_bytes()), headers: headers.into(), ..Default::default() })
            .unwrap();
        let batch = batch.finish().unwrap().compress(codec, &mut compressed).unwrap();
        let partitions = [PartitionProduceData { records: Some(batch.as_bytes().into()), ..Default::default() }];
        let topics = [TopicProduceData { partition_data: (&partitions).into(), ..Default::default() }];
        let produce = ProduceRequest { topic_data: (&topics).into(), ..Default::default() };
        frame::append_request(&ApiVersionsRequest::default(), 0, 1, None, &mut out).unwrap();
        frame::append_request(&produce, version, 2, None, &mut out).unwrap();
        out
    }

    #[test]
    fn masks_every_version_and_codec() {
        for version in ProduceRequest::SCHEMA.versions() {
            for codec in test_support::content::CODECS {
                let mut sent = Vec::new();
                forward_requests(&requests(version, codec, "card 4111", &[])[..], &mut sent).unwrap();
                assert_eq!(
                    sent,
                    requests(version, codec, "card ****", &[RecordHeader::new("masked", Some(b"digits"))])
                );
            }
        }
    }

    #[test]
    fn does_not_forward_a_damaged_batch() {
        let (mut received, mut sent) = (requests(9, Codec::None, "card 4111", &[]), Vec::new());
        received[200] ^= 1;
        let error = forward_requests(&received[..], &mut sent).unwrap_err();
        assert_eq!(error.downcast_ref(), Some(&BuildError::CrcMismatch));
        assert_eq!(Ok(sent.len()), frame::request_len(&ApiVersionsRequest::default(), 0, None));
    }
}
