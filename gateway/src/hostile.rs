//! One exchange between a client and a broker that send any bytes, with checks of what passes.

use crate::config::limits::DEFAULT_BUFFER_LEN;
use crate::config::{Address, Compression, Config, ListenerTls};
use crate::listener::Listener;
use crate::session::{Broker, Session};
use crate::transport::connection::{split, wrapped};
use kafka_view::frame::{self, FrameKind};
use kafka_view::messages::Message;
use kafka_view::messages::header::{RequestHeader, RequestHeaderView, ResponseHeader, ResponseHeaderView};
use kafka_view::messages::metadata::{MetadataRequestView, MetadataResponse, MetadataResponseTopic};
use kafka_view::schema::{Entity, MessageKind, Select, Value};
use kafka_view::{ApiKey, Decode, Encode};
use std::sync::Arc;
use tokio::io::{AsyncReadExt, AsyncWriteExt, DuplexStream, duplex};
use tokio::runtime::Runtime;
use tokio::task::yield_now;

const PREFIX_OF_TENANT: &str = "t.";

/// Input: settings, API, version and chunk size, a byte each; the length of the request's body in two bytes; then this body, and that of
/// the response. Without a length, the request has only defaults. API 255 sends the bodies as they are.
///
/// # Panics
/// If a tenant's request names something of others, or if the client learns a name of others or an address of a broker.
pub fn run(input: &[u8]) {
    thread_local! {
        static RUNTIME: Runtime = tokio::runtime::Builder::new_current_thread().enable_time().build().expect("a runtime");
    }
    let [settings, api, version, chunk, high, low, bodies @ ..] = input else { return };
    let len = usize::from(u16::from_be_bytes([*high, *low])).min(bodies.len());
    let (request, response) = bodies.split_at(len);
    let (api_key, version) = (ApiKey(i16::from(*api)), i16::from(*version));
    let request = match *api {
        255 => request.to_vec(),
        _ if !api_key.has_version(version) => return,
        _ => framed_request(api_key, version, request),
    };
    let listener = listener(*settings);
    let chunk = usize::from(*chunk) + 1;
    let Seen { to_broker, to_client } =
        RUNTIME.with(|runtime| runtime.block_on(exchange(&listener, &request, response, chunk)));

    if listener.tenant.is_some() {
        for (header, body) in to_broker.iter().filter_map(|frame| RequestHeaderView::split(frame).ok()) {
            let names = [Entity::TopicName, Entity::TopicId, Entity::GroupId, Entity::TransactionalId];
            for name in names_in(header.request_api_key, MessageKind::Request, header.request_api_version, body, &names)
            {
                assert!(name.starts_with(PREFIX_OF_TENANT.as_bytes()), "{} {name:?}", header.request_api_key);
            }
        }
    }
    for frame in to_client.iter().filter(|_| *api != 255) {
        let Ok((_, body)) = ResponseHeaderView::split(frame, api_key, version) else { continue };
        for host in names_in(api_key, MessageKind::Response, version, body, &[Entity::Host]) {
            assert!(host.starts_with(b"node-") || host == b"gateway", "{api_key} {version} {host:?}");
        }
        if listener.tenant.is_some() {
            let names = [Entity::TopicName, Entity::TopicId, Entity::GroupId, Entity::TransactionalId];
            for name in names_in(api_key, MessageKind::Response, version, body, &names) {
                // A refusal repeats the names of the request.
                let full = [PREFIX_OF_TENANT.as_bytes(), &name].concat();
                let has = |bytes: &[u8], part: &[u8]| bytes.windows(part.len()).any(|bytes| bytes == part);
                assert!(has(response, &full) || has(&request, &name), "{api_key} {version} {name:?}");
            }
        }
    }
}

/// The names or hosts in a message, up to the first error.
fn names_in(api: ApiKey, kind: MessageKind, version: i16, body: &[u8], entities: &[Entity]) -> Vec<Vec<u8>> {
    let Some(schema) = Message::of(api, kind).map(Message::schema) else { return Vec::new() };
    let Ok(fields) = Select::new(schema, body, version, entities) else { return Vec::new() };
    let names = fields.map_while(Result::ok).filter_map(|field| match field.value {
        Value::String(name) => Some(name.as_bytes().to_vec()),
        _ => None,
    });
    names.filter(|name| !name.is_empty()).collect()
}

/// A listener without a port. The lowest bits of the settings choose what it does.
fn listener(settings: u8) -> Arc<Listener> {
    let upstream = Address { host: "broker".into(), port: 1 };
    let mut config = Config::simple(vec![upstream], ([127, 0, 0, 1], 9).into(), None);
    config.limits.buffer = DEFAULT_BUFFER_LEN;
    let has = |bit: u8| settings >> bit & 1 == 1;
    let mut of = config.listeners.remove(0);
    of.advertise = "gateway".parse().ok();
    // With it, new nodes need no ports.
    let node_names = Some("node-*".into());
    of.tls = Some(ListenerTls { node_names, ..Default::default() });
    of.prefix = has(0).then(|| PREFIX_OF_TENANT.into());
    of.read_only = has(1);
    of.compress = has(2).then_some(Compression::Gzip);
    of.cache_seconds = has(3).then_some(1);
    of.bytes_per_second = has(4).then_some(1 << 40);
    config.listeners.push(of);
    Listener::detached(&config)
}

fn framed_request(api_key: ApiKey, version: i16, body: &[u8]) -> Vec<u8> {
    let header_version = api_key.request_header_version(version).unwrap_or(1);
    let header = RequestHeader {
        request_api_key: api_key,
        request_api_version: version,
        correlation_id: 7,
        client_id: if header_version > 0 { Some("hostile".into()) } else { RequestHeader::default().client_id },
        ..Default::default()
    };
    let mut content = Vec::new();
    header.append_to(header_version, &mut content).expect("the version is known");
    if body.is_empty() {
        let message = Message::of(api_key, MessageKind::Request).expect("the API is known");
        message.append_to(version, (), &mut content).expect("the version is known");
    }
    framed(&[&content, body].concat())
}

fn framed(content: &[u8]) -> Vec<u8> {
    let len = u32::try_from(content.len()).expect("inputs are short");
    [&len.to_be_bytes(), content].concat()
}

/// The frames that arrived.
struct Seen {
    to_broker: Vec<Vec<u8>>,
    to_client: Vec<Vec<u8>>,
}

/// Sends the request, answers what arrives, and returns when nothing more happens.
async fn exchange(listener: &Arc<Listener>, request: &[u8], response: &[u8], chunk: usize) -> Seen {
    let ((mut client, to_gateway), (mut broker, to_cluster)) = (duplex(1 << 20), duplex(1 << 20));
    let traffic = listener.metrics.client([127, 0, 0, 1].into());
    let (from_client, to_client) = split(wrapped(to_gateway));
    let session = Session::new(listener, None, to_client, &traffic);
    let mut upstream = Broker::new(&session);
    upstream.attach(wrapped(to_cluster), listener.shared.upstream.detached_link(None).into());
    let relay = session.run(from_client, &mut upstream);

    let mut seen = Seen { to_broker: Vec::new(), to_client: Vec::new() };
    let peers = async {
        let (mut at_broker, mut at_client, mut quiet) = (Vec::new(), Vec::new(), 0);
        let mut chunks = request.chunks(chunk);
        while quiet < 8 {
            quiet += 1;
            if let Some(chunk) = chunks.next() {
                quiet = 0;
                if client.write_all(chunk).await.is_err() {
                    break;
                }
            }
            yield_now().await;
            for frame in receive(&mut broker, &mut at_broker).await {
                quiet = 0;
                for chunk in answer(&frame, response).chunks(chunk) {
                    if broker.write_all(chunk).await.is_err() {
                        break;
                    }
                    yield_now().await;
                }
                seen.to_broker.push(frame);
            }
            for frame in receive(&mut client, &mut at_client).await {
                quiet = 0;
                seen.to_client.push(frame);
            }
        }
    };
    tokio::select! {
        biased;
        _ = relay => {}
        () = peers => {}
    }
    seen
}

/// The whole frames that have arrived.
async fn receive(from: &mut DuplexStream, bytes: &mut Vec<u8>) -> Vec<Vec<u8>> {
    let mut frames = Vec::new();
    let mut buf = [0; 4096];
    tokio::select! {
        biased;
        Ok(n) = from.read(&mut buf) => bytes.extend(&buf[..n]),
        () = yield_now() => {}
    }
    while let Ok((content, rest)) = frame::split(bytes, FrameKind::Raw, 1 << 20) {
        let (content, rest) = (content.to_vec(), rest.to_vec());
        frames.push(content);
        *bytes = rest;
    }
    frames
}

/// The broker's answer to a frame: the owners of topics if the gateway asks, otherwise what the input says.
fn answer(request: &[u8], body: &[u8]) -> Vec<u8> {
    let Ok((header, asked)) = RequestHeaderView::split(request) else { return body.to_vec() };
    let (api, version) = (header.request_api_key, header.request_api_version);
    let correlation_id = header.correlation_id;
    if let (ApiKey::METADATA, None, Ok(asked)) =
        (api, header.client_id, MetadataRequestView::decode(asked, version.clamp(0, 13)))
    {
        let topics: Vec<_> = asked.topics.iter().flatten().map(|topic| topic.topic_id).collect();
        let topics: Vec<_> = { topics.iter() }
            .map(|&topic_id| MetadataResponseTopic {
                topic_id,
                name: Some(if topic_id.0[0] % 2 == 0 { "t.own" } else { "other" }.into()),
                ..Default::default()
            })
            .collect();
        let mut out = Vec::new();
        let response = MetadataResponse { topics: topics.as_slice().into(), ..Default::default() };
        frame::append_response(&response, version, correlation_id, &mut out).expect("it fits");
        return out;
    }
    let mut buf = [0; 16];
    let header_version = api.response_header_version(version).unwrap_or(0);
    let header = ResponseHeader { correlation_id, ..Default::default() };
    let len = header.encode(header_version, &mut buf).expect("it fits");
    framed(&[&buf[..len], body].concat())
}

#[cfg(test)]
mod tests {
    use super::*;
    use test_support::cases::one_of;
    use test_support::rng::Rng;

    /// The messages that Kafka's serializers wrote for the library's tests, whole and damaged.
    #[test]
    fn hostile_peers_learn_nothing() {
        let mut rng = Rng::new(1);
        let mut inputs = 0;
        for file in std::fs::read_dir("../tests/data/messages").unwrap() {
            for line in std::fs::read_to_string(file.unwrap().path()).unwrap().lines().step_by(one_of(4)) {
                let row: serde_json::Value = serde_json::from_str(line).unwrap();
                let name = row["message"].as_str().unwrap();
                let (Some(api), Some(version)) = (row["apiKey"].as_u64(), row["version"].as_u64()) else { continue };
                let hex = row["hex"].as_str().unwrap();
                let mut body: Vec<u8> =
                    (0..hex.len()).step_by(2).map(|at| u8::from_str_radix(&hex[at..at + 2], 16).unwrap()).collect();
                for damage in 0..3 {
                    let len = if name.ends_with("Request") { body.len() as u16 } else { 0 };
                    let [high, low] = len.to_be_bytes();
                    let head = [rng.below(32) as u8, api as u8, version as u8, rng.byte(), high, low];
                    run(&[&head[..], &body].concat());
                    inputs += 1;
                    if damage < 2 && !body.is_empty() {
                        let at = rng.below(body.len());
                        body[at] = rng.byte();
                    }
                }
            }
        }
        assert!(inputs > 3000 / one_of(4), "{inputs}");
    }
}
