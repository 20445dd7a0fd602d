//! The batches that wait for a topic's worker. The rest of a client's requests waits in its socket.

use super::requests::Held;
use super::sequences::Stamp;
use super::verdict::Verdict;
use std::sync::Arc;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc, oneshot};

/// The most bytes in a queue. A larger batch is alone in it.
const QUEUE_LEN: u32 = 256 << 10;

/// What a batch counts besides its bytes.
const JOB_LEN: u32 = 256;

/// A client's batch on its way to the disk.
pub struct Job {
    pub partition: i32,
    pub stamp: Option<Stamp>,
    /// The records field, unless it exceeds `limits.buffer`.
    pub batch: Option<Held>,
    pub reply: oneshot::Sender<Verdict>,
}

#[derive(Clone)]
pub struct Sender {
    jobs: mpsc::UnboundedSender<(Job, OwnedSemaphorePermit)>,
    /// A permit for each free byte.
    room: Arc<Semaphore>,
}

pub struct Receiver(mpsc::UnboundedReceiver<(Job, OwnedSemaphorePermit)>);

pub fn channel() -> (Sender, Receiver) {
    let (jobs, receiver) = mpsc::unbounded_channel();
    (Sender { jobs, room: Arc::new(Semaphore::new(QUEUE_LEN as usize)) }, Receiver(receiver))
}

impl Sender {
    /// Waits for room, in turn with other connections. If the worker has ended, it drops the job, and so its reply.
    pub async fn send(&self, job: Job) {
        let len = job.batch.as_ref().map_or(0, |batch| batch.bytes.len());
        let len = u32::try_from(len).unwrap_or(u32::MAX).saturating_add(JOB_LEN);
        if let Ok(room) = self.room.clone().acquire_many_owned(len.min(QUEUE_LEN)).await {
            let _ = self.jobs.send((job, room));
        }
    }
}

impl Receiver {
    pub async fn recv(&mut self) -> Option<Job> {
        self.0.recv().await.map(|(job, _)| job)
    }

    pub fn try_recv(&mut self) -> Option<Job> {
        self.0.try_recv().ok().map(|(job, _)| job)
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

    async fn takes(sender: &Sender, len: usize) -> bool {
        let (batch, reply) = (Some(Held { bytes: vec![0; len], _share: None }), oneshot::channel().0);
        let job = Job { partition: 0, stamp: None, batch, reply };
        timeout(Duration::from_secs(1), sender.send(job)).await.is_ok()
    }

    #[tokio::test(start_paused = true)]
    async fn it_is_limited_by_bytes_and_a_large_batch_passes_alone() {
        let (sender, mut receiver) = channel();
        assert!(takes(&sender, 200 << 10).await && takes(&sender, 50 << 10).await);
        assert!(!takes(&sender, 10 << 10).await && !takes(&sender, 1 << 20).await);
        while receiver.try_recv().is_some() {}
        assert!(takes(&sender, 1 << 20).await && !takes(&sender, 0).await);
        // Without a worker, nothing waits.
        drop(receiver);
        assert!(takes(&sender, 1 << 20).await && takes(&sender, 1 << 20).await);
    }
}
