//! A gateway with a spool keeps one connection open, because a login costs as many bytes as hours of Metadata requests.

use super::client::{self, BUFFER_LEN, CONFIG, Client};
use super::error::{Cause, Error};
use super::facts::{self, Description};
use super::login::{Ready, Round};
use super::router::Upstream;
use crate::config::Address;
use kafka_view::messages::metadata::{MetadataRequest, MetadataRequestTopic};
use std::collections::BTreeMap;
use tokio::time::Instant;

/// The room for the metadata of one topic with 16,384 partitions. Only the used part is resident.
const RESPONSE_LEN: usize = 2 << 20;

type Nodes = BTreeMap<i32, Address>;

/// Asks the broker at `address` for the nodes and the spooled topics whenever that is due.
///
/// Returns `Ok` after a doubt, which only a new connection can settle.
pub async fn keep(
    upstream: &Upstream,
    address: &Address,
    ready: Ready,
    on_nodes: impl Fn(Nodes),
    on_topic: impl Fn(Description),
) -> Result<(), Error> {
    let Upstream { dialer, cluster, spooled, .. } = upstream;
    let mut memory = vec![0; BUFFER_LEN + RESPONSE_LEN];
    let mut reauthenticate_at = ready.reauthenticate_at;
    // The client remembers the broker's versions, which are longer than any other answer.
    let mut client = client::new(ready.connection, &CONFIG, &mut memory).map_err(|cause| cause.at(address))?;
    loop {
        let topic = tokio::select! {
            biased;
            topic = spooled.next_question() => topic,
            () = cluster.doubted.notified() => return Ok(()),
        };
        if let Some(login) = dialer.login.as_ref().filter(|_| reauthenticate_at.is_some_and(|at| at <= Instant::now()))
        {
            let connection = client.into_network().take_stream(0).ok_or_else(|| Cause::Closed.at(address))?;
            let ready = dialer.limit(address, cluster.newest(login).run(connection, Round::Renewal)).await?;
            reauthenticate_at = ready.reauthenticate_at;
            client = client::new(ready.connection, &CONFIG, &mut memory).map_err(|cause| cause.at(address))?;
        }
        let (nodes, description) = dialer.limit(address, ask(&mut client, topic)).await?;
        cluster.health.confirm();
        on_nodes(nodes);
        if let Some(description) = description {
            spooled.answered(&description.topic, description.facts.is_ok());
            on_topic(description);
        }
    }
}

async fn ask(client: &mut Client<'_>, topic: Option<String>) -> Result<(Nodes, Option<Description>), Cause> {
    let asked = topic.as_deref().map(MetadataRequestTopic::by_name);
    let metadata = client.call(&MetadataRequest::new(asked.as_slice())).await?;
    let nodes = client::nodes_in(&metadata);
    let Some(topic) = topic else { return Ok((nodes, None)) };
    let cluster_id = metadata.cluster_id.map(|id| id.to_string());
    let facts = match facts::partitions(&metadata, &topic) {
        Ok(partitions) => facts::ask_settings(client, &topic, partitions).await?,
        Err(code) => Err(code),
    };
    Ok((nodes, Some(Description { topic, cluster_id, facts })))
}
