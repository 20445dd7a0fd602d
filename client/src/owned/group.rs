//! The owned group consumer.

use super::config_strings::OwnedConfigStrings;
use super::leave_on_drop::{self, LeaveGroupOnDrop, LeaveWaitMode};
use crate::adapters::{self, Network};
use crate::error::Error;
use crate::group::{ConsumeError, Event, Fetched, GroupConfig, Memory, Start};
use alloc::{boxed::Box, vec::Vec};
use core::time::Duration;
use kafka_view::Str;

/// A member of a consumer group that owns its memory and configuration.
///
/// It has no background task, so it makes progress only during calls of its methods. Wait with `run_for` instead of sleeping, and
/// `close` it before you drop it.
///
/// Dropping it commits nothing, but asks to leave the group. If you have used its blocking methods, the drop blocks for up to a
/// second. Otherwise it only writes the request to the open connection, without waiting.
pub struct GroupConsumer<N: 'static> {
    cell: GroupConsumerCell<N>,
    leave_on_drop: LeaveGroupOnDrop<GroupConsumerCell<N>>,
}

/// The consumer, together with the configuration and the memory that it borrows.
#[ouroboros::self_referencing]
struct GroupConsumerCell<N: 'static> {
    strings: OwnedConfigStrings,
    #[borrows(strings)]
    #[not_covariant]
    topics: Vec<&'this str>,
    #[borrows(strings, topics)]
    #[not_covariant]
    config: GroupConfig<'this>,
    #[borrows()]
    #[not_covariant]
    memory: Box<Memory<'this, Vec<u8>, 8, 256, 32, 32>>,
    #[borrows(config, mut memory)]
    #[not_covariant]
    client: adapters::GroupConsumer<'this, N>,
}

impl<N: Network> GroupConsumer<N> {
    /// Creates a member with `memory_len` bytes of memory. The member joins its group during the first call. See
    /// [`adapters::GroupConsumer::new`].
    pub fn new(network: N, config: &GroupConfig<'_>, memory_len: usize) -> Result<Self, Error> {
        let mut strings = OwnedConfigStrings::new(&config.consumer.client, config.consumer.group, config.topics)?;
        strings.assignor = config.assignor.map(Into::into);
        let cell = GroupConsumerCell::try_new(
            strings,
            |strings| Ok(strings.topics()),
            |strings, topics| {
                let consumer = strings.consumer_config(&config.consumer);
                let assignor = strings.assignor.as_deref();
                Ok(GroupConfig { consumer, topics, assignor, ..*config })
            },
            Memory::on_heap(memory_len),
            |config, memory| adapters::GroupConsumer::new(network, config, memory),
        )?;
        Ok(GroupConsumer { cell, leave_on_drop: LeaveGroupOnDrop::new(leave_group) })
    }

    /// See [`group::GroupConsumer::error_message`](crate::group::GroupConsumer::error_message).
    #[must_use]
    pub fn error_message(&self) -> Option<Str<'_>> {
        self.with_ref(|client| client.machine().error_message())
    }
}

impl<N> Drop for GroupConsumer<N> {
    fn drop(&mut self) {
        self.leave_on_drop.leave_group(&mut self.cell);
    }
}

fn leave_group<N: Network>(cell: &mut GroupConsumerCell<N>, mode: LeaveWaitMode) {
    cell.with_client_mut(|client| {
        client.machine.abandon();
        leave_on_drop::finish_leaving(&mut client.network, &mut client.machine, mode, |member| member.is_closed());
    });
}

forward! {
    impl GroupConsumer, member.leave_on_drop {
        fn seek(topic: &str, partition: i32, start: Start) -> Result<(), Error>;
        fn pause(topic: &str, partition: i32) -> Result<(), Error>;
        fn resume(topic: &str, partition: i32) -> Result<(), Error>;
        fn skip(error: &ConsumeError);
    } waiting {
        async fn ready() -> Result<(), Error>;
        async fn recv() -> Result<Fetched<'_>, ConsumeError>;
        async fn recv_timeout(timeout: Duration) -> Result<Option<Fetched<'_>>, ConsumeError>;
        async fn recv_event() -> Result<Event<'_>, ConsumeError>;
        async fn recv_event_timeout(timeout: Duration) -> Result<Option<Event<'_>>, ConsumeError>;
        async fn commit() -> Result<(), Error>;
        async fn commit_offset(topic: &str, partition: i32, offset: i64) -> Result<(), Error>;
        async fn run_for(duration: Duration) -> Result<(), Error>;
        async fn close() -> Result<(), Error>;
    }
}
