//! Answers OffsetFetch in every version, straight from the server's own data:
//! `cargo run -p kafka-view --example offset_server 127.0.0.1:0`
//!
//! Kafka's clients also send ApiVersions, Metadata and FindCoordinator. docs/proxies.md shows how to answer more APIs.

use bytes::BytesMut;
use futures_util::{TryFutureExt, TryStreamExt};
use kafka_view::messages::header::RequestHeaderView;
use kafka_view::messages::offset_fetch::{OffsetFetchRequestView, OffsetFetchResponsePartitions as Partition};
use kafka_view::{ApiKey, Decode, ErrorCode, Uuid, frame};
use std::{collections::BTreeMap, sync::Arc};
use tokio::io::AsyncWriteExt;
use tokio::net::{TcpListener, TcpStream};
use tokio_util::codec::{FramedRead, LengthDelimitedCodec};

type Result<T> = std::result::Result<T, Box<dyn std::error::Error + Send + Sync>>;
pub type Groups = BTreeMap<Vec<u8>, Vec<Topic>>;

pub struct Topic {
    pub name: String,
    pub id: Uuid,
    pub offsets: BTreeMap<i32, i64>,
}

/// Writes the frame that answers `request` into `out`, and returns its length. Only an error allocates.
pub fn respond(groups: &Groups, request: &[u8], out: &mut [u8]) -> Result<usize> {
    let (header, body) = RequestHeaderView::split(request)?;
    if header.request_api_key != ApiKey::OFFSET_FETCH {
        return Err("not an OffsetFetch request".into());
    }
    let (request, _) = OffsetFetchRequestView::decode_prefix(body, header.request_api_version)?;
    let by_id = header.request_api_version >= 10;
    // A server that answers Metadata should look in its list of topics, which includes those without offsets.
    let topic_exists = |id| groups.values().flatten().any(|topic| topic.id == id);
    let response = request.answer(|group, topics| {
        // This server coordinates every group, so an unknown group is new, and has no offsets. Another server's group, or a
        // lookup that fails, must get an error instead. Otherwise its consumers would reset their positions.
        let stored = groups.get(group.group_id.as_bytes()).map(Vec::as_slice).unwrap_or_default();
        if let Some(requested) = group.topics() {
            for wanted in requested {
                let topic =
                    stored.iter().find(|t| if by_id { wanted.topic_id == t.id } else { wanted.name == *t.name });
                let is_unknown_id = by_id && topic.is_none() && !topic_exists(wanted.topic_id);
                let partitions = wanted.partition_indexes.iter().map(|index| match topic {
                    Some(topic) => Partition::new(index, topic.offsets.get(&index).copied()),
                    None if is_unknown_id => Partition::failed(index, ErrorCode::UNKNOWN_TOPIC_ID),
                    None => Partition::new(index, None),
                });
                topics.push(wanted.name, wanted.topic_id, partitions);
            }
        } else {
            for topic in stored {
                let partitions = topic.offsets.iter().map(|(&index, &offset)| Partition::new(index, Some(offset)));
                topics.push(topic.name.as_str(), topic.id, partitions);
            }
        }
        Ok(())
    });
    Ok(frame::encode_response(&response, header.request_api_version, header.correlation_id, out)?)
}

pub async fn serve(groups: Arc<Groups>, socket: TcpStream) -> Result<()> {
    let mut requests = FramedRead::new(socket, LengthDelimitedCodec::new()); // its default is Kafka's framing
    let mut out = BytesMut::zeroed(1 << 20); // enough for 50,000 partitions
    while let Some(request) = requests.try_next().await? {
        let len = respond(&groups, &request, &mut out)?;
        requests.get_mut().write_all(&out[..len]).await?;
    }
    Ok(())
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<()> {
    let orders = Topic { name: "orders".into(), id: Uuid([1; 16]), offsets: [(0, 42), (1, 7)].into() };
    let groups = Arc::new(Groups::from([("billing".into(), vec![orders])]));
    let listener = TcpListener::bind(std::env::args().nth(1).ok_or("usage: offset_server ADDRESS")?).await?;
    println!("listening on {}", listener.local_addr()?);
    loop {
        let (socket, peer) = listener.accept().await?;
        tokio::spawn(serve(groups.clone(), socket).inspect_err(move |error| eprintln!("{peer}: {error}")));
    }
}
