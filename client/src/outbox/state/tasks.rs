//! The outbox's work on its storage: making room, syncing, and reading records for the forwarder.
//!
//! Every task first reads the storage if the previous task was interrupted. It ends by saving the checkpoint, if that has
//! changed or a new sector needs it.

use super::{Outbox, StorageTask};
use crate::error::Error;
use crate::outbox::config::WhenFull;
use crate::outbox::error::{LogError, OutboxError};
use crate::outbox::forwarder::RefusalHandlerOutcome;
use crate::outbox::handler::Handler;
use crate::outbox::log::{AppendTarget, LoadedRecord};
use crate::outbox::record::RecordBody;
use crate::outbox::storage::Storage;
use crate::outbox::writer::StorageState;
use crate::time::Time;

impl<S: Storage, H: Handler> Outbox<'_, S, H> {
    /// Runs a task. All work on the storage passes through here, so that a failure or a cancellation cannot go unnoticed.
    pub(super) async fn run_storage_task(&mut self, task: StorageTask) -> Result<(), OutboxError<S::Error>> {
        let result = self.try_run_storage_task(task).await;
        self.writer.finish_operation(result)
    }

    async fn try_run_storage_task(&mut self, task: StorageTask) -> Result<(), LogError> {
        self.check_not_corrupt()?;
        if !self.writer.is_consistent() {
            self.forwarder.restart_from_checkpoint();
            self.writer.recover_from_storage(&mut self.forwarder.checkpoint, &mut self.handler).await?;
            self.forwarder.on_checkpoint_saved();
        }
        self.writer.state = StorageState::Busy;
        if let StorageTask::Forward(now) = task {
            self.finish_attempt_and_build_next(now).await?;
        }
        loop {
            // Building an attempt may have corrupted the producer.
            self.check_not_corrupt()?;
            let log = &mut self.writer.log;
            let target = match task {
                StorageTask::MakeRoom(len) => log.append_target(len),
                // A blank storage gets its first sector at once, which marks it as an outbox.
                _ if log.head().header.open_serial == 0 => AppendTarget::NextSector,
                _ if self.forwarder.is_checkpoint_saved() => return log.sync().await,
                _ => AppendTarget::HeadSector,
            };
            match (task, target) {
                (StorageTask::MakeRoom(_), AppendTarget::HeadSector) => return log.buffer.flush().await,
                (_, AppendTarget::Full) if self.when_full == WhenFull::Wait => return Err(LogError::Full),
                (_, AppendTarget::Full) => self.drop_tail_sector().await?,
                _ => {}
            }
            let context = &mut self.forwarder.producer.cluster.brokers.context;
            let checkpoint = &self.forwarder.checkpoint;
            self.writer.save_checkpoint(checkpoint, target, &mut self.handler, || context.random()).await?;
            self.forwarder.on_checkpoint_saved();
        }
    }

    /// Fails if a bug may have corrupted the producer. Such a producer may wrongly report batches as stored, so no further
    /// checkpoint may be written.
    fn check_not_corrupt(&self) -> Result<(), LogError> {
        if self.forwarder.is_corrupt() { Err(LogError::Internal) } else { Ok(()) }
    }

    /// Drops the waiting records of the oldest sector, by moving the cursor past them.
    async fn drop_tail_sector(&mut self) -> Result<(), LogError> {
        let writer = &mut self.writer;
        let mut number = self.forwarder.checkpoint.cursor;
        let first_kept = loop {
            match writer.log.load_next_record(writer.oldest_position, number).await? {
                Some(found) if writer.log.is_in_tail(&found) => {
                    writer.oldest_position = found.end_position();
                    number = found.number + 1;
                }
                Some(found) => break found.number,
                None => break writer.log.next_record_number(),
            }
        };
        self.forwarder.drop_records_before(first_kept);
        writer.locate_oldest_record(&self.forwarder.checkpoint).await
    }

    /// Finishes the current attempt, passes a refused record to the handler, and builds the next attempt.
    async fn finish_attempt_and_build_next(&mut self, now: Time) -> Result<(), LogError> {
        let old_cursor = self.forwarder.checkpoint.cursor;
        let is_round_complete = self.forwarder.finish_attempt();
        if is_round_complete && self.read_position > self.writer.oldest_position {
            self.writer.oldest_position = self.read_position;
        }
        if let Some((number, cause)) = self.forwarder.pending_refusal() {
            let from = self.forwarder.resume_point().map_or(self.writer.oldest_position, |point| point.position);
            let found = self.writer.log.load_next_record(from, number).await?;
            let outcome = self.pass_refused_record_to_handler(found.filter(|found| found.number == number), cause);
            self.forwarder.on_handler_outcome(outcome, now);
        }
        if self.forwarder.checkpoint.cursor != old_cursor {
            self.writer.locate_oldest_record(&self.forwarder.checkpoint).await?;
        }

        let log = &mut self.writer.log;
        let Some(mut builder) = self.forwarder.begin_attempt(log.next_record_number(), now) else { return Ok(()) };
        let mut number = self.forwarder.checkpoint.cursor;
        self.read_position = self.writer.oldest_position;
        if let Some(point) = self.forwarder.resume_point() {
            number = point.number;
            self.read_position = point.position;
        }
        let end = self.forwarder.checkpoint.round.attempt_end();
        while number < end {
            let found = log.load_next_record(self.read_position, number).await?;
            let Some(found) = found.filter(|found| found.number < end) else { break };
            let body = RecordBody::decode(log.loaded_record_body(&found));
            if let Some(body) = body.filter(|body| body.to_stored_record(found.number).is_some()) {
                let flow = self.forwarder.offer_record(&mut builder, found.number, found.position(), &body);
                if flow.is_break() {
                    break;
                }
            }
            self.read_position = found.end_position();
            number = found.number + 1;
        }
        self.forwarder.seal_attempt(&builder, log.next_record_number(), now);
        Ok(())
    }

    /// Passes a refused record to the handler, if it is readable.
    fn pass_refused_record_to_handler(&mut self, found: Option<LoadedRecord>, cause: Error) -> RefusalHandlerOutcome {
        let Some(record) = found.and_then(|found| self.writer.log.stored_record(&found)) else {
            return RefusalHandlerOutcome::Unreadable;
        };
        let is_accepted = self.handler.refused(&record, cause);
        if !is_accepted {
            return RefusalHandlerOutcome::Declined;
        }
        let earlier = self.unreported_refusals.map_or(0, |(records, _)| records);
        self.unreported_refusals = Some((earlier + 1, cause));
        RefusalHandlerOutcome::Accepted
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::adapters::block_on;
    use crate::outbox::storage_for_tests::TestStorage;
    use crate::outbox::{Medium, Obstacle, OutboxConfig};
    use crate::producer::{Memory, Record};
    use std::vec;

    #[test]
    fn a_corrupt_outbox_fails_and_saves_no_progress() {
        let mut storage = TestStorage::new(Medium::Disk);
        let mut config = OutboxConfig::new("broker");
        config.buffer_len = 516;
        let mut memory = Memory::<_, 3>::new(vec![0; config.memory_len(3, 4, 1024)]);
        let mut outbox = Outbox::new(&mut storage, &config, &mut memory, [1; 32]).unwrap();
        let record = Record::new("readings", b"21.5");
        let now = Time::new(0, None);
        block_on(outbox.send(&record, now)).unwrap();
        block_on(outbox.sync()).unwrap();

        outbox.forwarder.producer.cluster.brokers.context.corrupt();
        // This moves the cursor in memory, as a batch that is wrongly reported as stored would.
        outbox.forwarder.drop_records_before(1);
        let internal = Err(OutboxError::Client(Error::Internal));
        assert!(outbox.is_due(now) && !outbox.is_empty());
        assert_eq!(outbox.status(now).obstacle, Some(Obstacle::Fault(Error::Internal)));
        assert_eq!(block_on(outbox.work(now)), internal);
        assert_eq!(block_on(outbox.send(&record, now)), internal);
        assert_eq!(block_on(outbox.sync()), internal);

        let mut buffer = [0; 516];
        let contents = block_on(crate::outbox::Contents::open(&mut storage, &mut buffer)).unwrap();
        assert_eq!(contents.status().records, 1);
    }
}
