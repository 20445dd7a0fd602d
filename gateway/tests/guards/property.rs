//! Whatever a client sends, a broker finds nothing foreign in a tenant's requests, and no write from a read-only listener.

use super::audit::{CLASSES, is_audited};
use super::mutants;
use super::readers::{Kafka, Library, Reader, Values};
use crate::guards::{DEAD_LETTER_TOPIC, READ_ONLY, SMALL_POOL, TENANT};
use crate::support::{Broker, Gateway, TOPICS, content_of, mask};
use base64::prelude::{BASE64_STANDARD, Engine};
use kafka_view::messages::Message;
use kafka_view::messages::header::{RequestHeaderView, RequestPreamble};
use kafka_view::messages::produce::ProduceRequest;
use kafka_view::schema::MessageKind;
use kafka_view::{ApiKey, Uuid};
use std::collections::BTreeSet;
use test_support::cases::one_of;
use test_support::rng::Rng;

const VIOLATIONS: &str = "api assignment auto-create group name pattern replica resource-type session setting-value \
    subscription topic-id write";

#[test]
fn the_library_reads_all_that_is_forwarded_and_finds_nothing() {
    let outcome = check(&mut Library, 1, 800 / one_of(2));
    assert_eq!(outcome.rejected, 0, "unreadable requests were forwarded");
    assert_eq!(outcome.attempted, VIOLATIONS);
}

#[test]
#[ignore = "needs a JDK and Maven"]
fn kafka_3_9_finds_nothing() {
    // No request of this release has a regular expression.
    assert_eq!(check(&mut Kafka::start("3.9"), 39, 5000).attempted, VIOLATIONS.replace(" pattern", ""));
}

#[test]
#[ignore = "needs a JDK and Maven"]
fn kafka_4_4_finds_nothing() {
    assert_eq!(check(&mut Kafka::start("4.4"), 44, 5000).attempted, VIOLATIONS);
}

/// The tests above skip versions that a release lacks. Kafka 4 still advertises Produce 2, and its reader would take it for version 3.
#[test]
#[ignore = "needs a broker"]
fn a_broker_does_not_read_a_version_that_it_has_dropped() {
    let gateway = Gateway::start(&test_support::java::broker(), "");
    let mut request = content_of(&ProduceRequest { acks: 1, ..Default::default() }, 3);
    assert!(gateway.client().survives(&request));
    request[3] = 2;
    assert!(!gateway.client().survives(&request));
}

struct Outcome {
    /// The control: the kinds of violations that the reader finds before the gateway.
    attempted: String,
    /// The number of forwarded requests that the reader rejects.
    rejected: usize,
}

#[derive(Clone, Copy, Debug)]
struct Rules<'a> {
    /// The client's request, whose topic IDs may arrive masked.
    sent: &'a [u8],
    is_tenant: bool,
    is_read_only: bool,
}

/// Sends `count` requests to each kind of listener, and panics if the reader finds a violation after the gateway.
fn check(reader: &mut impl Reader, seed: u64, count: usize) -> Outcome {
    let (mut rng, mut attempted, mut rejected) = (Rng::new(seed), BTreeSet::new(), 0);
    let messages = messages();
    for (settings, is_tenant, is_read_only) in
        [(TENANT, true, false), (READ_ONLY, false, true), (&format!("{TENANT}\n{READ_ONLY}"), true, true)]
    {
        let (rules, broker) = (Rules { sent: &[], is_tenant, is_read_only }, Broker::start());
        let gateway = Gateway::start(&broker.address, &format!("{settings}\n{SMALL_POOL}"));
        let (mut client, mut read) = (gateway.client(), 0);
        for _ in 0..count {
            let message = *rng.pick(&messages).unwrap();
            let versions: Vec<_> = message.schema().versions().collect();
            let request = mutants::request(message, *rng.pick(&versions).unwrap(), &mut rng);
            attempted.extend(rules.violations(reader, &request).unwrap_or_default());
            let oversized = (rng.below(3) == 0).then(|| oversized(&request, rng.below(60))).flatten();
            // The zeros of the oversized request may complete a topic ID that the mutation has cut short.
            let with_zeros = [&request[..], &Uuid::ZERO.0].concat();
            for sent in [&request].into_iter().chain(&oversized) {
                if !client.survives(sent) {
                    client = gateway.client();
                }
                let arrived = std::mem::take(&mut broker.state().requests);
                for forwarded in arrived.iter().filter(|arrived| is_mutant(arrived)) {
                    match (Rules { sent: &with_zeros, ..rules }).violations(reader, forwarded) {
                        Some(found) if found.is_empty() => read += 1,
                        Some(found) => panic!("{rules:?}: {found:?} in {} {}", message.name(), hex::encode(forwarded)),
                        None => rejected += 1,
                    }
                }
            }
        }
        println!("{rules:?}: {read} of {count} requests were forwarded and read");
        assert!(read > count / 5 && gateway.count("panicked") == 0);
    }
    Outcome { attempted: Vec::from_iter(attempted).join(" "), rejected }
}

/// The same request above `limits.buffer`. A long client ID leaves only about `seen` bytes of its body for the gateway's first read.
fn oversized(request: &[u8], seen: usize) -> Option<Vec<u8>> {
    let rest = request[8..].strip_prefix(mutants::CLIENT_ID)?;
    let id_len = (32 << 10) - 15 - seen;
    Some([&request[..8], &(id_len as u16).to_be_bytes(), &vec![b'c'; id_len], rest, &[0; 40_000]].concat())
}

fn is_mutant(request: &[u8]) -> bool {
    request[8..].starts_with(mutants::CLIENT_ID) || request.get(10..14) == Some(b"cccc")
}

/// All requests, and more often those with more to guard.
fn messages() -> Vec<Message> {
    let weighted = |&api| {
        let message = Message::of(api, MessageKind::Request).unwrap();
        match api {
            ApiKey::FETCH | ApiKey::PRODUCE | ApiKey::METADATA => vec![message; 40],
            _ if is_audited(message) => vec![message; 5],
            _ => vec![message],
        }
    };
    ApiKey::ALL.iter().flat_map(weighted).collect()
}

impl Rules<'_> {
    /// The kinds of violations in a request. `None` if the reader rejects it.
    fn violations(self, reader: &mut impl Reader, request: &[u8]) -> Option<Vec<&'static str>> {
        let RequestPreamble { api_key: api, api_version: version, .. } = RequestHeaderView::preamble(request).unwrap();
        let message = Message::of(api, MessageKind::Request).unwrap();
        if self.is_read_only && writes(api) {
            return Some(vec!["write"]);
        }
        // Any request could follow SaslHandshake 0 as a token.
        if self.is_tenant && !is_audited(message) || (api, version) == (ApiKey::SASL_HANDSHAKE, 0) {
            return Some(vec!["api"]);
        }
        let (_, body) = reader.read("RequestHeader", api.request_header_version(version).unwrap(), request)?;
        let (values, _) = reader.read(message.name(), version, body)?;
        // These versions have only names, and create each topic that is missing.
        if self.is_read_only && api == ApiKey::METADATA && version < 4 && !values.is_empty() {
            return Some(vec!["auto-create"]);
        }
        Some(self.violations_in(reader, &values))
    }

    /// The classes of the values that break a rule.
    fn violations_in(self, reader: &mut impl Reader, values: &Values) -> Vec<&'static str> {
        let (mut found, mut setting) = (Vec::new(), "");
        for (path, value) in values {
            let Some(&class) = CLASSES.get(path) else {
                // Kafka prints the size of records in their place, and has renamed some numbers.
                assert!(!(self.is_tenant && value.is_string()), "{path} is not classified");
                continue;
            };
            let text = value.as_str().unwrap_or_default();
            if class == "setting" {
                setting = text;
            }
            let is_allowed = match class {
                "replica" => value == -1 || value == -2,
                "auto-create" => !self.is_read_only || value == false,
                _ if !self.is_tenant => true,
                "name" => text.is_empty() || text.starts_with("a."),
                "group" => text.starts_with("a."),
                "topic-id" => {
                    let id: Uuid = text.parse().unwrap();
                    let mut sent = self.sent.windows(16).map(|bytes| Uuid(bytes.try_into().unwrap()));
                    [TOPICS[0].1, Uuid::ZERO].contains(&id) || sent.any(|sent| mask(sent) == id)
                }
                "pattern" => text.is_empty() || text.starts_with("\\Qa.\\E(?:") && !text.contains("(?:x)|"),
                // The mock broker opens no session.
                "session" => value == 0,
                "resource-type" => value == 2 || value == 32,
                "setting-value" => setting != DEAD_LETTER_TOPIC || text.is_empty(),
                "subscription" => self.allows_embedded(reader, "ConsumerProtocolSubscription", text),
                "assignment" => self.allows_embedded(reader, "ConsumerProtocolAssignment", text),
                _ => true,
            };
            found.extend((!is_allowed).then_some(class));
        }
        found
    }

    /// Kafka's group coordinator reads such a message in its declared version, and a subscription also as version 0.
    fn allows_embedded(self, reader: &mut impl Reader, message: &str, base64: &str) -> bool {
        let bytes = BASE64_STANDARD.decode(base64).unwrap();
        let Some((declared, body)) = bytes.split_first_chunk() else { return true };
        let declared = Some(i16::from_be_bytes(*declared).min(3)).filter(|version| *version >= 0);
        declared.into_iter().chain(message.ends_with("Subscription").then_some(0)).all(|version| {
            reader.read(message, version, body).is_none_or(|(values, _)| self.violations_in(reader, &values).is_empty())
        })
    }
}

/// Whether a request can change more than the state of a consumer. Unlike the gateway, this goes by the API's name.
fn writes(api: ApiKey) -> bool {
    const WORDS: [&str; 4] = ["Describe", "List", "Sasl", "Telemetry"];
    const CONSUMING: &str = "ApiVersions FindCoordinator Fetch OffsetForLeaderEpoch OffsetFetch OffsetCommit JoinGroup SyncGroup \
        Heartbeat LeaveGroup ConsumerGroupHeartbeat ShareGroupHeartbeat ShareFetch ShareAcknowledge";
    match api.name().unwrap() {
        "Metadata" => false,
        name => !WORDS.iter().any(|word| name.contains(word)) && !CONSUMING.split(' ').any(|api| api == name),
    }
}
