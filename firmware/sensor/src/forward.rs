//! What the sensor does while its link is on.

use crate::Settings;
use crate::clock::ReadingClock;
use core::fmt::Display;
use embassy_net::Stack;
use embassy_time::with_timeout;
use embedded_storage::nor_flash::NorFlash;
use kafka_view_client::adapters::{BlockingFlash, Network, Outbox};
use kafka_view_client::outbox::{OutboxError, Status};
use kafka_view_client::producer::Flushed;
use log::{info, warn};

/// Waits for the network, forwards the backlog, and sets the clock if that is due.
pub async fn forward(
    outbox: &mut Outbox<'_, BlockingFlash<impl NorFlash>, impl Network>,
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

/// Logs why readings still wait, if they do, and the outbox's counters.
fn report(outcome: Result<Flushed, OutboxError<impl Display>>, status: &Status) {
    match (outcome, status.obstacle) {
        (Ok(Flushed::All), _) => {}
        (Err(error), _) => warn!("not forwarded: {error}"),
        (Ok(Flushed::TimedOut), Some(obstacle)) => warn!("not forwarded: {obstacle}"),
        (Ok(Flushed::TimedOut), None) => warn!("not forwarded: the time is up"),
    }
    let Status { accepted, records, possible_duplicates, refused, damaged, .. } = status;
    info!(
        "outbox: {accepted} accepted, {records} waiting, {possible_duplicates} possible duplicates, {refused} refused, {damaged} damaged"
    );
}
