//! The queue of batches that wait for a topic's worker. It is limited by bytes, and applies backpressure: while it is full, a
//! client's further requests wait in the client's socket.

use super::refusal::AppendResult;
use super::requests::BufferedBytes;
use super::sequences::BatchSequence;
use std::sync::Arc;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc, oneshot};

/// The capacity of a queue in bytes. A larger batch waits until the queue is empty, and then fills it.
const MAX_QUEUED_BYTES: u32 = 256 << 10;

/// The bytes that each request is charged in addition to its batch.
const REQUEST_OVERHEAD: u32 = 256;

/// Asks a topic's worker to append a client's batch.
pub struct AppendRequest {
    pub partition: i32,
    /// The batch's sequence numbers, if its producer is idempotent.
    pub sequence: Option<BatchSequence>,
    /// The partition's `records` field from the Produce request, or `None` if it exceeds `limits.buffer`.
    pub batch: Option<BufferedBytes>,
    pub reply: oneshot::Sender<AppendResult>,
}

/// The connections' end of a topic's queue.
#[derive(Clone)]
pub struct AppendSender {
    requests: mpsc::UnboundedSender<(AppendRequest, OwnedSemaphorePermit)>,
    /// A permit for each free byte.
    free_bytes: Arc<Semaphore>,
}

/// The worker's end of a topic's queue.
pub struct AppendReceiver(mpsc::UnboundedReceiver<(AppendRequest, OwnedSemaphorePermit)>);

pub fn channel() -> (AppendSender, AppendReceiver) {
    let (requests, receiver) = mpsc::unbounded_channel();
    (
        AppendSender { requests, free_bytes: Arc::new(Semaphore::new(MAX_QUEUED_BYTES as usize)) },
        AppendReceiver(receiver),
    )
}

impl AppendSender {
    /// Queues a request as soon as there is room. Connections get room in the order in which they began to wait. If the worker
    /// has ended, the request is dropped, which closes its `reply` channel.
    pub async fn send(&self, request: AppendRequest) {
        let len = request.batch.as_ref().map_or(0, |batch| batch.bytes.len());
        let len = u32::try_from(len).unwrap_or(u32::MAX).saturating_add(REQUEST_OVERHEAD);
        if let Ok(room) = self.free_bytes.clone().acquire_many_owned(len.min(MAX_QUEUED_BYTES)).await {
            let _ = self.requests.send((request, room));
        }
    }
}

impl AppendReceiver {
    pub async fn recv(&mut self) -> Option<AppendRequest> {
        self.0.recv().await.map(|(request, _)| request)
    }

    pub fn try_recv(&mut self) -> Option<AppendRequest> {
        self.0.try_recv().ok().map(|(request, _)| request)
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::time::Duration;
    use tokio::time::timeout;

    async fn accepts(sender: &AppendSender, len: usize) -> bool {
        let batch = Some(BufferedBytes { bytes: vec![0; len], _share: None });
        let (reply, _) = oneshot::channel();
        let request = AppendRequest { partition: 0, sequence: None, batch, reply };
        timeout(Duration::from_secs(1), sender.send(request)).await.is_ok()
    }

    #[tokio::test(start_paused = true)]
    async fn it_is_limited_by_bytes_and_a_large_batch_passes_alone() {
        let (sender, mut receiver) = channel();
        assert!(accepts(&sender, 200 << 10).await && accepts(&sender, 50 << 10).await);
        assert!(!accepts(&sender, 10 << 10).await && !accepts(&sender, 1 << 20).await);
        while receiver.try_recv().is_some() {}
        assert!(accepts(&sender, 1 << 20).await && !accepts(&sender, 0).await);
        // Without a worker, nothing waits.
        drop(receiver);
        assert!(accepts(&sender, 1 << 20).await && accepts(&sender, 1 << 20).await);
    }
}
