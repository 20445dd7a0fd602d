//! The command's JSON goes through the library's tables. It must agree with Kafka's vectors, and with the library's views.

use command_support::by_view::{self, unknown_fields};
use kafka_view::messages::Message;
use kafka_view_cli::testing::json::{self, Decoded};
use test_support::any_message::AnyMessage;
use test_support::cases::one_of;
use test_support::json::{json_of, unknown_of};
use test_support::values::{self, every_message};
use test_support::vectors::{OF_MESSAGES, bodies, byte_changes, bytes_of, version_of};

#[test]
fn vectors_decode_to_kafkas_json() {
    for (message, row, line) in OF_MESSAGES.iter() {
        let expected = Decoded { json: row["json"].clone(), unknown: unknown_fields(unknown_of(row)), rest: 0 };
        let decoded = json::decode(*message, version_of(row), &bytes_of(row));
        assert_eq!(decoded.map(sorted), Ok(sorted(expected)), "{line}");
    }
}

#[test]
fn kafkas_json_encodes_as_the_value_does_in_every_version() {
    let mut buf = vec![0; 1 << 20];
    for (message, row, line) in OF_MESSAGES.iter().step_by(one_of(3)) {
        let bytes = bytes_of(row);
        let unknown = unknown_fields(unknown_of(row));
        for other in message.schema().versions() {
            let by_json = json::encode(*message, other, &row["json"], &unknown);
            match AnyMessage::from(*message).encode(&bytes, version_of(row), other, &mut buf) {
                Ok(len) => assert_eq!(by_json.as_deref(), Ok(&buf[..len]), "{line} in {other}"),
                Err(error) => assert_eq!(by_json.unwrap_err().kind, error.kind.into(), "{line} in {other}"),
            }
        }
    }
}

#[test]
fn generated_values_go_both_ways() {
    every_message(4, values::any, |message, version, node| {
        let bytes = node.encode(message, version).unwrap();
        let (given, unknown) = json_of(&node);
        assert_eq!(json::encode(message, version, &given, &unknown_fields(unknown)).as_ref(), Ok(&bytes));
        let decoded = decode_both_ways(message, version, &bytes).unwrap();
        // Encoding leaves out tagged fields that hold their default, and only those.
        assert_eq!(json::encode(message, version, &decoded.json, &decoded.unknown), Ok(bytes));
    });
}

#[test]
fn changed_values_decode_as_their_views_do() {
    every_message(3, values::changed_bodies, |message, version, bodies| {
        for bytes in bodies {
            decode_both_ways(message, version, &bytes);
        }
    });
}

#[test]
fn changed_vectors_decode_as_their_views_do() {
    let bodies = bodies();
    let small = bodies.iter().filter(|(.., body)| body.len() <= 64);
    let changes = small.flat_map(|vector| byte_changes(&vector.2).map(move |change| (vector, change)));
    let mut accepted = 0;
    for ((message, version, body), (at, byte)) in changes.step_by(one_of(100)) {
        let mut bytes = body.clone();
        bytes[at] = byte;
        accepted += usize::from(decode_both_ways(*message, *version, &bytes).is_some());
    }
    assert!(accepted > 400_000 / one_of(100), "{accepted}");
}

/// Checks that the command and the view agree. Returns `None` if both refuse the bytes.
fn decode_both_ways(message: Message, version: i16, bytes: &[u8]) -> Option<Decoded> {
    let by_view = by_view::decode(message, version, bytes).ok().map(sorted);
    let by_command = json::decode(message, version, bytes).ok().map(sorted);
    assert_eq!(by_command, by_view, "{message:?} {version} {}", hex::encode(bytes));
    by_command
}

fn sorted(mut decoded: Decoded) -> Decoded {
    decoded.unknown.sort_by(|a, b| (&a.path, a.tag).cmp(&(&b.path, b.tag)));
    decoded
}
