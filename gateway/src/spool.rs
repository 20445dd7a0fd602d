//! Listeners that store records on disk, and forward them when the cluster is reachable.
//!
//! A session of such a listener talks to an in-process broker instead of the cluster. The broker passes each batch to the worker
//! of the batch's topic. Each worker has its own thread, and its own outbox, which is a log in a file. The outbox forwards its
//! records in *rounds*: sets of batches that it sends together, and sends again if it is reopened before they are acknowledged.
//!
//! | file | job |
//! |---|---|
//! | `registry.rs`, `worker_config.rs` | start, reconfigure and retire workers as the configuration changes |
//! | `broker.rs`, `requests.rs`, `produce.rs` | answer a connection's requests |
//! | `topic.rs`, `queue.rs`, `refusal.rs` | carry batches to a worker, and its results back |
//! | `append.rs` | validates a batch, and appends it |
//! | `notes.rs`, `sequences.rs` | store the topic's settings, its codec and the clients' sequence numbers in the outbox |
//! | `pending_retries.rs` | keeps batches in order while a refused one is being retried |
//! | `linger.rs`, `codec.rs` | when records are forwarded, and with which codec |
//! | `link_budget.rs`, `window.rs`, `turn.rs`, `attempt.rs` | share the link among the topics |
//! | `problem.rs`, `report.rs`, `backoff.rs` | why a backlog is stuck, what the operator sees of that, and when to try again |
//! | `folder.rs`, `outbox_file.rs`, `refused.rs`, `replaced.rs`, `resize.rs` | the files |

mod append;
mod attempt;
mod backoff;
mod broker;
mod codec;
mod folder;
mod linger;
mod link_budget;
mod notes;
mod outbox_file;
mod pending_retries;
mod problem;
mod produce;
mod queue;
mod refusal;
mod refused;
mod registry;
mod replaced;
mod report;
mod requests;
mod resize;
mod sequences;
mod topic;
mod turn;
mod window;
mod worker;
mod worker_config;

pub use broker::LocalBroker;
pub use folder::{DiskError, check_disks};
pub use registry::{Spools, Unready};
