//! The calls of `ready` that wait for a client's background task or thread.

use super::error::ClientError;
use super::ready::{READY_POLL_INTERVAL_MS, ReadyCheck};
use super::reply::Reply;
use crate::cluster::ClusterClient;
use crate::error::Error;
use crate::time::NEVER;
use core::task::Poll;
use std::vec::Vec;

#[derive(Default)]
pub(super) struct ReadyCalls(Vec<(ReadyCheck, Reply<()>)>);

impl ReadyCalls {
    pub fn start<'m>(&mut self, client: &mut impl ClusterClient<'m>, now: u64, reply: Reply<()>) {
        self.0.push((ReadyCheck::start(client.as_brokers_mut(), now), reply));
    }

    #[cfg(all(feature = "file", unix))]
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub fn remove_canceled(&mut self) {
        self.0.retain(|(_, reply)| !reply.is_canceled());
    }

    /// Answers the calls whose checks have ended. Returns the uptime at which to call this again.
    pub fn answer<'m, M: ClusterClient<'m>>(
        &mut self,
        client: &mut M,
        now: u64,
        explain: impl Fn(&M, Error) -> ClientError,
    ) -> u64 {
        self.remove_canceled();
        for (mut check, reply) in core::mem::take(&mut self.0) {
            match check.poll(client, now) {
                Poll::Ready(result) => reply.send(result.map_err(|error| explain(client, error))),
                Poll::Pending => self.0.push((check, reply)),
            }
        }
        if self.0.is_empty() { NEVER } else { now + READY_POLL_INTERVAL_MS }
    }
}
