//! Passes requests and responses through a tenant's phases, without sockets.

use super::masks::mask;
use super::*;
use crate::policy::guard::Denied;
use crate::policy::request::Request;
use crate::vectors;
use kafka_view::frame::{self, PREFIX};
use kafka_view::messages::Message;
use kafka_view::messages::consumer_group_heartbeat::{ConsumerGroupHeartbeatRequest, TopicPartitions};
use kafka_view::messages::fetch::{FetchRequest, FetchResponse, FetchTopic, FetchableTopicResponse};
use kafka_view::messages::header::{RequestHeaderView, ResponseHeader};
use kafka_view::messages::metadata::*;
use kafka_view::messages::share_fetch::{ShareFetchRequest, ShareFetchResponse};
use kafka_view::rewrite::{Field, Rewriter};
use kafka_view::schema::MessageKind::{self, Request as Asked, Response as Answered};
use kafka_view::schema::{Entity, Select, Value};
use kafka_view::{Decode, DecodeError, Encode, ErrorCode, Uuid, Window};
use std::collections::{BTreeMap, BTreeSet};
use test_support::rng::Rng;

const OWN: Uuid = Uuid([1; 16]);
const FOREIGN: Uuid = Uuid([2; 16]);
const DELETED: Uuid = Uuid([3; 16]);

/// The body of a request or response.
#[derive(Clone, Debug, PartialEq)]
struct Body {
    api: ApiKey,
    kind: MessageKind,
    version: i16,
    bytes: Vec<u8>,
}

impl Body {
    fn of<M: Encode>(message: &M, version: i16) -> Self {
        let mut bytes = Vec::new();
        message.append_to(version, &mut bytes).unwrap();
        Body { api: M::SCHEMA.api_key.unwrap(), kind: M::SCHEMA.kind, version, bytes }
    }

    fn vectors(kind: MessageKind) -> Vec<Self> {
        let bodies = vectors::bodies(&format!("{kind:?}")).into_iter();
        bodies.map(|(api, version, bytes)| Body { api, kind, version, bytes }).collect()
    }

    fn edited(&self, entities: &[Entity], edit: impl FnMut(&mut Field<'_, '_>)) -> Self {
        let (schema, mut bytes) = (Message::of(self.api, self.kind).unwrap().schema(), Vec::new());
        let len = Rewriter::new(entities, edit).append_message(schema, self.version, &self.bytes, &mut bytes).unwrap();
        len.map_or_else(|| self.clone(), |_| Body { bytes, ..*self })
    }

    /// The same message with only this topic ID, and names that `name` chooses.
    fn with(&self, id: Uuid, mut name: impl FnMut() -> &'static str) -> Self {
        let entities = [Entity::NAMES, &[Entity::TopicId, Entity::TopicPattern, Entity::ConfigResource]].concat();
        self.edited(&entities, |field| match field.value() {
            Value::Uuid(_) => field.replace(id),
            _ => field.replace(name()),
        })
    }

    fn ids(&self) -> Vec<Uuid> {
        let schema = Message::of(self.api, self.kind).unwrap().schema();
        let fields = Select::new(schema, &self.bytes, self.version, &[Entity::TopicId]).unwrap();
        fields.filter_map(|field| if let Value::Uuid(id) = field.unwrap().value { Some(id) } else { None }).collect()
    }
}

/// A connection of a tenant, and the topics of its cluster.
struct Site {
    client: Client,
    topics: BTreeMap<Uuid, &'static str>,
    lookups: usize,
    exchange: Exchange,
}

impl Site {
    fn new(prefix: &str) -> Self {
        let topics = [(OWN, "a.orders"), (FOREIGN, "b.secret")].into();
        Site { client: Client::new(Tenant::new(prefix).into()), topics, lookups: 0, exchange: Exchange::default() }
    }

    /// What the broker gets.
    fn send(&mut self, body: &Body) -> Result<Body, Denied> {
        let content = vectors::request(body.api, body.version, &body.bytes);
        let request = Request::whole(&content)?;
        let mut admission = self.client.admit(&request)?;
        self.exchange = loop {
            match admission.step()? {
                Step::Done(exchange) => break exchange,
                Step::LookUp(mut lookup) => {
                    self.lookups += 1;
                    self.answer(&mut lookup);
                    admission.record(&lookup)?;
                }
            }
        };
        let editor = RequestEditor::new(&self.client, body.api, &self.exchange);
        Ok(body.edited(editor.entities(), |field| editor.edit(field)))
    }

    fn answer(&self, lookup: &mut Lookup) {
        let frame = lookup.request(0).unwrap();
        let (header, body) = RequestHeaderView::split(&frame[PREFIX..]).unwrap();
        let asked = MetadataRequestView::decode(body, header.request_api_version).unwrap().topics.unwrap();
        let topics = Vec::from_iter(asked.iter().map(|topic| MetadataResponseTopic {
            topic_id: topic.topic_id,
            name: self.topics.get(&topic.topic_id).map(|name| (*name).into()),
            ..Default::default()
        }));
        let mut bytes = metadata(&topics, header.request_api_version).bytes;
        let mut read = lookup.reader(&self.client, bytes.len()).unwrap();
        let mut window = Window::new(&mut bytes);
        while read(&mut window).unwrap().is_none() {
            window.filled(37);
        }
    }

    /// What the client gets for the last request.
    fn receive(&self, body: &Body) -> Body {
        let mut editor =
            ResponseEditor::new(&self.client, body.api, body.version, self.exchange.clone(), &body.bytes).unwrap();
        body.edited(editor.entities(true), |field| editor.edit(field))
    }

    /// Filters a response that arrives in chunks. Also returns the most bytes that were held. `None` if it is no listing.
    fn filter(&self, body: &Body, chunk: usize) -> Result<Option<(Body, usize)>, DecodeError> {
        let mut header = Vec::new();
        ResponseHeader::default()
            .append_to(body.api.response_header_version(body.version).unwrap(), &mut header)
            .unwrap();
        let len = i32::try_from(header.len() + body.bytes.len()).unwrap();
        let mut held = [&len.to_be_bytes()[..], &header].concat();
        let Some(mut listing) = Listing::new(&self.client, body.api, body.version, &held)? else { return Ok(None) };
        let (mut chunks, mut most) = (body.bytes.chunks(chunk), 0);
        loop {
            held.extend(chunks.next().unwrap());
            most = most.max(held.len());
            let (dropped, is_done) = listing.filter(&mut held)?;
            held.drain(dropped);
            if is_done {
                break;
            }
        }
        held.extend(chunks.flatten());
        let preamble = frame::response_preamble(&held, body.api, body.version, usize::MAX)?;
        assert_eq!(preamble.size + preamble.body_len, held.len());
        Ok(Some((Body { bytes: held.split_off(preamble.size), ..*body }, most)))
    }
}

fn metadata(topics: &[MetadataResponseTopic<'_>], version: i16) -> Body {
    Body::of(&MetadataResponse { topics: topics.into(), ..Default::default() }, version)
}

fn fetch(session_epoch: i32, ids: &[Uuid]) -> Body {
    let topics = Vec::from_iter(ids.iter().map(|&topic_id| FetchTopic { topic_id, ..Default::default() }));
    Body::of(&FetchRequest { session_epoch, topics: topics.as_slice().into(), ..Default::default() }, 17)
}

fn fetched(throttle_time_ms: i32, ids: &[Uuid]) -> Body {
    let topics = Vec::from_iter(ids.iter().map(|&topic_id| FetchableTopicResponse { topic_id, ..Default::default() }));
    Body::of(&FetchResponse { throttle_time_ms, responses: topics.as_slice().into(), ..Default::default() }, 17)
}

fn many_ids(count: u128) -> Vec<Uuid> {
    (1..=count).map(|id| Uuid(id.to_be_bytes())).collect()
}

#[test]
fn topic_ids_are_masked_and_restored_in_every_api() {
    let (responses, mut restored) = (Body::vectors(Answered), BTreeSet::new());
    for request in Body::vectors(Asked).iter().filter(|request| !request.ids().is_empty()) {
        let is_answer =
            |body: &&Body| (body.api, body.version) == (request.api, request.version) && !body.ids().is_empty();
        let response = responses.iter().find(is_answer).filter(|_| !Exchange::only_reports_ids(request.api));
        for (id, upstream) in [(OWN, OWN), (FOREIGN, mask(FOREIGN)), (DELETED, mask(DELETED))] {
            let mut site = Site::new("a.");
            let sent = match site.send(&request.with(id, || "t")) {
                Err(Denied::Refused(ErrorCode::FETCH_SESSION_ID_NOT_FOUND)) => continue,
                sent => sent.unwrap(),
            };
            assert_eq!(sent.ids(), vec![upstream; request.ids().len()], "{}", request.api);
            let Some(response) = response else { continue };
            let received = site.receive(&response.with(upstream, || "a.t"));
            assert_eq!(received.ids(), vec![id; response.ids().len()], "{}", request.api);
            // An error response may repeat an own name beside a foreign ID.
            assert_eq!(site.client.tenant.topic_ids.contains(id), id == OWN);
            restored.insert(request.api.name().unwrap());
        }
    }
    for api in
        "Produce Metadata OffsetCommit OffsetFetch TxnOffsetCommit DeleteTopics ShareFetch ShareAcknowledge".split(' ')
    {
        assert!(restored.contains(api), "{api}");
    }
}

#[test]
fn a_session_keeps_its_masks_while_the_broker_reports_them() {
    let (mut site, ids, upstream) = (Site::new("a."), [FOREIGN, OWN, DELETED], [mask(FOREIGN), OWN, mask(DELETED)]);
    assert_eq!(site.send(&fetch(0, &ids)).unwrap().ids(), upstream);
    for (throttle, topics) in [(0, 0..3), (100, 0..0), (0, 0..3), (0, 1..3), (0, 1..2)] {
        assert!(site.exchange.has_masks());
        assert_eq!(site.receive(&fetched(throttle, &upstream[topics.clone()])).ids(), ids[topics]);
        site.send(&fetch(1, &[])).unwrap();
    }
    assert!(!site.exchange.has_masks());
}

#[test]
fn a_session_starts_over_when_a_masked_topic_appears() {
    let (mut site, new) = (Site::new("a."), Uuid([4; 16]));
    site.send(&fetch(0, &[new])).unwrap();
    site.receive(&fetched(0, &[mask(new)]));
    site.topics.insert(new, "a.new");
    assert_eq!(site.send(&fetch(1, &[])), Err(Denied::Refused(ErrorCode::FETCH_SESSION_TOPIC_ID_ERROR)));
    assert_eq!(site.send(&fetch(0, &[new])).unwrap().ids(), [new]);
}

#[test]
fn own_ids_are_looked_up_once() {
    let (mut site, ids) = (Site::new("a."), many_ids(35_000));
    site.topics.extend(ids.iter().map(|id| (*id, "a.t")));
    for request in ids.chunks(500).chain(ids.chunks(500)).map(|ids| fetch(-1, ids)) {
        assert_eq!(site.send(&request).unwrap(), request);
    }
    assert_eq!(site.lookups, 70);
}

#[test]
fn fruitless_lookups_are_bounded() {
    for (ids, passes, lookups) in
        [(many_ids(1024), true, 2), (many_ids(9000), false, 3), (vec![FOREIGN; 2000], true, 1)]
    {
        let mut site = Site::new("a.");
        assert_eq!((site.send(&fetch(-1, &ids)).is_ok(), site.lookups), (passes, lookups));
    }
}

#[test]
fn a_heartbeat_can_report_any_number_of_deleted_topics() {
    let ids = many_ids(2000);
    let topics = Vec::from_iter(ids.iter().map(|&topic_id| TopicPartitions { topic_id, ..Default::default() }));
    let request =
        ConsumerGroupHeartbeatRequest { topic_partitions: Some(topics.as_slice().into()), ..Default::default() };
    assert!(ids.into_iter().map(mask).eq(Site::new("a.").send(&Body::of(&request, 1)).unwrap().ids()));
}

#[test]
fn an_error_message_loses_the_prefix_of_the_requests_names() {
    let mut site = Site::new("prod");
    site.send(&Body::of(&ShareFetchRequest { group_id: Some("g".into()), ..Default::default() }, 1)).unwrap();
    let error =
        |text: &str| Body::of(&ShareFetchResponse { error_message: Some(text.into()), ..Default::default() }, 1);
    assert_eq!(site.receive(&error("No producer in prodg.")), error("No producer in g."));
}

#[test]
fn filtering_a_listing_in_chunks_agrees_with_editing_it_whole() {
    let (site, mut rng, mut apis) = (Site::new("a."), Rng::new(1), BTreeSet::new());
    for response in Body::vectors(Answered) {
        if site.filter(&response, 1000).unwrap().is_none() {
            continue;
        }
        for chunk in [1, 2, 7, 50, 1000] {
            let mut response = response.with(OWN, || rng.pick(&["a.t", "a.", "", "b.secret", "b.secret"]).unwrap());
            // Bytes after the message are kept.
            response.bytes.extend(vec![9; rng.below(3)]);
            let (filtered, _) = site.filter(&response, chunk).unwrap().unwrap();
            assert_eq!(site.receive(&filtered), site.receive(&response));
            assert!(!filtered.bytes.windows(8).any(|bytes| bytes == b"b.secret"));
            apis.extend((filtered != response).then_some(response.api));

            let at = rng.below(response.bytes.len());
            response.bytes[at] = rng.byte();
            let schema = Message::of(response.api, Answered).unwrap().schema();
            let is_valid = kafka_view::schema::skip(schema, &response.bytes, response.version).is_ok();
            assert_eq!(site.filter(&response, chunk).is_ok(), is_valid);
        }
    }
    assert_eq!(apis.len(), 5);
}

#[test]
fn foreign_topics_take_no_memory() {
    let partitions = vec![MetadataResponsePartition::default(); 5000];
    let topic = |name: &'static str| MetadataResponseTopic { name: Some(name.into()), ..Default::default() };
    let mut topics = Vec::from_iter((0..20_000).map(|index| topic(if index % 100 == 7 { "a.t" } else { "b.t" })));
    topics[0].partitions = partitions.as_slice().into();
    for version in [1, 13] {
        let (filtered, held) = Site::new("a.").filter(&metadata(&topics, version), 500).unwrap().unwrap();
        assert_eq!(filtered, metadata(&[topic("a.t"); 200], version));
        assert!(held < filtered.bytes.len() + 600, "{held}");
    }
}
