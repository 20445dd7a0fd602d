use kafka_view::messages::share_fetch::{ShareFetchRequest, ShareFetchResponseView};
use kafka_view::share::{AcknowledgeType, ShareDelivery, ShareError, Step};
use kafka_view::{compression::Decompressor, frame};

fn consume(frames: impl Iterator<Item = Vec<u8>>, version: i16) -> Result<(), ShareError> {
    let mut memory = vec![0; 4 << 20];
    let mut decompressor = Decompressor::new(&mut memory, 64 << 20); // limits a decompressed batch
    for received in frames {
        match read(&received, version, &mut decompressor) {
            Err(error) if error.is_configuration() => return Err(error), // fetching again would lose jobs
            Err(error) => eprintln!("{error}"),
            Ok(()) => {}
        }
    }
    Ok(())
}

fn read(received: &[u8], version: i16, decompressor: &mut Decompressor<'_>) -> Result<(), ShareError> {
    let (content, _rest) = frame::split(received, frame::FrameKind::Response, 64 << 20)?; // requests default to 50 MiB
    let response: ShareFetchResponseView<'_> = frame::decode_response::<ShareFetchRequest>(content, version)?.1;
    for topic in response.responses {
        for partition in topic.partitions {
            println!("partition {}: {:?}", partition.partition_index, partition.acquired_records);
        }
    }
    for field in response.unknown_tagged_fields() {
        println!("tag {}: {:?}", field.tag, field.bytes);
    }

    let mut delivery = ShareDelivery::<32>::new(&response, decompressor); // holds 32 acknowledgement ranges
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
