//! Carries one result from a client's background task or thread to a caller, who either blocks or awaits it.

use super::error::ClientError;
use crate::error::{Error, Invalid};
use core::pin::Pin;
use core::task::{Context, Poll, Waker};
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};

/// The sending half. Dropping it without a result tells the caller that the client is closed.
pub(super) struct Reply<T> {
    slot: Arc<ReplySlot<T>>,
    is_sent: bool,
}

/// The receiving half.
pub(super) struct PendingReply<T>(Arc<ReplySlot<T>>);

struct ReplySlot<T> {
    state: Mutex<ReplyState<T>>,
    has_result: Condvar,
}

struct ReplyState<T> {
    result: Option<Result<T, ClientError>>,
    waker: Option<Waker>,
}

pub(super) fn reply_channel<T>() -> (Reply<T>, PendingReply<T>) {
    let state = Mutex::new(ReplyState { result: None, waker: None });
    let slot = Arc::new(ReplySlot { state, has_result: Condvar::new() });
    (Reply { slot: Arc::clone(&slot), is_sent: false }, PendingReply(slot))
}

impl<T> Reply<T> {
    pub fn send(mut self, result: Result<T, ClientError>) {
        self.is_sent = true;
        self.slot.fill(result);
    }

    /// Whether the caller has stopped waiting.
    pub fn is_canceled(&self) -> bool {
        Arc::strong_count(&self.slot) == 1
    }
}

impl<T> Drop for Reply<T> {
    fn drop(&mut self) {
        if !self.is_sent {
            self.slot.fill(Err(Error::from(Invalid::Closed).into()));
        }
    }
}

impl<T> ReplySlot<T> {
    fn fill(&self, result: Result<T, ClientError>) {
        let mut state = lock(&self.state);
        state.result = Some(result);
        let waker = state.waker.take();
        drop(state);
        match waker {
            Some(waker) => waker.wake(),
            None => self.has_result.notify_one(),
        }
    }
}

#[cfg(all(feature = "file", unix))]
impl<T> PendingReply<T> {
    /// Blocks until the result has arrived.
    pub fn wait(self) -> Result<T, ClientError> {
        let mut state = lock(&self.0.state);
        loop {
            if let Some(result) = state.result.take() {
                return result;
            }
            state = self.0.has_result.wait(state).unwrap_or_else(PoisonError::into_inner);
        }
    }
}

impl<T> Future for PendingReply<T> {
    type Output = Result<T, ClientError>;

    fn poll(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Self::Output> {
        let mut state = lock(&self.0.state);
        state.waker = Some(context.waker().clone());
        state.result.take().map_or(Poll::Pending, Poll::Ready)
    }
}

/// Locks a mutex, even a poisoned one.
///
/// Only the application's code, such as a waker or a token source, can panic while a lock is held. The waiting callers must get
/// their results even after such a panic.
pub(super) fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
