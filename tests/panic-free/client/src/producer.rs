//! `Producer`, with the codecs that need no heap.

use crate::{display, drive, now, unknown};
use core::hint::black_box;
use kafka_view::compression::Codec;
use kafka_view::records::Batches;
use kafka_view_client::Error;
use kafka_view_client::producer::{Compression, Memory, ProduceError, Producer, ProducerConfig, Record};

pub fn producer() {
    black_box([Compression::LZ4, Compression::SNAPPY, Compression::new(Codec::Gzip, |_, _| unknown())]);
    display(ProduceError::from(Error::Full));

    let config = black_box(ProducerConfig::new(unknown()));
    let mut memory = Memory::<&mut [u8], 3>::new(unknown());
    let Ok(mut producer) = Producer::new(&config, &mut memory, unknown()) else { return };
    drive(&mut producer);
    black_box(&Record::tombstone(unknown(), unknown()).partition(unknown()).timestamp(unknown()));
    let record = Record::new(unknown(), unknown()).key(unknown()).headers(unknown()).id(unknown());
    black_box(&black_box(&mut producer).send(black_box(&record), now()));
    if let Some(Ok(batch)) = Batches::new(unknown()).next() {
        black_box(&black_box(&mut producer).send_batch(unknown(), unknown(), batch, unknown(), now()));
    }
    black_box((producer.error_message(), config.memory_len(unknown(), unknown(), unknown())));
    producer.flush();
    black_box(&mut producer).disconnect();
    black_box((producer.is_empty(), producer.take_error(), producer.last_error(), producer.login_failure()));
    if let Some(mut delivery) = black_box(&mut producer).delivery() {
        black_box((delivery.outcome(), delivery.topic(), delivery.partition(), delivery.count(), delivery.records()));
        delivery.ids().for_each(|id| _ = black_box(id));
        delivery.send_again();
        black_box(delivery);
    }
}
