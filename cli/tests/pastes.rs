//! Pasted text, through the subcommands.

use crate::common::cases::one_of;
use crate::common::{Temporary, kafka_view, span};
use command_support::inputs::{self, NOTATIONS, body, print, read};
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::{Index, select};
use proptest::test_runner::RngSeed;
use std::path::Path;

const HEARTBEAT: &str = "00000016000c00040000000700016300026700000007026d0000";

/// What real tools and languages print for one body. A line with `===` names each.
fn recorded() -> Vec<(&'static str, &'static str)> {
    include_str!("data/pastes.txt").split("=== ").skip(1).map(|part| part.split_once('\n').unwrap()).collect()
}

fn utf16(text: &str, bytes: fn(u16) -> [u8; 2]) -> Vec<u8> {
    text.encode_utf16().flat_map(bytes).collect()
}

#[test]
fn output_of_real_tools() {
    let field = [&b"\xc8\xff\"'\\|#\n\x001 *"[..], &[0; 48], b"[1 2 3 4] // \xc3\xa9\x1bab cd"].concat();
    assert!(recorded().len() > 40);
    for (tool, text) in recorded() {
        let each_line = |change: fn(&str) -> String| text.lines().map(|line| change(line) + "\n").collect::<String>();
        for variant in [
            text.into(),
            format!("\u{feff}```\n{text}```\n").into(),
            utf16(&format!("\u{feff}{}", text.replace('\n', "\r\n")), u16::to_le_bytes),
            utf16(&format!("\u{feff}{text}"), u16::to_be_bytes),
            each_line(|line| format!("> {line}")).into(),
            each_line(|line| line.split_whitespace().collect::<Vec<_>>().join(" ")).into(),
        ] {
            let (found, notes) = read(&variant);
            let variant = String::from_utf8_lossy(&variant);
            assert!(found.as_ref() == Some(&field) && !notes.contains("after the body"), "{tool}\n{variant}\n{notes}");
        }
    }
}

/// Any bytes, and bytes whose text column looks like hex or like syntax.
fn bytes() -> impl Strategy<Value = Vec<u8>> {
    prop_oneof![vec(any::<u8>(), 0..80), vec(select(b"ab01 \0"), 0..80), vec(select(b"0a |:*#/\\'\"[]&;-\0"), 0..80)]
}

/// Prints the rows of Zephyr's `LOG_HEXDUMP_INF`. Both columns are padded, and have a gap after eight bytes.
fn zephyr_rows(prefix: &str, width: usize, bytes: &[u8]) -> String {
    let character = |&byte: &u8| if matches!(byte, b' '..=b'~') { char::from(byte) } else { '.' };
    let mut rows = String::new();
    for row in bytes.chunks(width) {
        let mut cells = String::new();
        let mut column = String::new();
        for index in 0..width {
            if index == 8 {
                cells.push(' ');
                column.push(' ');
            }
            cells += &row.get(index).map_or("   ".to_owned(), |byte| format!("{byte:02x} "));
            column.push(row.get(index).map_or(' ', character));
        }
        rows += &format!("{prefix}{cells}|{column}\r\n");
    }
    rows
}

/// The heading, the prefix of a row, and the bytes per row. The minimal logger has eight.
const ZEPHYR_LAYOUTS: [(&str, &str, usize); 8] = [
    ("[00:00:01.250,000] <inf> kafka: rx", "                                ", 16),
    ("[00001250] \x1b[1;31m<err> kafka: broker 00", "                        ", 16),
    ("00> [00:00:01.250,000] <inf> kafka: rx", "00>                                 ", 16),
    ("", "", 16),
    ("<dbg> kafka: frame 12", "             ", 8),
    ("I: rx", "I: ", 8),
    ("D: 16 bytes", "D: ", 8),
    ("E: bad frame", "E: ", 8),
];

#[test]
fn words_in_a_text_column_name_no_direction() {
    let field = b"....sent....reply...write...read....[1 2 3 4] \\x00 # &lt;";
    for (heading, prefix, width) in ZEPHYR_LAYOUTS {
        let text = format!("{heading}\n{}", zephyr_rows(prefix, width, &body(field)));
        assert_eq!(read(text.as_bytes()).0.as_deref(), Some(&field[..]), "{text}");
    }
    let [sent, received] = [&field[..], b"another message"].map(|field| zephyr_rows("D: ", 8, &body(field)));
    let (found, notes) = read(format!("D: rx\n{received}D: tx\n{sent}").as_bytes());
    assert!(found.as_deref() == Some(field) && notes.contains("both directions"), "{notes}");
}

#[test]
fn an_edited_row_without_an_offset_is_read_and_reported() {
    let rows = zephyr_rows("    ", 16, &body(&[1; 40])).replacen("01", "41", 1);
    let (found, notes) = read(format!("<inf> kafka: tx\n{rows}").as_bytes());
    assert_eq!(found, Some([&b"A"[..], &[1; 39]].concat()));
    assert!(notes.contains("the text column in line 2 does not match"), "{notes}");
}

#[test]
fn a_bar_can_also_precede_bytes_or_a_comment() {
    for (text, field) in [
        ("00 00 00 03\n61 62 |ab", &b"ab\xab"[..]),
        ("# 00 01 |..\n00 00 00 01 61", b"a"),
        ("//1 00 01 |..\n00 00 00 01 61 |....a", b"a"),
        ("-> 00 00 00 04 00 01 02 03 |........\n< 00 00 |..", &[0, 1, 2, 3]),
        ("00 00 00 04 | length\n64 65 6d 6f | demo", b"demo"),
        ("00 00 00 04 | length\n00 02 69 64 | ..id", b"\0\x02id"),
    ] {
        let (found, notes) = read(text.as_bytes());
        assert!(found.as_deref() == Some(field) && !notes.contains("after the body"), "{text}\n{notes}");
    }
}

fn config() -> ProptestConfig {
    ProptestConfig { cases: 128, rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..Default::default() }
}

proptest! {
    #![proptest_config(config())]

    #[test]
    fn printed_bytes_are_read_back(bytes in bytes()) {
        (0..NOTATIONS).for_each(|notation| check(0, notation, &bytes));
    }

    #[test]
    fn dumps_without_offsets_are_read_back(field in bytes(), (heading, prefix, width) in select(&ZEPHYR_LAYOUTS[..])) {
        let text = format!("{heading}\r\n{}", zephyr_rows(prefix, width, &body(&field)));
        let collapsed = text.split(' ').filter(|word| !word.is_empty()).collect::<Vec<_>>().join(" ");
        for text in [text, collapsed] {
            let (found, notes) = read(text.as_bytes());
            prop_assert!(found.as_ref() == Some(&field) && !notes.contains("after the body"), "{text}\n{notes}");
        }
    }

    #[test]
    fn a_lost_row_is_an_error(field in vec(any::<u8>(), 64..99), notation in 8..NOTATIONS, lost in 1..4_usize) {
        let text = print(notation, &body(&field));
        let mut lines: Vec<_> = text.lines().collect();
        lines.remove(lost);
        let (found, notes) = read(lines.join("\n").as_bytes());
        prop_assert!(found.is_none() && notes.contains("missing"), "{notes}");
    }

    #[test]
    fn damaged_text_is_survived(
        (_, text) in select(recorded()),
        edits in vec((any::<Index>(), 0..9_usize, select("0f \n*:|'\"\\[]-/é“…".chars().collect::<Vec<_>>())), 1..5),
    ) {
        let mut text: Vec<_> = text.chars().collect();
        for (at, len, c) in edits {
            let at = at.index(text.len());
            text.splice(at..text.len().min(at + len), [c]);
        }
        check(1, 0, String::from_iter(text).as_bytes());
    }

    #[test]
    fn any_index_is_survived(option: u8, bytes in vec(prop_oneof![Just(0), Just(0), 0..3_u8, any::<u8>()], 0..300)) {
        check(2, option, &bytes);
    }
}

/// Runs the body of the fuzz target.
fn check(kind: u8, option: u8, bytes: &[u8]) {
    inputs::check(&[&[kind, option], bytes].concat(), &Path::new(env!("CARGO_TARGET_TMPDIR")).join("any-index"));
}

#[test]
fn every_subcommand_reads_text_and_notices_a_forgotten_flag() {
    let (frame, empty) = (hex::decode(HEARTBEAT).unwrap(), Temporary::new(b""));
    for (args, bytes) in [
        (&["explain", "-"][..], &frame[..]),
        (&["conversation", "-", empty.path()], &frame),
        (&["diff", "--request", "ApiVersions", "--version", "0", "--body", "-", empty.path()], &frame),
        (&["json", "HeartbeatRequest", "--version", "4"], &frame[16..]),
        (&["records", "-"], &span("m2-none-create-1")),
    ] {
        let (binary, text) = (kafka_view(args, bytes), print(8, bytes));
        let pasted = kafka_view(&[args, &["--hex"]].concat(), text.as_bytes());
        assert_eq!((pasted.status, pasted.text()), (binary.status, binary.text()));
        assert!(!pasted.stdout.is_empty() && pasted.stderr.contains("a dump with offsets"), "{}", pasted.stderr);
        let forgotten = kafka_view(args, text.as_bytes());
        assert!(forgotten.status == 1 && forgotten.stderr.contains("add --hex"), "{}", forgotten.stderr);
        assert!(!kafka_view(&[args, &["--from", "binary"]].concat(), text.as_bytes()).stderr.contains("--hex"));
    }
}

/// Each text consists of the smallest unit of one parser.
#[test]
#[cfg(target_os = "linux")]
fn memory_is_a_small_multiple_of_the_text() {
    for unit in ["\"\"", "\n", "x\n", "0 ", "0,", "0: 00\n", "0:"].into_iter().step_by(one_of(7)) {
        let file = Temporary::new(unit.repeat((1 << 20) / unit.len()).as_bytes());
        let output = std::process::Command::new("sh")
            .args(["-c", "ulimit -d 16384; exec \"$0\" \"$@\"", env!("CARGO_BIN_EXE_kafka-view")])
            .args(["json", "HeartbeatResponse", "--version", "1", "--hex", file.path()])
            .output()
            .unwrap();
        assert!(matches!(output.status.code(), Some(0 | 1)), "{unit:?}: {output:?}");
    }
}

#[test]
fn the_message_decides_whether_zeros_are_an_offset() {
    for text in ["0000   00 00 00 00 00 1b", "0000 00 00 00 00 00 1b", "00000000   00 1b", "00000000 001b", "AAAAAAAb"]
    {
        let output = kafka_view(&["json", "HeartbeatResponse", "--version", "1", "--hex"], text.as_bytes());
        assert!(output.text().contains("\"errorCode\": 27"), "{text}: {}", output.stderr);
    }
}

#[test]
fn hints() {
    for (args, text, hint) in [
        ("json HeartbeatResponse --version 1", "0000000a000000c800000000001b", "a header: remove its first 8 bytes"),
        ("json HeartbeatRequest --version 4", &HEARTBEAT[8..], "--request Heartbeat --version 4 --unframed"),
        ("explain --request Heartbeat --version 4 --body", HEARTBEAT, "a frame length and a header"),
        ("explain --unframed", HEARTBEAT, "omit --unframed"),
    ] {
        let output = kafka_view(&args.split(' ').chain(["--hex", "-"]).collect::<Vec<_>>(), text.as_bytes());
        assert!(output.stderr.contains(hint), "{args}: {}", output.stderr);
    }
}

/// Returns the field that a text holds as a string, and the notes.
fn read_text(text: &str) -> (Option<String>, String) {
    let (field, notes) = read(text.as_bytes());
    (field.map(|field| String::from_utf8(field).unwrap()), notes)
}

#[test]
fn an_excerpt_does_not_spoil_a_dump() {
    let field = "a value of more than one row";
    for notation in 8..12 {
        let dump = print(notation, &body(field.as_bytes()));
        let (first, second) = dump.split_once('\n').unwrap();
        let prefixed: String = dump.lines().map(|line| format!("[test] {line}\n")).collect();
        for (text, line) in [
            (format!("{dump}the fault is near:\n61 20 76 61 6c | a val\nfailed"), "line 4"),
            (format!("{dump}near: 61 20 76 61 6c"), "line 3"),
            (format!("{dump}\n6120 7661 6c75 6520\n6f66 206d 6f72 6520"), "line 4 and 1 more"),
            (format!("near:\n61 20 76 61 6c\nin this message:\n{dump}"), "line 2"),
            (format!("{first}\nnear:\n61 20 76 61 6c\n{second}"), "line 3"),
            (format!("{prefixed}[test] near:\n[test] 61 20 76 61 6c | a val"), "line 4"),
        ] {
            let (found, notes) = read_text(&text);
            assert_eq!(found.as_deref(), Some(field), "{text}\n{notes}");
            assert!(notes.contains(&format!("ignored the bytes without offsets in {line}\n")), "{text}\n{notes}");
        }
    }
}

#[test]
fn a_row_without_its_offset_is_no_excerpt() {
    for (text, line) in [
        ("0000: 00 00 00 04\n61 62 63 64", 2),
        ("0000: 00 00 00 04\nzz04: 61 62 63 64", 2),
        ("sent:\n00 00 00 08\n0004: 61 62 63 64\n0008: 61 62 63 64", 2),
    ] {
        let (found, notes) = read_text(text);
        assert!(found.is_none() && notes.contains(&format!("line {line} of the dump")), "{text}\n{notes}");
    }
}

#[test]
fn escapes_without_quotes_are_found_after_words() {
    for (text, field) in [
        (r"sent \x00\x00\x00\x02ab", "ab"),
        (r"12:30:45 DEBUG [main] payload: \x00\x00\x00\x03a b", "a b"),
        (r"data=\x00\x00\x00\x03a b, size=7", "a b"),
        (r"wrote \0\0\0\2ab (6 bytes)", "ab"),
        (r"got Bytes(\u0000\u0000\u0000\u0002ab)", "ab"),
        (r#"can't send "it" from C:\users: \x00\x00\x00\x04\"a\"b"#, "\"a\"b"),
        (r"value: \x000000026162", "ab"),
        ("connected\npayload:\n  \\x00\\x00\\x00\\x02ab\nclosed", "ab"),
        ("unexpected \\x00 in the header\nsent: 00 00 00 02 61 62", "ab"),
        (r"sent b'\x00\x00\x00\x04a \x00b' again", "a \0b"),
    ] {
        let (found, notes) = read_text(text);
        assert_eq!(found.as_deref(), Some(field), "{text}\n{notes}");
    }
}

#[test]
fn escapes_without_quotes_have_directions() {
    let escaped = |hex: &str| hex::decode(hex).unwrap().escape_ascii().to_string();
    let log = format!("sent {}\nreceived {}\n", escaped(HEARTBEAT), escaped("0000000c000000070000000000001b00"));
    let file = Temporary::new(log.as_bytes());
    let output = kafka_view(&["conversation", "--hex", file.path(), file.path()], b"");
    assert!(
        output.status == 0 && output.text().contains("REBALANCE_IN_PROGRESS"),
        "{}{}",
        output.text(),
        output.stderr
    );
}

#[test]
fn an_ellipsis_in_a_string_is_data_only_if_the_message_needs_it() {
    let (found, notes) = read_text(r"b'\x00\x00\x00\x05a...b'");
    assert!(found.as_deref() == Some("a...b") && notes.contains("read \"...\" in the string as data"), "{notes}");
    for (text, cause) in [
        (r"b'\x00\x00\x00\x09a...b'", "seems to mark missing bytes"),
        (r"b'\x00\x00\x00\x02a...b'", "seems to mark missing bytes"),
        (r#"log: "\x00\x00\x00\x09a…b" (13 bytes)"#, "seems to mark missing bytes"),
        (r"sent \x00\x00\x00\x09a[...]b", "seems to mark missing bytes"),
        (r#"{"log": "got b'\\x00\\x00\\x00\\x09a...b'"}"#, "seems to mark missing bytes"),
        (r"b'\x00\x00\x00\x09ab...'", "at least 7 bytes are missing"),
        (r"b'\x00\x00\x00\x03ab…'", "the text is truncated"),
    ] {
        let (found, notes) = read_text(text);
        assert!(found.is_none() && notes.contains(cause), "{text}\n{notes}");
    }
    // The form that the error names reads it as data.
    let args = ["json", "SaslAuthenticateRequest", "--version", "0", "--from", "string"];
    let output = kafka_view(&args, br"b'\x00\x00\x00\x02a...b'");
    assert!(output.status == 0 && output.stderr.contains("3 bytes after the body"), "{}", output.stderr);
}
