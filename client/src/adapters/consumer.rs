//! The async partition consumer.

use super::driver::drive;
use super::network::Network;
use crate::consumer::{self, ConsumeError, ConsumerConfig, Fetched, Memory, PartitionStatus};
use crate::error::{Error, Resource};
use crate::time::NEVER;
use core::ops::{Deref, DerefMut};
use kafka_view::ApiKey;

/// An async consumer of assigned partitions. It works only during its calls.
///
/// It dereferences to the [sans-IO consumer](consumer::Consumer) for what needs no I/O, such as `assign` and `skip`.
#[derive(Debug)]
pub struct Consumer<'m, N> {
    machine: consumer::Consumer<'m>,
    network: N,
}

/// What a call waits for.
type Goal<'m> = fn(&mut consumer::Consumer<'m>) -> Option<Result<(), Error>>;

impl<'m, N: Network> Consumer<'m, N> {
    /// Creates a consumer without partitions, which connects on demand.
    ///
    /// # Errors
    ///
    /// A setting is invalid, the memory is too small, or the network has too few sockets.
    #[inline]
    pub fn new<const S: usize, const P: usize, const T: usize, const B: usize>(
        mut network: N,
        config: &'m ConsumerConfig<'m>,
        memory: &'m mut Memory<'m, impl AsMut<[u8]>, S, P, T, B>,
    ) -> Result<Self, Error> {
        Resource::Sockets.check(N::SOCKETS, S)?;
        Ok(Consumer { machine: consumer::Consumer::new(config, memory, network.entropy())?, network })
    }

    /// Waits for the next record, through any outage. A canceled call takes none.
    ///
    /// # Errors
    ///
    /// Those of [`poll`](consumer::Consumer::poll).
    #[inline]
    pub async fn recv(&mut self) -> Result<Fetched<'_>, ConsumeError> {
        if !self.machine.is_ready() {
            self.wait(NEVER).await;
        }
        self.machine.take()
    }

    /// Same as [`recv`](Self::recv), but returns `None` after a time, also during an outage: see `last_error`.
    ///
    /// # Errors
    ///
    /// Those of `recv`.
    #[inline]
    pub async fn recv_timeout(&mut self, timeout_ms: u64) -> Result<Option<Fetched<'_>>, ConsumeError> {
        if !self.machine.is_ready() {
            self.wait(timeout_ms).await;
        }
        self.machine.poll()
    }

    /// Commits the positions, which are past every record that was returned. After a cancellation or a timeout, the commit
    /// continues during later calls. Right after assigning, it [commits the starts](consumer::Consumer::commit).
    ///
    /// # Errors
    ///
    /// There is no group, the broker refuses, or it takes longer than twice `request_timeout_ms`.
    pub async fn commit(&mut self) -> Result<(), Error> {
        self.machine.commit()?;
        self.complete(|machine| {
            // The error of a topic does not hold up a commit. It comes again with the next metadata.
            let is_relevant = |error: &Error| !matches!(error, Error::Broker(ApiKey::METADATA, _));
            machine.commit_result().or_else(|| machine.fetcher.cluster.take_error().filter(is_relevant).map(Err))
        })
        .await
    }

    /// Looks up the committed offset and the end of each assigned partition. Canceling it loses nothing.
    ///
    /// # Errors
    ///
    /// A topic does not exist, a broker refuses, or it takes longer than twice `request_timeout_ms`.
    pub async fn offsets(&mut self) -> Result<impl Iterator<Item = PartitionStatus<'_>>, Error> {
        self.machine.query_offsets();
        self.complete(|machine| machine.query_result().or_else(|| machine.fetcher.cluster.take_error().map(Err)))
            .await?;
        Ok(self.machine.partitions())
    }

    /// The network.
    pub fn network(&self) -> &N {
        &self.network
    }

    /// Waits until there is something to poll.
    pub(crate) fn wait(&mut self, timeout_ms: u64) -> impl Future {
        self.run(timeout_ms, |machine| machine.is_ready().then_some(Ok(())))
    }

    /// The time limit leaves room for one request that is lost.
    async fn complete(&mut self, goal: Goal<'m>) -> Result<(), Error> {
        let timeout_ms = 2 * u64::from(self.machine.fetcher.cluster.config.request_timeout_ms);
        self.run(timeout_ms, goal).await.unwrap_or(Err(self.machine.fetcher.cluster.cause()))
    }

    fn run(&mut self, timeout_ms: u64, goal: Goal<'m>) -> impl Future<Output = Option<Result<(), Error>>> {
        let deadline = self.network.now().uptime_ms.saturating_add(timeout_ms);
        drive(&mut self.network, &mut self.machine, deadline, goal)
    }
}

impl<'m, N> Deref for Consumer<'m, N> {
    type Target = consumer::Consumer<'m>;

    fn deref(&self) -> &Self::Target {
        &self.machine
    }
}

impl<N> DerefMut for Consumer<'_, N> {
    fn deref_mut(&mut self) -> &mut Self::Target {
        &mut self.machine
    }
}
