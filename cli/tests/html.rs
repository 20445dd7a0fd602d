//! The web pages: their structure, what they hold, and their links. `tests/pages/` tests them in a browser.

use crate::common::kafka_view;
use kafka_view::ApiKey;
use kafka_view::messages::Message;
use kafka_view::schema::MessageKind;
use serde_json::{Value, json};
use std::path::Path;

/// Runs a command that prints a page.
fn page(args: &[&str], stdin: &[u8]) -> String {
    let output = kafka_view(args, stdin);
    assert_eq!((output.status, output.stderr.as_str()), (0, ""), "{args:?}");
    output.text().to_owned()
}

/// The start tags of a page. Checks that each element ends where it must.
fn tags(page: &str) -> Vec<&str> {
    const WITHOUT_END: [&str; 3] = ["input", "link", "meta"];
    let (mut tags, mut open, mut rest) = (Vec::new(), Vec::new(), page.strip_prefix("<!DOCTYPE html>").unwrap());
    while let Some((text, after)) = rest.split_once('<') {
        assert!(!text.contains('>'), "{text}");
        let (tag, after) = after.split_once('>').unwrap();
        rest = after;
        if let Some(name) = tag.strip_prefix('/') {
            assert_eq!(open.pop(), Some(name), "before {:?}", rest.get(..40));
            continue;
        }
        let name = tag.split(' ').next().unwrap();
        assert!(name.bytes().all(|byte| byte.is_ascii_alphanumeric()), "{tag}");
        tags.push(tag);
        if !WITHOUT_END.contains(&name) {
            open.push(name);
        }
        // Browsers look for nothing but the end tag in these.
        if ["script", "style"].contains(&name) {
            rest = &rest[rest.find(&format!("</{name}")).unwrap()..];
        }
    }
    assert_eq!(open, [""; 0]);
    tags
}

/// The data of each message in a page.
fn data(page: &str) -> Vec<Value> {
    let start = "<script class=\"data\" type=\"application/json\">";
    let scripts = page.split(start).skip(1).map(|after| after.split("</script>").next().unwrap());
    scripts.map(|json| serde_json::from_str(json).unwrap()).collect()
}

#[test]
fn samples_equal_the_expected_trees() {
    let expected = include_str!("data/trees.jsonl").lines().map(|line| serde_json::from_str::<Value>(line).unwrap());
    let mut rows = Vec::new();
    for (api, version) in [("ShareFetch", "0"), ("OffsetFetch", "9")] {
        let page = page(&["sample", api, "--version", version, "--html"], b"");
        tags(&page);
        for message in data(&page) {
            let texts = message["texts"].as_array().unwrap();
            let text = |number: &Value| &texts[usize::try_from(number.as_u64().unwrap()).unwrap()];
            let all = message["rows"].as_array().unwrap().iter();
            rows.extend(all.map(|row| json!([text(&row[1]), text(&row[2]), row[6], row[7]])));
        }
    }
    let expected: Vec<_> = expected.map(|row| json!([row["name"], row["type"], row["offset"], row["size"]])).collect();
    assert_eq!(rows, expected);
}

#[test]
fn removed_versions_are_marked() {
    for (api, version, warning) in [
        ("OffsetFetch", "0", Some("Kafka 4.4 no longer accepts OffsetFetch 0, only 1-10.")),
        ("OffsetFetch", "1", None),
        ("Produce", "2", Some("Kafka 4.4 no longer accepts Produce 2, only 3-13.")),
        ("StopReplica", "4", Some("Kafka 4.4 no longer accepts any version of StopReplica.")),
    ] {
        let page = page(&["sample", api, "--version", version, "--html"], b"");
        let found = page.split_once("<p class=\"warning\">").and_then(|(_, after)| after.split('<').next());
        assert_eq!(found, warning);
    }
}

#[test]
fn a_page_has_the_history_and_the_errors() {
    for notes in Message::all().filter_map(Message::api_notes) {
        let page = page(&["sample", notes.api_key.name().unwrap(), "--html"], b"");
        let history = notes.history.iter().map(|note| note.about);
        let errors = notes.errors.iter().flat_map(|error| [error.code.name().unwrap(), error.cause, error.advice]);
        for text in history.chain(errors) {
            assert!(page.contains(text), "{notes:?}: {text}");
        }
    }
}

#[test]
fn hostile_texts_are_escaped() {
    let name = "</script></pre><img src=x onerror=alert(1)><!--<script>";
    let message = Message::from_name("MetadataRequest").unwrap();
    let body =
        kafka_view_cli::testing::json::encode(message, 4, &json!({ "topics": [{ "name": name }] }), &[]).unwrap();
    let explain = ["explain", "--request", "Metadata", "--version", "4", "--body", "--html", "-"];
    let page = page(&explain, &body);
    let tags = tags(&page);
    assert!(tags.len() > 20 && !tags.iter().any(|tag| tag.starts_with("img")), "{tags:?}");
    assert!(
        data(&page)[0]["texts"].as_array().unwrap().iter().any(|text| text.as_str().unwrap().contains("</script>"))
    );
}

#[test]
fn errors_are_in_the_page() {
    let output = kafka_view(&["explain", "--html", "--hex", "-"], b"0000000c 0012 0003 00000001 0009 6162");
    let first = output.stderr.lines().next().unwrap().strip_prefix("kafka-view: ").unwrap();
    assert_eq!(output.status, 1);
    assert!(output.text().contains(&format!("<pre class=\"error\">{first}")), "{first}");
    tags(output.text());
}

/// Two SaslAuthenticate requests, whose client ID is a real `*`.
#[test]
fn masks_are_listed_for_each_message() {
    let request = "00000013 0024 0001 00000007 0001 2a 00000004 00750070";
    let input = [request, request].join("\n");
    for (flag, expected) in [(None, json!([[[19, 23]], [[42, 46]]])), (Some("--show-secrets"), json!([[], []]))] {
        let args: Vec<_> = ["explain", "--html", "--hex", "-"].into_iter().chain(flag).collect();
        let output = kafka_view(&args, input.as_bytes());
        let masked: Value = data(output.text()).iter().map(|message| message["masked"].clone()).collect();
        assert_eq!(masked, expected);
        assert_eq!(output.text().contains("<p class=\"finding masked\">"), flag.is_none());
        assert_eq!(output.text().contains("AHUAcA=="), flag.is_some(), "the token in the JSON of the body");
    }
}

#[test]
fn a_body_that_is_too_large_has_no_json() {
    for (ids, is_left_out) in [(3, false), (3000, true)] {
        // A DescribeGroups request with IDs of 1 KiB, each byte of which takes six as JSON.
        let id = [&[4, 0][..], &[1; 1 << 10]].concat();
        let body = [u32::try_from(ids).unwrap().to_be_bytes().to_vec(), id.repeat(ids)].concat();
        let page = page(&["explain", "--request", "DescribeGroups", "--version", "0", "--body", "--html", "-"], &body);
        assert_eq!(data(&page)[0]["documents"]["1"].is_null(), is_left_out);
        assert_eq!(page.contains("<p class=\"finding\">Because of its size"), is_left_out);
    }
}

#[test]
fn a_site_has_every_version_and_its_links_work() {
    let dir = Path::new(env!("CARGO_TARGET_TMPDIR")).join("site");
    let _ = std::fs::remove_dir_all(&dir);
    let output = kafka_view(&["site", dir.to_str().unwrap()], b"");
    assert_eq!((output.status, output.text(), output.stderr.as_str()), (0, "", ""));
    let files: Vec<_> = std::fs::read_dir(&dir).unwrap().map(|file| file.unwrap().file_name()).collect();
    let requests = ApiKey::ALL.iter().filter_map(|&api| Message::of(api, MessageKind::Request));
    let versions: usize = requests.map(|request| request.schema().versions().count()).sum();
    assert_eq!(files.len(), versions + 3, "besides the versions, there are the index, the styles and the script");
    let size = |file: &Path| std::fs::metadata(dir.join(file)).unwrap().len();
    let total: u64 = files.iter().map(|file| size(file.as_ref())).sum();
    assert!(size("index.html".as_ref()) < total / 40, "the index stores each text of the pages only once");
    for file in files.iter().filter(|file| file.to_str().unwrap().ends_with(".html")) {
        let page = std::fs::read_to_string(dir.join(file)).unwrap();
        for tag in tags(&page) {
            let links = [" href=\"", " src=\""].iter().filter_map(|name| tag.split_once(name)?.1.split('"').next());
            for link in links.filter(|link| !link.starts_with("data:")) {
                let (to, part) = link.split_once('#').unwrap_or((link, ""));
                assert!(to.is_empty() || files.iter().any(|file| file == to), "{file:?}: {link}");
                assert!(["", "request", "response"].contains(&part.split('&').next().unwrap()), "{file:?}: {link}");
            }
        }
    }
}

#[test]
fn the_messages_and_then_their_schemas_are_in_the_main_element() {
    let output = kafka_view(&["sample", "Heartbeat", "--html"], b"");
    let tags = ["</header><main>", "<section class=\"message\"", "<details class=\"schema\"", "</main>", "</html>"];
    let places = tags.map(|tag| output.text().find(tag).expect(tag));
    assert!(places.is_sorted(), "{places:?}");
}
