//! Compares the strict check with encoding.

use super::tree::Node;
use kafka_view::messages::Message;
use kafka_view::schema::{Finding, FindingKind as Kind, Strict};
use kafka_view::{DecodeError, EncodeErrorKind};

/// The findings of the strict check.
pub fn findings(message: Message, version: i16, bytes: &[u8]) -> Result<Vec<Finding>, DecodeError> {
    Strict::new(message.schema(), message.names(), bytes, version)?.collect()
}

/// Findings about the value itself, which encoding does not remove.
const KEPT: [Kind; 4] = [Kind::InvalidUtf8, Kind::LongString, Kind::HighTag, Kind::ManyTags];

/// Checks that the strict check finds something exactly when encoding the value produces other bytes.
///
/// The value is encoded through the table, because a view copies arrays and unknown tags unchanged.
pub fn assert_agrees(message: Message, version: i16, bytes: &[u8], found: &[Finding]) {
    let what = || format!("{message:?} {version} {}: {found:?}", hex::encode(bytes));
    assert!(found.windows(2).all(|pair| pair[0].offset <= pair[1].offset), "out of order: {}", what());
    match Node::read(message, version, bytes).unwrap().encode(message, version) {
        Ok(encoded) => {
            let is_kept = found.iter().all(|finding| KEPT.contains(&finding.kind));
            assert_eq!(is_kept, encoded == bytes, "{}, encoded {}", what(), hex::encode(&encoded));
            let left = findings(message, version, &encoded).unwrap();
            assert!(left.iter().all(|finding| KEPT.contains(&finding.kind)), "{}, after encoding {left:?}", what());
        }
        // A value can be encoded only if its unknown tags are in ascending order.
        Err(error) => {
            assert_eq!(error.kind, EncodeErrorKind::TagOrder, "{}", what());
            let is_unordered = |finding: &Finding| matches!(finding.kind, Kind::TagOrder | Kind::DuplicateTag);
            assert!(found.iter().any(is_unordered), "{}", what());
        }
    }
}
