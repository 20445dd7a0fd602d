//! The state of a [`Producer`](super::Producer) that its calls and its thread share, and what each of them does with it.

use super::error::count_records;
use super::explain::Explain;
use super::producer_cell::{ProducerCell, explain};
use super::producer_watch::FailureWatch;
use super::runtime::Std;
use super::settings::ClientSettings;
use crate::adapters::{self, Network, ProducerCall, block_on, drive};
use crate::cluster::ClusterClient;
use crate::error::Error;
use crate::producer::{
    self, DEFAULT_DELIVERY_TIMEOUT_MS, Delivery, FailureContext, ProduceError, ProducerConfig, StoredBatchCopy,
};
use crate::time::millis;
use core::time::Duration;
use std::collections::VecDeque;
use std::format;
use std::string::String;
use std::time::Instant;

pub(super) struct ProducerState {
    cell: ProducerCell<Std>,
    has_handler: bool,
    /// The batches that the thread has stored, and that the handler has yet to see.
    stored_batches: VecDeque<StoredBatchCopy>,
    pub activity: ThreadActivity,
    pub watch: FailureWatch,
}

/// Whether the thread may use the network.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum ThreadActivity {
    Active,
    /// The latest call that may wait was `disconnect`.
    Resting,
}

/// For the application's calls.
impl ProducerState {
    pub fn new(
        network: Std,
        config: &ProducerConfig<'_>,
        settings: &ClientSettings,
        has_handler: bool,
    ) -> Result<Self, Error> {
        Ok(ProducerState {
            cell: ProducerCell::build(network, config, settings, None)?,
            has_handler,
            stored_batches: VecDeque::new(),
            activity: ThreadActivity::Active,
            watch: FailureWatch::default(),
        })
    }

    pub fn inspect<T>(&self, look: impl FnOnce(&adapters::Producer<'_, Std>) -> T) -> T {
        self.cell.with_client(|client| look(client))
    }

    /// Whether the thread has finished batches that the handler has yet to see.
    #[inline]
    pub fn has_batches_for_handler(&mut self) -> bool {
        let has_failed_batch =
            |client: &mut adapters::Producer<'_, Std>| client.machine.peek_failed_delivery().is_some();
        self.has_handler && (!self.stored_batches.is_empty() || self.cell.with_client_mut(has_failed_batch))
    }

    /// Passes the batches that the thread has stored to the handler. Call it before any call that takes deliveries, to keep
    /// their order.
    #[inline]
    pub fn deliver_stored_batches(&mut self, handler: &mut Option<impl FnMut(&mut Delivery<'_, '_>)>) {
        let Some(handler) = handler else { return };
        while let Some(batch) = self.stored_batches.pop_front() {
            handler(&mut batch.delivery());
        }
    }

    #[inline]
    pub fn call<H, T>(
        &mut self,
        handler: &mut Option<H>,
        run: impl FnOnce(&mut ProducerCall<'_, '_, Std, H>) -> T,
    ) -> T {
        self.cell.with_client_mut(|client| {
            let adapters::Producer { machine, network, report, .. } = client;
            let result = run(&mut ProducerCall { machine, network, report, handler, has_thread: true });
            // The thread's checks are too rare to see that one failure has ended before the next.
            if failure_for_next_call(client, self.has_handler).is_none() {
                self.watch.on_nothing_untaken();
            }
            result
        })
    }

    pub fn attended_until(&self) -> u64 {
        self.inspect(|client| client.machine.attended_until())
    }
}

/// For the thread.
impl ProducerState {
    /// Whether the thread has records to look after, and may use the network.
    pub fn has_records_to_send(&self) -> bool {
        self.activity == ThreadActivity::Active && self.inspect(|client| !client.machine.is_empty())
    }

    /// Drives the producer until its queue is empty, the time is up, or it is interrupted. An error that lasts waits for the next
    /// call.
    pub fn drive_in_background(&mut self, duration: Duration, is_interrupted: impl Fn() -> bool) {
        self.cell.with_client_mut(|client| {
            let adapters::Producer { machine, network, report, .. } = client;
            let check = |machine: &mut producer::Producer<'_>| {
                if self.has_handler {
                    // The records behind a stored batch need not wait for the handler.
                    machine.take_stored_deliveries(|delivery| self.stored_batches.push_back(delivery.copy()));
                } else {
                    report.drain_deliveries(machine, &mut None::<fn(&mut Delivery<'_, '_>)>);
                }
                machine.discard_ended_error();
                (machine.is_empty() || is_interrupted()).then_some(())
            };
            // The extra millisecond makes up for the rounding.
            let deadline = network.now().uptime() + millis(duration) + 1;
            block_on(drive(network, machine, deadline, check));
        });
    }

    pub fn fail_logins(&mut self) {
        self.cell.with_client_mut(|client| client.machine.fail_logins());
    }

    /// Whether a failure waits for the application, and may have to be reported.
    pub fn has_unreported_failure(&mut self) -> bool {
        let untaken = self.untaken_failure().map(|(error, _)| error);
        self.watch.is_unreported(untaken)
    }

    /// Returns the message to report, if the application has not heard of a failure for too long.
    pub fn check_for_unheard_failure(&mut self) -> Option<String> {
        let (untaken, context) = self.untaken_failure().unzip();
        let outage = self.inspect(|client| client.machine.current_error()).filter(|_| self.has_records_to_send());
        let delivery_timeout_ms = self.cell.with_config(|config| config.delivery_timeout_ms);
        let outage_limit = Duration::from_millis(delivery_timeout_ms.unwrap_or(DEFAULT_DELIVERY_TIMEOUT_MS).into());
        let now = Instant::now();
        let due_failure = self.watch.check_failure(untaken, now);
        let due_outage = self.watch.check_outage(outage.is_some(), outage_limit, now);
        self.inspect(|client| {
            if let Some(error) = due_failure {
                let subject = match error {
                    ProduceError::Undelivered { .. } if self.has_handler => "a failed batch that waits for its handler",
                    ProduceError::Undelivered { .. } | ProduceError::Client(_) => {
                        "an error that no call has returned yet"
                    }
                };
                let error = explain(error.into(), &client.machine, &client.network, &context?);
                return Some(format!("a producer has {subject}: {error}"));
            }
            let seconds = due_outage?.as_secs();
            let records = count_records(client.machine.queued_record_count() as u64);
            let cause = client.explain(outage?);
            Some(format!("a producer has been failing for {seconds} s, with {records} still queued: {cause}"))
        })
    }

    /// The failure that waits for a call or for the handler, with the context of its records.
    fn untaken_failure(&mut self) -> Option<(ProduceError, FailureContext)> {
        self.cell.with_client_mut(|client| match failure_for_next_call(client, self.has_handler) {
            Some(error) => Some((error, client.report.first_undelivered.clone())),
            None => client.machine.peek_failed_delivery(),
        })
    }
}

/// The failure that a call has yet to return. Failures that the handler has seen do not count, although `flush` returns them too.
#[inline]
fn failure_for_next_call(client: &adapters::Producer<'_, Std>, has_handler: bool) -> Option<ProduceError> {
    let undelivered = client.report.undelivered().filter(|_| !has_handler);
    undelivered.or_else(|| Some(client.machine.as_brokers().context.unreported_error()?.into()))
}
