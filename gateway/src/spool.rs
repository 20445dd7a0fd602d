//! Listeners that store records on disk, and forward them when the cluster is reachable.
//!
//! A session of such a listener talks to a `broker` in this process. That passes each batch to its `topic`, whose `worker`
//! has a thread and an outbox of its own:
//!
//! | file | job |
//! |---|---|
//! | `registry.rs` | starts and retires workers as the configuration changes |
//! | `broker.rs`, `requests.rs`, `produce.rs` | answer a connection's requests |
//! | `intake.rs` | checks a batch, and appends it |
//! | `ledger.rs`, `sequences.rs` | what the outbox's notes say: the topic's settings and codec, and the clients' sequence numbers |
//! | `linger.rs`, `codec.rs` | when records leave, and with which codec |
//! | `trouble.rs`, `report.rs`, `backoff.rs` | why a backlog does not move, what the operator sees of that, and when to try again |
//! | `folder.rs`, `refused.rs` | the files |

mod backoff;
mod broker;
mod codec;
mod folder;
mod intake;
mod ledger;
mod linger;
mod plan;
mod produce;
mod queue;
mod refused;
mod registry;
mod report;
mod requests;
mod sequences;
mod stragglers;
mod topic;
mod trouble;
mod verdict;
mod worker;

pub use broker::LocalBroker;
pub use folder::{DiskError, check_disks};
pub use registry::{Spools, Unready};
