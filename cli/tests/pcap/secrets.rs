//! Credentials in `pcap` and `conversation`. The tests of `tap` use the same checks.

use super::{pcap, recorded, show};
use crate::common::{Output, Temporary, kafka_view};
use base64::{Engine, prelude::BASE64_STANDARD};
use test_support::capture::{Recording, frame};

const TOKEN: &[u8] = b"\0alice\0hunter2hunter2";

/// A SaslAuthenticate request.
pub fn authenticate() -> Vec<u8> {
    frame(&[b"\0\x24\0\0\0\0\0\x02\0\x03app", &frame(&[TOKEN])])
}

/// SaslHandshake version 0, and a raw token in each direction.
pub fn raw_tokens() -> [(usize, Vec<u8>); 4] {
    let (request, response) = (b"\0\x11\0\0\0\0\0\x01\0\x03app\0\x05PLAIN", b"\0\0\0\x01\0\0\0\0\0\0");
    [(0, frame(&[request])), (1, frame(&[response])), (0, frame(&[TOKEN])), (1, frame(&[TOKEN]))]
}

fn leaks(output: &Output) -> bool {
    ["hunt", "ter2", "68 75 6e", "68756e", &BASE64_STANDARD.encode(TOKEN)]
        .iter()
        .any(|secret| output.text().contains(secret) || output.stderr.contains(secret))
}

/// Checks a command with each choice about secrets.
pub fn assert_masked(is_in_json: bool, run: impl Fn(&[&str]) -> Output) {
    let (masked, shown, json) = (run(&["-vv"]), run(&["-vv", "--show-secrets"]), run(&["--json"]));
    assert!(!leaks(&masked) && leaks(&shown), "{}", masked.text());
    assert_eq!((masked.stderr.matches("--show-secrets").count(), masked.status), (1, shown.status));
    assert!(!leaks(&json), "{}", json.text());
    assert!(!is_in_json || json.stderr.matches("--show-secrets").count() == 1, "{}", json.stderr);
    assert_eq!(leaks(&run(&["--json", "--show-secrets"])), is_in_json);
    assert!(!leaks(&run(&["--json", "--redact"])));
}

#[test]
fn in_a_capture() {
    assert_masked(true, |flags| show(flags, &recorded("sasl-plain.pcap")));
    let (raw, request) = (raw_tokens(), authenticate());
    for writes in [&raw.each_ref().map(|(dir, bytes)| (*dir, &bytes[..]))[..], &[(0, &request[..request.len() - 1])]] {
        assert_masked(false, |flags| show(flags, &pcap(&Recording::of(writes).segments(40_000, 1, 1448))));
    }
}

#[test]
fn in_a_conversation() {
    let check = |is_in_json, c2s: &[u8], s2c: &[u8]| {
        let files = [c2s, s2c].map(Temporary::new);
        assert_masked(is_in_json, |flags| {
            kafka_view(&[&["conversation", files[0].path(), files[1].path()], flags].concat(), b"")
        });
    };
    let [handshake, accepted, token, _] = raw_tokens().map(|(_, bytes)| bytes);
    check(true, &authenticate(), b"");
    check(false, &[&handshake[..], &token].concat(), &[&accepted[..], &token].concat());
    // The streams begin after the handshake, or inside the request.
    check(false, &token, &token);
    check(false, &authenticate()[22..], b"");
}

/// After a short user name, the password begins where a request has its correlation ID.
#[test]
fn a_token_without_its_handshake_is_not_read_as_a_header() {
    let empty = Temporary::new(b"");
    for token in [b"\0al\0hunter2", b"a\0a\0hunter2"] {
        let stream = [frame(&[token]), authenticate()].concat();
        for args in [&["explain", "-"][..], &["conversation", "-vv", "-", empty.path()]] {
            let output = kafka_view(args, &stream);
            let (text, as_number) = (output.text(), i32::from_be_bytes(*b"hunt").to_string());
            assert!(text.contains("SaslAuthenticate") && !leaks(&output) && !text.contains(&as_number), "{text}");
        }
    }
}

/// The output must not depend on the secret, whichever field its bytes might be mistaken for.
#[test]
fn tokens_of_other_mechanisms_are_masked_without_their_handshake() {
    let kerberos = b"\x60\x82\x02\0\x06\x09\x2a\x86\x48\x86\xf7\x12\x01\x02\x02";
    for start in [&b"n,,n="[..], b"y,a=", b"r=", b"c=", b"v=", b"n,,\x01", b"{\"", kerberos] {
        let outputs = [b"hunter2hunter2", b"swordfish12345"].map(|secret| {
            let token = frame(&[start, secret]);
            let (stream, from_broker) = ([authenticate(), token.clone()].concat(), Temporary::new(&token));
            let capture = pcap(&Recording::of(&[(0, &stream), (1, &token)]).segments(40_000, 1, 1448));
            let outputs = [
                kafka_view(&["explain", "-"], &token),
                kafka_view(&["conversation", "-vv", "-", from_broker.path()], &stream),
                show(&["-vv"], &capture),
                show(&["--json"], &capture),
            ];
            assert_eq!(outputs[2].text().matches("without a Kafka header").count(), 2, "{}", outputs[2].text());
            outputs.map(|output| output.text().to_owned() + &output.stderr)
        });
        assert_eq!(outputs[0], outputs[1]);
    }
}

/// Checks each form of the output of `conversation` and `pcap`.
fn assert_masked_in_every_form(request: &[u8], response: &[u8]) {
    let files = [request, response].map(Temporary::new);
    let capture = pcap(&Recording::of(&[(0, request), (1, response)]).segments(40_000, 1, 1448));
    let conversation =
        |flags: &[&str]| kafka_view(&[&["conversation", files[0].path(), files[1].path()], flags].concat(), b"");
    for flags in [&[][..], &["-v"], &["--json"]] {
        for output in [conversation(flags), show(flags, &capture)] {
            assert!(!leaks(&output), "{flags:?}: {}", output.text());
        }
    }
    for flags in [&["--summary"][..], &["--summary", "--json"]] {
        assert!(!leaks(&show(flags, &capture)), "{flags:?}");
    }
    assert_masked(true, conversation);
    assert_masked(true, |flags| show(flags, &capture));
}

#[test]
fn in_the_message_of_an_error() {
    let request = frame(&[b"\0\x2c\0\0\0\0\0\x02\0\x03app\0\0\0\0\0"]);
    let message = b"\0\x26Invalid value password=\"hunter2secret\"";
    let response = frame(&[b"\0\0\0\x02\0\0\0\0\0\0\0\x01\0\x28", message, b"\x04\0\x011"]);
    assert_masked_in_every_form(&request, &response);
    let capture = pcap(&Recording::of(&[(0, &request), (1, &response)]).segments(40_000, 1, 1448));
    let masked = show(&[], &capture);
    assert!(masked.text().contains("INVALID_CONFIG") && masked.stderr.contains("--show-secrets"), "{}", masked.text());
    assert!(leaks(&show(&["--show-secrets"], &capture)));
}

#[test]
fn in_a_header() {
    // The length of the client ID includes the token. The response inherits that ID.
    let request = frame(&[b"\0\x24\0\x01\0\0\0\x02\0\x1capp", &frame(&[TOKEN])]);
    let response = frame(&[b"\0\0\0\x02\0\0\xff\xff", &[0; 12]]);
    // A capture finds its connections by a valid request.
    let versions = frame(&[b"\0\x12\0\0\0\0\0\x01\0\x03app"]);
    assert_masked_in_every_form(&[&versions[..], &request].concat(), &response);
    let with_tag = frame(&[b"\0\x24\0\x02\0\0\0\x02\0\x03app\x01\x09\x15", TOKEN, b"\x01\0"]);
    assert_masked_in_every_form(&[&versions[..], &with_tag].concat(), b"");
}
