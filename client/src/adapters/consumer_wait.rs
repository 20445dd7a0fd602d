//! How the calls of the partition consumer and the group consumer wait for their results.

use super::driver::drive;
use super::network::Network;
use crate::cluster::{ConnectingTimeout, Context};
use crate::error::Error;
use crate::machine::Machine;
use crate::{consumer, group};
use kafka_view::ApiKey;

/// The timeout of `ready`, as a multiple of `request_timeout_ms`.
pub(super) const READY_TIMEOUT_FACTOR: u64 = 1;
/// The timeout for committing, looking up offsets and closing, as a multiple of `request_timeout_ms`. It leaves time to retry one
/// lost request.
pub(super) const RETRY_TIMEOUT_FACTOR: u64 = 2;

/// What a call waits for. The function returns the call's result once there is one.
type ConsumerWaitCondition<M> = fn(&mut M) -> Option<Result<(), Error>>;

/// A sans-IO consumer that commits offsets.
pub(super) trait CommittingConsumer<'m>: Machine<'m> {
    fn context(&mut self) -> &mut Context<'m>;

    fn commit_result(&mut self) -> Option<Result<(), Error>>;
}

impl<'m> CommittingConsumer<'m> for consumer::Consumer<'m> {
    fn context(&mut self) -> &mut Context<'m> {
        self.context()
    }

    fn commit_result(&mut self) -> Option<Result<(), Error>> {
        self.commit_result()
    }
}

impl<'m> CommittingConsumer<'m> for group::GroupConsumer<'m> {
    fn context(&mut self) -> &mut Context<'m> {
        self.context()
    }

    fn commit_result(&mut self) -> Option<Result<(), Error>> {
        self.commit_result()
    }
}

/// Drives the consumer until the condition holds. The future returns `None` after the timeout.
pub(super) fn drive_with_timeout<'m, M: Machine<'m>>(
    network: &mut impl Network,
    machine: &mut M,
    timeout_ms: u64,
    condition: ConsumerWaitCondition<M>,
) -> impl Future<Output = Option<Result<(), Error>>> {
    let deadline = network.now().uptime_ms.saturating_add(timeout_ms);
    drive(network, machine, deadline, condition)
}

/// Drives the consumer until the condition holds, for at most `timeout_factor` times `request_timeout_ms`, plus the
/// allowance for connecting on a slow link.
pub(super) async fn drive_until_result<'m, M: CommittingConsumer<'m>>(
    network: &mut impl Network,
    machine: &mut M,
    timeout_factor: u64,
    condition: ConsumerWaitCondition<M>,
) -> Result<(), Error> {
    let timeout_ms = timeout_factor * u64::from(machine.context().config().request_timeout_ms);
    let mut timeout = ConnectingTimeout::Own(timeout_ms);
    while let Some(wait_ms) = timeout.next_wait_ms(machine.context()) {
        if let Some(result) = drive_with_timeout(network, machine, wait_ms, condition).await {
            return result;
        }
    }
    Err(machine.context().last_error_or_timeout())
}

/// Drives the consumer until the commit that has been started has a result.
pub(super) fn drive_until_committed<'m, M: CommittingConsumer<'m>>(
    network: &mut impl Network,
    machine: &mut M,
) -> impl Future<Output = Result<(), Error>> {
    drive_until_result(network, machine, RETRY_TIMEOUT_FACTOR, |machine| {
        machine.commit_result().or_else(|| take_commit_error(machine.context()).map(Err))
    })
}

/// Removes the client's error, and returns it if it should end a commit.
///
/// A topic's Metadata error does not end a commit, and is discarded. It is not lost, because the next Metadata response raises it
/// again.
fn take_commit_error(context: &mut Context<'_>) -> Option<Error> {
    context.take_error().filter(|error| !matches!(error, Error::Broker(ApiKey::METADATA, _)))
}
