//! The log's summary of a forward.

use core::fmt::Display;
use kafka_view_client::outbox::Status;
use log::{info, warn};

/// Logs why readings still wait, if they do, and the outbox's counters.
pub fn forward(outcome: Result<bool, impl Display>, status: &Status) {
    match (outcome, status.obstacle) {
        (Ok(true), _) => {}
        (Err(error), _) => warn!("not forwarded: {error}"),
        (Ok(false), Some(obstacle)) => warn!("not forwarded: {obstacle}"),
        (Ok(false), None) => warn!("not forwarded: the time is up"),
    }
    let Status { accepted, records, possible_duplicates, refused, damaged, .. } = status;
    info!(
        "outbox: {accepted} accepted, {records} waiting, {possible_duplicates} possible duplicates, {refused} refused, {damaged} damaged"
    );
}
