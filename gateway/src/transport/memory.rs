//! The memory that all connections share for large messages.

use crate::failure::{Failure, Side};
use std::future::poll_fn;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::task::Poll;
use std::time::Duration;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::{Instant, timeout};

/// Bytes per permit. A semaphore counts to 2^29 on small machines.
const UNIT: usize = 1 << 10;

/// The longest wait for memory.
const PATIENCE: Duration = Duration::from_secs(30);

/// How long a connection may keep memory that others wait for. It is less than `PATIENCE`, so that they get it.
const MAX_HOLD: Duration = Duration::from_secs(20);

/// Memory for messages in one direction, or the part of it that a listener may use.
///
/// A connection takes its whole share for a message at once, and returns it before it takes another one. So connections do not wait
/// for each other in a circle.
pub struct Pool {
    pub bytes: usize,
    /// The limit of the part, if it is one, and then the limit of the whole.
    limits: Vec<Arc<Limit>>,
}

struct Limit {
    free: Arc<Semaphore>,
    waiting: AtomicUsize,
}

impl Limit {
    fn new(bytes: usize) -> Arc<Self> {
        Arc::new(Limit { free: Arc::new(Semaphore::new(bytes / UNIT)), waiting: AtomicUsize::new(0) })
    }
}

impl Pool {
    pub fn new(bytes: usize) -> Arc<Self> {
        Arc::new(Pool { bytes, limits: vec![Limit::new(bytes)] })
    }

    /// A part for one listener. While its connections wait for each other, they hold up no other listener.
    pub fn part(&self, bytes: usize) -> Arc<Self> {
        Arc::new(Pool { bytes, limits: [&[Limit::new(bytes)], &self.limits[..]].concat() })
    }

    /// Waits until this many bytes are free.
    pub async fn take(self: &Arc<Self>, bytes: usize) -> Result<Share, Failure> {
        let mut taken = Vec::new();
        let take = async {
            for limit in &self.limits {
                let permits = permits(bytes);
                let free = match limit.free.clone().try_acquire_many_owned(permits) {
                    Ok(free) => free,
                    Err(_) => {
                        limit.waiting.fetch_add(1, Ordering::Relaxed);
                        let _waiting = Waiting(limit);
                        limit.free.clone().acquire_many_owned(permits).await.map_err(|_| Failure::Memory)?
                    }
                };
                taken.push(free);
            }
            Ok(())
        };
        timeout(PATIENCE, take).await.unwrap_or(Err(Failure::Memory))?;
        Ok(self.share(bytes, taken))
    }

    /// The same without waiting, for something that is in memory already.
    pub fn take_now(self: &Arc<Self>, bytes: usize) -> Result<Share, Failure> {
        let taken = self.limits.iter().map(|limit| limit.free.clone().try_acquire_many_owned(permits(bytes)));
        let taken = taken.collect::<Result<_, _>>().map_err(|_| Failure::Memory)?;
        Ok(self.share(bytes, taken))
    }

    fn share(self: &Arc<Self>, bytes: usize, taken: Vec<OwnedSemaphorePermit>) -> Share {
        Share { bytes, since: Instant::now(), pool: self.clone(), taken }
    }
}

fn permits(bytes: usize) -> u32 {
    u32::try_from(bytes.div_ceil(UNIT)).unwrap_or(u32::MAX)
}

/// Counts a connection as waiting until this is dropped, even if the wait is cancelled.
struct Waiting<'l>(&'l Limit);

impl Drop for Waiting<'_> {
    fn drop(&mut self) {
        self.0.waiting.fetch_sub(1, Ordering::Relaxed);
    }
}

/// Memory that a connection may use until it drops this.
pub struct Share {
    pub bytes: usize,
    since: Instant,
    pool: Arc<Pool>,
    taken: Vec<OwnedSemaphorePermit>,
}

impl Share {
    /// Grows to at least this size. It does not wait, because the connection holds memory.
    pub fn grow(&mut self, bytes: usize) -> Result<(), Failure> {
        let more = self.pool.take_now(bytes.saturating_sub(self.bytes.next_multiple_of(UNIT)))?;
        self.taken.extend(more.taken);
        self.bytes = self.bytes.max(bytes);
        Ok(())
    }

    /// Whether other connections wait for memory.
    pub fn is_wanted(&self) -> bool {
        self.pool.limits.iter().any(|limit| limit.waiting.load(Ordering::Relaxed) > 0)
    }

    /// Whether the connection has had the memory for too long while others wait for it.
    fn is_overdue(&self) -> bool {
        self.since.elapsed() > MAX_HOLD && self.is_wanted()
    }
}

/// Waits for work that depends on `side`, at most for `patience`. Gives up earlier if the connection holds memory that others need.
pub async fn progress<T>(
    side: Side,
    patience: Duration,
    share: Option<&Share>,
    work: impl Future<Output = T>,
) -> Result<T, Failure> {
    /// The time after which a connection with a share looks whether others wait.
    const STEP: Duration = Duration::from_secs(1);
    let mut work = std::pin::pin!(work);
    let mut left = patience;
    while !left.is_zero() {
        // A peer may be slow without ever pausing.
        if share.is_some_and(Share::is_overdue) {
            return Err(Failure::Slow(side));
        }
        // Most work is done at once, and needs neither the clock nor a timer.
        if let Poll::Ready(result) = poll_fn(|context| Poll::Ready(work.as_mut().poll(context))).await {
            return Ok(result);
        }
        let step = if share.is_some() { left.min(STEP) } else { left };
        match timeout(step, &mut work).await {
            Ok(result) => return Ok(result),
            Err(_) => left = left.saturating_sub(step),
        }
    }
    Err(Failure::Stalled(side))
}

/// The same for a read or write on the connection to `peer`.
pub async fn transfer<T>(
    peer: Side,
    patience: Duration,
    share: Option<&Share>,
    io: impl Future<Output = std::io::Result<T>>,
) -> Result<T, Failure> {
    progress(peer, patience, share, io).await?.map_err(|error| Failure::io(peer, error))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_listener_does_not_hold_up_others() {
        let all = Pool::new(100 << 10);
        let (greedy, other) = (all.part(50 << 10), all.part(50 << 10));
        let _held = greedy.take(40 << 10).await.unwrap();
        let (more, start) = (greedy.take(40 << 10), Instant::now());
        let (more, others) = tokio::join!(more, other.take(40 << 10));
        assert!(matches!(more, Err(Failure::Memory)) && others.is_ok() && start.elapsed() >= PATIENCE);
        assert!(matches!(all.take_now(40 << 10), Err(Failure::Memory)));
    }

    /// It does not matter whether the peer sends nothing, or a byte now and then.
    #[tokio::test(start_paused = true)]
    async fn a_slow_peer_gives_up_its_memory_for_others() {
        for pause in [2, 3600] {
            let pool = Pool::new(100 << 10);
            let share = pool.take(80 << 10).await.unwrap();
            let patience = Duration::from_secs(600);
            let slow = async {
                let start = Instant::now();
                let byte = || tokio::time::sleep(Duration::from_secs(pause));
                let failure = loop {
                    if let Err(failure) = progress(Side::Client, patience, Some(&share), byte()).await {
                        break failure;
                    }
                };
                drop(share);
                (failure, start.elapsed().as_secs())
            };
            let other = async {
                // Until then, the peer has all its time.
                tokio::time::sleep(Duration::from_secs(61)).await;
                pool.take(50 << 10).await
            };
            let ((failure, seconds), other) = tokio::join!(slow, other);
            assert!(
                matches!(failure, Failure::Slow(Side::Client)) && (61..65).contains(&seconds),
                "{failure} {seconds}"
            );
            assert!(other.is_ok() && matches!(pool.take_now(60 << 10), Err(Failure::Memory)));
            assert!(matches!(pool.take(60 << 10).await, Err(Failure::Memory)));
        }
    }
}
