//! A gateway with a spool keeps one connection open, because a login costs as many bytes as hours of Metadata requests.

use super::client::{self, BUFFER_LEN, Client};
use super::error::{Cause, Error};
use super::facts::{self, Description, TopicFacts};
use super::login::{Ready, Round};
use super::router::Upstream;
use super::spooled::MAX_TOPICS_PER_QUESTION;
use crate::config::Address;
use kafka_view::messages::metadata::{MetadataRequest, MetadataRequestTopic};
use kafka_view_client::adapters::dial::ConnectDeadline;
use memmap2::MmapMut;
use std::collections::BTreeMap;
use tokio::time::Instant;

/// The room for a question about topics with the longest names.
const REQUEST_LEN: usize = BUFFER_LEN + MAX_TOPICS_PER_QUESTION * 512;

/// The room for the metadata of topics with 16,384 partitions each. Only the used part is resident.
const RESPONSE_LEN: usize = MAX_TOPICS_PER_QUESTION << 20;

type Nodes = BTreeMap<i32, Address>;

/// Asks the broker at `address` for the nodes and the spooled topics whenever that is due.
///
/// Returns `Ok` after a doubt, which only a new connection can settle.
pub async fn keep(
    upstream: &Upstream,
    address: &Address,
    ready: Ready,
    on_nodes: impl Fn(Nodes),
    on_topic: impl Fn(&Description),
) -> Result<(), Error> {
    let Upstream { dialer, cluster, spooled, .. } = upstream;
    let mut memory = MmapMut::map_anon(REQUEST_LEN + RESPONSE_LEN).map_err(|error| Cause::Io(error).at(address))?;
    let mut reauthenticate_at = ready.reauthenticate_at;
    let mut config = client::config(dialer.timeout);
    config.request_buffer_len = REQUEST_LEN;
    // The client remembers the broker's versions, which are longer than any other answer.
    let mut client = client::new(ready.connection, &config, &mut memory).map_err(|cause| cause.at(address))?;
    // The new connection may lead to another cluster.
    spooled.request_check();
    loop {
        let topics = tokio::select! {
            biased;
            topics = spooled.next_question() => topics,
            () = cluster.doubted.notified() => return Ok(()),
        };
        if let Some(login) = dialer.login.as_ref().filter(|_| reauthenticate_at.is_some_and(|at| at <= Instant::now()))
        {
            let connection = client.into_network().take_stream(0).ok_or_else(|| Cause::Closed.at(address))?;
            let renew =
                |deadline: ConnectDeadline| cluster.newest(login).run(connection, Round::Renewal, deadline.timeout());
            let ready = dialer.exchange(address, renew).await?;
            reauthenticate_at = ready.reauthenticate_at;
            client = client::new(ready.connection, &config, &mut memory).map_err(|cause| cause.at(address))?;
        }
        let blame = |error: kafka_view_client::Error| dialer.blame(address, error.into(), dialer.timeout);
        let mut answer = ask_metadata(&mut client, &topics).await.map_err(blame)?;
        cluster.health.confirm();
        on_nodes(answer.nodes);
        spooled.on_metadata(answer.cluster_id.as_deref());
        facts::ask_settings(&mut client, &mut answer.descriptions).await.map_err(blame)?;
        for description in &answer.descriptions {
            // The workers get the description before those who wait for it are woken.
            on_topic(description);
            spooled.answered(&description.topic, description.facts.is_ok());
        }
    }
}

struct Answer {
    nodes: Nodes,
    cluster_id: Option<String>,
    /// The topics' partition counts. `ask_settings` adds their settings.
    descriptions: Vec<Description>,
}

async fn ask_metadata(client: &mut Client<'_>, topics: &[String]) -> Result<Answer, kafka_view_client::Error> {
    let asked: Vec<_> = topics.iter().map(|topic| MetadataRequestTopic::by_name(topic.as_str())).collect();
    let metadata = client.call(&MetadataRequest::new(asked.as_slice())).await?;
    let cluster_id = metadata.cluster_id.map(|id| id.to_string());
    let describe = |topic: &String| Description {
        topic: topic.clone(),
        cluster_id: cluster_id.clone(),
        facts: facts::partitions(&metadata, topic).map(TopicFacts::assumed),
    };
    let descriptions = topics.iter().map(describe).collect();
    Ok(Answer { nodes: client::nodes_in(&metadata), cluster_id, descriptions })
}
