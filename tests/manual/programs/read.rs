use kafka_view::messages::share_fetch::{ShareFetchRequest, ShareFetchResponseView};
use kafka_view::share::{AcknowledgeType, ShareDelivery, Step};
use kafka_view::{compression::Decompressor, frame};

fn read(received: &[u8], version: i16, decompressor: &mut Decompressor<'_>) -> Result<(), Box<dyn std::error::Error>> {
    let (content, _rest) = frame::split(received, frame::FrameKind::Response, 1 << 20)?;
    let response: ShareFetchResponseView<'_> = frame::decode_response::<ShareFetchRequest>(content, version)?.1;
    for topic in response.responses {
        for partition in topic.partitions {
            println!("partition {}: {:?}", partition.partition_index, partition.acquired_records);
        }
    }
    for field in response.unknown_tagged_fields() {
        println!("tag {}: {:?}", field.tag, field.bytes);
    }

    let mut delivery = ShareDelivery::<32>::new(&response, decompressor);
    while let Some((topic_id, partition, step)) = delivery.next_step()? {
        match step {
            Step::Process(record) => {
                println!("offset {}: {:?}", record.offset, record.value);
                delivery.acknowledge(AcknowledgeType::ACCEPT);
            }
            Step::Report(error) => eprintln!("{topic_id}-{partition}: {error}"),
            Step::Send(acks) => println!("put {acks:?} into your next request"),
        }
    }
    Ok(())
}
