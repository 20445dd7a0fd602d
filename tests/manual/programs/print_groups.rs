use kafka_view::ErrorScope;
use kafka_view::messages::offset_fetch::{CommittedOffset, OffsetFetchResponseView};

fn print_groups(response: OffsetFetchResponseView<'_>) {
    for committed in response.committed_offsets() {
        match committed {
            Ok(CommittedOffset { group_id, partition_index, offset, .. }) => {
                let group_id = group_id.unwrap_or("the group".into()); // unnamed before version 8
                match offset {
                    Ok(Some(offset)) => println!("{group_id:?}: partition {partition_index} resumes at {offset}"),
                    Ok(None) => println!("{group_id:?}: partition {partition_index} has no offset"),
                    Err(error) => eprintln!("{group_id:?}: {error}"),
                }
            }
            Err(error) => match error.scope {
                ErrorScope::Group { position } => {
                    let group = response.groups.iter().nth(position).unwrap_or_default();
                    eprintln!("{:?} failed with {}", group.group_id, error.code);
                }
                _ => eprintln!("{error}"),
            },
        }
    }
}
