//! The encodings of text files: UTF-8, and UTF-16 with a BOM.

use crate::common::{Output, kafka_view};
use command_support::inputs::read;
use kafka_view_cli::testing::{Command, Text};
use std::io::{self, BufReader, Read};

const JSON: &str = "{\r\n\"groupId\": \"a\u{a0}\u{fffd}😀\"\r\n}";
const LINE: &str = "{\"entry\":\"uvarint\",\"hex\":\"07\",\"comment\":\"😀\"}\r\n";
const ANSWER: &str = "{\"ok\":true,\"json\":7,\"rest\":0}\n";

fn utf16(text: &str, bytes: fn(u16) -> [u8; 2]) -> Vec<u8> {
    text.encode_utf16().flat_map(bytes).collect()
}

/// The ways in which editors save a text.
fn saved(text: &str) -> [Vec<u8>; 4] {
    let with_bom = format!("\u{feff}{text}");
    [text.into(), utf16(&with_bom, u16::to_le_bytes), utf16(&with_bom, u16::to_be_bytes), with_bom.into()]
}

/// A text with something undecodable for its `?`: a letter in Latin-1, and half a surrogate pair in UTF-16.
fn damaged(text: &str) -> [Vec<u8>; 2] {
    let (before, after) = text.split_once('?').unwrap();
    let little_endian = |text: &str| utf16(text, u16::to_le_bytes);
    [
        [before.as_bytes(), b"\xe9", after.as_bytes()].concat(),
        [b"\xff\xfe", &little_endian(before)[..], b"\x00\xd8", &little_endian(after)].concat(),
    ]
}

fn encode(json: &[u8]) -> Output {
    kafka_view(&["encode", "HeartbeatRequest", "--version", "0", "--hex"], json)
}

/// Runs `json --lines` on an input that arrives byte by byte.
fn answers(input: impl Read) -> String {
    let mut out = Vec::new();
    let mut text = Text { out: &mut out, colour: false, width: None };
    let command = Command::parse(["json", "--lines"]).unwrap();
    let _ = command.execute(&mut BufReader::with_capacity(1, input), &mut text, &mut io::sink());
    String::from_utf8(out).unwrap()
}

#[test]
fn json_is_read_as_editors_save_it() {
    for file in saved(JSON) {
        let output = encode(&file);
        assert_eq!(output.text(), "000a61c2a0efbfbdf09f9880000000000000\n", "{}", output.stderr);
    }
    for file in saved(&LINE.repeat(2)) {
        assert_eq!(answers(&file[..]), ANSWER.repeat(2));
    }
}

#[test]
fn a_line_is_answered_before_the_next_read() {
    struct Broken;
    impl Read for Broken {
        fn read(&mut self, _: &mut [u8]) -> io::Result<usize> {
            Err(io::ErrorKind::ConnectionReset.into())
        }
    }
    // The empty line is shorter than a BOM.
    for file in saved("\n").into_iter().chain(saved(LINE)) {
        assert_eq!(answers(file.chain(Broken)).lines().count(), 1, "{file:?}");
    }
}

#[test]
fn undecodable_json_is_refused_with_its_line() {
    let [latin1, surrogate] = damaged("{\n\"groupId\": \"caf?\"}");
    for (file, line) in [(latin1, 2), (surrogate, 2), (utf16(JSON, u16::to_le_bytes), 1)] {
        let output = encode(&file);
        let error = format!("kafka-view: invalid JSON: line {line} is not UTF-8 text: save the file as UTF-8\n");
        assert_eq!((output.status, output.stderr), (1, error));
    }
    for file in damaged(&(LINE.replace('😀', "?") + LINE)) {
        let answers = answers(&file[..]);
        let (first, second) = answers.split_once('\n').unwrap();
        assert!(first.contains("\"ok\":false") && first.contains("save the file as UTF-8"), "{first}");
        assert_eq!(second, ANSWER);
    }
}

#[test]
fn json_within_markup_is_invalid() {
    for text in ["```json\n{}\n```", "{&quot;groupId&quot;: &quot;a&quot;}", "{“groupId”: “a”}"] {
        assert!(encode(text.as_bytes()).stderr.starts_with("kafka-view: invalid JSON: "), "{text}");
    }
}

#[test]
fn a_paste_may_be_undecodable_only_outside_its_bytes() {
    for file in damaged("00 00 00 01 # caf?\n61\n") {
        assert_eq!(read(&file).0.as_deref(), Some(&b"a"[..]));
    }
    for file in damaged("\nb'\\x00\\x00\\x00\\x04caf?'") {
        let (field, notes) = read(&file);
        assert!(field.is_none() && notes.contains("line 2 is not UTF-8 text: save the file as UTF-8"), "{notes}");
    }
    let (field, notes) = read(&utf16("00 00 00 01 61", u16::to_le_bytes));
    assert!(field.is_none() && notes.contains("save the text as UTF-8"), "{notes}");
}

#[test]
fn a_message_that_begins_like_a_bom_stays_binary() {
    for body in [b"\xff\xfe0\x000\x00", b"\xfe\xff\x000\x000", b"\xef\xbb\xbf000", b"\xff\xfe\x12\x34\x20\x00"] {
        let output = kafka_view(&["json", "HeartbeatResponse", "--version", "1"], body);
        let json: serde_json::Value = serde_json::from_slice(&output.stdout).unwrap();
        assert_eq!(json["throttleTimeMs"], i32::from_be_bytes(*body.first_chunk().unwrap()));
        assert_eq!(output.stderr, "");
    }
}
