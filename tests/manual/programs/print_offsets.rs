use kafka_view::messages::offset_fetch::{CommittedOffset, OffsetFetchResponseView};

fn print_offsets(response: OffsetFetchResponseView<'_>) {
    for committed in response.committed_offsets() {
        match committed {
            Ok(CommittedOffset { partition_index, offset, .. }) => match offset {
                Ok(Some(offset)) => println!("partition {partition_index} resumes at {offset}"),
                Ok(None) => println!("partition {partition_index} has no offset"),
                // An offset may exist, so do not reset the position.
                Err(error) => eprintln!("{error}"),
            },
            Err(error) => eprintln!("{error}"), // the request or one group has failed
        }
    }
}
