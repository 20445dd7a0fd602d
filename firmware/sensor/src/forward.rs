//! What the sensor does while its link is on.

use crate::Settings;
use crate::clock::ReadingClock;
use core::fmt::Display;
use embassy_net::Stack;
use embassy_time::with_timeout;
use embedded_storage::nor_flash::NorFlash;
use kafka_view_client::Error;
use kafka_view_client::adapters::{BlockingFlash, Network, Outbox};
use kafka_view_client::outbox::{Handler, OutboxError, Status, StoredRecord};
use kafka_view_client::producer::Flushed;
use log::{info, warn};

/// Waits for the network, forwards the backlog, and sets the clock if that is due.
pub async fn forward(
    outbox: &mut Outbox<'_, BlockingFlash<impl NorFlash>, impl Network, impl Handler>,
    clock: &mut ReadingClock<'_>,
    stack: Stack<'_>,
    settings: &Settings<'_>,
) {
    if with_timeout(settings.join_timeout, stack.wait_config_up()).await.is_err() {
        return warn!("not forwarded: the link is down, or DHCP does not answer");
    }
    let outcome = outbox.flush_timeout(settings.flush_timeout.into()).await;
    report(outcome, &outbox.status());
    outbox.disconnect().await;
    // SNTP comes last. smoltcp rate-limits ARP, so a lookup at a dead DNS server would delay the connection to the broker.
    clock.synchronize_if_due(settings.lookup_timeout()).await;
}

/// Logs a reading that the cluster will never accept. The log is the only place where it remains.
pub fn log_discarded(record: &StoredRecord<'_>, cause: Error) {
    let value = record.value.and_then(|value| core::str::from_utf8(value).ok()).unwrap_or_default();
    warn!("discarded {value}: {cause}");
}

/// Logs why readings still wait, if they do, and the outbox's counters.
fn report(outcome: Result<Flushed, OutboxError<impl Display>>, status: &Status) {
    match (outcome, status.obstacle) {
        (Ok(Flushed::All), _) => {}
        (Err(OutboxError::Refused { .. }), _) if status.records == 0 => {} // `log_discarded` has named them
        (Err(error), _) => warn!("not forwarded: {error}"),
        (Ok(Flushed::TimedOut), Some(obstacle)) => warn!("not forwarded: {obstacle}"),
        (Ok(Flushed::TimedOut), None) => warn!("not forwarded: the time is up"),
    }
    let Status { accepted, records, possible_duplicates, refused, damaged, .. } = status;
    info!(
        "outbox: {accepted} accepted, {records} waiting, {possible_duplicates} possible duplicates, {refused} refused, {damaged} damaged"
    );
}
