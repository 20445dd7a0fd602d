//! The public handle of an outbox, with its blocking and its async methods.

use super::command::DiscardCounts;
use super::thread::OutboxThread;
use crate::outbox::Status;
use crate::owned::error::ClientError;
use crate::owned::runtime::Std;
#[cfg(feature = "tokio")]
use crate::owned::runtime::Tokio;
use crate::owned::settings::ClientSettings;
use crate::producer::{Flushed, Record};
use core::fmt;
use core::marker::PhantomData;
use core::time::Duration;
use std::path::Path;
use std::sync::{Arc, Mutex};

/// A producer whose queue is a file. Its records survive outages, restarts and power cuts.
///
/// `send` returns once the record is on the disk, whether or not the cluster is reachable. A thread of the outbox does all work
/// on the file, and forwards the records in the background. So no call blocks a tokio worker.
///
/// ```no_run
/// use kafka_view_client::owned::{Outbox, Tokio};
///
/// struct Meter {
///     outbox: Outbox<Tokio>,
/// }
///
/// impl Meter {
///     async fn record(&self, reading: &[u8]) -> Result<(), kafka_view_client::ClientError> {
///         self.outbox.send("readings", None, reading).await
///     }
/// }
///
/// # async fn example() -> Result<(), kafka_view_client::ClientError> {
/// let client = kafka_view_client::Client::new("localhost:9092").tokio();
/// let meter = Meter { outbox: client.outbox("readings.outbox").await? };
/// meter.record(b"21.5").await?;
/// # Ok(()) }
/// ```
///
/// The handle is `Clone`, `Send` and `Sync`. Concurrent calls of `send` share one `fsync`.
///
/// The outbox is a single queue, and each partition gets its records in order. If one topic is missing or forbidden, the records
/// for all topics wait until you fix that. `send` still succeeds then, so watch [`last_failure`](Self::last_failure) or the
/// [`status`](Self::status). The module [`outbox`](crate::outbox) states the guarantees.
///
/// A record that the cluster will never accept moves to the file `PATH.refused` beside the outbox, unless you set
/// [`on_refusal`](crate::Client::on_refusal). The next flush or `close` reports it.
///
/// Dropping the last handle closes the outbox, and waits for at most a second for the records in flight. An `Outbox<Std>` blocks
/// for that, and an `Outbox<Tokio>` leaves it to the thread. The remaining records are forwarded after the next start. Await
/// `close` if you want to open the file again.
pub struct Outbox<N> {
    thread: Arc<OutboxThread>,
    /// The counts when this handle was created or last flushed. The next flush reports only newer ones.
    reported: Arc<Mutex<DiscardCounts>>,
    network: PhantomData<fn() -> N>,
}

/// Generates each method twice: blocking, and async. It calls the method of the same name in `OutboxThread`.
macro_rules! outbox_methods {
    ($($(#[$doc:meta])* fn $name:ident $(<$life:lifetime>)? ($($argument:ident: $type:ty),*) -> $output:ty;)*) => {
        /// The blocking methods, for an outbox from [`Client`](crate::Client).
        impl Outbox<Std> {
            pub(in crate::owned) fn open(settings: &ClientSettings, path: &Path) -> Result<Self, ClientError> {
                let (thread, opened) = OutboxThread::spawn(settings, path, true)?;
                opened.wait()?;
                Ok(Outbox::new(thread.into()))
            }

            $(
                $(#[$doc])*
                pub fn $name $(<$life>)? (&self $(, $argument: $type)*) -> Result<$output, ClientError> {
                    self.thread.$name($($argument),*).wait()
                }
            )*

            #[doc = flush_timeout_docs!()]
            pub fn flush_timeout(&self, timeout: Duration) -> Result<Flushed, ClientError> {
                self.thread.flush_timeout(timeout, Arc::clone(&self.reported)).wait()
            }

            #[doc = flush_docs!()]
            pub fn flush(&self) -> Result<(), ClientError> {
                self.flush_timeout(Duration::MAX).map(drop)
            }
        }

        /// The async methods, for an outbox from [`Client::tokio`](crate::Client::tokio). Any call can be canceled, but the
        /// records of a canceled `send` may be stored all the same.
        #[cfg(feature = "tokio")]
        impl Outbox<Tokio> {
            pub(in crate::owned) async fn open(settings: &ClientSettings, path: &Path) -> Result<Self, ClientError> {
                let (thread, opened) = OutboxThread::spawn(settings, path, false)?;
                opened.await?;
                Ok(Outbox::new(thread.into()))
            }

            $(
                $(#[$doc])*
                pub async fn $name $(<$life>)? (&self $(, $argument: $type)*) -> Result<$output, ClientError> {
                    self.thread.$name($($argument),*).await
                }
            )*

            #[doc = flush_timeout_docs!()]
            pub async fn flush_timeout(&self, timeout: Duration) -> Result<Flushed, ClientError> {
                self.thread.flush_timeout(timeout, Arc::clone(&self.reported)).await
            }

            #[doc = flush_docs!()]
            pub async fn flush(&self) -> Result<(), ClientError> {
                self.flush_timeout(Duration::MAX).await.map(drop)
            }
        }
    };
}

macro_rules! flush_docs {
    () => {
        "Waits until the cluster has all records that were sent before this call. It waits through any outage, so prefer \
         `flush_timeout` where that could be too long.\n\n# Errors\n\nThe errors of `flush_timeout`."
    };
}

macro_rules! flush_timeout_docs {
    () => {
        "Waits until the cluster has all records that were sent before this call, for at most `timeout`. If the time runs out, \
         they stay in the outbox, and `last_failure` says why.\n\n# Errors\n\n\
         The records are blocked by something that an operator has to fix, such as a wrong password or a missing topic, or the \
         file has failed.\n\n\
         Or records have left the outbox undelivered since this handle was cloned or last flushed: `OutboxError::Refused` if the cluster refused \
         them, `OutboxError::Damaged` if they were unreadable, and `ErrorKind::Dropped` if `WhenFull::DropOldest` dropped them. \
         A handle reports that only once, so give each task that flushes its own clone."
    };
}

outbox_methods! {
    /// Stores a record with an optional key, and returns once it would survive a power cut. While the file is full, it waits
    /// for the cluster to make room, unless [`when_full`](crate::outbox::OutboxConfig::when_full) says otherwise.
    ///
    /// # Errors
    ///
    /// The record is invalid or too large, or the file is full and its records are blocked. If the file has failed, the record
    /// may or may not be stored. The outbox stays usable.
    fn send(topic: &str, key: Option<&[u8]>, value: &[u8]) -> ();

    /// Like `send`, for a record with headers, a partition or a timestamp.
    fn send_record(record: &Record<'_>) -> ();

    /// Like `send`, for many records with one `fsync`. After an error, the records before the failed one may be stored.
    fn send_all<'r>(records: impl IntoIterator<Item = Record<'r>>) -> ();

    /// Like `send_record`, but fails with [`OutboxError::Full`](crate::outbox::OutboxError::Full) instead of waiting for room.
    fn try_send(record: &Record<'_>) -> ();

    /// Checks that the cluster answers, that the login works, and that the topics of the records at the head of the queue
    /// exist. See [`Client`](crate::Client#mistakes-show-at-the-start).
    fn ready() -> ();

    /// Closes all connections, for example before a modem is switched off. The outbox keeps storing records, and stays off the
    /// network until the next flush, `ready` or `refuse_next`, or until a `send` has to wait for room. If such a call is
    /// waiting already, the outbox connects again at once.
    fn disconnect() -> ();

    /// Gives up the record that blocks the queue, such as one for a misspelled topic. The record goes to the
    /// file `PATH.refused`, or to the [handler](crate::Client::on_refusal). Returns `false` if no single record is at fault.
    fn refuse_next() -> bool;

    /// Unblocks a queue that waits for a missing partition. The waiting records for such partitions are then placed by their keys.
    fn repartition() -> ();

    /// Forwards only to the cluster with this ID from now on, or with `None` to the next cluster that answers. An outbox binds
    /// itself to the first cluster that it forwards to, so call this after replacing a cluster.
    fn bind(cluster_id: Option<&str>) -> ();

    /// Waits for at most five seconds for the records in flight, so that the next start does not send them again. Then it unlocks
    /// the file. It does not flush. All later calls on any handle fail.
    ///
    /// # Errors
    ///
    /// The file has failed. Or records were found damaged or were moved to `PATH.refused`, and no flush has reported them. The
    /// outbox is closed all the same.
    fn close() -> ();
}

impl<N> Outbox<N> {
    fn new(thread: Arc<OutboxThread>) -> Self {
        let reported = Arc::new(Mutex::new(DiscardCounts::from(&thread.status())));
        Outbox { thread, reported, network: PhantomData }
    }

    /// The backlog and the counters. It returns at once.
    ///
    /// The main fields are `records`, which counts the waiting records, `age_ms` of the oldest of them, and `free_bytes`.
    #[must_use]
    pub fn status(&self) -> Status {
        self.thread.status()
    }

    /// Explains why the waiting records cannot be forwarded, if they cannot. Use it for a log or a health check.
    ///
    /// After `close`, it says that the outbox is closed.
    #[must_use]
    pub fn last_failure(&self) -> Option<ClientError> {
        self.thread.last_failure()
    }
}

impl<N> Clone for Outbox<N> {
    fn clone(&self) -> Self {
        Outbox::new(Arc::clone(&self.thread))
    }
}

impl<N> fmt::Debug for Outbox<N> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Outbox").field("status", &self.status()).finish_non_exhaustive()
    }
}
