use super::whole::{MAX_TEXT, candidates};
use super::*;

/// Reads a text without help from its content.
fn read(text: &str, form: Form) -> Result<Pasted, String> {
    parse(text.as_bytes(), Reading { form: Some(form), fits: &|_| false, ..Reading::frames(None) })
}

#[test]
fn notations() {
    let texts = [
        "00001bc861 62",
        "0000\n1bc\n86162",
        "00:00:1b:c8:\n  61:62",
        "00-00-1B-C8-61-62",
        "%00%00%1b%c8%61%62",
        "0x00001bc86162",
        "0x000x000x1b0xc80x610x62",
        r"\x00001bc86162",
        "00h 00h 1Bh C8h 61h 62h",
        "0 0 1b c8 61 62",
        "00 00 // 12 34\n1b c8 # [1, 2, 3, 4]\n61 /* 7\n8 */ 62 -- add",
        "00 00 | 1b c8 ; size\n61 62 <- id",
        "[]byte{0x0, 0, 27, 0xc8, 'a', 'b'}",
        "new byte[] {0, 0, 27, (byte) 0xc8, 97, 98};",
        "vec![0u8, 0, 27, 200, 97, 98]",
        "char packet[6] = { /* 1 */\n0x00, 0x00, 0x1b, 0xc8, /* .... */\n0x61, 0x62 };",
        "<<0,0,27,200,97,98>>",
        "[0, 0, 1b, c8, 61, 62]",
        "Array(0, 0, 27, -56, 97, 98)",
        r#"{"type":"Buffer","data":[0,0,27,200,97,98]}"#,
        "[2026-01-02 03:04:05,678] [10.0.0.1] [7] can't read #3 tcp://a [0 0 27 200 97 98] (6 bytes)",
        "12:30:45 DEBUG sent: 00 00 1b c8 61 62",
        "data=AAAbyGFi",
        r#"{"data": "AAAbyGFi"}"#,
        "'00001bc86162'",
        r"can't decode 'x': bytearray(b'\x00\x00\x1b\xc8ab')",
        r#""\x00\x00\e\xC8ab""#,
        r"\x00\x00\x1b\xc8ab",
        "(b'\\x00\\x00\\x1b\\xc8'\n b'ab')",
        r#"{"log": "got b'\\x00\\x00\\x1b\\xc8ab'"}"#,
        "write(3, \"\\0\\0\\33\\310ab\", 6) = 4\nwrite(3, \"ab\", 2) = 2",
        "```text\n$ xxd a\n00000000: 0000 1bc8 6162 ....ab\n```",
        "> 00\u{a0}00 1b\u{200b}\n> c8 61 62",
        "`00001bc86162`",
        "b‘\\x00\\x00\\x1b\\xc8ab’",
        "[0, 0, 27, −56, 97, 98]",
        "\x1b[1m0000\x1b[0m1bc86162",
        "0000   00 00 1b c8 61 62",
        "0000 00 00 1b c8 ....\n0004 61 62 ab",
        "app | 0000: 00 00 1b c8\napp | 0004: 61 62",
        "[main] 0000: 00 00 1b c8\n[pool:1] 0004: 61 62\nport=9092\nlocalhost:9092 closed",
        "READ: 6B\n+--+\n|  0  1  2  3  4  5  6  7  8  9  a  b  c  d  e  f |\n|00000000| 00 00 1b c8 61 62 |....ab  |\n+--+",
    ];
    let results = texts.map(|text| (text, read(text, Form::Text).map(|it| hex::encode(it.bytes))));
    let wrong: Vec<_> = results.iter().filter(|(_, bytes)| bytes.as_deref() != Ok("00001bc86162")).collect();
    assert!(wrong.is_empty(), "{wrong:#?}");
}

#[test]
fn a_dump_in_a_log_reads_like_the_dump_alone() {
    let dumps = [
        "00000000  00 00 00 2f 00 09 00 09  00 00 00 03 00 07 72 64  |.../..........rd|\n\
         00000010  00 00 00 00 00 00 00 00  00 00 00 00 00 00 00 00  |................|\n\
         *\n\
         00000030  00 01 00                                          |...|\n\
         00000033",
        "00000000: 0000 002f 0009 0009 0000 0003 0007 7264  .../..........rd\n\
         00000010: 0000 0000 0000 0000 0000 0000 0000 0000  ................\n\
         00000020: 0000 0000 0000 0000 0000 0000 0000 0000  ................\n\
         00000030: 0001 00                                  ...",
        "0000   00 00 00 2f 00 09 00 09 00 00 00 03 00 07 72 64\n\
         0010   00 00 00 00 00 00 00 00 00 00 00 00 00 00 00 00\n\
         0020   00 00 00 00 00 00 00 00 00 00 00 00 00 00 00 00\n\
         0030   00 01 00",
    ];
    let expected = format!("0000002f000900090000000300077264{}000100", "00".repeat(32));
    for format in [
        "ROW",
        "Jan 28 13:01:00 host app[12]: ROW",
        // These months are numbers in hex.
        "Dec 28 13:01:00 host app[12]: ROW",
        "Feb  8 13:01:00 host app: ROW",
        "20261228 130100 DEBUG ROW",
        "1766926860 ROW",
        "DEBUG:root:ROW",
        "[app]ROW",
        "app|ROW",
        "app  |ROW",
        "app,ROW",
        "app│ROW",
        // These numbers look like offsets.
        "Dec 28 13:01:00 id=0000 ROW",
        "INFO[0000] ROW",
        "[   12.000160] ROW",
        "msg='ROW' peer=a",
        "app.log:12:ROW",
        r#"level=debug msg="ROW" peer="a""#,
        r#"{"level":"debug","msg":"ROW"}"#,
        &format!("{}ROW", "word ".repeat(20)),
    ] {
        for dump in dumps {
            let rows: Vec<_> = dump.lines().map(|row| format.replace("ROW", row)).collect();
            let other_entries = format!("\n{}\n", format.replace("ROW", "heartbeat sent")).repeat(10);
            for between in ["\n", &other_entries] {
                let log = rows.join(between);
                for form in [Form::Text, Form::Dump] {
                    assert_eq!(read(&log, form).map(|it| hex::encode(it.bytes)).as_ref(), Ok(&expected), "{log}");
                }
                let log = [&rows[..2], &rows[3..]].concat().join(between);
                assert!(read(&log, Form::Text).is_err_and(|it| it.contains("16 bytes are missing")), "{log}");
                let log = [rows[0].as_str(), &rows[3]].join(between);
                assert!(read(&log, Form::Text).is_err_and(|it| it.contains("32 bytes are missing")), "{log}");
            }
        }
    }
}

#[test]
fn offsets_in_a_log_are_told_from_bytes_and_other_numbers() {
    let logs = [
        // The prefix changes.
        "Dec 28 [main] 0000   00 00 00 06 01 02 03 04\nDec 28 [pool 1] 0008   05 06",
        // The dump has lost its start.
        "app|0010   00 00 00 06 01 02 03 04\napp|0018   05 06",
        // The dump has only one row.
        "app|00000000  00 00 00 06 01 02 03 04  05 06  |..........|\napp|0000000a",
        r#"{"msg":"|00000000| 00 00 00 06 01 02 03 04 05 06 |..........|"}"#,
        // Other numbers look like offsets.
        "0000   00 00 00 06 01 02 03 04\n2026-12-28 13:01:00 +0100 10 bytes sent\n0008   05 06",
        "app|0000  00 00 00 06 01 02 03 04\nINFO 0003 12 brokers up\napp|0008  05 06",
        "[0003] 0000  0000 0006 0102 0304\n[0003] 0008  0506",
        // These are not dumps.
        "INFO[0000] sent: 00 00 00 06 01 02 03 04\nINFO[0016] sent: 05 06",
        "Dec 28 app[1230]: 00 00 00 06 01 02 03 04\nDec 28 app[1230]: 05 06",
    ];
    for log in logs {
        assert_eq!(read(log, Form::Text).map(|it| it.bytes), Ok(vec![0, 0, 0, 6, 1, 2, 3, 4, 5, 6]), "{log}");
    }

    let frame = "0000000c001200000000000100026162";
    for seconds in [[1, 2, 12], [0, 0, 10], [0, 20, 21]] {
        let log = seconds.map(|seconds| format!("DEBU[{seconds:04}] {frame}\n")).concat();
        assert_eq!(read(&log, Form::Text).map(|it| hex::encode(it.bytes)), Ok(frame.repeat(3)), "{log}");
    }
    // An ellipsis is not a text column.
    let fields = read("00000020 0003 0000 00000000 0000 0001 0000 0000 ...", Form::Text).unwrap();
    assert_eq!(hex::encode(fields.bytes), "0000002000030000000000000000000100000000");
}

#[test]
fn the_line_number_of_a_source_file_is_not_a_byte() {
    for location in ["relay/main.go:42\t", "relay/main.go:142\t", "Relay.java:1042 ", "relay.py:7 "] {
        for rows in [["0000000c0012000000000001", "ff026162"], ["00 00 00 0c 00 12 00 00 00 00 00 01", "ff 02 61 62"]] {
            let others = format!("INFO relay/main.go:50 1500\nDEBUG {location}36 bytes written\n");
            let log = rows.map(|row| format!("DEBUG {location}{row}\n")).join(&others);
            let bytes = read(&log, Form::Text).map(|it| hex::encode(it.bytes));
            assert_eq!(bytes.as_deref(), Ok("0000000c0012000000000001ff026162"), "{log}");
        }
    }
}

/// Reads a text whose only valid message is `valid`. Returns the bytes in hex, and the notes.
fn read_expecting(text: &str, valid: &str) -> (String, String) {
    let reading = Reading { fits: &|found| hex::encode(found) == valid, ..Reading::frames(None) };
    let pasted = parse(text.as_bytes(), reading).unwrap_or_else(|error| panic!("{text}: {error}"));
    (hex::encode(pasted.bytes), pasted.notes.concat())
}

#[test]
fn a_length_in_a_heading_is_not_a_byte() {
    let frame = "000000080012000000000001";
    let headings =
        ["len=12\n", "len=53\r\n", "len=12 ", "len=128 ", "Size: 1200, ", "length 0x35\n", "bytes=12\n", "n=12\n"];
    for heading in headings {
        for bytes in [frame, "00 00 00 08 00 12\n00 00 00 00 00 01", "0000 0008 0012 0000 0000 0001"] {
            let text = format!("received {heading}{bytes}");
            assert_eq!(read_expecting(&text, frame).0, frame, "{text}");
            assert_eq!(read_expecting(&text, "another message").0, frame, "{text}");
        }
    }
    for gap in [" ", "\n"] {
        let log = format!("sent len=10{gap}00 00 00 08 00 12 00 00 00 00\nsent len=2{gap}12 34");
        assert_eq!(read_expecting(&log, "another message").0, "000000080012000000001234", "{log}");
    }
}

#[test]
fn a_length_that_counts_the_bytes_needs_no_note() {
    let frame = "00000006001200000001";
    for heading in ["len=10\n", "len=0xa ", "\"len\": 10 ", "'size': 10\n"] {
        for valid in [frame, "1000000006001200000001"] {
            let (bytes, notes) = read_expecting(&format!("{heading}00 00 00 06 00 12 00 00 00 01"), valid);
            assert_eq!(bytes, frame, "{heading}");
            assert!(!notes.contains("the number"), "{heading}: {notes}");
        }
    }
}

#[test]
fn a_length_in_hex_may_have_leading_zeros() {
    let body = "00000000001b";
    for heading in ["size=0x06\n", "size=0x06 ", "rx len: 0x0006\n", "length 0x006\n", "size=0x0c\n"] {
        for bytes in [body, "00 00 00 00 00 1b", "0x00, 0x00, 0x00, 0x00, 0x00, 0x1b"] {
            for valid in [body, "another message"] {
                assert_eq!(read_expecting(&[heading, bytes].concat(), valid).0, body, "{heading}{bytes}");
            }
        }
    }
    let frame = "0000000600000000001b";
    for (heading, valid, expected) in [
        ("size=0x00000006", body, body),
        ("size=0x00000006", frame, frame),
        ("size=0x00000006", "neither", frame),
        ("size: 0x00 0x00 0x00 0x06", body, frame),
        ("len: 0x0006", "000600000000001b", "000600000000001b"),
        ("len: 0x01 0x00", "neither", "010000000000001b"),
        ("data: 0x06", body, "0600000000001b"),
        ("broker 00", body, "0000000000001b"),
    ] {
        let text = format!("{heading}\n00 00 00 00 00 1b");
        assert_eq!(read_expecting(&text, valid).0, expected, "{heading}, expecting {valid}");
    }
    // A byte is lost, and the length happens to complete the message.
    let (_, notes) = read_expecting("size=0x06\n00 00 00 00 1b", "06000000001b");
    assert!(notes.contains("included the number after"), "{notes}");
}

#[test]
fn a_length_that_is_valid_as_a_heading_and_as_data_gets_a_remark() {
    let reading = Reading { fits: &|_| true, ..Reading::frames(None) };
    let pasted = parse(b"size=0x0000000a\n00 00 00 06 00 00 00 00 00 1b", reading).unwrap();
    assert_eq!(pasted.bytes.len(), 14);
    assert!(pasted.notes.concat().contains("included the number after"), "{:?}", pasted.notes);
}

#[test]
fn bytes_after_the_label_of_a_length_are_kept() {
    let frame = "00000006001200000001";
    for (start, kept) in [
        ("len=11 ff\n", "ff"),
        ("len=11 53\n", "53"),
        ("size: ff ", "ff"),
        ("size: 7f ff ff ff ", "7fffffff"),
        ("size: 00000010 ", "00000010"),
        ("size: ", ""),
    ] {
        let text = format!("{start}00 00 00 06 00 12 00 00 00 01");
        assert_eq!(read_expecting(&text, frame).0, [kept, frame].concat(), "{text}");
    }
}

#[test]
fn a_number_that_could_be_the_first_byte_is_never_dropped_silently() {
    let without = "00000006001200000001";
    let with = "1000000006001200000001";
    let longer = "5300000006001200000001";
    for (heading, valid, expected) in [
        ("len=53", without, without),
        ("frame 12", without, without),
        ("Request 12", without, without),
        ("sent 14", without, without),
        ("sent 53", longer, longer),
        ("length: 53", longer, longer),
        ("data: 10", with, with),
        ("data: 53", without, longer),
        ("data: 53", "neither", longer),
        ("item=53", without, without),
        ("item=53", longer, longer),
    ] {
        let (bytes, notes) = read_expecting(&format!("{heading}\n00 00 00 06 00 12 00 00 00 01"), valid);
        assert_eq!(bytes, expected, "{heading}, expecting {valid}");
        let choice = if expected == without { "ignored the number after" } else { "included the number after" };
        assert!(notes.contains(choice), "{heading}: {notes}");
    }
    for text in [
        "data: 53\n001b",
        "item: 0x53,\n0x0, 0x1b",
        "len=3: 53 00 1b",
        "len=3 53 00 1b",
        "len=3 data=53 00 1b",
        "len=3\n53\n00\n1b",
    ] {
        assert_eq!(read_expecting(text, "53001b").0, "53001b", "{text}");
    }
}

#[test]
fn a_number_is_refused_unless_one_reading_fits() {
    for heading in ["recv fd=12 ", "sent 53\n", "item=53\n"] {
        for fits in [false, true] {
            let text = format!("{heading}00 00 00 00 00 1b ff");
            let found = parse(text.as_bytes(), Reading { fits: &|_| fits, ..Reading::frames(None) });
            assert!(found.is_err_and(|error| error.contains("is ambiguous")), "{text}");
        }
    }
}

#[test]
fn a_dump_in_one_json_string_reads_like_the_dump_alone() {
    let request = "00000000  00 00 00 0e 00 12 00 00  00 00 00 01 00 04 5c 6e  |..............\\n|\n\
                   00000010  22 61                                             |\"a|\n";
    let response = "00000000  00 00 00 06 00 00 00 01  00 00                    |..........|\n";
    for log in [
        format!("{{\"msg\":\"sent\",\"dump\":{request:?}}}\n{{\"msg\":\"received\",\"dump\":{response:?}}}"),
        format!("{{\"dump\":{request:?},\"msg\":\"sent\"}}\n{{\"dump\":{response:?},\"msg\":\"received\"}}"),
        format!("level=debug request={request:?} response={response:?} peer=a"),
        format!("msg={:?}\nmsg={:?}", format!("sent:\n{request}"), format!("received:\n{response}")),
    ] {
        for (is_response, dump) in [(false, request), (true, response)] {
            let found = parse(log.as_bytes(), Reading { is_response, ..Reading::frames(None) });
            assert_eq!(found.map(|it| it.bytes), Ok(read(dump, Form::Text).unwrap().bytes), "{log}");
        }
        let damaged = read(&log.replace("00000010", "00000020"), Form::Text);
        assert!(damaged.is_err_and(|it| it.contains("16 bytes are missing")), "{log}");
    }
}

#[test]
fn a_dump_in_a_json_string_does_not_hide_a_message() {
    let frame = "0000000c001200000000000100026162";
    let log = format!("sent: {frame}\n{{\"value\":\"00000000  68 65 6c 6c 6f 20 79 6f  75  |hello you|\\n\"}}");
    assert_eq!(hex::encode(parse(log.as_bytes(), Reading::frames(None)).unwrap().bytes), frame);
}

#[test]
fn refusals_name_the_cause() {
    let cases = [
        ("0000001g", "'g' at byte 7"),
        ("00 01 2 03", "odd"),
        ("12:30:45 00 01", "':' at byte 2"),
        ("[0, 1, 2, 3, 256]", "element 5"),
        ("sent: 00 00 00 0g 00 03", "'g'"),
        ("sent: 0000001a00030g04", "'g'"),
        ("My client hangs after 30 seconds.", "found no bytes"),
        ("Follow: tcp,ascii\n4\n....", "as hex, raw or yaml"),
        ("It sends:\n```\n0000  00 01\n0004  02 03\n```\nWhy?", "2 bytes are missing"),
        ("[0, 1, 2, 3, ..., 9]", "element 5"),
        ("[0, 1, 2, 3] [4, 5, 6, 7]", "several byte lists"),
        ("0000  00 01\n0004  02 03", "line 2 of the dump: 2 bytes are missing"),
        ("0000: 00 01\n0002: 0g 03", "line 2"),
        ("0000: 0g 01\n0002: 02 03", "line 1"),
        ("0000: 00 01\n0002: 02 0g", "line 2"),
        ("0000: 00 01\n*", "no offset follows"),
        ("00000000: 00 01\n*\nfffffff0: 00", "limit of 16 MiB"),
        ("00 01\n*\n02", "od -v"),
        ("0000000   0   0  27\n0000003", "od -t x1"),
        (r"  \0  \0 033 310   a   b", "od -c"),
        ("read(3, \"\\0\"..., 9) = 9\nread(3, \"\\1\", 1) = 1", "strace -s"),
        (r"b'\x00\x0'", "invalid escape at byte 1"),
        (r#""\u0000\ufffd""#, "was lost"),
        ("\0\0\0\x01", "binary"),
    ];
    let results = cases.map(|(text, cause)| (text, cause, read(text, Form::Text)));
    let wrong: Vec<_> =
        results.iter().filter(|(_, cause, it)| !it.as_ref().is_err_and(|it| it.contains(cause))).collect();
    assert!(wrong.is_empty(), "{wrong:#?}");
}

#[test]
fn both_readings_are_named_and_can_be_chosen() {
    for (text, readings) in [
        ("0 0 27", [(Form::Decimal, "00001b"), (Form::HexList, "000027")]),
        ("[0, 27]", [(Form::Decimal, "001b"), (Form::HexList, "0027")]),
        ("000 033", [(Form::Decimal, "0021"), (Form::Octal, "001b")]),
        ("AAAb", [(Form::Hex, "aaab"), (Form::Base64, "00001b")]),
        ("0000 00 1b", [(Form::Hex, "0000001b"), (Form::Dump, "001b")]),
        (" 0000 1b00", [(Form::Hex, "00001b00"), (Form::Words, "0000001b")]),
        (" 000000 015400", [(Form::Hex, "000000015400"), (Form::Words, "0000001b")]),
        ("0x4010: 0x1b000000", [(Form::Dump, "1b000000"), (Form::Words, "0000001b")]),
        (r#"b"\012""#, [(Form::String, "0a"), (Form::RustString, "003132")]),
        (r#""\u0000\u00c8""#, [(Form::String, "00c388"), (Form::Latin1, "00c8")]),
    ] {
        let said = read(text, Form::Text).map_or_else(|error| error, |it| it.notes.concat());
        for (form, bytes) in readings {
            assert!(said.contains(&form.describe()), "{text}: {said}");
            assert_eq!(hex::encode(read(text, form).unwrap().bytes), bytes, "{text}");
            let reading = Reading { fits: &|found| hex::encode(found) == bytes, ..Reading::frames(None) };
            assert_eq!(parse(text.as_bytes(), reading).unwrap().form, form, "{text}");
        }
    }
}

#[test]
fn the_text_column_tells_the_modes_of_xxd_apart() {
    for (cells, form) in [
        ("0001 2d1b", Form::Dump),
        ("0100 1b2d", Form::Words),
        ("1b2d0100", Form::Words),
        ("00000000 00000001 00101101 00011011", Form::Bits),
        ("00000000000000010010110100011011", Form::Bits),
    ] {
        let pasted = read(&format!("00000000: {cells}  ..-."), Form::Text).unwrap();
        assert_eq!((pasted.form, &pasted.bytes[..], pasted.notes.len()), (form, &b"\0\x01-\x1b"[..], 1), "{cells}");
    }
}

#[test]
fn a_byte_order_that_xxd_does_not_reveal_is_named() {
    for text in ["00000000: 0000 1b00  ....", "00000000: 1b000000000000000000000000000000  ................"] {
        let pasted = read(text, Form::Text).unwrap();
        assert!(pasted.form == Form::Dump && pasted.notes.concat().contains("--from words"), "{pasted:?}");
        assert_eq!(read(text, Form::Words).unwrap().bytes.last(), Some(&27));
    }
}

#[test]
fn words_without_offsets_lose_their_padding() {
    let bytes = b"\0\x0fconsumer-orders";
    for text in [
        " 0f00 6f63 736e 6d75 7265 6f2d 6472 7265\n 0073\n",
        "6f630f00 6d75736e 6f2d7265 72656472\n 00000073",
        " 6d75736e6f630f00 726564726f2d7265\n 0000000000000073\n",
    ] {
        let pasted =
            parse(text.as_bytes(), Reading { fits: &|found| found == bytes, ..Reading::frames(None) }).unwrap();
        assert_eq!(pasted.bytes, bytes, "{text}");
        assert!(pasted.notes.concat().contains("of padding"), "{text}");
    }
}

#[test]
fn words_without_the_indent_of_od_are_only_suggested() {
    let reading = Reading { fits: &|found| found == b"\0\0\0\x1b", ..Reading::frames(None) };
    let pasted = parse(b"0000 1b00", reading).unwrap();
    assert_eq!(pasted.bytes, b"\0\0\x1b\0");
    assert!(pasted.notes.concat().contains("--from words"));
    assert!(parse(b"0000 001b", reading).unwrap().notes.is_empty());
}

#[test]
fn text_beyond_the_limit_must_be_plain_hex() {
    let read = |text: &str, form| candidates(&[text, &" ".repeat(MAX_TEXT)].concat(), form, Reading::frames(None));
    for (text, form) in [("[0, 27]", None), ("0000  00 1b", Some(Form::Dump))] {
        assert!(read(text, form).unwrap_err().contains("more than 64 MiB must be plain hex"), "{text}");
    }
    assert_eq!(read("001b", None).unwrap()[0].bytes, [0, 27]);
}

#[test]
fn hex_grouped_by_field_is_read_even_if_the_message_is_damaged() {
    for fields in [["00000000", "00000001", "0001", "61"], ["0000000000000000", "0000003e", "00000007", "02"]] {
        for text in [" ", "  ", "\t", "\n"].map(|separator| fields.join(separator)) {
            assert_eq!(read(&text, Form::Text).map(|it| hex::encode(it.bytes)), Ok(fields.concat()), "{text}");
        }
    }
}

#[test]
fn losses_are_reported() {
    for (text, note) in [
        ("<Buffer 00 01 ... 7 more bytes>", "truncated"),
        ("sent [0, 1, 2, 3,", "truncated"),
        ("read(3, \"\\0\\1\"..., 9) = 9", "truncated"),
        ("[<<0,0,0,2>>,<<0,3>>]", "ignored lists"),
        ("     1\t00000000\n     2\t001b", "odd number of digits"),
        ("     0     0  6912", "odd number of digits"),
        ("0010: 00 01", "begins at offset 0010"),
        ("0000: 61 62  xx", "does not match"),
    ] {
        assert!(read(text, Form::Text).unwrap().notes.concat().contains(note), "{text}");
    }
}

#[test]
fn packets_yield_one_direction_without_retransmissions() {
    let dump = |(from, to, sequence, payload): (u16, u16, u32, &str)| {
        let mut bytes = Vec::new();
        let ip = etherparse::PacketBuilder::ethernet2([1; 6], [2; 6]).ipv6([1; 16], [1; 16], 9);
        ip.tcp(from, to, sequence, 9).write(&mut bytes, payload.as_bytes()).unwrap();
        format!("0000: {}\n", hex::encode(bytes))
    };
    let text = [(9092, 40000, 7, "z"), (40000, 9092, u32::MAX, "ab"), (40000, 9092, 0, "bc")].map(dump).concat();
    assert_eq!(read(&text, Form::Text).unwrap().bytes, b"abc");
    assert_eq!(parse(text.as_bytes(), Reading { is_response: true, ..Reading::frames(None) }).unwrap().bytes, b"z");
    assert!(read(&(text + &dump((40000, 9092, 3, "e"))), Form::Text).unwrap_err().contains("missing"));
}
