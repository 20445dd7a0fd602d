//! Describes a control record in words.

use crate::value::time;
use kafka_view::messages::{leader_change_message, voters_record};
use kafka_view::records::{ControlRecordView, Record};
use kafka_view::{DecodeErrorKind, Str, Uuid};

/// The type and the content of a record in a control batch, on one line.
pub(crate) fn describe(record: &Record<'_>) -> String {
    let control = match record.control() {
        Ok(control) => control,
        Err(error) => return format!("{error} of the {}", invalid_field(error.kind)),
    };
    let name = control.control_type();
    match control {
        ControlRecordView::Abort(marker) | ControlRecordView::Commit(marker) => {
            format!("{name}, coordinator epoch {}", marker.coordinator_epoch)
        }
        ControlRecordView::LeaderChange(change) => {
            let voters = list(change.voters.iter().map(voter));
            let granting = list(change.granting_voters.iter().map(voter));
            format!("{name}, leader {}, voters {voters}, granting voters {granting}", change.leader_id)
        }
        ControlRecordView::SnapshotHeader(header) => {
            let last = time(header.last_contained_log_timestamp).unwrap_or_else(|| "none".to_owned());
            format!("{name}, last contained log timestamp {last}")
        }
        ControlRecordView::KRaftVersion(version) => format!("{name}, kraft.version {}", version.kraft_version),
        ControlRecordView::KRaftVoters(set) => {
            format!("{name}, voters {}", list(set.voters.iter().map(voter_with_endpoints)))
        }
        ControlRecordView::Unknown { key_version, .. } => format!("{name}, key version {key_version}"),
        _ => name.to_string(),
    }
}

/// The field of the record that an error of [`Record::control`] concerns.
pub(crate) fn invalid_field(kind: DecodeErrorKind) -> &'static str {
    if kind == DecodeErrorKind::ControlKey { "key" } else { "value" }
}

fn voter(voter: leader_change_message::VoterView<'_>) -> String {
    replica(voter.voter_id, voter.voter_directory_id)
}

fn voter_with_endpoints(voter: voters_record::VoterView<'_>) -> String {
    let replica = replica(voter.voter_id, voter.voter_directory_id);
    let endpoints = list(voter.endpoints.iter().map(endpoint));
    let min = voter.kraft_version_feature.min_supported_version;
    let max = voter.kraft_version_feature.max_supported_version;
    format!("{replica} at {endpoints} with kraft.version {min} to {max}")
}

fn replica(id: i32, directory: Uuid) -> String {
    if directory == Uuid::ZERO { id.to_string() } else { format!("{id} (directory {directory})") }
}

/// An endpoint in the form of a broker's `listeners`.
fn endpoint(endpoint: voters_record::EndpointView<'_>) -> String {
    let escaped = |text: Str<'_>| String::from_utf8_lossy(text.as_bytes()).escape_debug().to_string();
    let name = escaped(endpoint.name);
    let host = escaped(endpoint.host);
    let port = endpoint.port;
    if host.contains(':') { format!("{name}://[{host}]:{port}") } else { format!("{name}://{host}:{port}") }
}

/// `[a, b]`. Of a long list, only the first items are shown.
fn list(mut items: impl ExactSizeIterator<Item = String>) -> String {
    const SHOWN: usize = 16;
    let shown = items.by_ref().take(SHOWN).collect::<Vec<_>>().join(", ");
    match items.len() {
        0 => format!("[{shown}]"),
        hidden => format!("[{shown} and {hidden} more]"),
    }
}
