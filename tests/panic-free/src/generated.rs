//! Arrays from iterators and closures, and answers to OffsetFetch. Every run of a source yields unknown data.

use crate::{input, number, output, show};
use core::hint::black_box;
use kafka_view::messages::offset_fetch::*;
use kafka_view::messages::produce::*;
use kafka_view::{Decode, Encode, ErrorCode, Request, UncheckedPartitions, array_from_fn, array_from_iter, frame};

pub fn run() {
    let mut out = [0; 256];
    let out = black_box(&mut out[..]);
    nested(out);
    changed(out);
    answer(out);
}

fn nested(out: &mut [u8]) {
    let topics = array_from_fn(|topics| {
        for _ in 0..number() {
            let partition = |_| PartitionProduceData { records: Some(input().into()), ..Default::default() };
            let partitions = array_from_iter((0..number()).filter(|_| number() > 0).map(partition));
            show(&partitions);
            topics.push(black_box(TopicProduceData { partition_data: (&partitions).into(), ..Default::default() }));
        }
        show(topics);
    });
    show(&topics);
    let request = ProduceRequest::new(&topics);
    output(request.best_version(number()..=number()));
    output(request.encode(number(), out));
    output(frame::request_pieces(&request, number(), 1, None, out).map(|pieces| pieces.for_each(output)));
    let unchecked = UncheckedPartitions(&request);
    show(&unchecked);
    output(unchecked.best_version(number()..=number()));
    output(frame::request_pieces(&unchecked, number(), 1, None, out).map(|pieces| pieces.for_each(output)));
}

fn changed(out: &mut [u8]) {
    let Ok(view) = ProduceResponseView::decode(input(), number()) else { return };
    let nodes = view.node_endpoints.encode_with(|node, place| {
        show(&place);
        place.write(NodeEndpoint { host: input().into(), ..node.into() })
    });
    show(&nodes);
    output(ProduceResponse { node_endpoints: (&nodes).into(), ..view.into() }.encode(number(), out));
}

fn answer(out: &mut [u8]) {
    let Ok(request) = OffsetFetchRequestView::decode(input(), number()) else { return };
    let response = request.answer(|group, topics| {
        for topic in group.topics().ok_or(ErrorCode(number()))? {
            let partitions = topic.partition_indexes.iter().map(|index| match number() {
                0 => OffsetFetchResponsePartitions::new(index, black_box(None)),
                code => OffsetFetchResponsePartitions::failed(index, ErrorCode(code)),
            });
            topics.push(topic.name, topic.topic_id, partitions);
        }
        show(topics);
        black_box(Ok(()))
    });
    show(&response);
    output(frame::encode_response(&response, number(), 1, out));
}
