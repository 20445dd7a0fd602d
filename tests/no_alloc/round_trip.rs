//! Builds messages, and reads them back through the accessors of values, views and readers.

use crate::armed;
use kafka_view::events::{ChunkedEvents, Next};
use kafka_view::messages::Message;
use kafka_view::messages::header::ResponseHeaderView;
use kafka_view::messages::offset_fetch::OffsetFetchRequestView;
use kafka_view::messages::produce::{
    PartitionProduceData, ProduceRequest, ProduceRequestEvent, ProduceRequestView, TopicProduceData,
};
use kafka_view::records::{BatchSettings, NewRecord, RecordBatchBuilder};
use kafka_view::schema::Walk;
use kafka_view::{ApiKey, Decode, Encode, Events, Window};

const VERSION: i16 = 9;

/// Encodes a Produce request with one record.
fn produce(buf: &mut [u8]) -> &[u8] {
    let mut memory = [0; 128];
    let mut builder = RecordBatchBuilder::new(&mut memory, BatchSettings::default()).unwrap();
    builder.push(&NewRecord { timestamp: 5, value: Some(b"value"), ..Default::default() }).unwrap();
    assert_eq!(builder.count(), 1);
    let batch = builder.finish().unwrap();
    assert_eq!(batch.decompress(&mut [0; 64]), Ok(batch.payload()));

    let partitions = [PartitionProduceData { records: Some(batch.as_bytes().into()), ..Default::default() }];
    let topics = [TopicProduceData { name: "t".into(), partition_data: (&partitions).into(), ..Default::default() }];
    let request = ProduceRequest { topic_data: (&topics).into(), ..Default::default() };
    assert!(!request.topic_data.is_empty() && request.topic_data.iter().count() == request.topic_data.len());

    let len = request.encoded_len(VERSION).unwrap();
    assert_eq!(request.encode(VERSION, &mut []).unwrap_err().needed(), Some(len));
    assert_eq!(request.encode_pieces(VERSION, buf).unwrap().left(), len);
    assert_eq!(request.encode(VERSION, buf), Ok(len));
    &buf[..len]
}

#[test]
fn views_do_not_allocate() {
    armed(|| {
        let mut buf = [0; 256];
        let (view, rest) = ProduceRequestView::decode_prefix(produce(&mut buf), VERSION).unwrap();
        assert!(rest.is_empty() && view.unknown_tagged_fields().is_empty());
        let topics = view.topic_data;
        assert_eq!((topics.len(), topics.is_empty()), (1, false));
        let topic = topics.iter().next().unwrap();
        let records = topic.partition_data.iter().next().unwrap().records.unwrap();
        assert!(!topic.name.is_empty() && !records.is_empty());
        assert!(records.len() == records.as_bytes().len() && records.len() < topics.as_bytes().len());

        let request = OffsetFetchRequestView::decode(b"\0\x01g\0\0\0\x01\0\x01t\0\0\0\x01\0\0\0\x07", 1).unwrap();
        assert_eq!(request.topics.unwrap().iter().next().unwrap().partition_indexes.get(0), Some(7));
        assert_eq!(ResponseHeaderView::split(&[0, 0, 0, 7], ApiKey::HEARTBEAT, 0).unwrap().0.correlation_id, 7);
    });
}

#[test]
fn readers_do_not_allocate() {
    armed(|| {
        let (mut buf, mut memory) = ([0; 256], [0; 256]);
        let body = produce(&mut buf);

        let mut events = Events::<ProduceRequestView<'_>>::new(body, VERSION).unwrap();
        for event in events.by_ref() {
            let ProduceRequestEvent::TopicProduceData(part) = event.unwrap() else { continue };
            assert!(part.unknown_tagged_fields().is_none_or(|fields| fields.is_empty()));
        }
        assert!(events.rest().is_empty());

        let mut walk = Walk::new(Message::from_name("ProduceRequest").unwrap().schema(), body, VERSION).unwrap();
        let mut depth = 0;
        while walk.next().is_some() {
            depth = depth.max(walk.path().segments().len());
        }
        assert!(depth >= 3 && walk.rest().is_empty());

        let mut window = Window::new(&mut memory);
        window.space()[..body.len()].copy_from_slice(body);
        window.filled(body.len());
        let chunks = ChunkedEvents::<ProduceRequestView<'_>>::new(body.len(), VERSION).unwrap();
        let mut chunks = chunks.raw().allow_trailing_bytes();
        let mut skipped = 0;
        while !matches!(chunks.next(&mut window).unwrap(), Next::End | Next::More) {
            if chunks.field().is_some() {
                chunks.skip();
                skipped += 1;
            }
        }
        assert_eq!((skipped, chunks.left()), (1, 0));
    });
}
