//! Appends to an outbox without forwarding it. This is the outbox's `LogWriter` with a checkpoint that never changes.

#[cfg(all(feature = "file", unix))]
pub(super) mod bookmark;

use super::checkpoint::Checkpoint;
use super::error::{LogError, OutboxError};
use super::log::AppendTarget;
use super::storage::Storage;
use super::writer::{LogWriter, StorageState};
use crate::cluster::is_legal_topic_name;
use crate::error::{Error, Invalid};
use crate::producer::Record;
use core::fmt;
use oorandom::Rand32;

/// Appends records to an outbox's storage, without a producer or a cluster.
///
/// It writes the same format as [`Outbox`](super::Outbox), which can forward the records later, and
/// [`Contents`](super::Contents) can read them. It never removes a record. It writes no summaries, so do not use it on the
/// storage of an outbox whose handler [keeps notes](super::Handler::KEEPS_NOTES).
///
/// If a call fails on the storage or is canceled, the next call reads the storage again.
///
/// ```
/// use kafka_view_client::outbox::{Appender, OutboxError, Storage};
/// use kafka_view_client::producer::Record;
///
/// async fn keep<S: Storage>(storage: S, entropy: [u8; 32]) -> Result<(), OutboxError<S::Error>> {
///     let mut buffer = [0; 516];
///     let mut appender = Appender::new(storage, &mut buffer, entropy)?;
///     appender.append(&Record::new("readings", b"21.5"), None).await?;
///     appender.sync().await
/// }
/// ```
pub struct Appender<'m, S: Storage> {
    writer: LogWriter<'m, S>,
    /// The stored checkpoint, which each new sector repeats.
    checkpoint: Checkpoint,
    /// The source of the sectors' salts.
    random: Rand32,
}

impl<'m, S: Storage> Appender<'m, S> {
    /// Creates an appender, which reads its storage in the first call. `entropy` must be unpredictable.
    ///
    /// A record has to fit into `buffer`, as described for [`OutboxConfig::buffer_len`](super::OutboxConfig::buffer_len).
    /// An outbox that forwards the record needs a buffer and batches that are large enough too.
    ///
    /// # Errors
    ///
    /// The geometry is invalid, or the buffer is too small.
    pub fn new(storage: S, buffer: &'m mut [u8], entropy: [u8; 32]) -> Result<Self, Error> {
        if !storage.geometry().is_valid() {
            return Err(Invalid::Geometry.into());
        }
        let (writer, _) = LogWriter::new(storage, buffer)?;
        let seed = entropy.first_chunk().copied().unwrap_or_default();
        Ok(Appender { writer, checkpoint: Checkpoint::NEW, random: Rand32::new(u64::from_le_bytes(seed)) })
    }

    /// Appends a record. It is confirmed by the next [`sync`](Self::sync).
    ///
    /// `accepted_at` becomes [`StoredRecord::accepted_at`](super::StoredRecord::accepted_at), and the timestamp of a record
    /// that has none. The record is accepted if and only if this returns `Ok`, so a canceled call can be repeated.
    ///
    /// # Errors
    ///
    /// The record is invalid or can never fit, the storage has failed or is no outbox, or it is full ([`OutboxError::Full`]).
    pub async fn append(&mut self, record: &Record<'_>, accepted_at: Option<i64>) -> Result<(), OutboxError<S::Error>> {
        let accepted_at = accepted_at.unwrap_or(-1).max(-1);
        let len = self.writer.check_record(record, accepted_at)?;
        // A record for a topic that cannot exist would block the outbox that forwards it.
        if !is_legal_topic_name(record.topic) || matches!(record.topic, "." | "..") {
            return Err(Error::from(Invalid::TopicName).into());
        }
        if !self.writer.can_append_without_io(len) {
            let result = self.make_room(len).await;
            self.writer.finish_operation(result)?;
        }
        self.writer.push_record(record, accepted_at, len, &self.checkpoint);
        Ok(())
    }

    /// Confirms the accepted records: they now survive a power cut. A blank storage stays blank until a record is appended.
    ///
    /// # Errors
    ///
    /// The storage has failed or is no outbox. After a failure with records that were not synced, one call also fails with
    /// [`OutboxError::Unconfirmed`].
    pub async fn sync(&mut self) -> Result<(), OutboxError<S::Error>> {
        let result = self.sync_log().await;
        self.writer.finish_operation(result)?;
        self.writer.report_unconfirmed()
    }

    async fn make_room(&mut self, len: u32) -> Result<(), LogError> {
        self.begin_operation().await?;
        loop {
            match self.writer.log.append_target(len) {
                AppendTarget::HeadSector => return self.writer.log.buffer.flush().await,
                AppendTarget::Full => return Err(LogError::Full),
                target @ AppendTarget::NextSector => {
                    self.writer.save_checkpoint(&self.checkpoint, target, &mut (), || self.random.rand_u32()).await?;
                }
            }
        }
    }

    async fn sync_log(&mut self) -> Result<(), LogError> {
        self.begin_operation().await?;
        self.writer.log.sync().await
    }

    /// Reads the storage if necessary, and marks an operation as in progress, so that the next call notices a cancellation.
    async fn begin_operation(&mut self) -> Result<(), LogError> {
        if !self.writer.is_consistent() {
            self.writer.recover_from_storage(&mut self.checkpoint, &mut ()).await?;
        }
        self.writer.state = StorageState::Busy;
        Ok(())
    }
}

impl<S: Storage> fmt::Debug for Appender<'_, S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Appender({} records)", self.writer.log.next_record_number().saturating_sub(self.checkpoint.cursor))
    }
}

#[cfg(test)]
mod tests {
    use super::super::storage_for_tests::TestStorage;
    use super::super::{Contents, Medium, Outbox, OutboxConfig};
    use super::*;
    use crate::adapters::block_on;
    use crate::producer::Memory;
    use crate::time::{MIN_UNIX_MS, Time};
    use std::vec;

    const BUFFER_LEN: usize = 516;
    const RECORD: Record<'static> = Record::new("readings", &[7; 100]);

    type AppendResult = Result<(), OutboxError<()>>;

    fn append_with_appender(storage: &mut TestStorage, record: &Record<'_>) -> AppendResult {
        let mut buffer = [0; BUFFER_LEN];
        let mut appender = Appender::new(storage, &mut buffer, [1; 32])?;
        block_on(appender.append(record, Some(MIN_UNIX_MS)))?;
        block_on(appender.sync())
    }

    fn append_with_outbox(storage: &mut TestStorage, record: &Record<'_>) -> AppendResult {
        let mut config = OutboxConfig::new("broker");
        config.buffer_len = BUFFER_LEN;
        let mut memory = Memory::<_, 3>::new(vec![0; config.memory_len(3, 4, 1024)]);
        let mut outbox = Outbox::new(storage, &config, &mut memory, [2; 32])?;
        block_on(outbox.send(record, Time::new(0, Some(MIN_UNIX_MS))))?;
        block_on(outbox.sync())
    }

    fn count_records(storage: &mut TestStorage) -> u64 {
        block_on(Contents::open(storage, &mut [0; BUFFER_LEN])).unwrap().status().records
    }

    #[test]
    fn it_writes_the_same_entries_as_an_outbox_until_both_are_full() {
        for medium in [Medium::Flash, Medium::Disk] {
            let mut by_appender = TestStorage::new(medium);
            let mut by_outbox = TestStorage::new(medium);
            let mut accepted = 0;
            loop {
                let result = append_with_appender(&mut by_appender, &RECORD);
                assert_eq!(result, append_with_outbox(&mut by_outbox, &RECORD));
                assert_eq!(by_appender.entries(), by_outbox.entries());
                if result == Err(OutboxError::Full) {
                    break;
                }
                accepted += 1;
                assert_eq!(count_records(&mut by_appender), accepted);
            }
            assert!(accepted > 15, "the records should fill several sectors");
        }
    }

    #[test]
    fn it_refuses_the_same_records_as_an_outbox() {
        let long_name = "t".repeat(crate::cluster::MAX_TOPIC_NAME_LEN + 1);
        let bad_topics = ["", ".", "..", "a b", &long_name].map(|topic| Record::new(topic, b""));
        let others = [RECORD.partition(-1), RECORD.timestamp(-2), Record::new("t", &[0; 600])];
        for record in bad_topics.iter().chain(&others) {
            let mut storage = TestStorage::new(Medium::Disk);
            let result = append_with_appender(&mut storage, record);
            assert!(result.is_err());
            assert_eq!(result, append_with_outbox(&mut storage, record));
        }
    }

    #[test]
    fn a_sync_after_a_failed_one_reports_the_unconfirmed_records() {
        let mut storage = TestStorage::new(Medium::Disk);
        let mut buffer = [0; BUFFER_LEN];
        let mut appender = Appender::new(&mut storage, &mut buffer, [1; 32]).unwrap();
        block_on(appender.append(&RECORD, None)).unwrap();
        appender.writer.log.buffer.storage().fails_next_write.set(true);
        assert_eq!(block_on(appender.sync()), Err(OutboxError::Storage(())));
        assert_eq!(block_on(appender.sync()), Err(OutboxError::Unconfirmed { records: 1 }));
        block_on(appender.append(&RECORD, None)).unwrap();
        assert_eq!(block_on(appender.sync()), Ok(()));
        assert_eq!(count_records(&mut storage), 1);
    }
}
