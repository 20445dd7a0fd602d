//! Keeps the committed offsets that clients have fetched most recently.

use heapless::{String, Vec, format};
use kafka_view::messages::offset_fetch::CommittedOffset;
use log::{info, warn};

/// The group, the topic and the partition index, separated by spaces.
type Partition = String<60>;

/// The oldest entry comes first.
#[derive(Default)]
pub struct Offsets(Vec<(Partition, i64), 8>);

impl Offsets {
    pub fn keep(&mut self, committed: CommittedOffset<'_>) {
        let Ok(Some(offset)) = committed.offset else { return };
        let Some(partition) = partition_of(committed) else {
            warn!("not kept: an offset whose group and topic have long names");
            return;
        };
        self.0.retain(|(other, _)| *other != partition);
        if self.0.is_full() {
            self.0.remove(0);
        }
        _ = self.0.push((partition, offset));
    }

    pub fn log(&self) {
        for (partition, offset) in &self.0 {
            info!("offset {partition}: {offset}");
        }
    }
}

fn partition_of(committed: CommittedOffset<'_>) -> Option<Partition> {
    let group_id = committed.group_id.unwrap_or_default();
    let index = committed.partition_index;
    match committed.topic_id {
        Some(topic_id) => format!("{group_id} {topic_id} {index}").ok(),
        None => format!("{group_id} {} {index}", committed.topic_name.unwrap_or_default()).ok(),
    }
}
