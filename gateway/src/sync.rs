//! What threads share, and work for other threads.

use std::pin::Pin;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::{Context, Poll, Wake, Waker};
use tokio::sync::{Notify, Semaphore};
use tokio::task::JoinHandle;

/// Locks a mutex. None is held while something can panic.
pub fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// A value that one future lends to another, and can ask back.
pub struct Loan<T> {
    lent: Slot<T>,
    returned: Slot<T>,
    recall: Notify,
}

impl<T> Loan<T> {
    pub fn new() -> Self {
        let slot = || Slot { value: Mutex::new(None), filled: Notify::new() };
        Loan { lent: slot(), returned: slot(), recall: Notify::new() }
    }

    pub fn lend(&self, value: T) {
        self.lent.put(value);
    }

    /// Asks for the value, and waits until the borrower gives it back.
    pub async fn recall(&self) -> T {
        self.recall.notify_one();
        self.returned.take().await
    }

    /// Waits until the value is lent.
    pub async fn borrow(&self) -> T {
        self.lent.take().await
    }

    /// Waits until the lender asks for the value.
    pub async fn recalled(&self) {
        self.recall.notified().await;
    }

    pub fn give_back(&self, value: T) {
        self.returned.put(value);
    }
}

struct Slot<T> {
    value: Mutex<Option<T>>,
    filled: Notify,
}

impl<T> Slot<T> {
    fn put(&self, value: T) {
        *lock(&self.value) = Some(value);
        self.filled.notify_one();
    }

    async fn take(&self) -> T {
        loop {
            if let Some(value) = lock(&self.value).take() {
                return value;
            }
            self.filled.notified().await;
        }
    }
}

/// Marks work that the gateway cannot do without. If that panics, the program ends, so that it can be started again.
pub struct Vital;

impl Drop for Vital {
    fn drop(&mut self) {
        if std::thread::panicking() {
            std::process::abort();
        }
    }
}

/// Runs a [`Vital`] task.
pub fn spawn_vital<T: Send + 'static>(work: impl Future<Output = T> + Send + 'static) -> JoinHandle<T> {
    tokio::spawn(async move {
        let _vital = Vital;
        work.await
    })
}

/// The number of threads for slow calculations. The threads that look up hosts are others.
const WORKERS: usize = 2;

/// All tests share the workers, and a simulated clock jumps ahead while its test waits for one. So those tests take turns.
#[cfg(test)]
pub static TURN_WITH_WORKERS: tokio::sync::Mutex<()> = tokio::sync::Mutex::const_new(());

/// Runs a slow calculation on another thread, so that it holds up no connection. `None` if it failed.
pub async fn heavy<T: Send + 'static>(work: impl FnOnce() -> T + Send + 'static) -> Option<T> {
    static FREE: Semaphore = Semaphore::const_new(WORKERS);
    let permit = FREE.acquire().await.ok()?;
    // The work owns the permit, because it goes on if this future is dropped.
    let work = move || {
        let _permit = permit;
        work()
    };
    tokio::task::spawn_blocking(work).await.ok()
}

/// Runs a future that mixes I/O with slow calculations. Each poll is [`heavy`]; while it waits, it holds no thread.
pub async fn heavy_future<F: Future<Output: Send> + Send + 'static>(mut future: Pin<Box<F>>) -> Option<F::Output> {
    struct Wakeups(Notify);
    impl Wake for Wakeups {
        fn wake(self: Arc<Self>) {
            self.0.notify_one();
        }
    }
    let wakeups = Arc::new(Wakeups(Notify::new()));
    loop {
        let waker = Waker::from(wakeups.clone());
        match heavy(move || (future.as_mut().poll(&mut Context::from_waker(&waker)), future)).await? {
            (Poll::Ready(output), _) => return Some(output),
            (Poll::Pending, pending) => future = pending,
        }
        wakeups.0.notified().await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// All of them have to wait at once, which they could not if each held a worker.
    #[tokio::test]
    async fn heavy_futures_run_elsewhere_and_wait_without_a_worker() {
        let _turn = TURN_WITH_WORKERS.lock().await;
        let barrier = Arc::new(tokio::sync::Barrier::new(WORKERS + 1));
        let tasks = [(); WORKERS + 1].map(|()| {
            let barrier = barrier.clone();
            tokio::spawn(heavy_future(Box::pin(async move {
                barrier.wait().await;
                std::thread::current().id()
            })))
        });
        for task in tasks {
            assert_ne!(task.await.unwrap().unwrap(), std::thread::current().id());
        }
    }

    #[test]
    fn a_panic_in_a_vital_task_ends_the_program() {
        const IS_CHILD: &str = "GATEWAY_TEST_PANICS";
        if std::env::var_os(IS_CHILD).is_some() {
            let runtime = tokio::runtime::Builder::new_current_thread().build().unwrap();
            let _ = runtime.block_on(async { spawn_vital(async { panic!("as the test wants") }).await });
            return;
        }
        let mut child = std::process::Command::new(std::env::current_exe().unwrap());
        child.args(["--exact", "sync::tests::a_panic_in_a_vital_task_ends_the_program"]).env(IS_CHILD, "1");
        let child = child.output().unwrap();
        assert!(!child.status.success(), "{}", String::from_utf8_lossy(&child.stdout));
    }
}
