//! What has to hold at the end of a trial.

use super::event::Event;
use super::ledger::Item;
use super::shape::{Role, Shape};
use super::trial::Trial;

/// A client may need this multiple of the payload's bytes, and of their time on the link.
const FACTOR: usize = 3;
/// For backoff, reconnecting and lookups. It is well below an outage or a request timeout.
const SLACK_MS: u64 = 12_000;
const SLACK_ROUND_TRIPS: u64 = 20;
/// An outbox sends the records before a refused one, and then those after it.
const ROUND_TRIPS_PER_REFUSAL: u64 = 2;
/// For heartbeats, commits, empty polls and metadata.
const OVERHEAD_PER_SECOND: usize = 1500;
const OVERHEAD_PER_PARTITION_SECOND: usize = 40;

#[derive(Clone, Copy, Debug)]
pub enum Property {
    /// A fault of one broker, partition, record or job does not hold up the others for long.
    Isolation,
    /// The bytes on the link stay within a small multiple of the payload.
    Economy,
    /// Every valid record arrives, unless a resend was unsafe. A sender stores no record twice.
    Delivery,
}

/// The results of a trial, by property.
pub struct Verdict {
    seed: u64,
    shape: Shape,
    results: [Result<(), String>; 3],
}

impl Property {
    pub const ALL: [Property; 3] = [Property::Isolation, Property::Economy, Property::Delivery];
}

impl Verdict {
    pub(super) fn new(trial: &Trial) -> Self {
        Verdict {
            seed: trial.seed,
            shape: trial.shape,
            results: [check_isolation(trial), check_economy(trial), check_delivery(trial)],
        }
    }

    /// Describes how the trial has violated a property, and its shape.
    pub fn violation(&self, property: Property) -> Option<String> {
        let complaint = self.results[property as usize].as_ref().err()?;
        Some(format!("seed {}: {property:?}: {complaint}\n  {:?}", self.seed, self.shape))
    }
}

/// Limits the wait of each record, and the pauses between arrivals. A record that never arrives violates `Delivery`.
fn check_isolation(trial: &Trial) -> Result<(), String> {
    let Trial { shape, ledger, .. } = trial;
    let refused = ledger.items.iter().filter(|item| !item.is_owed).count() as u64;
    let round_trips =
        SLACK_ROUND_TRIPS + if shape.role == Role::Outbox { refused * ROUND_TRIPS_PER_REFUSAL } else { 0 };
    let allowance_ms = |len| SLACK_MS + round_trips * shape.link.round_trip_ms + shape.link.transfer_ms(FACTOR * len);
    let max_wait_ms = allowance_ms(ledger.payload_len);
    // The connections share the link, so a piece may take as long as one for each broker.
    let max_pause_ms = allowance_ms(shape.brokers * ledger.largest_len);
    let arrivals = ledger.items.iter().enumerate().filter_map(|(id, item)| Some((item.arrived_at?, id)));
    let mut arrivals = Vec::from_iter(arrivals);
    arrivals.sort_unstable();

    let mut waiting_since = u64::MAX;
    for (index, &(arrived_at, id)) in arrivals.iter().enumerate().rev() {
        let item = &ledger.items[id];
        let ready_at = ready_at(trial, item);
        if arrived_at > ready_at + max_wait_ms {
            return Err(format!("record {id} of p{} waits from {ready_at} to {arrived_at} ms", item.partition));
        }
        waiting_since = waiting_since.min(ready_at);
        let paused_at = arrivals[..index].last().map_or(0, |previous| previous.0).max(waiting_since);
        if arrived_at > paused_at + max_pause_ms {
            return Err(format!("nothing arrives from {paused_at} to {arrived_at} ms, although records wait"));
        }
    }
    Ok(())
}

/// The time from which the event no longer excuses a record's wait.
fn ready_at(trial: &Trial, item: &Item) -> u64 {
    let shape = &trial.shape;
    let Some(event) = shape.event.filter(|_| item.arrived_at >= Some(shape.event_at)) else { return item.due_at };
    let cluster = &trial.world.cluster;
    let downtime_ms = |partition| event.downtime_ms(partition, (partition % shape.brokers) as i32);
    let is_shared = match (shape.role, event) {
        // An outbox is a single queue.
        (Role::Outbox, _) => true,
        // A member needs its coordinator, which the model does not move.
        (Role::Group, Event::SilentBroker(node) | Event::Restart(node)) => node == cluster.coordinator,
        _ => false,
    };
    let downtime_ms =
        if is_shared { (0..shape.brokers).map(downtime_ms).fold(0, u64::max) } else { downtime_ms(item.partition) };
    if downtime_ms == 0 { item.due_at } else { item.due_at.max(shape.event_at + downtime_ms) }
}

fn check_economy(trial: &Trial) -> Result<(), String> {
    let seconds = trial.world.now() as usize / 1000;
    let overhead = seconds * (OVERHEAD_PER_SECOND + trial.shape.partitions * OVERHEAD_PER_PARTITION_SECOND);
    let payload = trial.ledger.payload_len;
    let carried = trial.world.network.carried();
    // A share consumer starts with a few records at a time, and gets their whole batch each time.
    if carried > FACTOR * payload + trial.ledger.largest_len + overhead {
        return Err(format!("the link carries {carried} bytes for a payload of {payload}, in {seconds} s"));
    }
    Ok(())
}

fn check_delivery(trial: &Trial) -> Result<(), String> {
    let items = &trial.ledger.items;
    let missing = items.iter().filter(|item| item.is_outstanding()).count();
    if missing > 0 {
        let error = trial.ledger.first_error.as_deref().unwrap_or("no error");
        return Err(format!("{missing} of {} records never arrive ({error})", items.len()));
    }
    if let (Role::Producer, Some(error)) = (trial.shape.role, &trial.ledger.first_error) {
        return Err(format!("a stored record is reported as {error}"));
    }
    // A group repeats the records whose commit or acknowledgement was lost.
    let may_repeat =
        matches!(trial.shape.role, Role::Group | Role::Share) && trial.shape.event.is_some_and(Event::can_lose_request);
    let repeated = items.iter().filter(|item| item.copies > 1).count();
    if repeated > 0 && !may_repeat {
        return Err(format!("{repeated} of {} records arrive more than once", items.len()));
    }
    Ok(())
}
