//! The worker's loop while its outbox is open. It reports the status, checks whether the outbox has to close, and then waits for a
//! new configuration, a batch, or the end of a period of forwarding.

use super::forwarding::Forwarding;
use super::{FileOutboxError, OutboxCloseReason, ServeResult, TICK_INTERVAL, TopicWorker};
use crate::config::SpoolTopic;
use crate::spool::append::TopicOutbox;
use crate::spool::attempt::settle;
use crate::spool::outbox_file::FileState;
use crate::spool::problem::ForwardingProblem;
use crate::spool::report::StatusReporter;
use crate::spool::resize::backlog_fits;
use crate::spool::topic::TopicReadiness;
use crate::spool::worker_config::{TopicRole, WorkerConfig};
use std::time::Duration;
use tracing::info;

impl TopicWorker {
    /// Appends and forwards until the outbox has to be closed.
    pub(super) async fn serve(
        &mut self,
        outbox: &mut TopicOutbox<'_>,
        opened_with: &WorkerConfig,
        reporter: &mut StatusReporter,
    ) -> ServeResult {
        let status = outbox.status();
        if status.records > 0 || matches!(self.state.borrow().readiness, TopicReadiness::Failed(_)) {
            info!(topic = self.topic_name, records = status.records, "the spool is open");
        }
        let mut config = opened_with.clone();
        let mut has_forwarded = false;
        let mut forwarding = Forwarding::new(&status, &config, self.link_budget.clone());
        self.log_role_effects(outbox, config.role);
        self.apply_settings(outbox, &config);
        let mut file_state_after_sync = None;
        loop {
            match file_state_after_sync.take().unwrap_or_else(|| outbox.machine().storage().state()) {
                FileState::Current => {}
                FileState::Replaced | FileState::Gone | FileState::Unreadable(_) => {
                    // The records of the open round would otherwise be sent again from the new file.
                    if let Some(timeout) = forwarding.settle_timeout(&outbox.status()) {
                        settle(outbox, timeout).await?;
                    }
                    return Ok(OutboxCloseReason::Reopen);
                }
                FileState::Overwritten => return Ok(OutboxCloseReason::Reopen),
            }
            let facts = self.update_topic_facts(outbox, &config).await?;
            let status = outbox.status();
            if status.records > 0 {
                config.upstream.spooled.mark_used(&self.topic_name);
            }
            if status.records == 0 || reporter.has_progressed(&status) {
                outbox.network().forget_failures();
                forwarding.on_progress();
            }
            let other_cluster_id =
                config.found_cluster_id.as_deref().filter(|id| !outbox.machine().accepts_cluster(id));
            let misconfiguration = outbox.network().misconfiguration().or_else(|| config.upstream.misconfiguration());
            let problem =
                ForwardingProblem::of(&status, misconfiguration, outbox.network().unanswered(), other_cluster_id);
            let is_full = self.update_fullness(&status);
            reporter.report(&config, status, problem.clone(), !is_full);
            self.publish_state(&config, &facts, &status, is_full, reporter.outage());
            forwarding.on_problem(outbox, &self.topic_name, &config, problem.as_ref()).await;

            let settle_timeout = forwarding.settle_timeout(&status);
            let is_outdated = config.forwarding != opened_with.forwarding
                || config.folder != self.folder
                || !config.upstream.has_same_access(&opened_with.upstream)
                || facts.has_append_time != self.has_append_time
                || self.config_updates.has_changed().is_err();
            if is_outdated || config.role == TopicRole::Stopping {
                self.has_append_time = facts.has_append_time;
                // Finish the open round first. Otherwise it is sent again after reopening, which duplicates records that have old
                // timestamps.
                if let Some(timeout) = settle_timeout.filter(|_| has_forwarded) {
                    settle(outbox, timeout).await?;
                }
                if let (TopicRole::Stopping, records @ 1..) = (config.role, outbox.status().records) {
                    info!(topic = self.topic_name, dir = %self.folder.path().display(), records, "a backlog stays in the spool");
                }
                return Ok(OutboxCloseReason::Reopen);
            }
            // A change of codec waits until the open round has finished, because after reopening it would be unknown whether the
            // cluster has stored that round. A round that was recovered from the file does not delay the change: its outcome is
            // unknown anyway, and resending it needs the memory for its codec.
            if self.has_pending_codec_change(outbox, &config) && (outbox.machine().is_settled() || !has_forwarded) {
                self.producer_codec = outbox.machine().handler().codec;
                return Ok(OutboxCloseReason::Reopen);
            }
            // A resize sends the open round, so it has to come after the change of codec.
            if let Some(reason) = self.resize_or_check_drained(outbox, config.role, settle_timeout).await? {
                return Ok(reason);
            }
            if self.replaced.is_due() {
                self.replaced.move_into(outbox).await;
                self.appender.on_records_imported(&outbox.status());
                self.apply_settings(outbox, &config);
                continue;
            }

            if is_full {
                forwarding.end_lingering(&status);
            }
            let has_pending_codec_change = self.has_pending_codec_change(outbox, &config);
            let mode = forwarding.next_mode(outbox, &config, has_pending_codec_change);
            has_forwarded = true;
            tokio::select! {
                biased;
                Ok(()) = self.config_updates.changed() => {
                    let old_role = config.role;
                    config = self.config_updates.borrow_and_update().clone();
                    forwarding.reset_backoff();
                    if config.role != old_role {
                        self.log_role_effects(outbox, config.role);
                    }
                    self.apply_settings(outbox, &config);
                }
                Some(request) = self.queue.recv() => {
                    config.upstream.spooled.mark_used(&self.topic_name);
                    forwarding.observe_backlog(&outbox.status());
                    file_state_after_sync = Some(self.append_and_sync(outbox, facts, request).await?);
                    // Forward after each sync too, so that busy clients cannot starve forwarding.
                    let has_pending_codec_change = self.has_pending_codec_change(outbox, &config);
                    let mode = forwarding.next_mode(outbox, &config, has_pending_codec_change);
                    forwarding.run(outbox, mode, Duration::ZERO).await?;
                }
                result = forwarding.run(outbox, mode, TICK_INTERVAL) => result?,
            }
            if let Some(warning) = outbox.machine_mut().take_warning() {
                reporter.log_warning_once(warning);
            }
        }
    }

    /// Applies the file sizes of a configured topic, or checks whether a retired topic has drained. Returns a reason if the
    /// outbox has to be closed.
    async fn resize_or_check_drained(
        &mut self,
        outbox: &mut TopicOutbox<'_>,
        role: TopicRole,
        settle_timeout: Option<Duration>,
    ) -> Result<Option<OutboxCloseReason>, FileOutboxError> {
        if let TopicRole::Configured(settings) = role {
            let is_resized =
                self.resizer.resize(outbox, &self.folder, &self.topic_name, settings.size, settle_timeout).await?;
            if is_resized {
                return Ok(Some(OutboxCloseReason::Resized));
            }
            outbox.machine_mut().handler_mut().refused.file.size = settings.refused_size;
        } else if outbox.machine().is_empty() && self.queue.is_empty() && self.replaced.is_empty() {
            let dir = self.folder.path().display();
            let warning = match self.folder.has_records_set_aside() {
                Ok(true) => ": its folder still holds records that were set aside",
                Ok(false) => "",
                Err(error) => {
                    &format!(": its folder may hold records that were set aside, but cannot be listed: {error}")
                }
            };
            info!(topic = self.topic_name, %dir, "no listener has this topic, and its backlog has drained{warning}");
            return Ok(Some(OutboxCloseReason::Drained));
        }
        Ok(None)
    }

    /// Whether the codec to forward with has changed since the outbox was opened.
    fn has_pending_codec_change(&self, outbox: &TopicOutbox<'_>, config: &WorkerConfig) -> bool {
        config.forwarding.effective_codec(outbox.machine().handler().codec)
            != config.forwarding.effective_codec(self.producer_codec)
    }

    /// Logs how the backlog is affected by the topic's role: it may delay a resize, have to drain, or be partitioned again.
    fn log_role_effects(&self, outbox: &mut TopicOutbox<'_>, role: TopicRole) {
        let topic = &self.topic_name;
        let records = outbox.status().records;
        match role {
            TopicRole::Configured(SpoolTopic { size, .. }) if !backlog_fits(outbox, size) => {
                info!(topic, records, size, "the spool keeps its old size until its backlog fits");
            }
            TopicRole::Retired if records > 0 => {
                info!(topic, records, "no listener has this topic: its backlog drains")
            }
            _ => {}
        }
        if role.repartitions() && records > 0 {
            info!(topic, records, "waiting records are partitioned again if the cluster lacks their partition");
        }
    }

    /// Configures the appender. If the operator has set `repartition`, it also lets the outbox choose new partitions for the waiting
    /// records whose partitions do not exist in the cluster.
    ///
    /// The worker calls this again for each new configuration, because the batches that arrived before it were validated against
    /// the old partition count.
    fn apply_settings(&mut self, outbox: &mut TopicOutbox<'_>, config: &WorkerConfig) {
        self.appender.configure(config);
        if config.role.repartitions() {
            outbox.machine_mut().repartition();
        }
    }
}
