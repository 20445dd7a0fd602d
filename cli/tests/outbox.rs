//! `records` on outboxes, which the client writes into memory.

use crate::common::cases::is_thorough;
use crate::common::{Output, Temporary, golden, kafka_view, lines};
use kafka_view::records::{RecordHeader, crc32c};
use kafka_view_client::Time;
use kafka_view_client::outbox::{Geometry, Medium, Outbox, OutboxConfig, Storage, WhenFull};
use kafka_view_client::producer::{Memory, Record};
use serde_json::{Value, json};
use std::convert::Infallible;
use std::io::Write;
use std::pin::pin;
use std::task::{Context, Poll, Waker};

const FLASH: Geometry = Geometry::new(Medium::Flash, 6, 2048, 4);
const NOW: i64 = 1_800_000_000_000;

/// A storage in memory.
struct Ram(Geometry, Vec<u8>);

impl Ram {
    fn at(&mut self, sector: u32, offset: u32, len: usize) -> &mut [u8] {
        &mut self.1[(sector * self.0.sector_len + offset) as usize..][..len]
    }
}

impl Storage for Ram {
    type Error = Infallible;

    fn geometry(&self) -> Geometry {
        self.0
    }

    async fn read(&mut self, sector: u32, offset: u32, bytes: &mut [u8]) -> Result<(), Infallible> {
        bytes.copy_from_slice(self.at(sector, offset, bytes.len()));
        Ok(())
    }

    async fn write(&mut self, sector: u32, offset: u32, bytes: &[u8]) -> Result<(), Infallible> {
        self.at(sector, offset, bytes.len()).copy_from_slice(bytes);
        Ok(())
    }

    async fn erase(&mut self, sector: u32) -> Result<(), Infallible> {
        self.at(sector, 0, self.0.sector_len as usize).fill(0xff);
        Ok(())
    }

    async fn sync(&mut self) -> Result<(), Infallible> {
        Ok(())
    }
}

fn ready<T>(future: impl Future<Output = T>) -> T {
    let Poll::Ready(output) = pin!(future).poll(&mut Context::from_waker(Waker::noop())) else { panic!("it waits") };
    output
}

/// An outbox that has accepted these records, a second apart. It has no clock for the second one.
fn image(geometry: Geometry, records: &[Record<'_>]) -> Vec<u8> {
    let len = (geometry.sectors * geometry.sector_len) as usize;
    let mut ram = Ram(geometry, if geometry.medium == Medium::Flash { vec![0xff; len] } else { vec![0; len] });
    let mut config = OutboxConfig::new("broker:9092");
    config.when_full = WhenFull::DropOldest;
    let mut memory = Memory::<_, 1, 4, 3>::new(vec![0; config.memory_len(1, 4, 32 << 10)]);
    let mut outbox = Outbox::new(&mut ram, &config, &mut memory, [7; 32]).unwrap();
    for (record, second) in records.iter().zip(0..) {
        ready(outbox.send(record, Time::new(0, (second != 1).then_some(NOW + 1000 * second)))).unwrap();
    }
    ready(outbox.sync()).unwrap();
    ram.1
}

/// An outbox with the values `reading 0000` and so on.
fn readings(geometry: Geometry, count: usize) -> Vec<u8> {
    let values: Vec<_> = (0..count).map(|number| format!("reading {number:04}")).collect();
    image(geometry, &values.iter().map(|value| Record::new("readings", value.as_bytes())).collect::<Vec<_>>())
}

fn position(bytes: &[u8], part: &[u8]) -> usize {
    bytes.windows(part.len()).position(|it| it == part).unwrap()
}

fn damage(image: &mut [u8], number: usize) {
    image[position(image, format!("reading {number:04}").as_bytes())] ^= 1;
}

/// Edits all headers, and corrects their checksums.
fn edit_headers(image: &mut [u8], edit: impl Fn(&mut [u8])) {
    for header in image.chunks_mut(64).filter(|header| header.starts_with(b"KVOB")) {
        edit(header);
        let crc = crc32c(&header[..60]);
        header[60..].copy_from_slice(&crc.to_le_bytes());
    }
}

/// Appends a checkpoint with an open round of the first two records to sector 1, which has all `records`.
fn open_round(image: &mut [u8], records: u16) {
    let sector = &mut image[2048..4096];
    let at = (sector[..2048 - 64].iter().rposition(|byte| *byte != 0xff).unwrap() + 1).next_multiple_of(4);
    // In the zigzag encoding. The counters are 1, 2, 3 and 4.
    let body = [0, 1, 2, 4, 6, 8, 2, 4, 0, 0, 0, 0, 14, 0, 1, 0, 0];
    sector[at + 6..at + 31].copy_from_slice(&[&records.to_le_bytes()[..], &[1, 0, 2, 31, 0, 0], &body].concat());
    seal(sector, at);
}

/// Corrects the tag and the checksum of a short entry.
fn seal(sector: &mut [u8], at: usize) {
    let salt = u64::from_le_bytes(sector[48..56].try_into().unwrap());
    sector[at + 4..at + 6].copy_from_slice(&((salt >> 32) as u16).wrapping_add(at as u16).to_le_bytes());
    let crc = crc32c(&sector[at + 4..at + usize::from(sector[at + 11])]) ^ (salt as u32).wrapping_add(at as u32);
    sector[at..at + 4].copy_from_slice(&crc.to_le_bytes());
}

/// Runs the command on a file and on a pipe, which have to agree.
fn records(options: &[&str], input: &[u8]) -> Output {
    let file = Temporary::new(input);
    let output = kafka_view(&[&["records", file.path()], options].concat(), b"");
    let piped = kafka_view(&[&["records", "-"], options].concat(), input);
    assert_eq!((output.status, output.text()), (piped.status, piped.text()), "{}{}", output.stderr, piped.stderr);
    assert!(std::fs::read(file.path()).unwrap() == input);
    output
}

fn all(output: &Output, key: &str) -> Vec<Value> {
    lines(output).iter().filter_map(|line| line.get(key).cloned()).collect()
}

/// The numbers of `readings`, which have to match their values.
fn numbers(output: &Output) -> Vec<u64> {
    let check = |record: &Value| {
        let number = record["number"].as_u64().unwrap();
        assert_eq!(record["value"], hex::encode(format!("reading {number:04}")));
        number
    };
    all(output, "outbox_record").iter().map(check).collect()
}

fn varied() -> Vec<u8> {
    let headers = [RecordHeader::new("unit", Some(b"\x1b[2JC")), RecordHeader::new("\u{202e}", None)];
    let records = [
        Record::new("readings", b"21.5").key(b"sensor-1"),
        Record::new("readings", b"no clock").partition(3),
        Record::new("readings", b"reading 0002"),
        Record::tombstone("a_b_c", b"").timestamp(i64::MAX),
        Record::new("events", &[0xab; 100]).timestamp(0).headers(&headers),
    ];
    let mut image = image(FLASH, &records);
    open_round(&mut image, 5);
    // The client refuses such a name. Its entry has 14 bytes and the name's length before it.
    let at = position(&image, b"a_b_c");
    image[at..at + 5].copy_from_slice("a\n\u{9b}b".as_bytes());
    seal(&mut image[2048..4096], at - 15 - 2048);
    image
}

#[test]
fn the_table_shows_the_status_the_records_and_the_gaps() {
    let mut image = varied();
    assert_eq!(records(&[], &image).text(), records(&["--records"], &image).text());
    assert!(records(&["--verify"], &image).text().ends_with("\n5 records: no errors\n"));
    damage(&mut image, 2);
    let output = records(&["--verify"], &image);
    golden("outbox.txt", output.text());
    assert!(output.status == 1 && output.stderr.contains("record 2 is damaged"), "{}", output.stderr);
    assert!(!output.text().contains(|c: char| c != '\n' && c.is_control() || c == '\u{202e}'));
}

#[test]
fn the_status_has_the_records_that_a_start_would_discard() {
    let mut image = readings(Geometry::new(Medium::Disk, 6, 2048, 1), 5);
    // The mark follows the last value and its number of headers.
    let mark = position(&image, b"reading 0004") + 13;
    image[mark..mark + 14].fill(0);
    damage(&mut image, 2);
    let output = records(&["--json"], &image);
    assert_eq!((numbers(&output), &all(&output, "outbox")[0]["discarded"]), (vec![0, 1], &json!(3)));
    assert!(records(&[], &image).text().contains("end:   discarded 3: "));
}

#[test]
fn json_is_lossless() {
    let output = records(&["--json"], &varied());
    assert_eq!((output.status, &*output.stderr), (0, ""));
    assert!(lines(&output).iter().all(|line| line["batches"] == json!([]) && line["trailing_bytes"] == 0));
    golden("outbox.jsonl", output.text());
    let records = all(&output, "outbox_record");
    let expected = json!({
        "number": 4, "in_flight": false, "topic": "events", "partition": null, "timestamp": 0, "accepted_at": NOW + 4000,
        "key": null, "value": "ab".repeat(100), "headers": [["756e6974", "1b5b324a43"], ["e280ae", null]],
    });
    assert_eq!(records[4], expected);
    assert_eq!((&records[3]["topic"], &records[3]["timestamp"]), (&json!("a\n\u{9b}b"), &json!(i64::MAX)));
    assert_eq!((&records[3]["key"], &records[3]["value"]), (&json!(""), &Value::Null));
    assert!(records.iter().map(|record| record["in_flight"] == true).eq([true, true, false, false, false]));
}

#[test]
fn outboxes_are_found_in_the_dump_of_a_chip() {
    let wrapped = readings(FLASH, 400);
    // A vector table, and firmware that has the magic. The header after it crosses a chunk of the search.
    let mut dump = b"\0\0\x01\x20\xc1\0\0\x08\x45\x01\0\x08\x47\x01\0\x08\0\0\0\0\0\0\0\0 KVOB\x01\0".to_vec();
    dump.resize((256 << 10) - 9, 0xff);
    let start = dump.len();
    dump.extend([&wrapped[..], &[0; 77], &readings(Geometry::new(Medium::Flash, 4, 4096, 256), 3), b"end"].concat());
    let output = records(&["--json"], &dump);
    assert_eq!((output.status, &*output.stderr), (0, ""));
    let outboxes = all(&output, "outbox");
    assert_eq!([&outboxes[0]["position"], &outboxes[1]["position"]], [start, start + wrapped.len() + 77]);
    let dropped = outboxes[0]["dropped"].as_u64().unwrap();
    assert!(dropped > 200 && numbers(&output).into_iter().eq((dropped..400).chain(0..3)));
}

#[test]
fn a_pasted_dump_and_several_files_are_read() {
    let image = readings(FLASH, 2);
    assert_eq!(numbers(&records(&["--json", "--hex"], hex::encode(&image).as_bytes())), [0, 1]);
    let (outbox, segment) = (Temporary::new(&image), Temporary::new(&batch(b"value")));
    let output = kafka_view(&["records", "--json", outbox.path(), segment.path()], b"");
    assert_eq!(all(&output, "file"), [outbox.path(), outbox.path(), outbox.path(), segment.path()]);
}

#[test]
fn damage_loses_only_what_it_touches() {
    let mut image = readings(FLASH, 100);
    [0, 50, 51, 52].into_iter().for_each(|number| damage(&mut image, number));
    image[2048] ^= 1;
    let output = records(&["--json"], &image);
    assert!(numbers(&output).into_iter().eq((1..50).chain(53..100)));
    assert_eq!(all(&output, "outbox_gap"), [json!({ "number": 0, "count": 1 }), json!({ "number": 50, "count": 3 })]);
    assert!(output.status == 1 && output.stderr.contains("the 3 records 50..52 are damaged"), "{}", output.stderr);

    // One header is enough, at either end of its sector.
    for header in [2048, 4096 - 64] {
        let mut dump = [vec![0x55; 5000], readings(FLASH, 3), vec![0x55; 5000]].concat();
        dump[5000 + header + 30] ^= 1;
        let output = records(&["--json"], &dump);
        assert_eq!((output.status, numbers(&output)), (0, vec![0, 1, 2]), "{}", output.stderr);
    }
}

#[test]
fn a_damaged_first_header_is_not_taken_for_a_message() {
    // With these sizes, the header's other fields pass for the lengths in a message of magic 0.
    let image = readings(Geometry::new(Medium::Flash, 8, 2048, 8), 400);
    assert!(image.starts_with(b"KVOB"));
    let expected = numbers(&records(&["--json"], &image));
    for len in [1, 4, 8] {
        let mut image = image.clone();
        image[..len].fill(0);
        assert_eq!(numbers(&records(&["--json"], &image)), expected, "{len} bytes");
    }
}

#[test]
fn a_truncated_image_is_an_error_and_shows_what_is_left() {
    let image = readings(FLASH, 100);
    let cut = position(&image, b"reading 0010");
    for (part, missing, expected) in
        [(&image[..cut], format!("last {}", image.len() - cut), 0..10), (&image[100..], "first 100".to_owned(), 0..100)]
    {
        let output = records(&["--json"], part);
        let error = format!("the outbox is truncated: the input lacks the {missing} of its 12288 bytes");
        assert!(output.status == 1 && output.stderr.contains(&error), "{}", output.stderr);
        assert!(numbers(&output).into_iter().eq(expected));
        assert_eq!(all(&output, "outbox")[0]["missing_bytes"], image.len() - part.len());
    }
}

#[test]
fn what_cannot_be_read_is_named() {
    let edited = |edit: &dyn Fn(&mut [u8])| {
        let mut image = readings(FLASH, 100);
        edit_headers(&mut image, edit);
        image
    };
    let giant = |header: &mut [u8]| {
        // An unoptimized build is slow to scan sectors of 2 MiB.
        if is_thorough() {
            header[7] = 21;
        }
        header[8..16].copy_from_slice(&[0, 0, 0, 1, 0xff, 0xff, 0xff, 0]);
    };
    for (options, image, error) in [
        (&[][..], edited(&|header| header[4] = 2), "newer format (version 2, at byte 2048): update kafka-view"),
        (&[], edited(&|header| header[4] = header[16]), "it has a newer format"),
        (&[], edited(&|header| header[12] = 5 + header[16]), "its sectors disagree about its size or position"),
        (&[], edited(&giant)[..2048 + 64].to_vec(), "too much of it is missing"),
        (&["--as", "consumer-offsets"], readings(FLASH, 1), "is an outbox, but --as decodes"),
    ] {
        let output = records(options, &image);
        assert!(output.status == 1 && output.stderr.contains(error), "{error}: {}", output.stderr);
        assert_eq!(output.text(), "");
    }
}

/// A batch of magic 2 with one record.
fn batch(value: &[u8]) -> Vec<u8> {
    let varint = |len: usize| [(len << 1) as u8 | 0x80, (len >> 6) as u8 | 0x80, (len >> 13) as u8];
    let record = [&[0, 0, 0, 1][..], &varint(value.len()), value, &[0]].concat();
    let time = NOW.to_be_bytes();
    let covered = [&[0; 6][..], &time, &time, &[0xff; 14], &[0, 0, 0, 1], &varint(record.len()), &record].concat();
    let length = (covered.len() as u32 + 9).to_be_bytes();
    [&[0; 8][..], &length, &[0, 0, 0, 0, 2], &crc32c(&covered).to_be_bytes(), &covered].concat()
}

#[test]
fn a_segment_with_an_outbox_in_a_value_is_a_segment() {
    let image = readings(FLASH, 3);
    let whole = batch(&image);
    let output = records(&["--json"], &whole);
    assert_eq!(lines(&output)[0]["batches"][0]["records"][0]["value"], hex::encode(&image));

    let mut wrong_checksum = whole.clone();
    wrong_checksum[17] ^= 1;
    let covered = [&[0, 0, 0xff, 0xff, 0xff, 0xff][..], &(image.len() as u32).to_be_bytes(), &image].concat();
    let length = (covered.len() as u32 + 4).to_be_bytes();
    let old = [&[0; 8][..], &length, &crc32fast::hash(&covered).to_be_bytes(), &covered].concat();
    let (after_another, after_damage) = ([&batch(b"first"), &whole[..]].concat(), [&[0x55; 99], &whole[..]].concat());
    for segment in [&whole, &wrong_checksum, &whole[..9000], &after_another, &after_damage, &old] {
        let output = records(&[], segment);
        assert!(output.text().starts_with("  position  offsets") && !output.stderr.contains("outbox"));
    }
}

#[test]
fn an_outbox_with_a_segment_or_an_outbox_in_a_value_is_one_outbox() {
    let values = [batch(b"value"), readings(FLASH, 3)];
    let sent = values.each_ref().map(|value| Record::new("files", value));
    let output = records(&["--json"], &image(Geometry::new(Medium::Disk, 4, 64 << 10, 1), &sent));
    assert_eq!((output.status, lines(&output).len()), (0, 3));
    assert!(all(&output, "outbox_record").iter().map(|it| it["value"].as_str().unwrap()).eq(values.map(hex::encode)));
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs sparse files")]
fn a_search_that_ends_at_its_limit_says_so() {
    for (front, status) in [(readings(FLASH, 3), 0), (vec![0xff; 100], 1)] {
        let dump = Temporary::new(&front);
        std::fs::File::options().write(true).open(dump.path()).unwrap().set_len((256 << 20) + 1).unwrap();
        let output = kafka_view(&["records", dump.path()], b"");
        assert_eq!(output.status, status, "{}", output.stderr);
        assert!(output.stderr.contains("outboxes ended at the limit of 256 MiB"), "{}", output.stderr);
    }
}

#[test]
#[cfg(target_os = "linux")]
fn a_large_file_is_read_in_little_memory_while_it_is_locked() {
    let mut image = readings(Geometry::new(Medium::Disk, 4, 2 << 20, 1), 3);
    edit_headers(&mut image, |header| header[12..16].copy_from_slice(&512_u32.to_le_bytes()));
    let temporary = Temporary::new(b"");
    let mut file = std::fs::File::options().write(true).open(temporary.path()).unwrap();
    file.write_all(&image).and_then(|()| file.set_len(1 << 30)).unwrap();
    let script = "ulimit -d 65536 && exec flock \"$1\" \"$0\" records --json \"$1\"";
    let args = ["-c", script, env!("CARGO_BIN_EXE_kafka-view"), temporary.path()];
    let output = std::process::Command::new("sh").args(args).output().unwrap();
    assert!(output.status.success(), "{output:?}");
    assert_eq!(numbers(&Output { status: 0, stdout: output.stdout, stderr: String::new() }), [0, 1, 2]);
}
