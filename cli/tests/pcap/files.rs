//! Compressed files, rotated files and pipes.

use super::{pcap, recorded, segments, show};
use crate::common::rng::Rng;
use crate::common::{CAPTURES, Temporary, kafka_view, lines};
use flate2::{Compression, write::GzEncoder};
use std::io::Write;
use test_support::capture::{Link, Segment, pcap_packet, pcapng};

fn gzip(bytes: &[u8]) -> Vec<u8> {
    let mut encoder = GzEncoder::new(Vec::new(), Compression::default());
    encoder.write_all(bytes).unwrap();
    encoder.finish().unwrap()
}

fn zstd(bytes: &[u8]) -> Vec<u8> {
    zstd::encode_all(bytes, 1).unwrap()
}

#[test]
fn compressed_files() {
    let file = recorded("failures.pcap");
    let expected = show(&["--json"], &file).stdout;
    for compress in [gzip, zstd] {
        // Small members make the parser see its input in pieces.
        for size in [file.len(), 1000, 23] {
            let packed: Vec<_> = file.chunks(size).flat_map(compress).collect();
            for output in [show(&["--json"], &packed), kafka_view(&["pcap", "--json", "-"], &packed)] {
                assert_eq!((output.status, &output.stdout), (0, &expected), "{}", output.stderr);
            }
        }
        let output = show(&["--json"], &[&compress(&file), &compress(&file)[..11]].concat());
        assert_eq!((output.status, &output.stdout), (1, &expected));
        assert!(output.stderr.contains("data is truncated"), "{}", output.stderr);
        assert!(show(&[], &gzip(&compress(&file))).stderr.contains("is compressed twice"));
    }
}

#[test]
fn bombs_are_refused() {
    let file = recorded("failures.pcap");
    for compress in [gzip, zstd] {
        let gigabyte = compress(&pcap_packet(2 << 50, &vec![0; 1 << 20], usize::MAX)).repeat(1024);
        let output = show(&["--json"], &[compress(&file), gigabyte].concat());
        assert_eq!((output.status, output.stdout), (1, show(&["--json"], &file).stdout));
        assert!(output.stderr.contains("it expands more than 250 times"), "{}", output.stderr);
    }
    // A frame that asks for a window of 1 GiB.
    let output = show(&[], b"\x28\xb5\x2f\xfd\0\xa0\x09\0\0x");
    assert!(output.status == 1 && output.stderr.contains("too much memory"), "{}", output.stderr);
}

/// Files that follow each other or overlap, in any order and in mixed formats.
#[test]
fn several_files_are_one_capture() {
    let mut all = segments(CAPTURES[0], 1, 20);
    all.iter_mut().zip(0..).for_each(|(segment, i)| segment.time += i);
    let (expected, mut random) = (lines(&show(&["--json"], &pcap(&all))), Rng::new(8));
    let rotated: Vec<_> = all.chunks(all.len() / 11).map(<[Segment]>::to_vec).collect();
    let by_direction = [0, 1].map(|dir| all.iter().filter(|segment| segment.dir == dir).cloned().collect()).to_vec();
    for parts in [rotated, by_direction] {
        let mut files = Vec::new();
        for part in parts {
            let packets: Vec<_> = part.iter().map(|segment| (segment.time, segment.packet(Link::Raw, false))).collect();
            let file = if random.one_in(2) { gzip(&pcap(&part)) } else { pcapng(Link::Raw, &packets) };
            files.insert(random.below(files.len() + 1), Temporary::new(&file));
        }
        // tcpdump has only just created this one.
        let empty = Temporary::new(b"");
        let args: Vec<_> =
            ["pcap", "--json", empty.path()].into_iter().chain(files.iter().map(Temporary::path)).collect();
        let output = kafka_view(&args, b"");
        assert_eq!(output.stderr, format!("kafka-view: {} is empty\n", empty.path()));
        assert!(lines(&output) == expected);
    }
}

/// The pipe stays open, so the lines cannot have waited for its end or for more packets.
#[test]
#[cfg(unix)]
fn a_live_capture_shows_messages_and_ends_on_ctrl_c() {
    use std::io::{BufRead, BufReader};
    use std::process::{Command, Stdio};
    use std::{sync::mpsc, thread, time::Duration};
    use test_support::capture::{Recording, heartbeat};

    let [request, response] = heartbeat(7);
    let file = pcap(&Recording::of(&[(0, &request), (1, &response)]).segments(40_000, 1, 1448)[..5]);
    for input in ["-", "/dev/stdin"] {
        let mut command = Command::new(env!("CARGO_BIN_EXE_kafka-view"));
        let mut child = command.args(["pcap", input]).stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
        let (mut stdin, stdout) = (child.stdin.take().unwrap(), BufReader::new(child.stdout.take().unwrap()));
        let (sender, lines) = mpsc::channel();
        thread::spawn(move || stdout.lines().try_for_each(|line| sender.send(line.unwrap())));
        let wait_for = |text| while !lines.recv_timeout(Duration::from_secs(60)).unwrap().contains(text) {};
        stdin.write_all(&file[..file.len() - 9]).unwrap();
        wait_for("←");
        assert!(Command::new("kill").args(["-INT", &child.id().to_string()]).status().unwrap().success());
        wait_for("connections with Kafka messages: 1");
        assert!(child.wait().unwrap().success());
    }
}
