//! `pcap`: recorded connections as packets, whole and damaged, compared with what Kafka's own classes read.

mod advertised;
mod cuts;
mod failures;
mod files;
mod limits;
mod networks;
pub mod secrets;
mod tls;

use crate::common::cases::{is_thorough, one_of};
use crate::common::rng::Rng;
use crate::common::{CAPTURES, Output, Temporary, captures, golden, in_kafkas_form, kafka_view, lines, project};
use kafka_view_cli::testing::{Command, Error, Text};
use serde_json::Value;
use std::collections::BTreeMap;
use std::path::Path;
use test_support::any_capture::{self, assert_balanced};
use test_support::capture::{Link, Recording, Segment, pcap_header, pcap_packet, pcapng};

/// All connections of a recording, in the order of their packets. Connection 001 has port 40001.
fn segments(capture: &str, first: u32, most: usize) -> Vec<Segment> {
    let folder = project("tests/data/captures").join(capture);
    let mut all = Vec::new();
    for conn in captures(capture).keys() {
        let port = 40_000 + conn.parse::<u16>().unwrap();
        all.extend(Recording::load(&folder, conn).segments(port, first, most));
    }
    all.sort_by_key(|segment| segment.time);
    all
}

fn pcap(segments: &[Segment]) -> Vec<u8> {
    let packets =
        segments.iter().map(|segment| pcap_packet(segment.time, &segment.packet(Link::Ethernet, false), usize::MAX));
    pcap_header(Link::Ethernet).into_iter().chain(packets.flatten()).collect()
}

fn show(more: &[&str], file: &[u8]) -> Output {
    let file = Temporary::new(file);
    kafka_view(&[&["pcap", file.path()], more].concat(), b"")
}

/// The summary of a capture. Checks that it accounts for all payload.
fn summary(file: &[u8]) -> Value {
    let summary = lines(&show(&["--summary", "--json"], file)).remove(0);
    assert_balanced(&summary);
    summary
}

/// A capture in `tests/data`.
fn recorded(name: &str) -> Vec<u8> {
    let file = std::fs::read(project("cli/tests/data").join(name)).unwrap();
    if name.ends_with(".zst") { zstd::decode_all(file.as_slice()).unwrap() } else { file }
}

/// Runs the command in this process, which is quicker for many small captures. Returns its output.
fn execute(more: &[&str], mut file: &[u8]) -> Vec<u8> {
    let command = Command::parse([&["pcap", "-"], more].concat()).unwrap();
    let mut out = Vec::new();
    let mut text = Text { out: &mut out, colour: false, width: None };
    let result = command.execute(&mut file, &mut text, &mut std::io::sink());
    assert!(matches!(result, Ok(()) | Err(Error::Input(_))));
    out
}

/// The messages of each connection, by its number, without what only the command knows.
fn messages(output: &Output) -> BTreeMap<String, Vec<Value>> {
    let mut connections: BTreeMap<String, Vec<Value>> = BTreeMap::new();
    for line in lines(output) {
        let port: u16 = line["client"].as_str().unwrap().rsplit(':').next().unwrap().parse().unwrap();
        let conn = if port > 40_000 { port - 40_000 } else { port };
        connections.entry(format!("{conn:03}")).or_default().push(comparable(line));
    }
    connections
}

fn comparable(row: Value) -> Value {
    let mut row = in_kafkas_form(row);
    for key in ["client", "broker", "latency_us", "topics", "t_us"] {
        row.as_object_mut().unwrap().shift_remove(key);
    }
    row
}

fn expected(capture: &str) -> BTreeMap<String, Vec<Value>> {
    captures(capture).into_iter().map(|(conn, rows)| (conn, rows.into_iter().map(comparable).collect())).collect()
}

/// Checks that a capture has all messages of a recording, in their order.
fn assert_complete(capture: &str, file: &[u8], what: &str) {
    let output = show(&["--json"], file);
    assert_eq!((output.status, output.stderr.as_str()), (0, ""), "{what}");
    let (found, expected) = (messages(&output), expected(capture));
    assert_eq!(found.len(), expected.len(), "{what}");
    for (conn, rows) in &expected {
        assert_eq!(&found[conn], rows, "{what}: {capture} {conn}");
    }
}

/// Packets as tcpdump wrote them. With `KAFKA_VIEW_SHARED`, these are the captures of whole recordings.
#[test]
fn real_captures() {
    let compare = |path: &Path, capture: &str| {
        let output = kafka_view(&["pcap", "--json", path.to_str().unwrap()], b"");
        assert_eq!((output.status, output.stderr.as_str()), (0, ""));
        // The client's port identifies a connection, but the index does not have it.
        let mut found: Vec<Vec<Value>> = Vec::new();
        let mut ports = Vec::new();
        for line in lines(&output) {
            let client = line["client"].clone();
            let at = ports.iter().position(|port| *port == client).unwrap_or_else(|| {
                ports.push(client);
                found.push(Vec::new());
                found.len() - 1
            });
            found[at].push(comparable(line));
        }
        // tcpdump and the recording relay saw messages of opposite directions in slightly different orders.
        let by_place = |rows: &[Value]| {
            let mut rows = rows.to_vec();
            rows.sort_by_key(|row| (row["dir"].to_string(), row["offset"].as_u64()));
            rows
        };
        let mut expected = expected(capture);
        assert!(found.len() >= 4);
        for rows in found {
            let is_same = |expected: &[Value]| by_place(expected) == by_place(&rows);
            let conn = expected.iter().find(|(_, expected)| is_same(expected)).map(|(conn, _)| conn.clone());
            let conn = conn.unwrap_or_else(|| panic!("{capture}: no connection has these messages: {rows:#?}"));
            expected.remove(&conn);
        }
        expected.len()
    };
    let small = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/data/java-share-consumer.pcap");
    compare(&small, "java-share-consumer");
    if let Some(shared) = std::env::var_os("KAFKA_VIEW_SHARED") {
        for capture in CAPTURES {
            let path = Path::new(&shared).join(format!("vectors/captures/{capture}.pcap"));
            assert_eq!(compare(&path, capture), 0, "connections are missing");
        }
    }
}

#[test]
fn every_link_type_and_format() {
    let capture = CAPTURES[0];
    let segments = segments(capture, 1, 1448);
    for link in Link::ALL.into_iter().step_by(one_of(2)) {
        for is_v6 in [false, true] {
            let packets: Vec<_> = segments.iter().map(|segment| (segment.time, segment.packet(link, is_v6))).collect();
            let old = packets.iter().flat_map(|(time, packet)| pcap_packet(*time, packet, usize::MAX));
            assert_complete(
                capture,
                &pcap_header(link).into_iter().chain(old).collect::<Vec<_>>(),
                &format!("{link:?}"),
            );
            assert_complete(capture, &pcapng(link, &packets), &format!("{link:?}, pcapng"));
        }
    }
}

/// Tokens without a Kafka header, and repeated ids: the same lines as for the two streams.
#[test]
fn sasl() {
    let folder = project("tests/data/captures/java-sasl");
    let path = |name: &str| folder.join(name).to_str().unwrap().to_owned();
    let streams = ["001.c2s.bin", "001.s2c.bin", "001.json"].map(path);
    let [c2s, s2c, timing] = streams.each_ref().map(String::as_str);
    let expected = kafka_view(&["conversation", c2s, s2c, "--timing", timing, "--json"], b"");
    let output = show(&["--json"], &pcap(&Recording::load(&folder, "001").segments(50_000, 3, 1448)));
    assert_eq!((output.status, expected.status), (0, 0));
    let rows = |output: &Output| lines(output).into_iter().map(comparable).collect::<Vec<_>>();
    assert_eq!(rows(&output), rows(&expected));
}

/// A message has the time of its last packet.
#[test]
fn times() {
    let output = show(&["--json"], &pcap(&segments(CAPTURES[0], 1, 1448)));
    let folder = project("tests/data/captures").join(CAPTURES[0]);
    for (conn, rows) in captures(CAPTURES[0]) {
        let start = Recording::load(&folder, &conn).start;
        let client = format!("10.0.0.1:{}", 40_000 + conn.parse::<u16>().unwrap());
        let found: Vec<_> = lines(&output).into_iter().filter(|line| line["client"] == client.as_str()).collect();
        let mut asked = BTreeMap::new();
        for (line, row) in found.iter().zip(rows) {
            let time = start + row["t_us"].as_u64().unwrap();
            assert_eq!(line["t_us"], time);
            if row["dir"] == "c2s" {
                asked.insert(row["correlation_id"].as_i64().unwrap(), time);
            } else {
                assert_eq!(line["latency_us"], time - asked[&row["correlation_id"].as_i64().unwrap()]);
            }
        }
    }
}

/// Packets of a few bytes, with sequence numbers that wrap.
#[test]
fn small_packets() {
    for capture in CAPTURES {
        for (first, most) in [(u32::MAX - 100, 7), (u32::MAX - 3000, 100), (i32::MAX as u32 - 900, 1)] {
            if most > 1 || capture == CAPTURES[1] && is_thorough() {
                assert_complete(capture, &pcap(&segments(capture, first, most)), &format!("{most}"));
            }
        }
    }
}

#[test]
fn repeated_packets() {
    for capture in CAPTURES {
        let segments = segments(capture, 5, 500);
        let twice: Vec<_> = segments.iter().flat_map(|segment| [segment.clone(), segment.clone()]).collect();
        assert_complete(capture, &pcap(&twice), "twice");
        // Retransmissions that come later and overlap: the bytes of two neighbours in one packet.
        let mut random = Rng::new(1);
        let mut late = segments.clone();
        for (at, segment) in segments.iter().enumerate() {
            let next = segments[at + 1..].iter().find(|next| (next.port, next.dir) == (segment.port, segment.dir));
            if let Some(next) = next.filter(|_| !segment.payload.is_empty()) {
                let payload = [&segment.payload[..], &next.payload].concat();
                let time = next.time + random.below(3000) as u64;
                late.push(Segment { time, payload, fin: false, ..segment.clone() });
            }
        }
        late.sort_by_key(|segment| segment.time);
        assert_complete(capture, &pcap(&late), "late and overlapping");
    }
}

#[test]
fn packets_in_another_order() {
    for capture in CAPTURES {
        let segments = segments(capture, 5, 100);
        // In the file, but with the right times: captures from several network queues.
        let mut random = Rng::new(2);
        let mut shuffled = segments.clone();
        for at in 0..shuffled.len() {
            let with = at + random.below(400.min(shuffled.len() - at));
            shuffled.swap(at, with);
        }
        assert_complete(capture, &pcap(&shuffled), "shuffled in the file");
        // On the network: neighbours of one direction change places.
        let mut overtaken = segments.clone();
        for at in 0..overtaken.len() - 1 {
            let [one, two] = [&segments[at], &segments[at + 1]];
            let is_run = (one.port, one.dir) == (two.port, two.dir) && !one.syn && !two.fin && !one.payload.is_empty();
            if is_run && random.below(2) == 0 {
                overtaken.swap(at, at + 1);
                let (time, other) = (overtaken[at].time, overtaken[at + 1].time);
                (overtaken[at].time, overtaken[at + 1].time) = (time.min(other), time.max(other));
            }
        }
        assert_complete(capture, &pcap(&overtaken), "overtaken on the network");
    }
}

/// The capture misses packets: all messages are found that have no byte in them.
#[test]
fn lost_packets() {
    for capture in CAPTURES {
        let all = segments(capture, 9, 1448);
        let expected = expected(capture);
        let data: Vec<_> = (0..all.len()).filter(|&at| !all[at].payload.is_empty()).collect();
        for &lost in data.iter().step_by(data.len() / 25 * one_of(5)) {
            let mut some = all.clone();
            let lost = some.remove(lost);
            let output = show(&["--json"], &pcap(&some));
            assert_eq!(output.status, 0, "{}", output.stderr);
            let conn = format!("{:03}", lost.port - 40_000);
            let dir = ["c2s", "s2c"][lost.dir];
            let begin = lost.seq.wrapping_sub(if lost.dir == 0 { 10 } else { 9 + 77_777 + 1 }) as u64;
            let is_lost = |row: &Value| {
                let at = row["offset"].as_u64().unwrap();
                row["dir"] == dir
                    && at < begin + lost.payload.len() as u64
                    && at + 4 + row["length"].as_u64().unwrap() > begin
            };
            let lost_ids: Vec<_> = expected[&conn]
                .iter()
                .filter(|row| is_lost(row) && dir == "c2s")
                .map(|row| &row["correlation_id"])
                .collect();
            let found = messages(&output);
            for (other, rows) in &expected {
                let found = &found[other];
                // Without its request, a response has no type.
                let missing: Vec<_> = rows.iter().filter(|row| !found.contains(row)).collect();
                let is_expected = |row: &&&Value| {
                    *other == conn
                        && (is_lost(row) || (row["dir"] == "s2c" && lost_ids.contains(&&row["correlation_id"])))
                };
                let wrong: Vec<_> = missing.iter().filter(|row| !is_expected(row)).collect();
                assert!(wrong.is_empty(), "{capture} {other}, lost {lost:?}: {wrong:#?}\n{}", output.text());
            }
        }
    }
}

/// A capture that begins while connections are open.
#[test]
fn begins_in_the_middle() {
    for capture in CAPTURES {
        let all = segments(capture, 9, 1448);
        let expected = expected(capture);
        for from in (1..all.len() - 20).step_by(all.len() / 20 * one_of(3)) {
            let output = show(&["--json"], &pcap(&all[from..]));
            assert_eq!(output.status, 0, "{}", output.stderr);
            // Everything after the first request that is captured whole.
            let found = messages(&output);
            for (conn, rows) in &expected {
                let port = 40_000 + conn.parse::<u16>().unwrap();
                let before = |dir| {
                    all[..from]
                        .iter()
                        .filter(|of| (of.port, of.dir) == (port, dir))
                        .map(|of| of.payload.len())
                        .sum::<usize>()
                };
                let before = [before(0), before(1)];
                let requests: Vec<_> = rows
                    .iter()
                    .filter(|row| row["dir"] == "c2s" && row["offset"].as_u64().unwrap() as usize >= before[0])
                    .collect();
                let found = found.get(conn).map_or(&[][..], Vec::as_slice);
                let count = |dir: &str| found.iter().filter(|row| row["dir"] == dir && row["json"].is_object()).count();
                assert_eq!(count("c2s"), requests.len(), "{capture} {conn} from {from}: {found:#?}");
                let answered = rows.iter().filter(|row| {
                    row["dir"] == "s2c" && requests.iter().any(|of| of["correlation_id"] == row["correlation_id"])
                });
                assert_eq!(count("s2c"), answered.count(), "{capture} {conn} from {from}");
            }
        }
    }
}

/// Only the first bytes of each packet are captured: API, size and latency are still known.
#[test]
fn short_packets() {
    let all = segments(CAPTURES[0], 9, 1448);
    let packets = all.iter().flat_map(|segment| pcap_packet(segment.time, &segment.packet(Link::Ethernet, false), 200));
    let output = show(&["--json"], &pcap_header(Link::Ethernet).into_iter().chain(packets).collect::<Vec<_>>());
    assert_eq!((output.status, output.stderr.as_str()), (0, ""));
    let head = |rows: Vec<Value>| -> Vec<Value> {
        rows.iter()
            .map(|row| {
                ["dir", "offset", "length", "api", "correlation_id"].iter().map(|key| row[key].clone()).collect()
            })
            .collect()
    };
    let found = messages(&output);
    for (conn, rows) in expected(CAPTURES[0]) {
        assert_eq!(head(found[&conn].clone()), head(rows), "{conn}");
    }
}

#[test]
fn selections() {
    let file = pcap(&segments(CAPTURES[0], 9, 1448));
    let all = lines(&show(&["--json"], &file));
    let select = |more: &[&str], is_selected: &dyn Fn(&Value) -> bool| {
        let found = lines(&show(&[&["--json"], more].concat(), &file));
        let expected: Vec<_> = all.iter().filter(|line| is_selected(line)).cloned().collect();
        assert!(!found.is_empty() && found.len() < all.len(), "{more:?}");
        assert_eq!(found, expected, "{more:?}");
    };
    select(&["--api", "ShareFetch,Metadata"], &|line| line["api"] == "ShareFetch" || line["api"] == "Metadata");
    select(&["--client", "demo-producer"], &|line| line["client_id"] == "demo-producer");
    select(&["--slower-than", "100ms"], &|line| line["latency_us"].as_u64().is_some_and(|latency| latency >= 100_000));
    select(&["--errors"], &|line| {
        fn has_error(json: &Value) -> bool {
            match json {
                Value::Object(fields) => fields.iter().any(|(name, value)| {
                    (name.to_lowercase().ends_with("errorcode") && value.as_i64() != Some(0)) || has_error(value)
                }),
                Value::Array(items) => items.iter().any(has_error),
                _ => false,
            }
        }
        has_error(&line["json"])
    });
    // By name and by ID, wherever the message has either.
    select(&["--topic", "demo-u"], &|line| {
        line["json"].to_string().contains("\"demo-u\"")
            || line["topics"].as_object().is_some_and(|topics| topics.values().any(|name| name == "demo-u"))
    });
    for (wrong, error) in [
        (["--api", "Fecth"], "there is no message \"Fecth\"; did you mean Fetch?"),
        (["--slower-than", "soon"], "invalid value 'soon' for '--slower-than <TIME>'"),
    ] {
        let output = show(&wrong, &file);
        assert_eq!((output.status, output.text()), (2, ""));
        assert!(output.stderr.contains(error), "{}", output.stderr);
    }
}

#[test]
fn texts() {
    // An admin client creates topics; then a producer learns their IDs, and uses them.
    let all = segments(CAPTURES[0], 9, 1448);
    let some: Vec<_> = all.into_iter().filter(|segment| [40_002, 40_003, 40_004].contains(&segment.port)).collect();
    let file = pcap(&some);
    let output = show(&[], &file);
    assert_eq!((output.status, output.stderr.as_str()), (0, ""));
    golden("pcap.txt", output.text());
    let output = show(&["--api", "Produce", "-v"], &file);
    golden("pcap-trees.txt", output.text());
    let output = show(&["--summary", "--json"], &file);
    golden("pcap-summary.json", output.text());
}

/// Programs rely on the JSON lines, so the manual describes every key.
#[test]
fn keys_are_documented() {
    let page = include_str!("../../docs/command/json.md");
    let section = page.split_once("## Traffic").unwrap().1.split("\n## ").next().unwrap();
    let always = ["dir", "offset", "t_us", "client", "broker"];
    for capture in CAPTURES {
        let file = pcap(&segments(capture, 9, 1448));
        let rows = lines(&show(&["--json"], &file));
        assert!(rows.iter().all(|row| always.iter().all(|key| !row[key].is_null())), "{capture}");
        let summary = lines(&show(&["--json", "--summary"], &file)).remove(0);
        let counts = [&summary["all"], &summary["apis"][0], &summary["clients"][0]];
        for key in rows.iter().chain(counts).flat_map(|row| row.as_object().unwrap().keys()) {
            assert!(section.contains(&format!("`{key}`")), "{key}");
        }
        for key in summary.as_object().unwrap().keys() {
            assert!(section.contains(&format!("\"{key}\"")), "{key}");
        }
    }
}

/// What is no capture, or has no Kafka messages, gets one line that says so.
#[test]
fn other_files() {
    let all = segments(CAPTURES[0], 9, 1448);
    let good = pcap(&all);
    let with = |payload: &[u8]| {
        let mut some = all[..40].to_vec();
        some.iter_mut()
            .for_each(|segment| segment.payload = payload[..payload.len().min(segment.payload.len())].to_vec());
        pcap(&some)
    };
    let mut unknown_link = good.clone();
    unknown_link[20] = 147;
    let packets: Vec<_> = all.iter().map(|segment| (segment.time, segment.packet(Link::Raw, false))).collect();
    let mut damaged = pcapng(Link::Raw, &packets);
    damaged[2000..3000].fill(0);
    let cases: [(&[u8], &str); 10] = [
        (b"", " is empty"),
        (b"\xfd7zXZ\0 and so on, long enough for a header", " is compressed with xz: decompress it first"),
        (b"not a capture, but long enough for its header", " is not a pcap or pcapng file"),
        (&good[..24], "it has no TCP connections with data"),
        (&unknown_link, "its link type, 147, is not supported"),
        (&with(b"\x16\x03\x01\x02\0\x01\0"), "encrypted with TLS"),
        // Java's ClientHello
        (&with(b"\x16\x03\x03\x01\x83\x01\0"), "encrypted with TLS"),
        (&with(b"GET / HTTP/1.1\r\nHost: example\r\n\r\n"), "it has 4 TCP connections with other protocols"),
        (&good[..good.len() - 1], "is truncated or damaged: it ends inside packet"),
        (&damaged, "is damaged at byte 1904, after packet 11"),
    ];
    for (file, error) in cases {
        let output = show(&[], file);
        assert_eq!(output.status, 1, "{error}");
        assert!(output.stderr.contains(error), "{error}: {}", output.stderr);
        assert_eq!(output.stderr.lines().count(), 1, "{}", output.stderr);
    }
    // The messages before the end of a truncated file are shown.
    assert_eq!(show(&[], &good[..good.len() - 1]).text(), show(&[], &good).text());
    let output = kafka_view(&["pcap", "-", "--json"], &good);
    assert_eq!(output.stdout, show(&["--json"], &good).stdout);
    let output = kafka_view(&["pcap", "no-such-file"], b"");
    assert_eq!(output.status, 1);
    assert!(output.stderr.contains("cannot read no-such-file"), "{}", output.stderr);
}

/// No input makes the command fail in another way than with an error.
#[test]
fn changed_bytes() {
    let file = pcap(&segments(CAPTURES[1], 9, 1448)[..120]);
    let mut random = Rng::new(3);
    for _ in 0..60 / one_of(4) {
        let mut file = file.clone();
        for _ in 0..20 {
            let at = 24 + random.below(file.len() - 24);
            file[at] ^= 1 << random.below(8);
        }
        let output = show(&["-v"], &file);
        assert!(output.status < 2 && !output.stderr.contains("panicked"), "{}", output.stderr);
    }
}

/// The body of the fuzz target, with random scripts.
#[test]
fn generated_captures() {
    let (mut random, cases) = (Rng::new(4), 150 / one_of::<usize>(2));
    let with_messages = (0..cases).filter(|_| any_capture::check(&random.bytes(200), execute)).count();
    assert!(with_messages > cases / 2, "only {with_messages} have messages");
    assert!(any_capture::check(&recorded("failures.pcap"), execute));
}
