//! What a producer on a host does when it is dropped: it flushes if it may block, and reports the records that are lost.

use super::explain::Explain;
use super::runtime::HostNetwork;
use crate::adapters::{Network, ProducerCall, block_on};
use crate::cluster::ClusterClient;
use crate::producer::{Delivery, Flushed, ProduceError};
use core::fmt::{Arguments, Display};
use core::time::Duration;
use std::io::Write;
use std::string::ToString;

/// How long the drop of a blocking producer waits for its queued records.
const DROP_FLUSH_TIMEOUT: Duration = Duration::from_secs(5);

/// Finishes a producer from a `Client`.
pub(super) fn finish_with_explanation<N: HostNetwork, H: FnMut(&mut Delivery<'_, '_>)>(
    call: &mut ProducerCall<'_, '_, N, H>,
) {
    finish(call, |call, error| call.explain(error));
}

/// Finishes a producer on a `StdNetwork` or a `TokioNetwork`.
pub(super) fn finish_briefly<N: Network, H: FnMut(&mut Delivery<'_, '_>)>(call: &mut ProducerCall<'_, '_, N, H>) {
    finish(call, |_, error| error);
}

fn finish<N: Network, H: FnMut(&mut Delivery<'_, '_>), E: Display>(
    call: &mut ProducerCall<'_, '_, N, H>,
    describe: impl Fn(&ProducerCall<'_, '_, N, H>, ProduceError) -> E,
) {
    let may_block = N::KIND.is_known_to_block() && !std::thread::panicking();
    let mut flush_error = None;
    if may_block {
        // The thread may have finished batches since the latest call.
        call.report.drain_deliveries(call.machine, call.handler);
    }
    if may_block && !call.machine.is_empty() && !call.report.is_unchanged_since_flush(call.machine) {
        // An error from before the drop must not end the last attempt. It only explains why records remain.
        let earlier_error = call.machine.take_error().map(ProduceError::Client);
        flush_error = match block_on(call.flush_timeout(DROP_FLUSH_TIMEOUT)) {
            Ok(Flushed::All) => None,
            Ok(Flushed::TimedOut) => earlier_error,
            Err(error) => Some(error),
        };
    }
    for error in flush_error.into_iter().chain(call.report.take_undelivered()) {
        report_loss(format_args!("a producer was dropped with an error: {}", describe(call, error)));
    }
    let count = call.machine.queued_record_count();
    if count > 0 {
        let detail = match call.machine.current_error() {
            Some(error) => describe(call, ProduceError::Client(error)).to_string(),
            None => "end with a successful `flush`".into(),
        };
        report_loss(format_args!(
            "a producer was dropped with queued records, so {count} may not have been stored: {detail}"
        ));
    }
}

/// Reports lost records that no call can report. If no logger takes the message, it goes to standard error.
pub(super) fn report_loss(message: Arguments<'_>) {
    let message = message.to_string();
    error!("{}", message.as_str());
    #[cfg(feature = "log")]
    if log::log_enabled!(log::Level::Error) {
        return;
    }
    // Unlike `eprintln!`, this does not panic if standard error is closed.
    let _ = writeln!(std::io::stderr(), "kafka-view: {message}");
}
