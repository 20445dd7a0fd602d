//! The background task of a shared producer. It alternates between I/O under the lock and waiting without the lock.

use super::producer_drop::report_unheard;
use super::reply::lock;
use super::runtime::Tokio;
use super::shared_state::SharedProducerState;
use crate::adapters::Network;
use core::future::poll_fn;
use core::task::Poll;
use std::sync::{Arc, Mutex};

/// Runs the producer until it is closed and every record has its outcome.
///
/// The `wait` of a `TokioNetwork` returns whenever the task is woken, so a sender can interrupt the wait with the task's waker.
pub(super) fn producer_task(state: Arc<Mutex<SharedProducerState>>, mut network: Tokio) -> impl Future<Output = ()> {
    // The guard is created outside the future, so that its `Drop` runs even if the task is dropped before its first poll.
    let guard = FailPendingRecordsOnDrop(state);
    async move {
        loop {
            let (unheard, wake_at) = poll_fn(|context| {
                let mut state = lock(&guard.0);
                Poll::Ready((state.check_for_unheard_failure(), state.do_background_work(&mut network, context)))
            })
            .await;
            // The lock is released before the report, because a logger may call the producer.
            if let Some(error) = unheard {
                report_unheard(format_args!("a shared producer has an error that no call has returned yet: {error}"));
            }
            let Some(wake_at) = wake_at else { break };
            network.wait(wake_at).await;
        }
        drop(guard);
    }
}

/// Closes the producer and fails its pending records when the task ends. So no caller keeps waiting if the runtime shuts down.
struct FailPendingRecordsOnDrop(Arc<Mutex<SharedProducerState>>);

impl Drop for FailPendingRecordsOnDrop {
    fn drop(&mut self) {
        lock(&self.0).on_task_ended();
    }
}
