//! Gets an answer from any broker.

use super::client::{Answer, ask_nodes, ask_versions};
use super::dialer::User;
use super::error::{Cause, Error};
use super::router::Upstream;
use crate::config::Address;
use crate::sync::lock;
use kafka_view_client::adapters::dial::ConnectDeadline;
use std::time::Duration;
use tokio::time::{Instant, sleep, timeout};

/// The head start of a probe on a fast link, before a waiting health check causes a second one.
const MIN_HEDGE_DELAY: Duration = Duration::from_secs(1);

#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Question {
    Versions,
    Nodes,
}

/// A successful probe.
pub struct Reply {
    pub address: Address,
    pub answer: Answer,
    pub reauthenticate_at: Option<Instant>,
}

/// Asks on the connection of the `previous` probe if that still works, or else at these addresses.
pub async fn probe(
    upstream: &Upstream,
    question: Question,
    addresses: Vec<Address>,
    previous: Option<Reply>,
) -> Result<Reply, Error> {
    let reused = previous.as_ref().map(|reply| reply.address.clone());
    let probe = async {
        match ask_again(upstream, previous).await {
            Some(reply) => Ok(reply),
            None => ask(upstream, question, addresses).await,
        }
    };
    tokio::select! {
        result = probe => result,
        result = hedge(upstream, reused) => result,
    }
}

/// Sends further probes while a health check waits for a late one. `reused` is the only address that the late one tries.
async fn hedge(upstream: &Upstream, reused: Option<Address>) -> Result<Reply, Error> {
    let delay = MIN_HEDGE_DELAY.max(lock(&upstream.cluster.failover).latency() * 2);
    sleep(delay).await;
    if let Some(address) = reused {
        lock(&upstream.cluster.failover).demote(&address);
    }
    loop {
        upstream.cluster.health.wanted().await;
        // Starts over, because TCP's retransmissions back off too far to notice the end of an outage in time.
        if let Ok(result) = timeout(delay * 2, ask(upstream, Question::Versions, upstream.candidates(None))).await {
            return result;
        }
    }
}

async fn ask_again(upstream: &Upstream, previous: Option<Reply>) -> Option<Reply> {
    let previous = previous.filter(|reply| reply.reauthenticate_at.is_none_or(|at| Instant::now() < at))?;
    let Answer::Versions(connection) = previous.answer else { return None };
    let ask = |deadline: ConnectDeadline| Box::pin(ask_versions(connection, deadline.timeout()));
    let answer = upstream.dialer.exchange(&previous.address, ask).await.ok()?;
    Some(Reply { answer, ..previous })
}

async fn ask(upstream: &Upstream, question: Question, addresses: Vec<Address>) -> Result<Reply, Error> {
    let attempt = |address: Address| async move {
        upstream.attempt(&address, |deadline| Box::pin(ask_at(upstream, question, &address, deadline))).await
    };
    Ok(upstream.first(addresses, attempt).await?.1)
}

async fn ask_at(
    upstream: &Upstream,
    question: Question,
    address: &Address,
    deadline: ConnectDeadline,
) -> Result<Reply, Cause> {
    let start = Instant::now();
    let (ready, _) = upstream.open(address, User::Gateway, deadline.clone()).await?;
    let answer = match question {
        Question::Versions => ask_versions(ready.connection, deadline.timeout()).await?,
        Question::Nodes => ask_nodes(ready.connection, deadline.timeout()).await?,
    };
    if matches!(answer, Answer::LoginRequired) && upstream.has_login() {
        return Err(Cause::Closed);
    }
    lock(&upstream.cluster.failover).measured(start.elapsed());
    Ok(Reply { address: address.clone(), answer, reauthenticate_at: ready.reauthenticate_at })
}
