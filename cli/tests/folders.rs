//! `records` on the files of a partition. Kafka 4.4 wrote those in `data/partition`.

use crate::common::{Output, golden, kafka_view, lines, project};
use base64::prelude::{BASE64_STANDARD, Engine};
use kafka_view::messages::Message;
use serde_json::json;
use std::fs;

/// A copy of the partition.
struct Folder(String);

impl Folder {
    fn new(name: &str) -> Self {
        let folder = format!("{}/partition-{name}", env!("CARGO_TARGET_TMPDIR"));
        let _ = fs::remove_dir_all(&folder);
        fs::create_dir_all(&folder).unwrap();
        for file in fs::read_dir(project("cli/tests/data/partition")).unwrap().map(Result::unwrap) {
            fs::copy(file.path(), format!("{folder}/{}", file.file_name().display())).unwrap();
        }
        Folder(folder)
    }

    /// A file of the last segment.
    fn file(&self, extension: &str) -> String {
        format!("{}/{:020}.{extension}", self.0, 41)
    }

    fn edit(&self, extension: &str, edit: impl FnOnce(&mut Vec<u8>)) {
        let mut bytes = fs::read(self.file(extension)).unwrap();
        edit(&mut bytes);
        fs::write(self.file(extension), bytes).unwrap();
    }

    fn verify(&self) -> Output {
        kafka_view(&["records", "--verify", &self.0], b"")
    }
}

#[test]
fn a_healthy_folder() {
    let folder = Folder::new("healthy");
    for extension in ["log", "index", "timeindex"] {
        folder.edit(extension, |bytes| bytes.resize(2400, 0));
    }
    let output = folder.verify();
    assert!(output.status == 0 && output.stderr.contains("preallocated"), "{}", output.stderr);
    golden("partition.txt", &output.text().replace(&folder.0, "orders-0"));
}

/// The numbers are those that `kafka-dump-log` prints.
#[test]
fn several_files_as_json() {
    let folder = Folder::new("json");
    let [index, aborted, log] = ["index", "txnindex", "log"].map(|extension| folder.file(extension));
    let text = format!("{}/partition.metadata", folder.0);
    let output = kafka_view(&["records", "--json", &index, "missing.log", &text, &aborted, &log], b"");
    assert!(output.status == 1 && output.stderr.contains("cannot read missing.log"), "{}", output.stderr);
    let lines = lines(&output);
    assert_eq!(lines.len(), 8);
    assert_eq!(lines[1]["offset_index"], json!({ "offset": 82, "position": 960 }));
    let entry = json!({ "producer_id": 3, "first_offset": 21, "last_offset": 41, "last_stable_offset": 42 });
    assert_eq!(lines[2], json!({ "batches": [], "trailing_bytes": 0, "file": aborted, "transaction_index": entry }));
    assert_eq!(lines[3]["file"], log);
}

#[test]
fn damage_is_named_with_its_file() {
    type Edit = fn(&mut Vec<u8>);
    let cases: [(&str, Edit, &str); 11] = [
        ("index", |it| it[7] += 1, "position 506 does not lead to offset 62"),
        ("index", |it| it[3] += 1, "position 505 does not lead to offset 63"),
        ("index", |it| it.rotate_left(8), "entry 2 of the offset index is out of order"),
        ("index", |it| it.truncate(11), "ends with 3 bytes"),
        ("timeindex", |it| it[7] ^= 1, "no batch at offset 62"),
        ("txnindex", |it| it[1] = 1, "invalid entry at byte 0"),
        ("snapshot", |it| it[20] ^= 1, "checksum"),
        ("snapshot", |it| it.truncate(20), "of the producer snapshot"),
        ("log", |it| it[9] = 1, "65614 bytes are declared, but the checksum matches 78"),
        ("log", |it| it[7] = 40, "offset 40 is not above"),
        ("log", |it| it.extend([0; 9999].iter().chain(&[1])), "too small"),
    ];
    for (extension, edit, error) in cases {
        let folder = Folder::new("damaged");
        folder.edit(extension, edit);
        let output = folder.verify();
        let is_named = output.stderr.lines().any(|line| line.contains(error) && line.contains(&folder.file(extension)));
        assert!(output.status == 1 && is_named, "{error}: {}", output.stderr);
    }
}

#[test]
fn unusual_names() {
    let folder = Folder::new("names");
    for (extension, name, expected) in [
        ("index", "41.index.deleted", "62         505"),
        ("index", "copy.index", "offsets are relative"),
        ("log", "metadata.snapshot", "42..61"),
    ] {
        let path = format!("{}/{name}", folder.0);
        fs::copy(folder.file(extension), &path).unwrap();
        let output = kafka_view(&["records", &path], b"");
        assert!(output.status == 0 && format!("{}{}", output.text(), output.stderr).contains(expected), "{name}");
    }
    let output = kafka_view(&["records", project("cli").to_str().unwrap()], b"");
    assert!(output.status == 1 && output.stderr.contains("has no log segments"));
}

#[test]
fn text_is_not_taken_for_batches() {
    let folder = Folder::new("text");
    let (offsets, properties) = ("0\n2\norders 0 41\norders 1 7\n", "#\ncluster.id=c\nnode.id=1\nversion=1\n");
    for (name, content) in [
        ("replication-offset-checkpoint", offsets),
        ("recovery-point-offset-checkpoint.tmp", offsets),
        ("cleaner-offset-checkpoint", offsets),
        ("log-start-offset-checkpoint", "0\n0\n"),
        ("meta.properties", properties),
        (".kafka_cleanshutdown", r#"{"version":0,"brokerEpoch":7}"#),
    ] {
        let path = format!("{}/{name}", folder.0);
        fs::write(&path, content).unwrap();
        let output = kafka_view(&["records", "--verify", &path], b"");
        assert_eq!((output.status, output.text()), (0, ""), "{name}");
        assert_eq!(output.stderr, format!("kafka-view: note: {path} is a text file without records\n"));

        // Without its name, the content tells.
        let output = kafka_view(&["records", "--from", "binary", "-"], content.as_bytes());
        let note = format!("kafka-view: note: the input is {} bytes of text, not record batches\n", content.len());
        assert_eq!(output.stderr, note);
    }
}

#[test]
fn an_index_beyond_the_limit_is_refused() {
    let folder = Folder::new("large");
    fs::File::create(folder.file("index")).unwrap().set_len(257 << 20).unwrap();
    assert!(folder.verify().stderr.contains("limit of 256 MiB"));
    fs::remove_dir_all(folder.0).unwrap();
}

#[test]
fn a_truncated_batch_shows_its_header_and_size() {
    let cut = &fs::read(Folder::new("cut").file("log")).unwrap()[78..178];
    let has_line = |output: Output, words: &[&str]| {
        assert!(output.text().lines().any(|line| words.iter().all(|word| line.contains(word))), "{}", output.text());
    };
    has_line(kafka_view(&["records", "-"], cut), &["42..61", " 427 ", "TRUNCATED after 100 bytes", "producer 3"]);
    let json = json!({ "responses": [{ "partitions": [{ "records": BASE64_STANDARD.encode(cut) }] }] });
    let body =
        kafka_view_cli::testing::json::encode(Message::from_name("FetchResponse").unwrap(), 4, &json, &[]).unwrap();
    let args = ["explain", "--response", "Fetch", "--version", "4", "--body", "-"];
    has_line(kafka_view(&args, &body), &["batchLength", " 415 "]);
}
