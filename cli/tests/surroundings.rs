//! Pasted bytes among other text: labels, logs, prose, shell commands, and both directions of a connection.

use crate::common::{Output, Temporary, kafka_view};
use base64::prelude::{BASE64_STANDARD, Engine};
use command_support::inputs::print;

const VERSIONS: &str = "0000001600120003000000010003617070000564656d6f023100";
const METADATA: &str = "0000001a000300040000000200036170700000000100066f726465727301";
const VERSIONS_RESPONSE: &str = "000000130000000100000200010000000b000000000000";
const METADATA_RESPONSE: &str = "0000003900000002000000000000000100000001000831302e302e302e3200005fb5ffffffffffffffff\
                                 00000001000000066f72646572730000000000";

fn bytes(hex: &str) -> Vec<u8> {
    hex::decode(hex).unwrap()
}

/// Checks that a text gives the same output as these bytes, and returns that output.
fn assert_reads(args: &str, text: &str, hex: &str) -> Output {
    let run = |form, input: &[u8]| kafka_view(&args.split(' ').chain(["--from", form, "-"]).collect::<Vec<_>>(), input);
    let (pasted, binary) = (run("text", text.as_bytes()), run("binary", &bytes(hex)));
    assert!((pasted.status, pasted.text()) == (binary.status, binary.text()), "{text}\n{}", pasted.stderr);
    pasted
}

#[test]
fn a_number_in_a_label_or_comment_is_not_the_message() {
    for (text, has_rival) in [
        ("// 00 1b  // expected: 0000", false),
        ("x: 001b # data: 0000", false),
        ("body=001b status=00", false),
        ("00 1b expected: 0000", true),
        ("got 001b, want=0000", true),
        ("want=0000 data=001b", true),
        ("00 1b\nexpected: 0000", true),
    ] {
        let output = assert_reads("json HeartbeatResponse --version 0", text, "001b");
        assert_eq!(output.stderr.contains("several"), has_rival, "{text}: {}", output.stderr);
    }
    // The bytes that were sent count, even if only the others are valid.
    let cut = &METADATA[..50];
    for text in [format!("sent: {cut} expected: {METADATA}"), format!("x: {cut} // data: {METADATA}")] {
        assert_eq!(assert_reads("explain", &text, cut).status, 1);
    }
}

#[test]
fn any_notation_within_any_text() {
    let message = bytes(METADATA);
    let spaced = message.iter().map(|byte| format!("{byte:02x}")).collect::<Vec<_>>().join(" ");
    let on_one_line = [0, 1, 2, 3, 5, 7].map(|notation| print(notation, &message));
    for value in on_one_line.iter().chain([&spaced]) {
        for around in [
            "level=debug msg=\"wrote request\" bytes=@ broker=1",
            "bytes=30 out=@ replicas=[1,2,3,4,5].len",
            "26 Dec 2026 10:00:00,123 wrote @ to broker 12",
            "@ (30 bytes)",
            "00:00:01 client @",
            "sent @ to port 9092 at 10:00:01",
            "@ is a request",
            "I send `@` and it hangs after 30 seconds.",
            "Hello,\n\n@\n\nThanks",
            "My client sends this:\n```\n@\n```\nThen the broker hangs up.",
            "The code:\r\n```java\r\nint a = 10;\r\n```\r\nIts output:\r\n~~~\r\n@\r\n~~~",
            "INFO started pid=1234\nDEBUG sent: @\nINFO took ms=12",
            "echo @ | convert | nc localhost 9092",
            "$ echo @ | convert > request.bin",
        ] {
            // Two lists in one line are ambiguous.
            if !(value.starts_with('[') && around.contains('[')) {
                assert_reads("explain", &around.replace('@', value), METADATA);
            }
        }
    }
    let (front, back) = METADATA.split_at(30);
    for text in [
        format!("It sends:\n```\n{}```\nWhy?", print(8, &message)),
        format!("printf %s \"{METADATA}\" | xxd -r -p > request.bin"),
        format!("echo {front} \\\n  {back} | xxd -r -p"),
        format!("String hex = \"{front}\" +\n    \"{back}\";"),
        format!("sent 30 {METADATA}"),
        format!("{spaced} 30 bytes"),
        format!("size: [0, 0, 0, 26]\npayload: {:?}", &message[4..]),
        format!("00 00 00 1a  size: 26\n00 03  request key\n00 04  version: 04\n{}  read the rest", &spaced[24..]),
    ] {
        assert_reads("explain", &text, METADATA);
    }
}

#[test]
fn a_word_among_the_bytes_drops_none_of_them() {
    let both = [VERSIONS, METADATA].concat();
    let notations: [fn(&[u8]) -> String; 5] = [
        |bytes| hex::encode(bytes),
        |bytes| bytes.iter().map(|byte| format!("{byte:02x} ")).collect(),
        |bytes| bytes.iter().map(|byte| format!("{byte:02x}:")).collect(),
        |bytes| bytes.iter().map(|byte| format!("{byte:#04x}, ")).collect(),
        |bytes| bytes.iter().map(|byte| format!("{byte} ")).collect(),
    ];
    let whole = kafka_view(&["explain", "-"], &bytes(&both));
    for print in notations {
        let text = print(&bytes(&both));
        // Near the end of the first message, either part may be valid by itself.
        let seam = print(&bytes(VERSIONS)).len();
        for (at, word) in (seam - 2..seam + 2).flat_map(|at| ["oops", " oops ", " and so on "].map(|word| (at, word))) {
            for label in ["", "DEBUG out: "] {
                let text = [label, &text[..at], word, text[at..].trim_end_matches([':', ',', ' '])].concat();
                let output = kafka_view(&["explain", "--hex", "-"], text.as_bytes());
                assert!(output.status == 1 || output.text() == whole.text(), "{text}\n{}", output.stderr);
            }
        }
    }
    for text in
        ["00 1b oops 00 05", "00 1 oops b 00 19", "001b0019\noops\n000f", "[0, 2 oops 7, 0]", "AAAAGw oops AAA="]
    {
        let output = kafka_view(&["json", "HeartbeatResponse", "--version", "0", "--hex"], text.as_bytes());
        assert!(output.status == 1 && output.stderr.contains("a word interrupts"), "{text}: {}", output.stderr);
    }
    assert_reads("json HeartbeatResponse --version 0", "00 1b want 00 19", "001b");
}

#[test]
fn the_messages_of_a_log_are_joined_or_named() {
    for notation in [0, 1, 3, 5, 7] {
        let [first, second] = [VERSIONS, METADATA].map(|hex| print(notation, &bytes(hex)));
        let log = format!(
            "10:00:00 DEBUG Send: {first}\n10:00:00 INFO partitions=[0, 1, 2, 3]\n10:00:01 DEBUG Send: {second}"
        );
        let notes = assert_reads("explain", &log, &[VERSIONS, METADATA].concat()).stderr;
        assert!(notes.contains("joined the bytes in lines 1, 3") && notes.contains("other bytes in line 2"), "{notes}");
    }
    let notes = assert_reads("json HeartbeatResponse --version 0", "got: 001b\ngot: 0019", "001b").stderr;
    assert!(notes.contains("several messages, in lines 1, 2: read only line 1"), "{notes}");
    let damaged = kafka_view(&["explain", "--hex", "-"], format!("sent: {VERSIONS}\nsent: {METADATA}0").as_bytes());
    assert!(damaged.stdout.is_empty() && damaged.stderr.contains("line 2"), "{}", damaged.stderr);
}

/// The same connection as `data/followed.txt`, in the views of Wireshark's window and in logs.
fn both_directions() -> Vec<String> {
    let packets = [(0, VERSIONS), (1, VERSIONS_RESPONSE), (0, METADATA), (1, METADATA_RESPONSE)];
    let each =
        |print: &dyn Fn(usize, &[u8]) -> String| packets.map(|(side, hex)| print(side, &bytes(hex)) + "\n").concat();
    let mut texts: Vec<_> = include_str!("data/followed.txt").split("--- tshark").skip(1).map(str::to_owned).collect();
    let rows = texts[0].lines().filter(|line| line.trim_start().starts_with("0000"));
    texts.extend([
        rows.map(|row| row.replace('\t', "    ") + "\n").collect(),
        each(&|_, bytes| hex::encode(bytes)),
        each(&|side, bytes| format!("char peer{side}_0[] = {{ /* Packet 4 */\n{} }};", print(2, bytes))),
        each(&|side, bytes| format!("# Packet 4\npeer{side}_0: !!binary |\n  {}", BASE64_STANDARD.encode(bytes))),
        each(&|side, bytes| format!("DEBUG {}: bytearray({})", ["Send", "Recv"][side], print(5, bytes))),
        each(&|side, bytes| format!("broker {}: {}", ["received", "sent"][side], print(0, bytes))),
        each(&|side, bytes| format!("[id: 0x1] {}: {}B\n{}", ["WRITE", "READ"][side], bytes.len(), print(9, bytes))),
        each(&|side, bytes| print(6, bytes).replace("write", ["write", "read"][side])),
        each(&|side, bytes| format!("The {}:\n```\n{}```", ["request", "response"][side], print(8, bytes))),
    ]);
    texts
}

#[test]
fn each_direction_of_a_connection_is_read() {
    let [requests, responses] = [[VERSIONS, METADATA], [VERSIONS_RESPONSE, METADATA_RESPONSE]].map(|it| it.concat());
    let files = [&requests, &responses].map(|hex| Temporary::new(&bytes(hex)));
    let expected = kafka_view(&["conversation", "--json", files[0].path(), files[1].path()], b"");
    assert_eq!(expected.text().lines().count(), 4);
    for text in both_directions() {
        for text in [text.replace('\n', "\r\n"), text] {
            assert!(assert_reads("explain", &text, &requests).stderr.contains("both directions"), "{text}");
            let file = Temporary::new(text.as_bytes());
            let output = kafka_view(&["conversation", "--json", "--hex", file.path(), file.path()], b"");
            assert_eq!(output.text(), expected.text(), "{text}\n{}", output.stderr);
            assert!(!output.stderr.contains("both directions"), "{}", output.stderr);
        }
    }
}

#[test]
fn the_value_of_a_field_is_not_the_first_byte() {
    let json = "json HeartbeatResponse --version 1";
    for field in ["fd=12", "fd=7", "fd: 12", "pid=5 fd=12", "fd=0x1c", "len=0006", "conn=1234"] {
        for bytes in ["00000000001b", "00 00 00 00 00 1b", "0x00, 0x00, 0x00, 0x00, 0x00, 0x1b"] {
            assert_reads(json, &format!("recv {field} {bytes}"), "00000000001b");
        }
    }
    // The field does not complete a truncated message.
    assert_eq!(assert_reads(json, "recv fd=12 000000001b", "000000001b").status, 1);
    let refused =
        kafka_view(&["json", "HeartbeatResponse", "--version", "1", "--hex"], b"recv fd=12 00 00 00 00 00 1b ff");
    assert_eq!((refused.status, refused.text()), (1, ""));
    assert!(refused.stderr.contains("the number after \"fd\" is ambiguous"), "{}", refused.stderr);
    // A field may also hold the bytes themselves.
    assert_reads(json, "recv out=12 00 00 00 00 1b", "12000000001b");
    assert_reads("explain", &format!("size={} {}", &METADATA[..8], &METADATA[8..]), METADATA);
}
