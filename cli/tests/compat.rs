//! The names of release `701ee05` give the right values. `tests/compat/check` shows that all of them compile.
#![allow(deprecated, reason = "that is the subject")]

use crate::common::kafka_view;
use kafka_view::ApiKey;
use kafka_view::schema::MessageKind;
use kafka_view_cli::explain::{Front, What, explain};
use kafka_view_cli::{apis, codecs::Budget, input, strict};

const HEARTBEAT: What = What::Known { kind: MessageKind::Response, api: ApiKey::HEARTBEAT, version: 4 };

#[test]
fn input_is_binary_or_plain_hex() {
    assert_eq!(input::read("-", &mut &b"00 1b\n"[..]).unwrap(), b"00 1b\n");
    assert_eq!(input::read_bytes("-", true, &mut &b"00 1b\n"[..]).unwrap(), [0, 27]);
    // Offsets are data, and bytes may be split.
    assert_eq!(input::unhex(b"0000  0 01B\n").unwrap(), [0, 0, 0, 27]);
    assert_eq!(input::unhex(b" \n").unwrap(), b"");
    assert!(input::unhex(b"00 1g").unwrap_err().to_string().contains("'g' at byte 4"));
    assert!(input::unhex(b"$ 00\n11").unwrap_err().to_string().contains("'$' at byte 0"));
    assert!(input::unhex(b"001").unwrap_err().to_string().contains("odd"));
}

#[test]
fn a_fault_is_split_into_lines() {
    let body = [0, 0, 0, 0, 0];
    let explained = explain(&body, 0, HEARTBEAT, Front::Nothing);
    let lines = explained.faults[0].lines(&body);
    let [error, bytes, expected] = &lines[..] else { panic!("{lines:?}") };
    assert!(error.contains("at byte 5, in errorCode"), "{error}");
    assert!(bytes.contains("00 00 00 00 00"), "{bytes}");
    assert_eq!(expected, "  expected an int16 of 2 bytes");
}

#[test]
fn the_strict_check_returns_a_text_per_finding() {
    let check =
        |body: &[u8]| strict::check(&Budget::of(body.len()), body, &explain(body, 0, HEARTBEAT, Front::Nothing));
    assert_eq!(check(&[0, 0, 0, 0, 0, 27, 0]), [""; 0]);
    let findings = check(&[0, 0, 0, 0, 0, 27, 0x80, 0]);
    let [finding] = &findings[..] else { panic!("{findings:?}") };
    assert!(finding.starts_with("strict: ") && finding.contains("at byte 6"), "{finding}");
    assert_eq!(finding.lines().count(), 2);
}

#[test]
fn apis_print_what_the_command_prints() {
    let (mut table, mut json) = (Vec::new(), Vec::new());
    apis::print(&mut table).unwrap();
    apis::print_json(&mut json).unwrap();
    assert_eq!(table, kafka_view(&["apis"], b"").stdout);
    assert_eq!(json, kafka_view(&["apis", "--json"], b"").stdout);
}
