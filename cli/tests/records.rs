//! `records`: the table and the JSON for batches that Kafka wrote, and errors for damaged ones.

use crate::common::cases::one_of;
use crate::common::{Temporary, golden, kafka_view, lines, project, span, spans};
use kafka_view::records::{BatchSettings, NewRecord, RecordBatchBuilder, crc32};
use serde_json::{Value, json};
use std::collections::BTreeSet;

/// Joins the lines of JSON into the format of the vectors.
fn joined(stdout: &str) -> Value {
    let (mut batches, mut trailing) = (Vec::new(), 0);
    for line in stdout.lines() {
        let line: Value = serde_json::from_str(line).unwrap();
        batches.extend(line["batches"].as_array().unwrap().clone());
        trailing += line["trailing_bytes"].as_u64().unwrap();
    }
    json!({ "batches": batches, "trailing_bytes": trailing })
}

#[test]
fn json_is_that_of_the_vectors() {
    let (mut read, mut kinds) = (0, BTreeSet::new());
    for row in &spans() {
        let output = kafka_view(&["records", "--json", "--hex", "-"], row["hex"].as_str().unwrap().as_bytes());
        assert_eq!(joined(output.text()), row["expect"], "{}", row["name"]);
        assert_eq!(output.status, 0, "{}", output.stderr);
        let trailing = &row["expect"]["trailing_bytes"];
        assert_eq!(output.stderr.is_empty(), trailing == 0, "{}", output.stderr);
        read += 1;
        // Some base offsets are known only from the records inside a compressed message.
        for batch in row["expect"]["batches"].as_array().unwrap() {
            assert!(batch["base_offset"].is_i64() && batch["last_offset_delta"].is_i64(), "{batch}");
            kinds.insert((batch["magic"].as_u64().unwrap(), batch["codec"].as_str().unwrap_or("?").to_owned()));
        }

        let output = kafka_view(&["records", "--verify", "--hex", "-"], row["hex"].as_str().unwrap().as_bytes());
        assert_eq!(output.status, i32::from(trailing != 0), "{} {}", row["name"], output.stderr);
    }
    assert!(read >= 126, "{read}");
    for (magic, codecs) in [
        (0, &["none", "gzip", "snappy", "lz4"][..]),
        (1, &["none", "gzip", "snappy", "lz4"]),
        (2, &["none", "gzip", "snappy", "lz4", "zstd"]),
    ] {
        assert!(codecs.iter().all(|codec| kinds.contains(&(magic, (*codec).to_owned()))), "{magic}: {kinds:?}");
    }
}

#[test]
fn a_line_for_each_batch() {
    let bytes = [span("m0-none-1"), span("m2-control-commit-0"), span("m2-headers-3"), span("m2-empty-1")].concat();
    let output = kafka_view(&["records", "--records", "-"], &bytes);
    assert_eq!((output.status, output.stderr.as_str()), (0, ""));
    golden("records.txt", output.text());
    let expected = output.text();

    // The output is the same for a file. Without --records, it has only the batches.
    let from_file = kafka_view(&["records", "--records", Temporary::new(&bytes).path()], b"");
    assert_eq!(from_file.text(), expected);
    let batches = kafka_view(&["records", "-"], &bytes);
    let without: String = expected.split_inclusive('\n').filter(|line| !line.starts_with("            ")).collect();
    assert_eq!(batches.text(), without);
}

#[test]
fn damage() {
    let batch = span("m2-none-create-1");
    let len = batch.len();
    let mut changed = batch.clone();
    changed[len - 1] ^= 1;
    let mut strange = batch.clone();
    strange[16] = 9;
    let mut count = batch.clone();
    count[60] += 1;
    let crc = kafka_view::records::crc32c(&count[21..]);
    count[17..21].copy_from_slice(&crc.to_be_bytes());
    let zeros = [0; 100];
    let mismatch = format!("checksum mismatch at byte {}", len + 17);
    let magic = format!("unsupported record format (magic 9) at byte {}", len + 16);
    let records = format!("record count does not match the records at byte {}", len + 57);
    let small = format!("record batch too small for its header at byte {}", len + 8);
    let order = "is not above the offsets of earlier batches";
    // What follows the first batch, its error, whether only --verify reports it, and the number of batches shown.
    for (next, fault, only_verify, shown) in [
        (&changed[..], mismatch.as_str(), false, 3),
        (&strange, magic.as_str(), false, 3),
        (&count, records.as_str(), true, 3),
        (&zeros, small.as_str(), false, 1),
        (&batch, order, true, 3),
    ] {
        let bytes = [&batch, next, &batch].concat();
        for verify in [false, true] {
            let args: &[&str] = if verify { &["records", "--verify", "-"] } else { &["records", "-"] };
            let output = kafka_view(args, &bytes);
            assert_eq!(output.status, i32::from(verify || !only_verify), "{fault}: {}", output.stderr);
            assert_eq!(output.stderr.contains(fault), verify || !only_verify, "{fault}: {}", output.stderr);
            let lines = output.text().lines().count();
            assert_eq!(lines, 1 + shown + usize::from(verify), "{}", output.text());
        }
        let output = kafka_view(&["records", "--json", "-"], &bytes);
        assert_eq!(joined(output.text())["batches"].as_array().unwrap().len(), shown);
    }

    // A fetch may end with an incomplete batch, a log may not.
    let cut = [&batch[..], &batch[..50]].concat();
    let output = kafka_view(&["records", "-"], &cut);
    assert_eq!(output.status, 0);
    assert!(output.stderr.contains(&format!("50 bytes after the last batch, from byte {len} on")), "{}", output.stderr);
    assert_eq!(kafka_view(&["records", "--verify", "-"], &cut).status, 1);
    assert_eq!(kafka_view(&["records", "/nowhere"], b"").status, 1);
    assert_eq!(
        joined(kafka_view(&["records", "--json", "-"], b"").text()),
        json!({"batches": [], "trailing_bytes": 0})
    );
}

/// A message of magic 1 without a timestamp or key.
fn message(offset: i64, attributes: u8, value: &[u8]) -> Vec<u8> {
    let mut content = vec![1, attributes];
    content.extend([0xff; 12]);
    content.extend(u32::try_from(value.len()).unwrap().to_be_bytes());
    content.extend(value);
    let length = u32::try_from(content.len() + 4).unwrap();
    [&offset.to_be_bytes()[..], &length.to_be_bytes(), &crc32(&content).to_be_bytes(), &content].concat()
}

/// The records of a batch with a wrong checksum are shown, but not trusted.
#[test]
fn unverified_records() {
    let batch = span("m2-headers-3");
    let good = kafka_view(&["records", "--records", "-"], &batch);
    let mut bad = batch.clone();
    bad[17] ^= 1;
    let output = kafka_view(&["records", "--records", "--verify", "-"], &bad);
    assert_eq!((output.status, output.stderr.lines().count()), (1, 1), "{}", output.stderr);
    let [good, bad_line] = [good.text(), output.text()].map(|text| text.lines().nth(2).unwrap());
    assert_eq!(bad_line, good.replacen("  7  ", "  7  UNVERIFIED  ", 1));
    assert!(output.text().ends_with("1 batch, 0 records, 88 bytes: 1 error\n"), "{}", output.text());
    // The JSON omits unverified records.
    let json = joined(kafka_view(&["records", "--json", "-"], &bad).text());
    assert_eq!(json["batches"][0]["records"], json!([]));
}

/// Compresses 128 to 255 bytes with snappy, as one literal.
fn snappy(bytes: &[u8]) -> Vec<u8> {
    let size = u8::try_from(bytes.len()).unwrap();
    [&[size | 0x80, 1, 60 << 2, size - 1], bytes].concat()
}

/// A batch of records with these timestamps.
fn timed(base_offset: i64, times: &[i64]) -> Vec<u8> {
    let settings = BatchSettings { base_offset: Some(base_offset), ..Default::default() };
    let mut buf = vec![0; 1000];
    let mut builder = RecordBatchBuilder::new(&mut buf, settings).unwrap();
    for &timestamp in times {
        builder.push(&NewRecord { timestamp, ..Default::default() }).unwrap();
    }
    builder.finish().unwrap().as_bytes().to_vec()
}

/// Only `--verify` reports what consumers ignore.
#[test]
fn errors_that_only_verify_reports() {
    let inner = [message(0, 0, &[b'v'; 30]), message(1, 0, &[b'v'; 30])].concat();
    let cut = |n: usize| message(1, 2, &snappy(&[&inner[..], &inner[..n]].concat()));
    for (bytes, fault) in [
        (cut(7), Some("7 bytes after the last message, in the batch at byte 0")),
        (cut(1), Some("1 byte after the last message, in the batch at byte 0")),
        (cut(0), None),
        (timed(-5, &[0]), Some("offset -5 is negative, in the batch at byte 0")),
        (timed(-1, &[0, 0]), Some("offset -1 is negative, in the batch at byte 0")),
        (timed(0, &[0, 0]), None),
        (timed(i64::MAX, &[0]), None),
    ] {
        for args in [&["records", "--records", "-"][..], &["records", "--json", "-"]] {
            let output = kafka_view(args, &bytes);
            assert_eq!((output.status, output.stderr.as_str()), (0, ""), "{fault:?}");
        }
        let output = kafka_view(&["records", "--verify", "-"], &bytes);
        assert_eq!(output.status, i32::from(fault.is_some()), "{fault:?}: {}", output.stderr);
        assert!(output.stderr.contains(fault.unwrap_or("")), "{fault:?}: {}", output.stderr);
        assert_eq!(output.stderr.lines().count(), usize::from(fault.is_some()), "{}", output.stderr);
    }
    // A batch without records, whose last offset is below the first one.
    let mut empty = span("m2-empty-1");
    empty[23..27].copy_from_slice(&(-3_i32).to_be_bytes());
    let crc = kafka_view::records::crc32c(&empty[21..]);
    empty[17..21].copy_from_slice(&crc.to_be_bytes());
    assert_eq!(kafka_view(&["records", "-"], &empty).status, 0);
    let output = kafka_view(&["records", "--verify", "-"], &empty);
    assert!(output.status == 1 && output.stderr.contains("do not ascend"), "{}", output.stderr);
}

#[test]
fn timestamps_without_a_date() {
    let output = kafka_view(&["records", "--records", "--verify", "-"], &timed(0, &[i64::MAX, -1]));
    assert_eq!(output.status, 0, "{}", output.stderr);
    let lines: Vec<_> = output.text().lines().collect();
    assert_eq!(lines.len(), 5, "{}", output.text());
    assert!(lines[1].contains(&i64::MAX.to_string()), "{}", lines[1]);
    assert!(lines[2].ends_with(&format!("0  {}  key null  value null", i64::MAX)), "{}", lines[2]);
    assert!(lines[3].ends_with("1  key null  value null"), "{}", lines[3]);
    let all = kafka_view(&["records", "--verify", "-"], &timed(0, &[0]));
    assert!(all.text().ends_with("\n1 batch, 1 record, 68 bytes: no errors\n"), "{}", all.text());
}

#[test]
fn directories_and_empty_inputs() {
    let folder = project("cli");
    let folder = folder.to_str().unwrap();
    for args in [&["explain"][..], &["json", "ShareFetchRequest", "--version", "1"]] {
        let output = kafka_view(&[args, &[folder]].concat(), b"");
        assert_eq!(output.status, 1);
        assert_eq!(output.stderr, format!("kafka-view: cannot read {folder}: it is a directory\n"));
    }
    let output = kafka_view(&["records", "-"], b"");
    assert_eq!(output.status, 0);
    assert_eq!(output.stderr, "kafka-view: note: the input is empty\n");
}

#[test]
fn every_prefix_and_every_byte() {
    let bytes = [span("m1-none-create-2"), span("m2-control-abort-0")].concat();
    for cut in (0..bytes.len()).step_by(one_of(3)) {
        let output = kafka_view(&["records", "--json", "-"], &bytes[..cut]);
        assert!(matches!(output.status, 0 | 1));
        let whole = [45, 87, 165].into_iter().filter(|end| *end <= cut).count();
        assert_eq!(joined(output.text())["batches"].as_array().unwrap().len(), whole, "{cut}");
    }
    for at in (0..bytes.len()).step_by(one_of(3)) {
        let mut bytes = bytes.clone();
        bytes[at] ^= 0x80;
        let output = kafka_view(&["records", "--records", "--verify", "-"], &bytes);
        assert!(matches!(output.status, 0 | 1), "{at} {}", output.stderr);
        assert!(!output.stderr.contains("panicked"), "{at} {}", output.stderr);
    }
}

/// The first errors are shown, and the others are counted.
#[test]
fn many_errors() {
    let mut bad = span("m2-none-create-1");
    *bad.last_mut().unwrap() ^= 1;
    for all in [1, 20, 21, 1000] {
        // All have a wrong checksum, so their offsets are not checked.
        let output = kafka_view(&["records", "--verify", "-"], &bad.repeat(all));
        assert_eq!(output.status, 1);
        let errors: Vec<_> = output.stderr.lines().collect();
        assert_eq!(errors.len(), all.min(21), "{}", output.stderr);
        let more = match all {
            21 => "and 1 more error",
            1000 => "and 980 more errors",
            _ => " byte ",
        };
        assert!(errors.last().unwrap().contains(more), "{}", output.stderr);
        let state = if all == 1 { "1 error".to_owned() } else { format!("{all} errors") };
        assert!(output.text().ends_with(&format!(" bytes: {state}\n")), "{}", output.text());
    }
}

/// Each batch of standard input is shown before the next one is read.
#[test]
fn standard_input_is_streamed() {
    use kafka_view_cli::testing::Text;
    use std::io::{BufReader, Read, Write};
    use std::sync::atomic::{AtomicUsize, Ordering};

    /// Checks that all earlier batches were shown before it returns another one.
    struct Batches<'b> {
        batch: &'b [u8],
        given: usize,
        shown: &'b AtomicUsize,
    }

    impl Read for Batches<'_> {
        fn read(&mut self, buf: &mut [u8]) -> std::io::Result<usize> {
            let (number, at) = (self.given / self.batch.len(), self.given % self.batch.len());
            if number == 1000 {
                return Ok(0);
            }
            // The headings are a line, too.
            assert!(self.shown.load(Ordering::Relaxed) >= number, "{number} batches were taken");
            let size = (&self.batch[at..]).read(buf)?;
            self.given += size;
            Ok(size)
        }
    }

    struct Lines<'b>(&'b AtomicUsize);

    impl Write for Lines<'_> {
        fn write(&mut self, bytes: &[u8]) -> std::io::Result<usize> {
            self.0.fetch_add(bytes.iter().filter(|&&byte| byte == b'\n').count(), Ordering::Relaxed);
            Ok(bytes.len())
        }

        fn flush(&mut self) -> std::io::Result<()> {
            Ok(())
        }
    }

    let (batch, shown) = (span("m2-none-create-1"), AtomicUsize::new(0));
    let command = kafka_view_cli::testing::Command::parse(["records", "-"]).unwrap();
    let mut stdin = BufReader::with_capacity(batch.len(), Batches { batch: &batch, given: 0, shown: &shown });
    let mut text = Text { out: &mut Lines(&shown), colour: false, width: None };
    command.execute(&mut stdin, &mut text, &mut std::io::sink()).unwrap();
    assert_eq!(shown.load(Ordering::Relaxed), 1001);
}

/// Messages inside a compressed message have their own checksums. One of them is wrong here.
#[test]
fn checksums_inside_compressed_messages_are_checked() {
    let wrapper = "00000000000000070000005a3728a9d501010000018bcfe56800ffffffff000000441f8b08000000000002036360800371a72deb9918810cc6eef34f3318fe03018893089506c988dfdefb6f07a6920aa81226909235bbcee9612a4906008bc9a1d669000000";
    let output = kafka_view(&["records", "--verify", "-"], &hex::decode(wrapper).unwrap());
    assert_eq!(output.status, 1, "{}", output.text());
    assert!(output.stderr.contains("checksum mismatch at byte 47 of the decompressed records"), "{}", output.stderr);
}

/// Old compressed messages without messages inside, and with a codec that is newer than their format.
#[test]
fn compressed_messages_that_kafka_refuses() {
    let empty_gzip = b"\x1f\x8b\x08\0\0\0\0\0\0\xff\x03\0\0\0\0\0\0\0\0\0";
    for (codec, value, error) in [
        (1, &empty_gzip[..], "compressed message without messages inside it at byte 0 of the decompressed records"),
        (4, b"any", "messages of magic 0 and 1 cannot be compressed with zstd at byte 17"),
    ] {
        // Magic, attributes, timestamp, null key, value.
        let size = u32::try_from(value.len()).unwrap().to_be_bytes();
        let content = [&[1, codec, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff, 0xff, 0xff][..], &size, value].concat();
        let length = u32::try_from(content.len() + 4).unwrap().to_be_bytes();
        let message = [&[0; 8][..], &length, &crc32(&content).to_be_bytes(), &content].concat();
        let output = kafka_view(&["records", "--verify", "-"], &message);
        assert_eq!(output.status, 1);
        assert!(output.stderr.starts_with(&format!("kafka-view: {error}")), "{}", output.stderr);
    }
}

/// Runs `records --json` in this process. Returns the batches and the errors.
fn batches_of(mut input: impl std::io::Read) -> (Vec<Value>, String) {
    use kafka_view_cli::testing::records::{Options, print};
    let mut out = Vec::new();
    let mut text = kafka_view_cli::testing::Text { out: &mut out, colour: false, width: None };
    let options = Options { json: true, ..Options::default() };
    let error = print(&mut input, options, &mut text, &mut std::io::sink(), drop).err();
    let batches = joined(std::str::from_utf8(&out).unwrap())["batches"].as_array().unwrap().clone();
    (batches, error.map(|error| error.to_string()).unwrap_or_default())
}

#[test]
fn a_wrong_length_hides_no_batch() {
    // With 128 bytes each, some wrong lengths end exactly at a later batch.
    let legacy = [0, 1, 2].map(|offset| message(offset, 0, &[b'v'; 94]));
    let names = [["m0-none-1"; 3], ["m2-headers-3", "m2-empty-1", "m2-control-commit-0"]];
    for batches in [legacy, [0, 1, 2].map(|offset| timed(offset, &[0])), names[0].map(span), names[1].map(span)] {
        let (intact, _) = batches_of(&batches.concat()[..]);
        for (damaged, bit, zeros) in (0..3).flat_map(|at| (0..32).flat_map(move |bit| [(at, bit, 0), (at, bit, 99)])) {
            let mut batches = batches.clone();
            batches[damaged][8 + bit / 8] ^= 1 << (bit % 8);
            let (mut found, errors) = batches_of(&[batches.concat(), vec![0; zeros]].concat()[..]);
            let error = found.get_mut(damaged).and_then(|batch| batch.as_object_mut()?.shift_remove("error"));
            assert_eq!((&found, error), (&intact, Some(errors.as_str().into())), "batch {damaged}, bit {bit}");
            assert!(errors.contains(&format!("checksum matches {}", batches[damaged].len())), "{errors}");
        }
    }
    for length in [[0; 4], [0xff; 4], [0, 0, 0, 55], [0, 0, 0, 99], [0x12, 0x34, 0x56, 0x78]] {
        let mut batches = [0, 1, 2, 3].map(|offset| timed(offset, &[0]));
        batches[1..].iter_mut().step_by(2).for_each(|batch| batch[8..12].copy_from_slice(&length));
        let output = kafka_view(&["records", "--verify", "-"], &batches.concat());
        assert_eq!((output.status, output.text().matches("WRONG LENGTH").count()), (1, 2), "{}", output.text());
        assert!(output.text().ends_with("4 batches, 4 records, 272 bytes: 2 errors\n"), "{}", output.text());
    }
}

#[test]
fn a_damaged_length_and_content_hide_no_other_batch() {
    let legacy = [0, 1, 2, 3].map(|offset| message(offset, 0, &[b'v'; 93]));
    // Compaction leaves gaps between offsets.
    for batches in [legacy, [0, 1, 2, 3].map(|at| timed(at, &[0])), [0, 10, 20, 30].map(|at| timed(at, &[0]))] {
        let (intact, _) = batches_of(&batches.concat()[..]);
        for (damaged, bit) in (0..3).flat_map(|at| (0..32).map(move |bit| (at, bit))) {
            let mut batches = batches.clone();
            batches[damaged][8 + bit / 8] ^= 1 << (bit % 8);
            *batches[damaged].last_mut().unwrap() ^= 1;
            let (mut found, errors) = batches_of(&batches.concat()[..]);
            found.retain(|batch| batch.get("error").is_none());
            assert_eq!(found, [&intact[..damaged], &intact[damaged + 1..]].concat(), "{damaged}, {bit}: {errors}");
            assert!(!errors.is_empty(), "batch {damaged}, bit {bit}");
        }
    }
}

#[test]
fn batches_within_a_value_are_not_part_of_the_log() {
    let outer = holding(&[timed(1, &[0]), timed(2, &[0]), vec![7; 40]].concat());
    let (intact, _) = batches_of(&outer[..]);
    let mut wrong_length = outer.clone();
    wrong_length[8] = 0x40;
    let (found, errors) = batches_of(&wrong_length[..]);
    assert!(found.len() == 1 && found[0]["records"] == intact[0]["records"], "{errors}");

    let outer = holding(&[timed(1, &[0]), vec![7; 40]].concat());
    assert_eq!(batches_of(&outer[..outer.len() - 1]), (Vec::new(), String::new()));
}

/// A batch with one record of this size.
fn large(size: usize) -> Vec<u8> {
    holding(&vec![0; size])
}

fn holding(value: &[u8]) -> Vec<u8> {
    let mut buf = vec![0; value.len() + 100];
    let mut builder = RecordBatchBuilder::new(&mut buf, BatchSettings::default()).unwrap();
    builder.push(&NewRecord { value: Some(value), ..Default::default() }).unwrap();
    builder.finish().unwrap().as_bytes().to_vec()
}

#[test]
#[cfg(target_os = "linux")]
fn a_wrong_length_does_not_load_the_segment() {
    let batch = large(1 << 20);
    for (at, byte, lines, mib) in [(8, 0x40, 65, 16), (8, 0x02, 65, 16), (16, 9, 1, 16), (99, 1, 65, 48)] {
        let mut segment: Vec<_> =
            (0..64_i64).map(|offset| [&offset.to_be_bytes(), &batch[8..]].concat()).collect::<Vec<_>>().concat();
        segment[8] = 0x40;
        segment[at] = byte;
        let output = std::process::Command::new("sh")
            .args(["-c", &format!("ulimit -d {}; exec \"$0\" \"$@\"", mib << 10), env!("CARGO_BIN_EXE_kafka-view")])
            .args(["records", "--verify", Temporary::new(&segment).path()])
            .output()
            .unwrap();
        let text = String::from_utf8_lossy(&output.stdout);
        assert_eq!((output.status.code(), text.lines().count() - 1), (Some(1), lines), "{output:?}");
    }
}

/// Above 16 MiB, a length is not trusted until the checksum confirms it.
#[test]
fn a_very_large_batch_is_read() {
    let output = kafka_view(&["records", "-"], &[large(16 << 20), large(1)].concat());
    assert_eq!((output.status, output.text().lines().count()), (0, 3), "{}", output.stderr);
}

/// A batch of magic 2 with this payload. `codec` is the number in its attributes.
fn with_payload(codec: u8, count: u8, payload: &[u8]) -> Vec<u8> {
    let mut batch = [&timed(0, &[0])[..61], payload].concat();
    let length = u32::try_from(batch.len() - 12).unwrap();
    batch[8..12].copy_from_slice(&length.to_be_bytes());
    batch[22] = codec;
    batch[60] = count;
    let crc = kafka_view::records::crc32c(&batch[21..]);
    batch[17..21].copy_from_slice(&crc.to_be_bytes());
    batch
}

/// Compresses 1 to 60 bytes with snappy, as one literal.
fn short_snappy(bytes: &[u8]) -> Vec<u8> {
    let size = u8::try_from(bytes.len()).unwrap();
    [&[size, (size - 1) << 2], bytes].concat()
}

/// A Produce request of version 3, with its frame.
fn produce(records: &[u8]) -> Vec<u8> {
    let front = b"\0\0\0\x03\0\0\0\x01\0\0\xff\xff\0\x01\0\0\0\0\0\0\0\x01\0\x01t\0\0\0\x01\0\0\0\0";
    let length = |len: usize| u32::try_from(len).unwrap().to_be_bytes();
    [&length(front.len() + 4 + records.len())[..], front, &length(records.len()), records].concat()
}

/// Checks that every subcommand with errors for people names this place, and that `path` in JSON does not.
fn assert_error_in(records: &[u8], place: &str) {
    let empty = Temporary::new(b"");
    let request = produce(records);
    for (args, bytes) in [
        (&["records", "--records", "-"][..], records),
        (&["explain", "-"], &request),
        (&["conversation", "-", empty.path()], &request),
    ] {
        let output = kafka_view(args, bytes);
        let is_named = output.stderr.lines().any(|line| line.ends_with(place));
        assert!(output.status == 1 && is_named, "{args:?} {place}: {}", output.stderr);
    }
    let output = kafka_view(&["conversation", "--json", "-", empty.path()], &request);
    assert_eq!(lines(&output)[0]["errors"][0]["path"], "topicData[0].partitionData[0].records");
}

#[test]
fn an_error_in_a_record_names_its_field() {
    let valid = b"\x0c\0\0\0\x01\x01\0";
    for (record, field) in [
        (&b"\x01"[..], "length"),
        (b"\x7e\0\0\0\x01\x01\0", "length"),
        (b"\x0e\0\0\0\x01\x01\0\0", "length"),
        (b"\0", "attributes"),
        (b"\x04\0\x80", "timestampDelta"),
        (b"\x0e\0\0\xff\xff\xff\xff\x7f", "offsetDelta"),
        (b"\x0c\0\0\0\x7e\x01\0", "key"),
        (b"\x0c\0\0\0\x01\x7e\0", "value"),
        (b"\x0a\0\0\0\x01\x01", "headers.length"),
        (b"\x0c\0\0\0\x01\x01\x01", "headers.length"),
        (b"\x10\0\0\0\x01\x01\x02\x01\x01", "header[0].key"),
        (b"\x14\0\0\0\x01\x01\x04\0\x01\0\x7e", "header[1].value"),
    ] {
        // The record after it must not be taken for its rest.
        let payload = [&valid[..], record, valid].concat();
        let place = format!("record 1, {field}");
        assert_error_in(&with_payload(0, 3, &payload), &place);
        assert_error_in(&with_payload(2, 3, &short_snappy(&payload)), &place);
    }
}

#[test]
fn an_error_in_an_old_message_names_its_field() {
    for (at, field) in [(26, "key"), (30, "value")] {
        let mut invalid = message(1, 0, &[b'v'; 30]);
        invalid[at] = 0x7f;
        let crc = crc32(&invalid[16..]);
        invalid[12..16].copy_from_slice(&crc.to_be_bytes());
        assert_error_in(&invalid, &format!(", {field}"));
        let inner = [message(0, 0, &[b'v'; 30]), invalid].concat();
        assert_error_in(&message(1, 2, &snappy(&inner)), &format!("record 1, {field}"));
    }
}

#[test]
fn control_records_are_printed_in_words() {
    let names =
        ["abort-0", "commit-0", "leader-change", "snapshot-header", "snapshot-footer", "kraft-version", "voters"];
    let mut bytes = names.map(|name| span(&format!("m2-control-{name}"))).concat();
    // An unknown type, a key that is too short, and a marker without a value.
    for record in [&b"\x14\0\0\0\x08\0\0\0\x63\x01\0"[..], b"\x0e\0\0\0\x02\0\x01\0", b"\x14\0\0\0\x08\0\0\0\x01\x01\0"]
    {
        const CONTROL: u8 = 0x20;
        bytes.extend(with_payload(CONTROL, 1, record));
    }
    let output = kafka_view(&["records", "--records", "-"], &bytes);
    let records: String = output.text().split_inclusive('\n').filter(|line| line.starts_with("            ")).collect();
    golden("control-records.txt", &records);

    let verified = kafka_view(&["records", "--verify", "-"], &bytes);
    for field in ["key", "value"] {
        assert!(verified.stderr.contains(&format!("in the {field} of the control record")), "{}", verified.stderr);
    }
    let explained = kafka_view(&["explain", "-"], &produce(&span("m2-control-kraft-version")));
    assert!(explained.text().contains("A control record: KRAFT_VERSION, kraft.version 1"), "{}", explained.text());
}
