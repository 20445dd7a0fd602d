//! The log's summary of a forward.

use core::fmt::Display;
use kafka_view_client::outbox::{OutboxError, Status};
use kafka_view_client::producer::Flushed;
use kafka_view_client::{Error, Invalid};
use log::{info, warn};

/// Logs why readings still wait, if they do, and the outbox's counters.
pub fn forward(outcome: Result<Flushed, OutboxError<impl Display>>, status: &Status) {
    match (outcome, status.obstacle) {
        (Ok(Flushed::All), _) => {}
        (Err(OutboxError::Client(Error::Invalid(Invalid::LogAppendTime))), _) => {
            let which = if status.records == 0 { "forwarded" } else { "partly forwarded, and" };
            warn!("{which} without timestamps: set message.timestamp.type=LogAppendTime on the topic");
        }
        (Err(error), _) => warn!("not forwarded: {error}"),
        (Ok(Flushed::TimedOut), Some(obstacle)) => warn!("not forwarded: {obstacle}"),
        (Ok(Flushed::TimedOut), None) => warn!("not forwarded: the time is up"),
    }
    let Status { accepted, records, possible_duplicates, refused, damaged, .. } = status;
    info!(
        "outbox: {accepted} accepted, {records} waiting, {possible_duplicates} possible duplicates, {refused} refused, {damaged} damaged"
    );
}
