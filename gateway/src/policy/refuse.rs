//! Answers a request with an error: a Produce request while it passes, and one to any other API as a whole.

mod irregular;
mod mirror;
mod produce;

pub use crate::failure::RefusalError as Error;
pub use produce::ProduceRefusal;

use kafka_view::frame::PREFIX;
use kafka_view::messages::Message;
use kafka_view::messages::header::{RequestHeaderView, RequestPreamble, ResponseHeader};
use kafka_view::schema::{MessageKind, Tree, Walk};
use kafka_view::{ApiKey, Decode, Encode, ErrorCode};
use mirror::Mirror;

/// Maximum number of array elements to answer one by one. Other connections of the thread wait meanwhile.
const MAX_PARTS: usize = 20_000;

/// Returns the length of the smallest frame that refuses a request, and writes it if it fits into `out`.
///
/// If the API has one error code for the whole request, that is usually all. Otherwise, the response has an error for each thing that
/// was asked for: it repeats the arrays of the request. `reason` is for the users who see the error.
pub fn write(content: &[u8], code: ErrorCode, reason: &str, out: &mut [u8]) -> Result<usize, Error> {
    let (preamble, (_, body)) = (RequestHeaderView::preamble(content)?, RequestHeaderView::split(content)?);
    let (request, response) = (message(preamble, MessageKind::Request)?, message(preamble, MessageKind::Response)?);
    let version = preamble.api_version;
    let walk = Walk::new(request.schema(), body, version)?;
    let parts = walk.clone().try_fold(0, |parts, step| step.map(|step| parts + usize::from(step.index.is_some())))?;
    let repeats_code = parts <= MAX_PARTS && repeats_code(preamble, code);
    let mirror = Mirror { request, response, version, code, reason, repeats_code, open: Default::default() };
    if parts > MAX_PARTS && !mirror.has_own_code(0) {
        return Err(Error::TooLarge);
    }
    let written = match preamble.api_key {
        ApiKey::ALTER_USER_SCRAM_CREDENTIALS => {
            irregular::scram_credentials(preamble, Decode::decode_prefix(body, version)?.0, code, reason, out)
        }
        ApiKey::ALTER_REPLICA_LOG_DIRS => {
            irregular::replica_log_dirs(preamble, Decode::decode_prefix(body, version)?.0, code, out)
        }
        _ => return write_frame(preamble, mirror.answer(walk), out),
    };
    Ok(written.or_else(|error| error.needed().ok_or(error))?)
}

/// Whether Kafka repeats the error of the whole request in each entry. Some clients read only the entries.
fn repeats_code(request: RequestPreamble, code: ErrorCode) -> bool {
    match request.api_key {
        ApiKey::FETCH => request.api_version <= 12 && code != ErrorCode::FETCH_SESSION_ID_NOT_FOUND,
        ApiKey::METADATA
        | ApiKey::ELECT_LEADERS
        | ApiKey::ALTER_PARTITION_REASSIGNMENTS
        | ApiKey::DESCRIBE_USER_SCRAM_CREDENTIALS => true,
        _ => false,
    }
}

/// Like [`write`], for a response with this body.
fn write_frame<'a>(request: RequestPreamble, body: impl Tree<'a>, out: &mut [u8]) -> Result<usize, Error> {
    let RequestPreamble { api_key, api_version: version, correlation_id, .. } = request;
    let header_version = api_key.response_header_version(version).ok_or(Error::Unknown(request.api_key))?;
    let mut header = Vec::new();
    ResponseHeader { correlation_id, ..Default::default() }.append_to(header_version, &mut header)?;
    let (start, rest) = out.split_at_mut_checked(PREFIX + header.len()).unwrap_or_default();
    let written = message(request, MessageKind::Response)?.encode(version, body, rest);
    let len = header.len() + written.or_else(|error| error.needed().ok_or(error))?;
    if let Some((prefix, place)) = start.split_first_chunk_mut() {
        *prefix = i32::try_from(len).map_err(|_| Error::TooLarge)?.to_be_bytes();
        place.copy_from_slice(&header);
    }
    Ok(PREFIX + len)
}

fn message(request: RequestPreamble, kind: MessageKind) -> Result<Message, Error> {
    Message::of(request.api_key, kind).ok_or(Error::Unknown(request.api_key))
}

#[cfg(test)]
mod every_api;

#[cfg(test)]
mod tests {
    use super::*;
    use kafka_view::messages::create_acls::{AclCreation, CreateAclsRequest};
    use kafka_view::messages::delete_groups::DeleteGroupsRequest;
    use kafka_view::messages::offset_fetch::OffsetFetchRequest;
    use kafka_view::messages::produce::*;
    use kafka_view::{ApiKey, Request, Uuid, Window, frame};

    const CODE: ErrorCode = ErrorCode::CLUSTER_AUTHORIZATION_FAILED;

    pub fn response(request: &[u8], code: ErrorCode, reason: &str) -> Result<Vec<u8>, Error> {
        let mut out = vec![0; write(request, code, reason, &mut [])?];
        write(request, code, reason, &mut out).map(|_| out)
    }

    fn refused<R: Request>(request: &R, version: i16, check: impl FnOnce(R::Response<'_>)) {
        let mut bytes = Vec::new();
        frame::append_request(request, version, 7, Some("c".into()), &mut bytes).unwrap();
        let answer = response(&bytes[frame::PREFIX..], CODE, "no").unwrap();
        let (id, response) = frame::decode_response::<R>(&answer[frame::PREFIX..], version).unwrap();
        assert_eq!(id, 7);
        check(response);
    }

    #[test]
    fn each_partition_of_a_produce_request_gets_its_error() {
        let records = [1; 70];
        let partitions =
            [3, 5].map(|index| PartitionProduceData { index, records: Some(records[..].into()), ..Default::default() });
        let (name, topic_id) = ("t".repeat(1000), Uuid([7; 16]));
        let topics = [TopicProduceData {
            name: name.as_str().into(),
            topic_id,
            partition_data: (&partitions).into(),
            ..Default::default()
        }];
        let request = ProduceRequest { acks: -1, topic_data: (&topics).into(), ..Default::default() };
        let refuse = |version, room| {
            let mut body = Vec::new();
            request.append_to(version, &mut body).unwrap();
            let mut refusal = ProduceRefusal::new(version, body.len(), room).unwrap();
            let mut window = Window::new(&mut body);
            window.filled(window.capacity());
            assert_eq!(refusal.next(&mut window)?, Some(()));
            let preamble = RequestHeaderView::preamble(&[0, 0, 0, version as u8, 0, 0, 0, 7])?;
            let mut out = vec![0; refusal.write(preamble, CODE, "no", &mut [])?];
            refusal.write(preamble, CODE, "no", &mut out).map(|_| out)
        };
        for version in ApiKey::PRODUCE.versions().unwrap() {
            let answer = refuse(version, 1200).unwrap();
            let (_, response) = frame::decode_response::<ProduceRequest>(&answer[frame::PREFIX..], version).unwrap();
            let topic = response.responses.iter().next().unwrap();
            assert!(if version < 13 { topic.name == name.as_str() } else { topic.topic_id == topic_id });
            let errors: Vec<_> = topic.partition_responses.iter().map(|p| (p.index, p.error_code)).collect();
            assert_eq!(errors, [(3, CODE), (5, CODE)]);
        }
        // Names count, too.
        assert!(refuse(12, 1000).is_err());
    }

    #[test]
    fn elements_without_a_name_in_common_are_counted() {
        let creations = [AclCreation::default(), AclCreation::default()];
        let request = CreateAclsRequest { creations: (&creations).into(), ..Default::default() };
        refused(&request, 3, |response| {
            assert_eq!(response.results.iter().filter(|r| r.error_code == CODE).count(), 2)
        });
        let names = ["a".into(), "b".into()];
        refused(&DeleteGroupsRequest { groups_names: (&names).into(), ..Default::default() }, 2, |response| {
            assert_eq!(response.results.iter().map(|r| r.group_id).collect::<Vec<_>>(), names);
        });
    }

    #[test]
    fn nested_arrays_keep_their_order() {
        use kafka_view::messages::delete_records::*;
        let partitions =
            [3, 5, 8].map(|partition_index| DeleteRecordsPartition { partition_index, ..Default::default() });
        let topics = [("a", 0..2), ("b", 0..0), ("c", 2..3)].map(|(name, range)| DeleteRecordsTopic {
            name: name.into(),
            partitions: partitions[range].into(),
            ..Default::default()
        });
        refused(&DeleteRecordsRequest { topics: (&topics).into(), ..Default::default() }, 2, |response| {
            let errors = response
                .topics
                .iter()
                .flat_map(|t| t.partitions.iter().map(move |p| (t.name, p.partition_index, p.error_code)));
            assert!(errors.eq([("a".into(), 3, CODE), ("a".into(), 5, CODE), ("c".into(), 8, CODE)]));
        });
    }

    #[test]
    fn one_error_for_everything_is_enough() {
        refused(&OffsetFetchRequest { group_id: "g".into(), ..Default::default() }, 5, |response| {
            assert_eq!(response.error_code, CODE)
        });
    }
}
