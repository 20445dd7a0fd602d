use kafka_view::{Decode, DecodeError, messages::share_fetch::ShareFetchResponseView};

fn inspect(body: &[u8], version: i16) -> Result<(), DecodeError> {
    let response = ShareFetchResponseView::decode(body, version)?; // borrows `body`
    println!("request: {}", response.error_code);
    for topic in response.responses {
        for partition in topic.partitions {
            println!("partition {}: {}", partition.partition_index, partition.error_code);
            for batch in partition.records.unwrap_or_default().batches() {
                match batch.and_then(|batch| batch.verify_crc().map(|()| batch)) {
                    Ok(batch) => println!("offsets {} to {}", batch.base_offset(), batch.last_offset()),
                    Err(error) if error.is_incomplete() => break, // truncated by max_bytes
                    Err(error) => eprintln!("{error}"),
                }
            }
        }
    }
    for field in response.unknown_tagged_fields() {
        println!("tag {}: {:?}", field.tag, field.bytes);
    }
    Ok(())
}
