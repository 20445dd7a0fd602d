//! Helpers for the tests.

use kafka_view_cli::testing::explain::Row;
use serde_json::Value;
use std::collections::BTreeMap;
use std::ffi::OsStr;
use std::io::Write;
use std::path::PathBuf;
use std::process::{Command, Stdio};
use std::sync::LazyLock;
pub use test_support::cases;
use test_support::records_size;
pub use test_support::rng;

/// The result of a command.
pub struct Output {
    pub status: i32,
    pub stdout: Vec<u8>,
    pub stderr: String,
}

impl Output {
    pub fn text(&self) -> &str {
        std::str::from_utf8(&self.stdout).unwrap()
    }
}

/// Runs the command.
pub fn kafka_view(args: &[&str], stdin: &[u8]) -> Output {
    let mut child = Command::new(env!("CARGO_BIN_EXE_kafka-view"))
        .args(args)
        .env_remove("CLICOLOR_FORCE")
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .unwrap();
    let mut pipe = child.stdin.take().unwrap();
    let stdin = stdin.to_vec();
    // Writing fails if the command does not read its input.
    let writer = std::thread::spawn(move || drop(pipe.write_all(&stdin)));
    let output = child.wait_with_output().unwrap();
    writer.join().unwrap();
    Output {
        status: output.status.code().expect("a signal has ended the command"),
        stdout: output.stdout,
        stderr: String::from_utf8(output.stderr).unwrap(),
    }
}

/// Runs the whole body of a test in a child process, and fails if that process or a command in it takes too much CPU time.
///
/// A busy machine adds no CPU time. The limit is at least ten times what any of these tests needs in an unoptimized build.
/// The child starts the test again from its first line. A blocked test uses no CPU time, so the limit does not end it.
pub fn with_work_limit(test: impl FnOnce()) {
    const IS_CHILD: &str = "KAFKA_VIEW_TEST_HAS_WORK_LIMIT";
    if cfg!(not(unix)) || std::env::var_os(IS_CHILD).is_some() {
        return test();
    }
    let seconds = if cases::is_thorough() { 600 } else { 60 };
    // The harness names each thread after its test.
    let thread = std::thread::current();
    let mut child = under_ulimit(&format!("-t {seconds}"), std::env::current_exe().unwrap());
    let output = child.args(["--exact", thread.name().unwrap()]).env(IS_CHILD, "1").output().unwrap();
    let report = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
    assert!(output.status.success(), "{}, with a limit of {seconds} s of CPU time\n{report}", output.status);
    assert!(report.contains(" 1 passed"), "the child has not run the test\n{report}");
}

/// Prepares to run a program under a limit, such as `-t 60`.
pub fn under_ulimit(limit: &str, program: impl AsRef<OsStr>) -> Command {
    let mut command = Command::new("sh");
    command.arg("-c").arg(format!("ulimit {limit} && exec \"$0\" \"$@\"")).arg(program);
    command
}

/// Compares a text with a file, or writes the file if `UPDATE_GOLDEN` is set.
pub fn golden(name: &str, text: &str) {
    let path = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/data").join(name);
    if std::env::var_os("UPDATE_GOLDEN").is_some() {
        std::fs::write(&path, text).unwrap();
    }
    let expected = std::fs::read_to_string(&path).unwrap_or_default();
    for (i, (line, expected)) in text.lines().zip(expected.lines()).enumerate() {
        assert_eq!(line, expected, "{name}, line {}: UPDATE_GOLDEN=1 updates it", i + 1);
    }
    assert_eq!(text.lines().count(), expected.lines().count(), "{name}: UPDATE_GOLDEN=1 updates it");
}

/// The path of a file in the repository.
pub fn project(path: &str) -> PathBuf {
    PathBuf::from(concat!(env!("CARGO_MANIFEST_DIR"), "/..")).join(path)
}

/// A captured ShareFetch response of version 2, with its frame. It has eight records in one batch.
pub fn share_fetch_response() -> Vec<u8> {
    std::fs::read(project("examples/data/share-fetch-response.bin")).unwrap()
}

/// Adds the length prefix.
pub fn framed(content: &[u8]) -> Vec<u8> {
    [&u32::try_from(content.len()).unwrap().to_be_bytes()[..], content].concat()
}

/// The lines of JSON in an output.
pub fn lines(output: &Output) -> Vec<Value> {
    output.text().lines().map(|line| serde_json::from_str(line).unwrap()).collect()
}

/// A file that is deleted after the test.
pub struct Temporary(PathBuf);

impl Temporary {
    pub fn new(bytes: &[u8]) -> Self {
        use std::sync::atomic::{AtomicUsize, Ordering};
        static COUNT: AtomicUsize = AtomicUsize::new(0);
        let name = format!("kafka-view-{}-{}", std::process::id(), COUNT.fetch_add(1, Ordering::Relaxed));
        let path = std::env::temp_dir().join(name);
        std::fs::write(&path, bytes).unwrap();
        Temporary(path)
    }

    pub fn path(&self) -> &str {
        self.0.to_str().unwrap()
    }
}

impl Drop for Temporary {
    fn drop(&mut self) {
        let _ = std::fs::remove_file(&self.0);
    }
}

/// The recorded conversations with an index.
pub const CAPTURES: [&str; 2] = ["java-share-consumer", "librdkafka-classic-group"];

/// The rows of a capture's index, by connection.
pub fn captures(name: &str) -> BTreeMap<String, Vec<Value>> {
    let mut connections: BTreeMap<String, Vec<Value>> = BTreeMap::new();
    for line in std::fs::read_to_string(file(name, "index.jsonl")).unwrap().lines() {
        let row: Value = serde_json::from_str(line).unwrap();
        connections.entry(row["conn"].as_str().unwrap().to_owned()).or_default().push(row);
    }
    connections
}

pub fn file(capture: &str, name: &str) -> PathBuf {
    project("tests/data/captures").join(capture).join(name)
}

pub fn streams(capture: &str, conn: &str) -> [Vec<u8>; 2] {
    ["c2s", "s2c"].map(|dir| std::fs::read(file(capture, &format!("{conn}.{dir}.bin"))).unwrap())
}

/// A row in the format of Kafka's converter, without anything that is not in the bytes.
pub fn in_kafkas_form(mut row: Value) -> Value {
    let fields = row.as_object_mut().unwrap();
    for key in ["conn", "reencodes", "records", "note"] {
        fields.shift_remove(key);
    }
    records_size::as_kafka_prints(&mut row["json"]);
    row
}

/// Records fields with the batches in them.
pub fn spans() -> Vec<Value> {
    let text = std::fs::read_to_string(project("tests/data/records/batches.jsonl")).unwrap();
    text.lines().map(|line| serde_json::from_str(line).unwrap()).collect()
}

/// The bytes of one of them.
pub fn span(name: &str) -> Vec<u8> {
    let row = spans().into_iter().find(|row| row["name"] == name).unwrap();
    hex::decode(row["hex"].as_str().unwrap()).unwrap()
}

/// The vectors that Kafka's serializers wrote.
pub static VECTORS: LazyLock<Vec<Value>> = LazyLock::new(|| {
    let mut files: Vec<_> =
        std::fs::read_dir(project("tests/data/messages")).unwrap().map(|file| file.unwrap().path()).collect();
    files.sort();
    let lines = files.iter().flat_map(|file| {
        let text = std::fs::read_to_string(file).unwrap();
        text.lines().map(|line| serde_json::from_str(line).unwrap()).collect::<Vec<Value>>()
    });
    lines.collect()
});

/// Checks that each byte belongs to exactly one innermost row, and that each row lies within the row around it.
pub fn assert_tiles(rows: &[Row], start: usize, end: usize) {
    // Decompressed records are not part of the input.
    let rows: Vec<_> = rows.iter().filter(|row| !row.decompressed).cloned().collect();
    let mut at = start;
    let mut around: Vec<&Row> = Vec::new();
    for (i, row) in rows.iter().enumerate() {
        assert_eq!(row.depth == 0, i == 0, "{row:?}");
        around.truncate(row.depth);
        assert_eq!(around.len(), row.depth, "{row:?}");
        if let Some(outer) = around.last() {
            assert!(
                row.offset >= outer.offset && row.offset + row.size <= outer.offset + outer.size,
                "{row:?} in {outer:?}"
            );
        }
        around.push(row);
        assert_eq!(row.offset, at, "{row:?}");
        if rows.get(i + 1).is_none_or(|next| next.depth <= row.depth) {
            at += row.size;
        }
    }
    assert_eq!(at, end);
    assert_eq!((rows[0].offset, rows[0].size), (start, end - start));
}
