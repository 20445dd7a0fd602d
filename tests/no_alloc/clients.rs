//! Share groups, committed offsets, coordinators, constructors and the choice of a version.

use crate::{armed, is_heap_free, show};
use kafka_view::compression::{Codec, Decompressor};
use kafka_view::events::{ChunkedEvents, Next};
use kafka_view::messages::share_fetch::ShareFetchResponseView;
use kafka_view::messages::*;
use kafka_view::share::{AcknowledgeType, Acknowledgements, ChunkedAcquiredReader, ShareDelivery};
use kafka_view::{Decode, Request, Uuid, Window};
use std::hint::black_box;
use test_support::chunks::{Chunks, Peer};
use test_support::vectors::{bodies, bytes_of, rows, version_of};

pub fn send(request: impl Request) {
    request.best_version(0..=99).unwrap();
}

#[test]
fn acquired_records_do_not_allocate() {
    let (mut memory, mut window, mut total) = (vec![0; 1 << 17], [0; 256], 0);
    for row in rows("share.jsonl") {
        let (body, version) = (bytes_of(&row), version_of(&row));
        total += armed(|| {
            let (_, partition) =
                ShareFetchResponseView::decode(&body, version).unwrap().partitions().unwrap().next().unwrap();
            if partition.records.unwrap().batches().flatten().any(|batch| !is_heap_free(batch.codec())) {
                return 0;
            }
            let (mut decompressor, mut acks) = (Decompressor::new(&mut memory, 1 << 20), Acknowledgements::<16>::new());
            let mut records = partition.acquired(&mut decompressor).unwrap();
            while let Some(record) = records.next_record(&mut acks).unwrap() {
                show(record);
            }
            show(records);

            let response = ShareFetchResponseView::decode(&body, version).unwrap();
            let mut delivery = ShareDelivery::<2>::new(&response, &mut decompressor);
            while let Some(step) = delivery.next_step().unwrap() {
                show(step);
                delivery.acknowledge(AcknowledgeType::REJECT);
            }
            show(delivery);

            let mut events = ChunkedEvents::<ShareFetchResponseView<'_>>::new(body.len(), version).unwrap();
            let (mut window, mut peer) = (Window::new(&mut window), Peer::new(&body, Chunks::Of(9)));
            let (mut acquired, mut count) = (ChunkedAcquiredReader::<16>::new(), 0);
            loop {
                match events.next_with(&mut window, &mut decompressor).unwrap() {
                    Next::More => peer.send(&mut window),
                    Next::End => return count,
                    next => show(acquired.observe(&events, &next).unwrap()),
                }
                while let Some(range) = acquired.next_range(&mut acks) {
                    show((&acquired, acquired.topic_id(), acquired.partition_index(), range));
                    count += range.offsets().count();
                }
            }
        });
    }
    assert!(total > if is_heap_free(Codec::Gzip) { 50 } else { 40 }, "{total}");
}

#[test]
fn acknowledgements_do_not_allocate() {
    armed(|| {
        let mut acks = Acknowledgements::<4>::new();
        acks.add(0..=0, AcknowledgeType::GAP).unwrap();
        acks.accept(1).and(acks.release(2)).and(acks.reject(3)).and(acks.renew(4)).unwrap();
        show(format_args!("{}", acks.accept(9).unwrap_err()));
        assert!(!acks.has_room() && !acks.accept(9).unwrap_err().is_configuration());
        assert_eq!((acks.len(), acks.iter().count()), (4, 4));
        let partitions = [share_fetch::FetchPartition::new(0, &acks)];
        let topics = [share_fetch::FetchTopic::new(Uuid::ZERO, &partitions)];
        send(share_fetch::ShareFetchRequest::new("g", "m", 1, black_box(&topics)));
        let partitions = [share_acknowledge::AcknowledgePartition::new(0, &acks)];
        let topics = [share_acknowledge::AcknowledgeTopic::new(Uuid::ZERO, &partitions)];
        send(share_acknowledge::ShareAcknowledgeRequest::new("g", "m", 1, black_box(&topics)));
        show(&acks);
        acks.clear();
        assert!(acks.is_empty());
    });
}

#[test]
fn offsets_coordinators_and_versions_do_not_allocate() {
    let mut counts = [0; 4];
    for (message, version, body) in bodies() {
        armed(|| match message.name() {
            "OffsetFetchRequest" => {
                show(message.api_notes());
                show(offset_fetch::NOTES.errors[0].levels[0].name());
                let request = offset_fetch::OffsetFetchRequestView::decode(&body, version).unwrap();
                for group in request.requested_groups() {
                    show(group);
                    counts[3] += group.topics().map_or(0, Iterator::count);
                }
            }
            "OffsetFetchResponse" => {
                let response = offset_fetch::OffsetFetchResponseView::decode(&body, version).unwrap();
                counts[0] += response.committed_offsets().inspect(|committed| show(committed)).count();
            }
            "FindCoordinatorResponse" => {
                let response = find_coordinator::FindCoordinatorResponseView::decode(&body, version).unwrap();
                show(response.coordinator());
                counts[1] += response.results().count();
            }
            "ApiVersionsResponse" => {
                let response = api_versions::ApiVersionsResponseView::decode(&body, version).unwrap();
                show(response.best_version_for(&produce::ProduceRequest::default()));
                counts[2] += 1;
            }
            _ => {}
        });
    }
    assert!(!counts.contains(&0), "{counts:?}");
}

#[test]
fn constructors_do_not_allocate() {
    armed(|| crate::calls::requests("name".into(), 4));
}
