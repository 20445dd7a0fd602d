//! Rescues the backlog of an outbox whose path has come to name another file. The old file may have no name any more, so closing it
//! would lose confirmed records.
//!
//! The records move to the end of the new outbox, except for those that the new file has too because it is a copy. What does not
//! fit is saved in a file of its own.

use super::append::TopicOutbox;
use super::folder::{CONTENTS_BUFFER_LEN, TopicFolder};
use super::notes::{TopicNotes, UNSEQUENCED_NOTE, codec_note};
use super::outbox_file::OutboxFile;
use super::refused::SET_ASIDE_BUFFER_LEN;
use super::sequences::ProducerStates;
use crate::config::SpoolTopic;
use kafka_view::compression::Codec;
use kafka_view_client::adapters::refused::{new_appender, record_to_resend};
use kafka_view_client::outbox::{Contents, Handler, OutboxError, Status};
use kafka_view_client::producer::Record;
use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;
use tokio::time::Instant;
use tracing::{error, info, warn};

/// How long to wait after a backlog could not be set aside.
const RETRY_BACKOFF: Duration = Duration::from_secs(10);

type Result<T> = std::result::Result<T, OutboxError<io::Error>>;

/// What an outbox knew when it was closed.
pub struct ClosedOutbox {
    pub status: Status,
    has_open_round: bool,
    producers: ProducerStates,
    codec: Codec,
}

impl ClosedOutbox {
    pub fn new(outbox: &mut TopicOutbox<'_>) -> Self {
        let status = outbox.status();
        let has_open_round = !outbox.machine().is_settled();
        let TopicNotes { producers, codec, .. } = outbox.machine_mut().handler_mut();
        ClosedOutbox { status, has_open_round, producers: std::mem::take(producers), codec: *codec }
    }
}

/// A topic's files that were replaced while they were open, and whose backlogs are not yet safe.
pub struct ReplacedOutboxes {
    topic: String,
    folder: TopicFolder,
    files: Vec<ReplacedOutbox>,
    next_attempt_at: Instant,
}

impl ReplacedOutboxes {
    pub fn new(topic: String, folder: TopicFolder) -> Self {
        ReplacedOutboxes { topic, folder, files: Vec::new(), next_attempt_at: Instant::now() }
    }

    pub fn set_folder(&mut self, folder: TopicFolder) {
        self.folder = folder;
    }

    pub fn push(&mut self, file: OutboxFile, closed: ClosedOutbox) {
        if closed.has_open_round {
            warn!(topic = self.topic, "the cluster may get the records in flight twice");
        }
        self.files.push(ReplacedOutbox { file, closed: Some(closed), rescued_end: 0, set_aside_path: None });
    }

    pub fn is_empty(&self) -> bool {
        self.files.is_empty()
    }

    /// Whether it is time to move a backlog, or to set it aside.
    pub fn is_due(&self) -> bool {
        !self.is_empty() && Instant::now() >= self.next_attempt_at
    }

    /// Skips the records that also wait in the `new` file, because it is a copy.
    pub async fn skip_records_in(&mut self, new: &mut OutboxFile) {
        for replaced in &mut self.files {
            // An unreadable file shows when it is opened as an outbox, or when its backlog is moved.
            let _ = Box::pin(replaced.skip_records_in(new)).await;
        }
    }

    /// Moves the backlogs into the outbox, and sets aside what it does not take.
    pub async fn move_into(&mut self, outbox: &mut TopicOutbox<'_>) {
        let topic = &self.topic;
        for mut replaced in std::mem::take(&mut self.files) {
            match Box::pin(replaced.move_into(outbox)).await {
                Ok(records) => info!(topic, records, "the backlog of the replaced file has moved to the new one"),
                Err(failure) => {
                    warn!(topic, "the new file does not take the whole backlog of the replaced one: {failure}");
                    self.files.push(replaced);
                }
            }
        }
        self.set_aside().await;
    }

    /// Saves the backlogs beside the outbox. A file stays open until that has succeeded.
    pub async fn set_aside(&mut self) {
        let topic = &self.topic;
        for mut replaced in std::mem::take(&mut self.files) {
            let path = replaced.set_aside_path.get_or_insert_with(|| self.folder.new_replaced_path()).clone();
            let file = path.display();
            match Box::pin(replaced.save(&path)).await {
                Ok(0) => {}
                Ok(records) => {
                    error!(topic, records, %file, "the backlog of the replaced file is set aside: send it as refused records are sent");
                }
                Err(failure) => {
                    error!(topic, %file, "the backlog of the replaced file is lost if the gateway stops: {failure}");
                    self.files.push(replaced);
                    self.next_attempt_at = Instant::now() + RETRY_BACKOFF;
                }
            }
        }
    }
}

/// A replaced file that is still open.
struct ReplacedOutbox {
    file: OutboxFile,
    /// It is taken by the first attempt to move the records.
    closed: Option<ClosedOutbox>,
    /// The records before this number are safe elsewhere.
    rescued_end: u64,
    /// It is chosen by the first attempt to set the records aside.
    set_aside_path: Option<PathBuf>,
}

impl ReplacedOutbox {
    /// Skips the first records if they also wait in `other`, with the same numbers and times of arrival.
    async fn skip_records_in(&mut self, other: &mut OutboxFile) -> Result<()> {
        let mut own_buffer = vec![0; CONTENTS_BUFFER_LEN];
        let mut other_buffer = vec![0; CONTENTS_BUFFER_LEN];
        let mut own = Contents::open(&mut self.file, &mut own_buffer).await?;
        let mut other = Contents::open(other, &mut other_buffer).await?;
        while let Some(record) = own.next_record().await? {
            loop {
                match other.next_record().await? {
                    Some(twin) if twin.number < record.number => {}
                    Some(twin) if twin == record => break,
                    _ => return Ok(()),
                }
            }
            self.rescued_end = self.rescued_end.max(record.number + 1);
        }
        Ok(())
    }

    /// Appends the remaining records to `outbox`, and returns their number. After an error, some may have been moved.
    async fn move_into(&mut self, outbox: &mut TopicOutbox<'_>) -> Result<u64> {
        let mut buffer = vec![0; CONTENTS_BUFFER_LEN];
        let mut contents = Contents::open(&mut self.file, &mut buffer).await?;
        if let Some(ClosedOutbox { status, producers, codec, .. }) = self.closed.take() {
            // After a failed write, the producers' state could count a batch that the file lacks, and its retry would be lost.
            let has_all_records = contents.status().accepted == status.accepted;
            carry_over_notes(outbox, if has_all_records { producers } else { ProducerStates::default() }, codec)
                .await?;
        }
        let mut end = self.rescued_end;
        let result = copy_records(&mut contents, &mut end, async |record, _| outbox.try_send(record).await).await;
        outbox.sync().await?;
        self.rescued_end = end;
        result
    }

    /// Appends the remaining records to a file in the format of an outbox, and returns their number. It creates no file for none.
    async fn save(&mut self, path: &Path) -> Result<u64> {
        let max_size = self.file.size();
        let mut read_buffer = vec![0; CONTENTS_BUFFER_LEN];
        let mut contents = Contents::open(&mut self.file, &mut read_buffer).await?;
        let Status { accepted, records, bytes, .. } = contents.status();
        if records == 0 || self.rescued_end >= accepted {
            return Ok(0);
        }
        // Large records can leave half of each sector unused.
        let size = (2 * bytes + SpoolTopic::MIN_SIZE).min(max_size);
        let mut write_buffer = vec![0; SET_ASIDE_BUFFER_LEN];
        let mut appender = new_appender(path, size, &mut write_buffer)?;
        let mut end = self.rescued_end;
        let append = async |record: &Record<'_>, accepted_at| appender.append(record, accepted_at).await;
        let result = copy_records(&mut contents, &mut end, append).await;
        appender.sync().await?;
        self.rescued_end = end;
        result
    }
}

/// Passes each record from the number `end` on to `append`, with its time of arrival, and moves `end` past it. Returns their number.
async fn copy_records(
    contents: &mut Contents<'_, &mut OutboxFile>,
    end: &mut u64,
    mut append: impl AsyncFnMut(&Record<'_>, Option<i64>) -> Result<()>,
) -> Result<u64> {
    let mut count = 0;
    while let Some(record) = contents.next_record().await? {
        if record.number >= *end {
            let headers: Vec<_> = record.headers.iter().collect();
            append(&record_to_resend(&record, &headers), record.accepted_at).await?;
            *end = record.number + 1;
            count += 1;
        }
    }
    Ok(count)
}

/// Gives `outbox` the state of the running producers, whose next batches continue the old file. A copy would otherwise report a gap
/// in their sequence numbers.
async fn carry_over_notes(outbox: &mut TopicOutbox<'_>, producers: ProducerStates, codec: Codec) -> Result<()> {
    let machine = outbox.machine_mut();
    machine.handler_mut().producers = producers;
    let summary = machine.handler_mut().summary().to_vec();
    machine.note(&summary).await?;
    machine.note(UNSEQUENCED_NOTE).await?;
    if machine.handler().codec == Codec::None {
        machine.note(&codec_note(codec)).await?;
    }
    Ok(())
}
