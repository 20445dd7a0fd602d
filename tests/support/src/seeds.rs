//! Makes seeds for the fuzz targets from the vectors in `tests/data`. Each target describes its input.

use crate::{project, vectors};
use kafka_view::compression::Codec;
use kafka_view::messages::Message;
use kafka_view::records::Batches;
use serde_json::Value;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

/// These targets take choices from their input. They need no seeds, because any bytes are a good start.
pub const UNSEEDED: [&str; 8] = ["builder", "capture", "client", "committed", "compress", "framed", "outbox", "relay"];

/// These targets have their seeds in git, so that they start without a build of the tests.
pub const SAMPLED: [&str; 2] = ["offset_fetch", "share_fetch"];

/// The size of the largest seed. Small inputs run faster.
const LARGEST: usize = 2000;

/// The names of all targets, each with the size of its largest input.
pub fn targets() -> BTreeMap<String, usize> {
    let list = std::fs::read_to_string(project("fuzz/targets")).expect("the file exists");
    let target = |line: &str| {
        let columns: Vec<&str> = line.split_whitespace().collect();
        (columns[0].to_owned(), columns[2].parse().expect("the third column is a size"))
    };
    list.lines().filter(|line| !line.starts_with('#')).map(target).collect()
}

/// The seeds of a target in [`SAMPLED`].
pub fn samples(target: &str) -> Vec<Vec<u8>> {
    let is_sample = |file: &PathBuf| file.file_name().is_some_and(|name| name.to_string_lossy().starts_with("sample-"));
    let samples = files(&project("fuzz/corpus").join(target), "").filter(is_sample);
    samples.map(|file| std::fs::read(file).expect("the file exists")).collect()
}

/// The seeds of the other targets, by name.
pub fn from_vectors() -> BTreeMap<String, Vec<Vec<u8>>> {
    let data = project("tests/data");
    let mut seeds = Seeds::default();
    for (_, row, _) in vectors::OF_MESSAGES.iter() {
        seeds.message(row);
    }
    for file in files(&data.join("records"), "jsonl").chain([data.join("bugs.jsonl"), data.join("odd.jsonl")]) {
        for row in vectors::rows(file.to_str().expect("its name is text")) {
            if let Some(bytes) = bytes(&row, "hex") {
                seeds.records(&bytes);
                seeds.wire(&bytes);
            }
            seeds.add("lines", &[row.to_string().as_bytes()]);
        }
    }
    for c2s in files(&data.join("captures"), "c2s.bin") {
        let s2c = c2s.to_str().expect("its name is text").replace(".c2s.", ".s2c.");
        seeds.conversation(
            &std::fs::read(&c2s).expect("the file exists"),
            &std::fs::read(s2c).expect("the file exists"),
        );
    }
    let pastes = std::fs::read_to_string(project("cli/tests/data/pastes.txt")).expect("the file exists");
    for (_, text) in pastes.split("=== ").filter_map(|part| part.split_once('\n')) {
        seeds.add("inputs", &[&[1, 0], text.as_bytes()]);
    }
    for version in 0..=10 {
        seeds.add("answer", &[&crate::servers::offset_fetch_request(version, &["even"], Some(60))]);
        seeds.add("answer", &[&crate::servers::offset_fetch_request(version, &["odd"], Some(2))]);
    }
    for version in 0..=2 {
        seeds.add("answer", &[&crate::servers::share_fetch_request(version, 2)]);
    }
    seeds.by_target
}

#[derive(Default)]
struct Seeds {
    by_target: BTreeMap<String, Vec<Vec<u8>>>,
}

impl Seeds {
    fn add(&mut self, target: &str, parts: &[&[u8]]) {
        let bytes = parts.concat();
        if bytes.len() <= LARGEST {
            self.by_target.entry(target.to_owned()).or_default().push(bytes);
        }
    }

    /// Makes seeds from a message, and from the record in which a broker stores it.
    fn message(&mut self, row: &Value) {
        let name = row["message"].as_str().expect("a row names its message");
        let Some(number) = Message::all().position(|message| message.name() == name) else { return };
        let version =
            row["version"].as_i64().and_then(|version| u8::try_from(version).ok()).expect("versions are small");
        let [high, low] = u16::try_from(number).expect("there are few messages").to_be_bytes();
        let choice = [high, low, version];
        let body = bytes(row, "hex").expect("a row has bytes");
        let json = row["json"].to_string();
        for target in ["decode", "reencode", "rewrite", "debug", "json", "strict"] {
            self.add(target, &[&choice, &body]);
        }
        self.add("chunks", &[&choice, &[version], &body]);
        self.add("json_text", &[&choice, json.as_bytes()]);
        if row["kind"] != "default" {
            let line = serde_json::json!({ "message": name, "version": version, "hex": row["hex"] });
            self.add("lines", &[line.to_string().as_bytes()]);
            let line = serde_json::json!({ "message": name, "version": version, "json": row["json"] });
            self.add("lines", &[line.to_string().as_bytes()]);
        }
        if let Some(api) = row["apiKey"].as_u64().and_then(|api| u8::try_from(api).ok()) {
            let kind = u8::from(name.ends_with("Response"));
            self.add("explain", &[&[kind | 2, api, version, 2], &body]);
            self.add("peer", &[&[api, kind, version], &body]);
            // A response follows a request with defaults.
            let [high, low] = if kind == 0 { u16::try_from(body.len()).unwrap_or(0).to_be_bytes() } else { [0, 0] };
            for settings in [0, 1] {
                self.add("gateway", &[&[settings, api, version, 99, high, low], &body]);
            }
            if name == "ApiVersionsResponse" {
                self.add("headers", &[&[0, 18, 0, version], &body]);
            }
            if name.ends_with("Request") && row["kind"] == "default" {
                let header = [&[0, api, 0, version], &b"\0\0\0\x07\0\x01c\0"[..]].concat();
                self.add("headers", &[&header, &body]);
            }
        }
        if let Some(framed) = bytes(row, "framed") {
            self.stored(name, row["module"].as_str().unwrap_or_default(), &framed);
        }
    }

    fn stored(&mut self, name: &str, module: &str, framed: &[u8]) {
        let topic = match module {
            "group-coordinator" => 0,
            "share-coordinator" => 1,
            "transaction-coordinator" => 2,
            "metadata" => 3,
            _ if name.starts_with("Remote") => 4,
            _ => 5,
        };
        if name.ends_with("Key") {
            // A key gets a value of zeros, and a value gets a key that has only a type.
            let size = u8::try_from(framed.len()).expect("keys are short");
            self.add("storage", &[&[topic, size], framed, &[0; 40]]);
        } else if topic < 3 {
            for record_type in 0..24 {
                self.add("storage", &[&[topic, 26, 0, record_type], &[0; 24], framed]);
            }
        } else {
            self.add("storage", &[&[topic, 0], framed]);
        }
    }

    /// Makes seeds from a records field, and from the payloads in it.
    fn records(&mut self, bytes: &[u8]) {
        self.add("records", &[bytes]);
        self.add("chunks_records", &[&[0, 0], bytes]);
        self.add("chunks_records", &[&[0, 7], bytes]);
        self.add("chunks_records", &[&[9, 7], bytes]);
        self.add("edit", &[&[1, 0, 7, 0, 7, 0, 7], bytes]);
        self.add("segment", &[&[5], bytes]);
        self.add("segment", &[&[7], bytes]);
        for batch in Batches::new(bytes).flatten() {
            let codec = match batch.codec() {
                Codec::Unknown(_) => continue,
                codec => codec,
            };
            if codec != Codec::None {
                self.add(&codec.to_string(), &[batch.payload()]);
            }
            if codec == Codec::Zstd {
                self.add("zstd_decode", &[batch.payload()]);
            }
            if let (2, Some(count)) = (batch.magic(), batch.records_count().and_then(|count| u8::try_from(count).ok()))
            {
                for window in [1, 20, 255] {
                    self.add("reader", &[&[codec.id(), count, window], batch.payload()]);
                }
            }
        }
    }

    fn wire(&mut self, bytes: &[u8]) {
        self.add("headers", &[bytes]);
        for kind in 0..3 {
            self.add("frames", &[&[kind, 255, 9], bytes]);
        }
        let front = bytes.get(..20).unwrap_or(bytes);
        self.add("varints", &[front]);
        self.add("text", &[front]);
    }

    fn conversation(&mut self, c2s: &[u8], s2c: &[u8]) {
        let size = u16::try_from(c2s.len()).unwrap_or(u16::MAX);
        self.add("conversation", &[&size.to_be_bytes(), &c2s[..size.into()], s2c]);
        self.add("explain", &[&[0, 0, 0, 0], c2s]);
        self.wire(c2s);
        self.wire(s2c);
        // The start of a conversation, for the table of requests in flight.
        self.add("in_flight", &[&c2s[..c2s.len().min(200)]]);
    }
}

/// The files in a folder and its subfolders whose names have this ending.
fn files(folder: &Path, ending: &str) -> impl Iterator<Item = PathBuf> + use<> {
    let mut found = Vec::new();
    for entry in std::fs::read_dir(folder).expect("the vectors exist") {
        let path = entry.expect("the folder is readable").path();
        if path.is_dir() {
            found.extend(files(&path, ending));
        } else if path.to_str().is_some_and(|name| name.ends_with(ending)) {
            found.push(path);
        }
    }
    found.sort();
    found.into_iter()
}

fn bytes(row: &Value, name: &str) -> Option<Vec<u8>> {
    hex::decode(row[name].as_str()?).ok()
}
