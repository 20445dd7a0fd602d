//! Access to the brokers of any sans-IO client, for code that treats all clients alike.

use super::brokers::Brokers;
use crate::error::Error;
use crate::machine::Machine;
use crate::slot::TopicSlot;
use kafka_view::Str;

/// A partition whose records wait because of an error that the client retries.
pub(crate) struct BlockedPartition<'a> {
    pub topic: &'a str,
    pub index: i32,
    pub error: Error,
}

/// A client that is built on a [`Cluster`](super::Cluster).
pub(crate) trait ClusterClient<'m>: Machine<'m> {
    fn as_brokers(&self) -> &Brokers<'m>;

    fn as_brokers_mut(&mut self) -> &mut Brokers<'m>;

    /// The broker's explanation for the latest batch or heartbeat that it has refused.
    fn broker_message(&self) -> Option<Str<'_>>;

    fn blocked_partition(&self) -> Option<BlockedPartition<'_>> {
        None
    }

    /// Why the client waits for its application, although the cluster may be healthy.
    fn application_error(&self) -> Option<Error> {
        None
    }

    /// The error that the client is retrying.
    fn current_error(&self) -> Option<Error> {
        let cluster_error = self.as_brokers().context.current_error().or_else(|| Some(self.blocked_partition()?.error));
        cluster_error.or(self.application_error())
    }

    /// Whether the client cannot work without a topic that is in its metadata.
    fn needs_topic(&self, _: TopicSlot) -> bool {
        true
    }
}
