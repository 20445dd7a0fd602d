//! Share groups, committed offsets, coordinators, constructors and the choice of a version.

use crate::calls::requests;
use crate::{Text, input, number, output, show};
use core::error::Error;
use core::fmt::{Debug, Write as _};
use core::hint::black_box;
use kafka_view::compression::Decompressor;
use kafka_view::events::{ChunkedEvents, Next};
use kafka_view::messages::share_fetch::ShareFetchResponseView;
use kafka_view::messages::*;
use kafka_view::share::{AcknowledgeType, Acknowledgements, ChunkedAcquiredReader, ShareDelivery};
use kafka_view::{Decode, Request, Uuid, Window};

pub fn run() {
    acquired();
    acquired_in_chunks();
    acknowledgements();
    responses();
    requests(input().into(), number());
}

fn report(result: Result<impl Debug, impl Error>) {
    show(&result);
    if let Err(error) = result {
        output((write!(Text, "{error}"), error.source()));
    }
}

fn acquired() {
    let Ok(response) = ShareFetchResponseView::decode(input(), number()) else { return };
    let mut memory = [0; 64];
    let mut decompressor = Decompressor::new(black_box(&mut memory[..]), black_box(0));
    for (_, partition) in response.partitions().into_iter().flatten() {
        partition.acquired_records.iter().for_each(|range| output(range.offset_count()));
        let Ok(mut records) = partition.acquired(&mut decompressor) else { continue };
        report(black_box(&mut records).next_record(black_box(&mut Acknowledgements::<4>::new())));
        show(records);
    }
    let mut delivery = ShareDelivery::<4>::new(&response, &mut decompressor);
    report(black_box(&mut delivery).next_step());
    black_box(&mut delivery).acknowledge(black_box(AcknowledgeType::ACCEPT));
    black_box(&mut delivery).flush();
    black_box(&mut delivery).stop();
    show(delivery);
}

fn acquired_in_chunks() {
    let Ok(mut events) = ChunkedEvents::<ShareFetchResponseView<'_>>::new(black_box(0), number()) else { return };
    let (mut memory, mut acquired) = ([0; 64], ChunkedAcquiredReader::<4>::new());
    let mut window = Window::new(&mut memory);
    let next = events.next(black_box(&mut window)).unwrap_or(Next::End);
    report(black_box(&mut acquired).observe(black_box(&events), black_box(&next)));
    while let Some(range) = acquired.next_range(black_box(&mut Acknowledgements::<4>::new())) {
        output((range.offsets(), acquired.topic_id(), acquired.partition_index()));
        show(range);
    }
    show(acquired);
}

fn acknowledgements() {
    let (mut acks, offset) = (black_box(Acknowledgements::<4>::new()), || black_box(0));
    report(acks.add(offset()..=offset(), black_box(AcknowledgeType::GAP)));
    output((acks.accept(offset()), acks.release(offset()), acks.reject(offset()), acks.renew(offset())));
    output((acks.len(), acks.is_empty(), acks.has_room()));
    output(black_box(acks.accept(offset())).map_err(|error| error.is_configuration()));
    acks.iter().for_each(show);
    let partitions = [share_fetch::FetchPartition::new(0, &acks)];
    let topics = [share_fetch::FetchTopic::new(Uuid::ZERO, &partitions)];
    send(share_fetch::ShareFetchRequest::new("g", "m", 1, black_box(&topics)));
    let partitions = [share_acknowledge::AcknowledgePartition::new(0, &acks)];
    let topics = [share_acknowledge::AcknowledgeTopic::new(Uuid::ZERO, &partitions)];
    send(share_acknowledge::ShareAcknowledgeRequest::new("g", "m", 1, black_box(&topics)));
    show(&acks);
    acks.clear();
}

fn responses() {
    if let Ok(request) = offset_fetch::OffsetFetchRequestView::decode(input(), number()) {
        for group in request.requested_groups() {
            show(group);
            group.topics().into_iter().flatten().for_each(output);
        }
    }
    if let Ok(response) = offset_fetch::OffsetFetchResponseView::decode(input(), number()) {
        for committed in response.committed_offsets() {
            report(committed);
        }
    }
    if let Ok(response) = find_coordinator::FindCoordinatorResponseView::decode(input(), number()) {
        report(response.coordinator());
        response.results().for_each(output);
    }
    if let Ok(response) = api_versions::ApiVersionsResponseView::decode(input(), number()) {
        report(response.best_version_for(&black_box(produce::ProduceRequest::default())));
    }
}

pub fn send(request: impl Request) {
    report(black_box(request).best_version(number()..=number()));
}
