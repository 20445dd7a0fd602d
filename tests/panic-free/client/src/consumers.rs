//! `Consumer`, `GroupConsumer` and `ShareConsumer`, with the codecs that need no heap.

use crate::{display, drive, unknown};
use core::hint::black_box;
use kafka_view::compression::Decompressor;
use kafka_view_client::consumer::{self, ConsumeError, Consumer, ConsumerConfig, Start, TopicName, Unreadable};
use kafka_view_client::group::{self, GroupConfig, GroupConsumer};
use kafka_view_client::share::{self, AcknowledgeType, PieceReader, ShareConfig, ShareConsumer};

pub fn partitions() {
    let mut config = ConsumerConfig::new(unknown());
    config.batch_mode = consumer::BatchMode::STREAMED;
    let config = black_box(config);
    black_box(config.memory_len(unknown(), unknown()));
    let mut decompressor = Decompressor::new(unknown(), unknown());
    let mut memory = consumer::Memory::<&mut [u8], 3>::new(unknown());
    let Ok(mut consumer) = Consumer::new(&config, &mut memory, unknown()) else { return };
    consumer.set_decompressor(&mut decompressor);
    drive(&mut consumer);
    black_box(&consumer.assign(unknown(), unknown(), black_box(Start::Earliest)));
    black_box(&consumer.assign_all(unknown(), black_box(Start::Earliest)));
    black_box(&consumer.pause(unknown(), unknown()));
    black_box(&consumer.resume(unknown(), unknown()));
    black_box(&consumer.unassign(unknown(), unknown()));
    consumer.unassign_all(unknown());
    black_box(&consumer.commit_offset(unknown(), unknown(), unknown()));
    black_box((consumer.poll_ready().is_ready(), consumer.login_failure()));
    black_box(&consumer.poll());
    black_box(&consumer.commit());
    consumer.query_offsets();
    black_box((black_box(&mut consumer).commit_result(), consumer.query_result(), consumer.last_error()));
    consumer.partitions().for_each(|partition| _ = black_box(black_box(partition).lag()));
    consumer.partitions().for_each(|partition| _ = black_box(black_box(partition).held_back()));
    if let Some((error, name, cause)) = unknown::<Option<(ConsumeError, TopicName, Unreadable)>>() {
        consumer.skip(&error);
        black_box((consumer.topic(&name), name.to_str(), cause.is_configuration()));
        display(error);
    }
}

pub fn group() {
    let config = black_box(GroupConfig::new(unknown(), unknown(), unknown()));
    black_box(config.memory_len(unknown(), unknown()));
    let mut decompressor = Decompressor::new(unknown(), unknown());
    let mut memory = group::Memory::<&mut [u8], 3>::new(unknown());
    let Ok(mut consumer) = GroupConsumer::new(&config, &mut memory, unknown()) else { return };
    consumer.set_decompressor(&mut decompressor);
    drive(&mut consumer);
    black_box((consumer.poll_ready().is_ready(), consumer.login_failure()));
    black_box(&consumer.poll());
    black_box(&consumer.seek(unknown(), unknown(), black_box(Start::Earliest)));
    black_box(&consumer.pause(unknown(), unknown()));
    black_box(&consumer.resume(unknown(), unknown()));
    black_box(&consumer.commit_offset(unknown(), unknown(), unknown()));
    black_box(&consumer.commit());
    black_box(&black_box(&mut consumer).commit_result());
    black_box((consumer.member_id(), consumer.member_epoch(), consumer.partitions().last(), consumer.last_error()));
    if let Some((error, name)) = unknown::<Option<(ConsumeError, TopicName)>>() {
        consumer.skip(&error);
        black_box(consumer.topic(&name));
    }
    black_box(&mut consumer).close();
    black_box((consumer.is_closed(), consumer.error_message()));
}

pub fn share() {
    let config = black_box(ShareConfig::new(unknown(), unknown(), unknown()));
    black_box(config.memory_len(unknown(), unknown()));
    let mut decompressor = Decompressor::new(unknown(), unknown());
    let mut memory = share::Memory::<&mut [u8], 3>::new(unknown());
    let Ok(mut consumer) = ShareConsumer::new(&config, &mut memory, unknown()) else { return };
    consumer.set_decompressor(&mut decompressor);
    drive(&mut consumer);
    black_box((consumer.poll_ready().is_ready(), consumer.login_failure()));
    black_box(&consumer.poll());
    if let Some(receipt) = black_box(consumer.unreadable()) {
        black_box(&consumer.acknowledge(receipt, black_box(AcknowledgeType::ACCEPT)));
        let mut reader = PieceReader::new(&mut consumer, receipt, |piece| _ = black_box(piece));
        drive(&mut reader);
        black_box(&(reader.result(), reader.consumer().member_epoch(), receipt.delivery_count()));
    }
    black_box(consumer.acknowledged());
    black_box((consumer.lock_timeout_ms(), consumer.error_message()));
    black_box((consumer.member_id(), consumer.assignment().last(), consumer.last_error()));
    black_box((
        unknown::<Option<TopicName>>().map(|name| consumer.topic(&name)),
        consumer.is_flushed(),
        consumer.is_closed(),
    ));
    black_box(&mut consumer).flush();
    black_box(&mut consumer).close();
}
