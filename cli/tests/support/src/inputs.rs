//! Properties of the command's input layer, for its tests and its fuzz target.

use base64::prelude::{BASE64_STANDARD, Engine};
use kafka_view_cli::testing::{Command, Text};
use serde_json::Value;
use std::path::Path;
use std::sync::LazyLock;

/// The number of notations that [`print()`] knows.
pub const NOTATIONS: u8 = 14;

/// Runs the check that the first byte selects, with the second as its option. Files are written to `folder`.
pub fn check(data: &[u8], folder: &Path) {
    let [check, option, bytes @ ..] = data else { return };
    match check % 3 {
        0 => round_trip(*option, bytes),
        1 => any_text(bytes),
        _ => any_index(*option, bytes, folder),
    }
}

/// Prints bytes as a tool or a language does.
pub fn print(notation: u8, bytes: &[u8]) -> String {
    let each =
        |bytes: &[u8], cell: fn(&u8) -> String, between| bytes.iter().map(cell).collect::<Vec<_>>().join(between);
    let pairs = |bytes: &[u8]| each(bytes, |byte| format!("{byte:02x}"), " ");
    let text = |bytes: &[u8]| each(bytes, |&it| if (32..127).contains(&it) { char::from(it) } else { '.' }.into(), "");
    let words = |bytes: &[u8], word: fn(&[u8]) -> String| bytes.chunks(2).map(word).collect::<Vec<_>>().join(" ");
    let dump = |row: &dyn Fn(usize, &[u8]) -> String| -> String {
        bytes.chunks(16).enumerate().map(|(index, bytes)| row(index * 16, bytes) + "\n").collect()
    };
    let swapped = |word: &[u8]| format!("{:02x}{:02x}", word.get(1).unwrap_or(&0), word[0]);
    match notation % NOTATIONS {
        0 => hex::encode(bytes),
        1 => each(bytes, |byte| format!("{byte:02X}"), ":"),
        2 => each(bytes, |byte| format!("{byte:#x}"), ", "),
        3 => format!("{bytes:?}"),
        4 => format!("[main] sent [{}]", each(bytes, |&byte| (byte as i8).to_string(), " ")),
        5 => format!("b'{}'", bytes.escape_ascii()),
        6 => format!("write(3, \"{}\", {1}) = {1}", each(bytes, |byte| format!("\\{byte:o}"), ""), bytes.len()),
        7 => BASE64_STANDARD.encode(bytes),
        8 => dump(&|at, row| format!("{at:08x}: {:40} {}", words(row, |word| hex::encode(word)), text(row))),
        9 => dump(&|at, row| format!("|{at:08x}| {:48}|{:16}|", pairs(row), text(row))),
        10 => dump(&|at, row| format!("{at:04x}   {}", pairs(row))),
        // A web page collapses the spaces.
        11 => dump(&|at, row| format!("{at:04x} {} {}", pairs(row), text(row))),
        12 => dump(&|at, row| format!("{at:07x} {}", words(row, swapped))) + &format!("{:07x}", bytes.len()),
        _ => dump(&|at, row| format!("{at:07o} {}", pairs(row))) + &format!("{:07o}", bytes.len()),
    }
}

/// Reads a text as a body that is a single bytes field. Returns the field, unless there is an error, and the notes.
pub fn read(text: &[u8]) -> (Option<Vec<u8>>, String) {
    static JSON: LazyLock<Command> =
        LazyLock::new(|| Command::parse(["json", "SaslAuthenticateRequest", "--version", "0", "--hex"]).unwrap());
    let (is_ok, out, notes) = execute(&JSON, text);
    let field = |json: Value| BASE64_STANDARD.decode(json["authBytes"].as_str().unwrap()).unwrap();
    (is_ok.then(|| field(serde_json::from_str(&out).unwrap())), notes)
}

/// The body that [`read`] expects.
pub fn body(field: &[u8]) -> Vec<u8> {
    [&(field.len() as u32).to_be_bytes(), field].concat()
}

/// Printed bytes are read back exactly.
fn round_trip(notation: u8, field: &[u8]) {
    let text = print(notation, &body(field));
    let (found, notes) = read(text.as_bytes());
    assert!(found.as_deref() == Some(field) && !notes.contains("after the body"), "{text}\n{notes}");
}

/// No text causes a panic, and UTF-16 reads like UTF-8.
fn any_text(bytes: &[u8]) {
    read(bytes);
    let text = format!("\u{feff} {}", String::from_utf8_lossy(bytes));
    assert_eq!(read(text.as_bytes()), read(&text.encode_utf16().flat_map(u16::to_le_bytes).collect::<Vec<_>>()));
}

/// No index or segment causes a panic, and the table has the same errors as JSON.
fn any_index(option: u8, bytes: &[u8], folder: &Path) {
    let (extension, size) =
        [("index", 8), ("timeindex", 12), ("txnindex", 34), ("snapshot", 56)][usize::from(option % 4)];
    let (index, segment) = bytes.split_at(bytes.len().min(usize::from(option / 4 % 8) * size));
    let path = folder.join(format!("{:020}.{extension}", if option < 128 { 0 } else { i64::MAX }));
    std::fs::create_dir_all(folder).unwrap();
    std::fs::write(&path, index).unwrap();
    std::fs::write(path.with_extension("log"), segment).unwrap();
    let records = ["records", "--verify", path.to_str().unwrap()];
    let [table, json] =
        [None, Some("--json")].map(|flag| execute(&Command::parse(records.into_iter().chain(flag)).unwrap(), b""));
    std::fs::remove_file(path.with_extension("log")).and_then(|()| std::fs::remove_file(path)).unwrap();
    assert_eq!((table.0, table.2), (json.0, json.2));
    assert!(json.1.lines().all(|line| serde_json::from_str::<Value>(line).is_ok()));
}

/// Returns whether a command succeeds, its output, and its notes and errors.
pub fn execute(command: &Command, mut stdin: &[u8]) -> (bool, String, String) {
    let (mut out, mut notes) = (Vec::new(), Vec::new());
    let mut text = Text { out: &mut out, colour: false, width: None };
    let error = command.execute(&mut stdin, &mut text, &mut notes).err().map(|it| it.to_string());
    (error.is_none(), String::from_utf8(out).unwrap(), String::from_utf8(notes).unwrap() + &error.unwrap_or_default())
}
