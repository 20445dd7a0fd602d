use kafka_view::messages::offset_fetch::{OffsetFetchRequestView, OffsetFetchResponsePartitions};
use kafka_view::Response;

/// Answers as the coordinator of every group, before any group has committed an offset.
fn answer(request: OffsetFetchRequestView<'_>) -> impl Response {
    request.answer(|group, topics| {
        // `None` asks for all topics with committed offsets.
        let Some(requested) = group.topics() else { return Ok(()) };
        for topic in requested {
            let partitions = topic.partition_indexes.iter().map(|index| OffsetFetchResponsePartitions::new(index, None));
            topics.push(topic.name, topic.topic_id, partitions);
        }
        Ok(())
    })
}
