//! Text from users stays text: it forges no line, and steers no terminal.

use crate::common::{Output, Temporary, framed, kafka_view, lines};
use kafka_view::escape::is_unprintable;
use serde_json::json;
use std::path::Path;

const HOSTILE: &str = "a\nforged\u{1b}\u{2028}\u{202e}";
const ESCAPED: &str = r"a\nforged\u{1b}\u{2028}\u{202e}";

/// An ApiVersions request with this client ID.
fn request(client_id: &str) -> Vec<u8> {
    let len = u16::try_from(client_id.len()).unwrap().to_be_bytes();
    framed(&[b"\0\x12\0\0\0\0\0\x07", &len[..], client_id.as_bytes()].concat())
}

fn assert_escaped(output: &Output) {
    let all = [output.text(), &output.stderr].concat();
    assert!(all.contains(ESCAPED) && !all.contains("a\nforged"), "{all}");
    assert!(!all.contains(|c| is_unprintable(c) && c != '\n'), "{all}");
}

#[test]
fn keys_and_arguments() {
    let json = json!({ HOSTILE: 1 }).to_string();
    assert_escaped(&kafka_view(&["encode", "HeartbeatResponse", "--version", "1"], json.as_bytes()));
    assert_escaped(&kafka_view(&["diff", "Fetch:12", HOSTILE], b""));
    assert_escaped(&kafka_view(&["apis", HOSTILE], b""));
    let not_a_folder = Temporary::new(b"");
    assert_escaped(&kafka_view(&["site", &format!("{}/{HOSTILE}", not_a_folder.path())], b""));
}

#[test]
#[cfg(unix)]
fn names_of_files() {
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join("escapes").join(HOSTILE);
    std::fs::create_dir_all(&folder).unwrap();
    let [file, missing] = ["bin", "missing"].map(|extension| folder.join(HOSTILE).with_extension(extension));
    std::fs::write(&file, request("c").repeat(2)).unwrap();
    let [folder, file, missing] = [&folder, &file, &missing].map(|path| path.to_str().unwrap());
    for args in [
        &["explain", missing][..],
        &["explain", "--html", file],
        &["diff", file, file],
        &["pcap", file],
        &["records", folder],
        &["records", "--verify", file, missing],
    ] {
        assert_escaped(&kafka_view(args, b""));
    }
}

#[test]
fn a_line_of_json_is_one_line_for_every_reader() {
    let output = kafka_view(&["conversation", "--json", "-", Temporary::new(b"").path()], &request(HOSTILE));
    assert!(!output.text().trim_end().contains(is_unprintable), "{}", output.text());
    assert_eq!(lines(&output)[0]["client_id"], HOSTILE);
}
