//! Small inputs that expand to large outputs. The command must limit memory, time and lines.

use crate::common::cases::one_of;
use crate::common::{Output, Temporary, framed, kafka_view, span, under_ulimit, with_work_limit};
use kafka_view::messages::Message;
use kafka_view::records::{crc32, crc32c};
use kafka_view_cli::testing::explain::Row;
use kafka_view_cli::testing::explain::{StartsWith, What, explain};
use kafka_view_cli::testing::json::encode;
use serde_json::{Value, json};

/// The smallest record: no key, no value, no headers.
const RECORD: [u8; 7] = [12, 0, 0, 0, 1, 1, 0];

/// The number of records in a zstd block of maximum size.
const IN_BLOCK: u32 = (128 << 10) / 7;

/// A zstd frame whose blocks repeat the smallest record. Each block has 19 bytes and decompresses to 128 KiB.
fn zstd(blocks: u32) -> Vec<u8> {
    // The magic number, no content size, no checksum, a window of 128 KiB.
    let mut frame = vec![0x28, 0xb5, 0x2f, 0xfd, 0, 7 << 3];
    for i in 1..=blocks {
        // A compressed block of 16 bytes, and whether it is the last.
        frame.extend([(16 << 3) | (2 << 1) | u8::from(i == blocks), 0, 0]);
        // Seven raw literals, and one sequence, whose tables have one code each.
        frame.push(7 << 3);
        frame.extend(RECORD);
        frame.extend([1, 0b01_01_01_00]);
        // Seven literals, then a match: the codes for lengths from 65539 and offsets from 8 - 3, with their extra bits.
        frame.extend([7, 3, 52]);
        let (more_back, more_long) = (7 + 3 - 8, IN_BLOCK * 7 - 7 - 65539);
        frame.extend(&((1 << 19) | (more_back << 16) | more_long).to_le_bytes()[..3]);
    }
    frame
}

/// A batch of magic 2 with a zstd payload.
fn batch(count: u32, payload: &[u8]) -> Vec<u8> {
    let mut batch = vec![0; 61];
    batch[8..12].copy_from_slice(&u32::try_from(61 - 12 + payload.len()).unwrap().to_be_bytes());
    batch[16] = 2;
    batch[22] = 4;
    batch[57..61].copy_from_slice(&count.to_be_bytes());
    batch.extend(payload);
    let crc = crc32c(&batch[21..]);
    batch[17..21].copy_from_slice(&crc.to_be_bytes());
    batch
}

fn bomb(blocks: u32) -> Vec<u8> {
    batch(blocks * IN_BLOCK, &zstd(blocks))
}

/// A `ProduceRequest` of version 3, with its frame.
fn produce(records: &[u8]) -> Vec<u8> {
    let size = |size: usize| u32::try_from(size).unwrap().to_be_bytes();
    let mut request = vec![0, 0, 0, 3, 0, 0, 0, 7, 0xff, 0xff];
    request.extend([0xff, 0xff, 0, 1, 0, 0, 0, 9, 0, 0, 0, 1, 0, 1, b't', 0, 0, 0, 1, 0, 0, 0, 0]);
    request.extend(size(records.len()));
    request.extend(records);
    [&size(request.len())[..], &request].concat()
}

fn named<'r>(rows: &'r [Row], name: &str) -> Vec<&'r Row> {
    rows.iter().filter(|row| row.name.starts_with(name)).collect()
}

/// The blocks of the largest bomb, which has ten million records if all cases are taken.
fn most_blocks() -> u32 {
    512 / one_of(8)
}

#[test]
fn millions_of_records_are_few_rows() {
    with_work_limit(|| {
        let blocks = most_blocks();
        let records = bomb(blocks);
        assert!(records.len() < 10_000, "{}", records.len());
        let request = produce(&records);
        let explained = explain(&request, 0, What::Requests, StartsWith::Frame);
        assert!(explained.faults.is_empty(), "{:?}", explained.faults);
        assert!(explained.rows.len() < 10_000, "{}", explained.rows.len());
        assert_eq!(named(&explained.rows, "Record[").len(), 1000);
        let more = named(&explained.rows, "and ");
        assert_eq!(more.len(), 1);
        assert_eq!(more[0].name, format!("and {} more", blocks * IN_BLOCK - 1000));
        assert_eq!(
            (more[0].offset, more[0].offset + more[0].size),
            (7000, 7 * usize::try_from(blocks * IN_BLOCK).unwrap())
        );
    });
}

#[test]
fn an_error_in_a_hidden_record_is_reported() {
    let records = batch(IN_BLOCK + 1, &zstd(1));
    let explained = explain(&produce(&records), 0, What::Requests, StartsWith::Frame);
    assert_eq!(named(&explained.rows, "Record[").len(), 1000);
    assert_eq!(explained.faults.len(), 1, "{:?}", explained.faults);
}

#[test]
fn many_batches_are_few_rows() {
    let explained = explain(&produce(&bomb(1).repeat(100)), 0, What::Requests, StartsWith::Frame);
    assert!(explained.faults.is_empty(), "{:?}", explained.faults);
    // The topic and its partition are elements, too.
    assert_eq!(named(&explained.rows, "Record[").len(), 20_000 - 2);
    assert_eq!(named(&explained.rows, "RecordBatch[").len(), 100);
    assert_eq!(named(&explained.rows, "and ").len(), 100);
}

/// Runs `conversation -v` with these messages from the client, and none from the broker.
fn conversation(messages: &[u8]) -> Output {
    kafka_view(&["conversation", "-v", "-", Temporary::new(b"").path()], messages)
}

/// All messages of an input share a limit on rows.
#[test]
fn many_messages_are_few_rows() {
    let messages = produce(&bomb(1)).repeat(25);
    for output in [kafka_view(&["explain", "-"], &messages), conversation(&messages)] {
        assert_eq!(output.status, 0, "{}", output.stderr);
        let rows = output.text().lines().filter(|line| line.contains("Record[")).count();
        assert!((20_000..20_000 + messages.len()).contains(&rows), "{rows}");
    }
}

/// All messages of an input share a limit on decompressed bytes.
#[test]
fn many_messages_are_few_bytes() {
    with_work_limit(|| {
        // Each block of 4 bytes repeats a byte 128 Ki times. That is 12 MB for 100 blocks, and 160 MB in all.
        let blocks: Vec<u8> = (1..=100).flat_map(|i| [2 | u8::from(i == 100), 0, 1 << 4, 0]).collect();
        let bomb = batch(1, &[&[0x28, 0xb5, 0x2f, 0xfd, 0, 7 << 3], &blocks[..]].concat());
        let messages = produce(&bomb).repeat(12);
        for output in [kafka_view(&["explain", "-"], &messages), conversation(&messages)] {
            assert_eq!(output.status, 1);
            // The first batches are within the limit, but invalid, as these bytes are not records.
            assert!(!output.stderr.lines().next().unwrap().contains("above the limit"), "{}", output.stderr);
            assert!(output.stderr.contains("decompressed data above the limit"), "{}", output.stderr);
        }
        // `records` streams, so it has only the limit for one batch.
        let output = kafka_view(&["records", "--verify", "-"], &bomb.repeat(12));
        assert_eq!(output.stderr.lines().count(), 12, "{}", output.stderr);
        assert!(!output.stderr.contains("above the limit"), "{}", output.stderr);
    });
}

/// A `DeleteTopicsRequest` of version 5 with empty names and empty unknown tagged fields.
fn delete_topics(names: u32, tags: u32) -> Vec<u8> {
    let uvarint = |value: u32| [(value & 0x7f) as u8 | 0x80, (value >> 7 & 0x7f) as u8 | 0x80, (value >> 14) as u8];
    let mut request = vec![0, 20, 0, 5, 0, 0, 0, 7, 0xff, 0xff, 0];
    request.extend(uvarint(names + 1));
    request.extend(std::iter::repeat_n(1, names as usize));
    request.extend([0, 0, 0, 9]);
    request.extend(uvarint(tags));
    request.extend([100, 0].repeat(tags as usize));
    [&u32::try_from(request.len()).unwrap().to_be_bytes()[..], &request].concat()
}

#[test]
fn long_arrays_are_few_rows() {
    let request = delete_topics(2500, 0);
    let explained = explain(&request, 0, What::Requests, StartsWith::Frame);
    assert!(explained.faults.is_empty(), "{:?}", explained.faults);
    assert_eq!(named(&explained.rows, "string[").len(), 1000);
    let more = named(&explained.rows, "and 1500 more");
    assert_eq!((more.len(), more[0].size), (1, 1500));
    crate::common::assert_tiles(&explained.rows, 0, request.len());

    // 1000 names and 19,000 tagged fields: there are at most 20,000 elements in all.
    let request = delete_topics(1000, 30_000);
    let explained = explain(&request, 0, What::Requests, StartsWith::Frame);
    assert!(explained.faults.is_empty(), "{:?}", explained.faults);
    assert_eq!(named(&explained.rows, "tag 100").len(), 19_000);
    assert_eq!(named(&explained.rows, "and 11000 more").len(), 1);
    crate::common::assert_tiles(&explained.rows, 0, request.len());

    // An error after the last visible row: a null name.
    let mut request = delete_topics(2500, 0);
    request[18 + 2000] = 0;
    let explained = explain(&request, 0, What::Requests, StartsWith::Frame);
    assert_eq!(explained.faults[0].path, "topicNames[2000]", "{:?}", explained.faults);
    assert_eq!(named(&explained.rows, "and 1000 more").len(), 1);
    crate::common::assert_tiles(&explained.rows, 0, request.len());
}

/// Records are checked even if their partition has no rows.
#[test]
fn an_error_in_a_hidden_element_is_reported() {
    let mut records = batch(0, &[]);
    records[22] = 0;
    // The checksum belongs to the batch with another codec.
    let partition = [&[0, 0, 0, 0, 0, 0, 0, 61][..], &records].concat();
    let mut request = vec![0, 0, 0, 3, 0, 0, 0, 7, 0xff, 0xff];
    request.extend([0xff, 0xff, 0, 1, 0, 0, 0, 9, 0, 0, 0, 1, 0, 1, b't']);
    let good = [0, 0, 0, 0, 0xff, 0xff, 0xff, 0xff];
    request.extend(1101_u32.to_be_bytes());
    request.extend(good.repeat(1100));
    request.extend(partition);
    let request = [&u32::try_from(request.len()).unwrap().to_be_bytes()[..], &request].concat();
    let explained = explain(&request, 0, What::Requests, StartsWith::Frame);
    assert_eq!(explained.faults.len(), 1, "{:?}", explained.faults);
    assert_eq!(explained.faults[0].path, "topicData[0].partitionData[1100].records, batch 0");
    crate::common::assert_tiles(&explained.rows, 0, request.len());
}

/// A batch that claims a record, but has no bytes to decompress.
#[test]
fn compressed_records_without_bytes() {
    let request = produce(&batch(1, &[]));
    let explained = explain(&request, 0, What::Requests, StartsWith::Frame);
    assert_eq!(explained.faults.len(), 1, "{:?}", explained.faults);
    crate::common::assert_tiles(&explained.rows, 0, request.len());
}

#[test]
fn many_headers_are_few_rows() {
    // A record with 5000 headers, whose names are empty and whose values are null.
    let mut record = vec![0, 0, 0, 1, 1, 0x90, 0x4e];
    record.extend([0, 1].repeat(5000));
    let len = u32::try_from(record.len()).unwrap() * 2;
    let mut bytes = vec![(len & 0x7f) as u8 | 0x80, (len >> 7 & 0x7f) as u8 | 0x80, (len >> 14) as u8];
    bytes.extend(record);
    let request = produce(&plain_batch(1, &bytes));
    let explained = explain(&request, 0, What::Requests, StartsWith::Frame);
    assert!(explained.faults.is_empty(), "{:?}", explained.faults);
    assert_eq!(named(&explained.rows, "header[").len(), 100);
    assert_eq!(named(&explained.rows, "and 4900 more").len(), 1);
    crate::common::assert_tiles(&explained.rows, 0, request.len());

    let table = kafka_view(&["records", "--records", "-"], &plain_batch(1, &bytes));
    assert_eq!(table.text().matches(r#""" = null"#).count(), 100);
    assert!(table.text().ends_with("null and 4900 more\n"), "{}", table.text());
    let json = kafka_view(&["records", "--json", "-"], &plain_batch(1, &bytes));
    assert_eq!(json.text().matches(r#"["",null]"#).count(), 5000);
}

/// A list of the masks would take 8 MB, and their JSON on a page 100 MB.
#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux's memory limits")]
fn many_masks_take_little_memory() {
    // A `DescribeGroupsRequest` of version 5 with 500,001 groups. An unknown tag with a credential makes each one a secret.
    let groups = [&[0xa2, 0xc2, 0x1e], &b"\x02g".repeat(500_001)[..]].concat();
    let request = framed(&[b"\0\x0f\0\x05\0\0\0\x07\xff\xff\0", &groups[..], b"\0\x01\x07\x0apassword=x"].concat());
    let output = within(12, "explain FILE", &request);
    assert_eq!((output.status, output.text().matches(r#""*""#).count()), (0, 1000), "{}", output.stderr);
    let output = within(12, "explain --html FILE", &request);
    assert_eq!((output.status, output.text()), (1, ""));
    assert!(output.stderr.contains("the limit of 500000 masks for a web page"), "{}", output.stderr);
}

/// Runs commands without enough memory for all rows or lines at once.
#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux's memory limits")]
fn little_memory_is_enough() {
    with_work_limit(|| {
        let blocks = 16 / one_of(8);
        let files = [bomb(blocks), produce(&bomb(blocks)), delete_topics(1_000_000 / one_of(4), 0), vec![]]
            .map(|bytes| Temporary::new(&bytes));
        let [records, request, names, none] = files.each_ref().map(Temporary::path);
        let all = usize::try_from(blocks * IN_BLOCK).unwrap();
        for (args, lines) in [
            (vec!["records", "--records", "--verify", records], 2 + all + 1),
            (vec!["records", "--json", records], 1),
            (vec!["explain", "--json", request], 8100),
            (vec!["conversation", "-v", request, none], 8100),
            (vec!["explain", "--json", names], 1000),
            (vec!["conversation", "-v", names, none], 1000),
        ] {
            let output = under_ulimit("-v 131072", env!("CARGO_BIN_EXE_kafka-view")).args(&args).output().unwrap();
            let errors = String::from_utf8_lossy(&output.stderr);
            assert!(output.status.code().is_some_and(|code| code < 2), "{args:?} {:?} {errors}", output.status);
            let shown = output.stdout.iter().filter(|&&byte| byte == b'\n').count();
            assert!((lines..lines + 2000).contains(&shown), "{args:?} {shown} {errors}");
            if args.contains(&"--json") && args[0] == "records" {
                let json: Value = serde_json::from_slice(&output.stdout).unwrap();
                assert_eq!(json["batches"][0]["records"].as_array().unwrap().len(), all);
            }
        }
    });
}

/// Runs a command line, in which `FILE` stands for the input, with this much memory for data.
fn within(mebibytes: usize, command: &str, input: &[u8]) -> Output {
    let file = Temporary::new(input);
    let args = command.split(' ').map(|arg| if arg == "FILE" { file.path() } else { arg });
    let limit = format!("-d {}", mebibytes << 10);
    let output = under_ulimit(&limit, env!("CARGO_BIN_EXE_kafka-view")).args(args).output().unwrap();
    let stderr = String::from_utf8(output.stderr).unwrap();
    Output {
        status: output.status.code().unwrap_or_else(|| panic!("{command}: {stderr}")),
        stdout: output.stdout,
        stderr,
    }
}

/// A batch without compression.
fn plain_batch(count: u32, records: &[u8]) -> Vec<u8> {
    let mut batch = batch(count, records);
    batch[22] = 0;
    let crc = crc32c(&batch[21..]);
    batch[17..21].copy_from_slice(&crc.to_be_bytes());
    batch
}

/// The rows of each tree would take more than 25 MB.
#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux's memory limits")]
fn a_large_tree_is_printed_in_full_without_its_rows_in_memory() {
    // A record of 207 bytes with 100 headers, whose names are empty and whose values are null.
    let record = [&[0x9e, 3, 0, 0, 0, 1, 1, 0xc8, 1], &[0, 1].repeat(100)[..]].concat();
    let headers = produce(&plain_batch(1000, &record.repeat(1000)));
    // Every walk through these needs most of the budget for decompressed records.
    let compressed = produce(&bomb(1).repeat(12));
    for (command, input, word, count) in [
        ("explain FILE", &headers, "header[", 100_000),
        ("explain --json FILE", &headers, "header[", 100_000),
        ("conversation -vv FILE /dev/null", &compressed, "Record[", 12_000),
        ("diff FILE FILE", &headers, "\n", 0),
    ] {
        let output = within(16, command, input);
        assert_eq!((output.status, output.text().matches(word).count()), (0, count), "{command}: {}", output.stderr);
    }
}

/// A row's size, and whether it is damaged, are known only after the rows below it.
#[test]
fn a_large_tree_begins_like_a_small_one() {
    let mut damaged = bomb(1);
    damaged[20] ^= 1;
    let [small, large] = [1, 4].map(|more| {
        let request = produce(&[damaged.clone(), bomb(1).repeat(more)].concat());
        explain(&request, 0, What::Requests, StartsWith::Frame).rows
    });
    let start_of = |name| small.iter().position(|row| row.name == name).unwrap();
    let batches = start_of("RecordBatch[0]")..small.len();
    assert!(small[batches.clone()] == large[batches]);
    let damaged: Vec<_> = large.iter().filter(|row| row.is_damaged).map(|row| row.name.as_str()).collect();
    assert_eq!(damaged, ["RecordBatch[0]", "records"]);
    assert_eq!((large[0].name.as_str(), &large[0].about), ("ProduceRequest", &small[0].about));
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux's memory limits")]
fn errors_that_are_not_shown_are_only_counted() {
    let mut damaged = plain_batch(0, &[]);
    damaged[20] ^= 1;
    let partition = [&[0; 4], &framed(&damaged)[..]].concat();
    // A `ProduceRequest` of version 3 with one topic.
    let topic = [0xff, 0xff, 0, 1, 0, 0, 0, 9, 0, 0, 0, 1, 0, 1, b't'];
    let body = [&topic[..], &50_000_u32.to_be_bytes(), &partition.repeat(50_000)].concat();
    let output = within(12, "diff --body --request Produce --version 3 FILE FILE", &body);
    assert_eq!((output.status, output.stderr.matches("checksum of the bytes").count()), (1, 20));
    assert!(output.stderr.contains("and 49980 more errors"), "{}", output.stderr);
}

/// Each limit has room for the input and its tree of values, but not for copies of the output.
#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux's memory limits")]
fn large_output_is_not_copied() {
    // The last field of a PushTelemetryRequest holds bytes.
    let json = |len: usize| json!({ "metrics": "AAAA".repeat(len / 3) });
    let body = |len| encode(Message::from_name("PushTelemetryRequest").unwrap(), 0, &json(len), &[]).unwrap();
    let request = |body: &[u8]| framed(&[&[0, 72, 0, 0, 0, 0, 0, 7, 0, 1, b'c', 0], body].concat());
    let large = body(6 << 20);
    for (command, input, limit_mib) in [
        ("json PushTelemetryRequest --version 0 FILE", large.clone(), 24),
        ("conversation --json FILE /dev/null", request(&large), 24),
        ("encode PushTelemetryRequest --version 0 --hex FILE", json(6 << 20).to_string().into_bytes(), 30),
        ("explain --html FILE", request(&body(16 << 10)).repeat(64), 24),
        ("explain --html FILE", request(&body(2 << 20)), 20),
    ] {
        let output = within(limit_mib, command, &input);
        assert_eq!(output.status, 0, "{command}: {}", output.stderr);
        assert!(output.stdout.len() > input.len(), "{command}");
    }
}

/// A batch of magic 2 inside an old message is an error, and is not shown as a message.
#[test]
fn a_batch_within_a_message() {
    let (message, new) = (span("m1-none-create-2"), span("m2-none-create-1"));
    let first = &message[..45];
    let inner = [first, &new, first].concat();
    // Compressed with snappy: the size, then one literal.
    let size = u16::try_from(inner.len()).unwrap();
    assert!((128..256).contains(&size));
    let [low, high] = [(size & 0x7f) as u8 | 0x80, (size >> 7) as u8];
    let value = [&[low, high, 60 << 2, (size - 1) as u8], &inner[..]].concat();
    // The outer message: magic 1, snappy, timestamp 0, no key.
    let mut content = vec![1, 2, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff, 0xff, 0xff];
    content.extend(u32::try_from(value.len()).unwrap().to_be_bytes());
    content.extend(value);
    let crc = crc32(&content);
    let mut wrapper = vec![0; 8];
    wrapper.extend(u32::try_from(content.len() + 4).unwrap().to_be_bytes());
    wrapper.extend(crc.to_be_bytes());
    wrapper.extend(content);
    let explained = explain(&produce(&wrapper), 0, What::Requests, StartsWith::Frame);
    let messages = named(&explained.rows, "Message");
    assert_eq!(messages.len(), 2, "the outer message and the first one inside: {messages:?}");
    assert!(messages.iter().all(|row| row.kind == "v1"), "{messages:?}");
    let unread = named(&explained.rows, "unread");
    assert_eq!(unread.len(), 1);
    assert_eq!((unread[0].offset, unread[0].size), (45, inner.len() - 45));
    assert_eq!(explained.faults.len(), 1, "{:?}", explained.faults);
    assert_eq!(kafka_view(&["records", "--records", "-"], &wrapper).status, 1);
}
