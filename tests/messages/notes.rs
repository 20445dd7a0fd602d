//! The version histories and error lists of APIs.

use kafka_view::messages::{Message, offset_fetch, share_acknowledge, share_fetch};
use kafka_view::schema::{ApiNotes, ErrorLevel};
use kafka_view::{ApiKey, ErrorCode};
use std::collections::BTreeSet;

fn codes_at(notes: &ApiNotes, level: ErrorLevel) -> BTreeSet<ErrorCode> {
    notes.errors.iter().filter(|error| error.levels.contains(&level)).map(|error| error.code).collect()
}

#[test]
fn a_request_and_its_response_have_the_notes_of_their_api() {
    let found: Vec<_> = Message::all().filter_map(Message::api_notes).map(|notes| notes.api_key).collect();
    let expected = [ApiKey::OFFSET_FETCH, ApiKey::SHARE_FETCH, ApiKey::SHARE_ACKNOWLEDGE].map(|api| [api; 2]);
    assert_eq!(found, expected.concat());
}

/// Fails when an API gains a version, until its history has a line for that version.
#[test]
fn notes_cover_every_version_and_list_each_error_once_per_level() {
    for notes in Message::all().filter_map(Message::api_notes) {
        let versions = notes.api_key.versions().unwrap();
        assert!(notes.history.iter().map(|note| note.version).eq(versions.clone()), "{notes:?}");
        let mut seen = BTreeSet::new();
        for error in notes.errors {
            assert!(versions.contains(&error.since), "{notes:?} {error:?}");
            for level in error.levels {
                assert!(seen.insert((error.code, level.name())), "{notes:?} {error:?}");
            }
        }
    }
}

/// The codes are those in the comments of Kafka 4.4's response schemas.
#[test]
fn notes_have_the_errors_that_kafka_documents() {
    for (notes, documented) in [
        (offset_fetch::NOTES, &[14, 15, 16, 25, 30, 69, 88, 100, 113][..]),
        (share_fetch::NOTES, &[-1, 2, 3, 6, 29, 30, 42, 56, 100, 121, 122, 123]),
        (share_acknowledge::NOTES, &[-1, 3, 6, 29, 30, 42, 56, 100, 121, 122, 123]),
    ] {
        for code in documented {
            assert!(notes.errors.iter().any(|error| error.code.0 == *code), "{notes:?} lacks {code}");
        }
    }
}

/// A broker handles the acknowledgements of both APIs with the same code.
#[test]
fn acknowledgements_fail_alike_in_both_share_apis() {
    let mut expected = codes_at(share_acknowledge::NOTES, ErrorLevel::Partition);
    expected.remove(&ErrorCode::KAFKA_STORAGE_ERROR); // only in Kafka's schema
    assert_eq!(codes_at(share_fetch::NOTES, ErrorLevel::Acknowledgement), expected);
}
