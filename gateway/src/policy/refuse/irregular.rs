//! Refusals whose entries do not have the shape of the request's.

use kafka_view::messages::alter_replica_log_dirs::*;
use kafka_view::messages::alter_user_scram_credentials::*;
use kafka_view::messages::header::RequestPreamble;
use kafka_view::{EncodeError, ErrorCode, frame};
use std::collections::BTreeSet;

/// Writes a frame with one result for each user, however many deletions and upsertions name that user.
pub fn scram_credentials(
    preamble: RequestPreamble,
    request: AlterUserScramCredentialsRequestView<'_>,
    error_code: ErrorCode,
    reason: &str,
    out: &mut [u8],
) -> Result<usize, EncodeError> {
    let deleted = request.deletions.iter().map(|deletion| deletion.name.as_bytes());
    let upserted = request.upsertions.iter().map(|upsertion| upsertion.name.as_bytes());
    let users: BTreeSet<_> = deleted.chain(upserted).collect();
    let refused =
        AlterUserScramCredentialsResult { error_code, error_message: Some(reason.into()), ..Default::default() };
    let results: Vec<_> =
        users.into_iter().map(|user| AlterUserScramCredentialsResult { user: user.into(), ..refused }).collect();
    let response = AlterUserScramCredentialsResponse { results: results.as_slice().into(), ..Default::default() };
    frame::encode_response(&response, preamble.api_version, preamble.correlation_id, out)
}

/// Writes a frame that lists the topics of all directories in one array.
pub fn replica_log_dirs(
    preamble: RequestPreamble,
    request: AlterReplicaLogDirsRequestView<'_>,
    error_code: ErrorCode,
    out: &mut [u8],
) -> Result<usize, EncodeError> {
    let topics = || request.dirs.iter().flat_map(|dir| dir.topics);
    let refused =
        |partition_index| AlterReplicaLogDirPartitionResult { partition_index, error_code, ..Default::default() };
    let partitions: Vec<Vec<_>> = topics().map(|topic| topic.partitions.iter().map(refused).collect()).collect();
    let results = topics().zip(&partitions).map(|(topic, partitions)| AlterReplicaLogDirTopicResult {
        topic_name: topic.name,
        partitions: partitions.as_slice().into(),
        ..Default::default()
    });
    let results: Vec<_> = results.collect();
    let response = AlterReplicaLogDirsResponse { results: results.as_slice().into(), ..Default::default() };
    frame::encode_response(&response, preamble.api_version, preamble.correlation_id, out)
}
