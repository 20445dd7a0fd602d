//! Checks the decoders of a response, and `committed_offsets`.

use crate::{Body, BodyReader, assert_yields, decode_checked};
use kafka_view::messages::offset_fetch::{CommittedOffset, OffsetFetchResponse, OffsetFetchResponseView};
use kafka_view::{BrokerError, Encode, EncodeErrorKind, ErrorCode, ErrorScope};

pub fn check(body: &[u8], version: i16, choice: u8) {
    let mut reader = BodyReader::new(body, version >= 6);
    let model = fields(&mut reader, version);
    let Some(response) = decode_checked::<OffsetFetchResponseView<'_>>(body, version, reader) else { return };
    assert_yields(
        || response.committed_offsets(),
        |item| item.map(Offset::from).map_err(failure),
        &model.items,
        choice,
    );
    check_error_of_request(&response, version, &model);
}

/// Adds an error for the whole request. A version without that field accepts it only if all entries report an error themselves.
fn check_error_of_request(view: &OffsetFetchResponseView<'_>, version: i16, model: &Response<'_>) {
    let failed = OffsetFetchResponse { error_code: ErrorCode::NOT_COORDINATOR, ..(*view).into() };
    let failures = model.items.iter().filter(|item| match item {
        Ok(partition) => version <= 1 && partition.offset.is_err(),
        Err(_) => true,
    });
    let entries = if version <= 1 { model.items.len() } else { model.groups };
    let is_kept = (2..=7).contains(&version) || (entries > 0 && failures.count() == entries);
    let error = failed.encoded_len(version).err().map(|error| error.kind);
    assert_eq!(error, (!is_kept).then_some(EncodeErrorKind::FieldNotInVersion));
}

pub struct Response<'a> {
    pub throttle_time_ms: Option<i32>,
    /// What `committed_offsets` has to yield.
    pub items: Vec<Result<Offset<'a>, Failure>>,
    pub groups: usize,
    /// The number of topics in groups that have failed.
    pub discarded_topics: usize,
}

impl<'a> Response<'a> {
    fn add_group(&mut self, topics: Vec<Vec<Offset<'a>>>, scope: ErrorScope, code: i16) {
        self.groups += 1;
        if code == 0 {
            self.items.extend(topics.into_iter().flatten().map(Ok));
        } else {
            self.items.push(Err((scope, code)));
            self.discarded_topics += topics.len();
        }
    }
}

/// Writes or reads a response.
pub fn fields<'a>(body: &mut impl Body<'a>, version: i16) -> Response<'a> {
    let throttle_time_ms = (version >= 3).then(|| body.int32());
    let mut response = Response { throttle_time_ms, items: Vec::new(), groups: 0, discarded_topics: 0 };
    if version <= 7 {
        let topics = (0..body.count()).map(|_| topic(body, version, None)).collect();
        let code = if version >= 2 { body.error_code() } else { 0 };
        response.add_group(topics, ErrorScope::Request, code);
    } else {
        for position in 0..body.count() {
            let group_id = body.string();
            let topics = (0..body.count()).map(|_| topic(body, version, Some(group_id))).collect();
            response.add_group(topics, ErrorScope::Group { position }, body.error_code());
            body.tags();
        }
    }
    body.tags();
    response
}

fn topic<'a>(body: &mut impl Body<'a>, version: i16, group_id: Option<&'a [u8]>) -> Vec<Offset<'a>> {
    let mut offsets = Vec::new();
    // An empty name and a zero ID identify no topic, so they read as absent.
    let topic_name = (version <= 9).then(|| body.string()).filter(|name| !name.is_empty());
    let topic_id = (version >= 10).then(|| body.uuid()).filter(|id| *id != [0; 16]);
    for _ in 0..body.count() {
        let partition_index = body.int32();
        let committed = body.int64();
        let leader_epoch = (version >= 5).then(|| body.int32()).filter(|epoch| *epoch >= 0);
        let metadata = body.nullable_string();
        let offset = match body.error_code() {
            0 if committed < 0 => Ok(None),
            0 => Ok(Some(committed)),
            code => Err((ErrorScope::Partition { index: partition_index }, code)),
        };
        body.tags();
        offsets.push(Offset { group_id, topic_name, topic_id, partition_index, offset, leader_epoch, metadata });
    }
    body.tags();
    offsets
}

#[derive(Debug, PartialEq)]
pub struct Offset<'a> {
    pub group_id: Option<&'a [u8]>,
    pub topic_name: Option<&'a [u8]>,
    pub topic_id: Option<[u8; 16]>,
    pub partition_index: i32,
    pub offset: Result<Option<i64>, Failure>,
    pub leader_epoch: Option<i32>,
    pub metadata: Option<&'a [u8]>,
}

impl<'a> From<CommittedOffset<'a>> for Offset<'a> {
    fn from(committed: CommittedOffset<'a>) -> Self {
        Offset {
            group_id: committed.group_id.map(|id| id.as_bytes()),
            topic_name: committed.topic_name.map(|name| name.as_bytes()),
            topic_id: committed.topic_id.map(|id| id.0),
            partition_index: committed.partition_index,
            offset: committed.offset.map_err(failure),
            leader_epoch: committed.leader_epoch,
            metadata: committed.metadata.map(|metadata| metadata.as_bytes()),
        }
    }
}

/// The scope and the code of a [`BrokerError`].
pub type Failure = (ErrorScope, i16);

fn failure(error: BrokerError) -> Failure {
    (error.scope, error.code.0)
}
