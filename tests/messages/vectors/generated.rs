//! Generated values of every message in every version.

use super::{by_table_alone, check_any, check_prefix, encode, in_pieces};
use crate::support::cases::one_of;
use crate::support::json::{agree, json_of, sorted};
use crate::support::tree::Node;
use crate::support::values::{self, Filling, every_message};
use crate::support::{by_view, strict};
use kafka_view::messages::Message;
use proptest::prelude::*;

/// Tree, view and value of a message encode to the same bytes, in which the strict check finds nothing.
#[test]
fn values_go_every_way() {
    every_message(4, values::any, |message, version, node: Node<'_>| {
        let bytes = node.encode(message, version).unwrap();
        assert!(check_any(message, version, &bytes));
        assert_eq!(strict::findings(message, version, &bytes), Ok(Vec::new()));
        assert_eq!(by_table_alone(message, version, &bytes), Ok(bytes.len()));

        assert_eq!(encode(message, &bytes, version, version, bytes.len()).as_ref(), Ok(&bytes));
        assert_eq!(in_pieces(message, &bytes, version, version), bytes);
        let (given, unknown) = json_of(&node);
        let decoded = by_view::decode(message, version, &bytes).unwrap();
        assert_eq!(decoded.rest, 0);
        assert!(agree(&given, &decoded.json), "{given} {}", decoded.json);
        assert_eq!(sorted(decoded.unknown), sorted(unknown));
    });
}

#[test]
fn prefixes_are_incomplete() {
    let given = |message, version| (values::any(message, version), any::<[prop::sample::Index; 6]>());
    every_message(2, given, |message, version, (node, cuts)| {
        let bytes = node.encode(message, version).unwrap();
        if bytes.is_empty() {
            return;
        }
        let last = (1..=bytes.len().min(4)).map(|n| bytes.len() - n);
        for cut in last.chain(cuts.iter().map(|cut| cut.index(bytes.len()))) {
            check_prefix(message, version, &bytes, cut);
        }
    });
}

#[test]
fn changed_bytes() {
    every_message(3, values::changed_bodies, |message, version, bodies| {
        for bytes in bodies.into_iter().step_by(one_of(3)) {
            check_any(message, version, &bytes);
        }
    });
}

/// A struct in a tagged field is not left out if it has an unknown tag, even if all of its fields hold their defaults.
#[test]
fn defaults_with_unknown_tags_are_not_the_default() {
    let mut structs = 0;
    for message in Message::all() {
        let of_structs =
            |node| message.schema().fields(node).iter().any(|f| f.tag().is_some() && f.struct_id().is_some());
        for version in message.schema().versions().filter(|_| message.schema().struct_ids().any(of_structs)) {
            let with = Filling { text: "t", bytes: b"b", len: 2, tagged_defaults: true };
            let bytes = values::filled(message, version, with).encode(message, version).unwrap();
            assert!(check_any(message, version, &bytes), "{message:?} {version}");
            assert_eq!(strict::findings(message, version, &bytes), Ok(Vec::new()));
            structs += 1;
        }
    }
    assert!(structs >= 20, "{structs}");
}
