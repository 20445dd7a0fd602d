//! Applications that use a client and check all that it reports. The schedules and the named cases share them.

mod consumer;
mod fleet;
mod group;
mod outbox;
mod producer;
mod run;
mod share;
mod workshop;

pub use consumer::ConsumerApp;
pub use fleet::Fleet;
pub use group::{Change, GroupApp};
pub use outbox::{Fate, OutboxApp, Site};
pub use producer::{ProducerApp, Sent};
pub use run::{App, Size};
pub use share::ShareApp;
pub use workshop::{Attempt, DELIVERY_LIMIT, Form, Habit, Shift, Workshop};
