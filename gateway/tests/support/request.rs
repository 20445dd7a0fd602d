//! A request to the mock broker, and its default response.

use super::frames::body_of;
use kafka_view::messages::Message;
use kafka_view::messages::api_versions::{ApiVersion, ApiVersionsResponse};
use kafka_view::messages::header::RequestHeaderView;
use kafka_view::messages::metadata::*;
use kafka_view::schema::MessageKind;
use kafka_view::{ApiKey, Decode, Uuid};

/// The topics of the broker.
pub const TOPICS: [(&str, Uuid); 2] = [("a.orders", Uuid([1; 16])), ("b.secret", Uuid([2; 16]))];

pub struct Request<'a> {
    pub api: ApiKey,
    pub version: i16,
    pub body: &'a [u8],
    /// Otherwise, it has the gateway's client ID.
    pub is_from_client: bool,
    /// The broker's nodes and versions when the request arrived.
    nodes: Vec<(i32, String)>,
    offered: Option<&'a [(ApiKey, i16)]>,
}

impl<'a> Request<'a> {
    pub fn parse(content: &'a [u8], nodes: Vec<(i32, String)>, offered: Option<&'a [(ApiKey, i16)]>) -> Option<Self> {
        let (header, body) = RequestHeaderView::split(content).ok()?;
        let api = header.request_api_key;
        let is_from_client = header.client_id != Some("kafka-view-gateway".into());
        Some(Request { api, version: header.request_api_version, body, is_from_client, nodes, offered })
    }

    pub fn is_supported(&self) -> bool {
        let covers = |&(api, max_version): &(ApiKey, i16)| api == self.api && self.version <= max_version;
        self.api == ApiKey::API_VERSIONS || self.offered.is_none_or(|offered| offered.iter().any(covers))
    }

    pub fn default_response(&self) -> Vec<u8> {
        match self.api {
            ApiKey::API_VERSIONS => self.api_versions_response(),
            ApiKey::METADATA => self.metadata_response(None, &self.requested_topics()),
            api => {
                let mut body = Vec::new();
                Message::of(api, MessageKind::Response).unwrap().append_to(self.version, (), &mut body).unwrap();
                body
            }
        }
    }

    /// The body of a Metadata response with the broker's nodes.
    pub fn metadata_response(&self, cluster_id: Option<&str>, topics: &[MetadataResponseTopic<'_>]) -> Vec<u8> {
        let brokers = Vec::from_iter(self.nodes.iter().map(|(id, address)| {
            let (host, port) = address.rsplit_once(':').unwrap();
            let port = port.parse().unwrap();
            MetadataResponseBroker { node_id: *id, host: host.into(), port, ..Default::default() }
        }));
        let cluster_id = cluster_id.map(Into::into);
        let response =
            MetadataResponse { brokers: brokers[..].into(), cluster_id, topics: topics.into(), ..Default::default() };
        body_of(&response, self.version)
    }

    fn api_versions_response(&self) -> Vec<u8> {
        if !self.api.has_version(self.version) {
            return body_of(&ApiVersionsResponse::refusal(), 0);
        }
        let offer = |(api_key, max_version)| ApiVersion { api_key, max_version, ..Default::default() };
        let apis: Vec<_> = match self.offered {
            Some(offered) => offered.iter().copied().map(offer).collect(),
            // A broker of the future.
            None => ApiKey::ALL.iter().chain(&[ApiKey(999)]).map(|&api| offer((api, 99))).collect(),
        };
        body_of(&ApiVersionsResponse { api_keys: apis[..].into(), ..Default::default() }, self.version)
    }

    fn requested_topics(&self) -> Vec<MetadataResponseTopic<'static>> {
        let asked = MetadataRequestView::decode_prefix(self.body, self.version).ok().and_then(|(view, _)| view.topics);
        let mut topics = Vec::new();
        for (name, topic_id) in TOPICS {
            let name = Some(name.into());
            if asked.is_none_or(|asked| asked.iter().any(|topic| topic.name == name || topic.topic_id == topic_id)) {
                topics.push(MetadataResponseTopic { name, topic_id, ..Default::default() });
            }
        }
        topics
    }
}
