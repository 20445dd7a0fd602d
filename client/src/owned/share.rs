//! The owned share consumer.

use super::config_strings::OwnedConfigStrings;
use super::leave_on_drop::{self, LeaveGroupOnDrop, LeaveWaitMode};
use crate::adapters::{self, Network};
use crate::error::Error;
use crate::share::{AcknowledgeType, Acknowledged, Acquired, ConsumeError, Memory, Piece, Receipt, ShareConfig};
use alloc::{boxed::Box, vec::Vec};
use core::time::Duration;
use kafka_view::Str;

/// A member of a share group that owns its memory and configuration.
///
/// It has no background task, so it makes progress only during calls of its methods. Wait with `run_for` instead of sleeping, and
/// `close` it before you drop it.
///
/// Dropping it asks to leave the group, and tries to send the queued acknowledgements, whose results are discarded. If you have
/// used its blocking methods, the drop blocks for up to a second. Otherwise it only writes to the open connections.
pub struct ShareConsumer<N: 'static, H: 'static = fn(&Acknowledged<'_>)> {
    cell: ShareConsumerCell<N, H>,
    leave_on_drop: LeaveGroupOnDrop<ShareConsumerCell<N, H>>,
}

/// The consumer, together with the configuration and the memory that it borrows.
#[ouroboros::self_referencing]
struct ShareConsumerCell<N: 'static, H: 'static> {
    strings: OwnedConfigStrings,
    #[borrows(strings)]
    #[not_covariant]
    topics: Vec<&'this str>,
    #[borrows(strings, topics)]
    #[not_covariant]
    config: ShareConfig<'this>,
    #[borrows()]
    #[not_covariant]
    memory: Box<Memory<'this, Vec<u8>, 8, 128, 32, 32>>,
    #[borrows(config, mut memory)]
    #[not_covariant]
    client: adapters::ShareConsumer<'this, N, H>,
}

impl<N: Network> ShareConsumer<N> {
    /// Creates a member with `memory_len` bytes. See [`adapters::ShareConsumer::new`].
    pub fn new(network: N, config: &ShareConfig<'_>, memory_len: usize) -> Result<Self, Error> {
        Self::with_handler(network, config, memory_len, |_| ())
    }
}

impl<N: Network, H: FnMut(&Acknowledged<'_>)> ShareConsumer<N, H> {
    /// Like [`new`](ShareConsumer::new), and passes the result of every acknowledgement to `handler`.
    pub fn with_handler(network: N, config: &ShareConfig<'_>, memory_len: usize, handler: H) -> Result<Self, Error> {
        let cell = ShareConsumerCell::try_new(
            OwnedConfigStrings::new(&config.client, Some(config.group), config.topics)?,
            |strings| Ok::<_, Error>(strings.topics()),
            |strings, topics| {
                let client = strings.client_config(&config.client);
                let group = strings.group.as_deref().unwrap_or_default();
                Ok(ShareConfig { client, group, topics, ..*config })
            },
            Memory::on_heap(memory_len),
            |config, memory| Ok(adapters::ShareConsumer::new(network, config, memory)?.on_acknowledged(handler)),
        )?;
        Ok(ShareConsumer { cell, leave_on_drop: LeaveGroupOnDrop::new(leave_group) })
    }

    /// See [`share::ShareConsumer::error_message`](crate::share::ShareConsumer::error_message).
    #[must_use]
    pub fn error_message(&self) -> Option<Str<'_>> {
        self.with_ref(|client| client.machine().error_message())
    }
}

impl<N, H> Drop for ShareConsumer<N, H> {
    fn drop(&mut self) {
        self.leave_on_drop.leave_group(&mut self.cell);
    }
}

fn leave_group<N: Network, H>(cell: &mut ShareConsumerCell<N, H>, mode: LeaveWaitMode) {
    cell.with_client_mut(|client| {
        client.machine.abandon();
        leave_on_drop::finish_leaving(&mut client.network, &mut client.machine, mode, |member| {
            // Discard the results without calling the handler, because a panic in the handler may have caused this drop.
            while member.acknowledged().is_some() {}
            member.is_closed()
        });
    });
}

#[cfg(feature = "tokio")]
impl<S, H: FnMut(&Acknowledged<'_>) + Send> ShareConsumer<adapters::TokioNetwork<S>, H>
where
    S: tokio::io::AsyncRead + tokio::io::AsyncWrite + Unpin + Send,
{
    /// Runs up to `limit` jobs at a time, and renews their locks. See [`adapters::ShareConsumer::serve`].
    pub async fn serve<F: Future<Output = AcknowledgeType> + Send + 'static>(
        &mut self,
        limit: usize,
        stop: impl Future + Send,
        start: impl FnMut(Acquired<'_>) -> F + Send,
    ) -> Result<(), ConsumeError> {
        self.with(|client| super::forward::box_future(client.serve(limit, stop, start))).await
    }
}

forward! {
    impl ShareConsumer where H: FnMut(&Acknowledged<'_>), member.leave_on_drop {
        fn unreadable() -> Option<Receipt>;
    } waiting {
        async fn recv() -> Result<Acquired<'_>, ConsumeError>;
        async fn recv_timeout(timeout: Duration) -> Result<Option<Acquired<'_>>, ConsumeError>;
        async fn read_in_pieces(receipt: Receipt, sink: impl FnMut(Piece<'_>) + Send) -> Result<(), ConsumeError>;
        async fn accept(receipt: Receipt) -> Result<(), Error>;
        async fn release(receipt: Receipt) -> Result<(), Error>;
        async fn reject(receipt: Receipt) -> Result<(), Error>;
        async fn renew(receipt: Receipt) -> Result<(), Error>;
        async fn acknowledge(receipt: Receipt, kind: AcknowledgeType) -> Result<(), Error>;
        async fn flush() -> Result<(), Error>;
        async fn run_for(duration: Duration) -> Result<(), Error>;
        async fn close() -> Result<(), Error>;
    }
}
