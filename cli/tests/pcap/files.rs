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

/// The packets of a heartbeat, each with its time.
fn heartbeat_packets() -> Vec<(u64, Vec<u8>)> {
    let [request, response] = test_support::capture::heartbeat(7);
    let segments = test_support::capture::Recording::of(&[(0, &request), (1, &response)]).segments(40_000, 1, 1448);
    segments.iter().map(|segment| (segment.time, segment.packet(Link::Ethernet, false))).collect()
}

#[test]
fn a_link_type_may_declare_a_frame_check_sequence() {
    let mut file = test_support::capture::pcap_header(Link::Ethernet);
    // Each packet ends with two words of 16 bits.
    file[20..].copy_from_slice(&0x2400_0001_u32.to_le_bytes());
    for (time, packet) in heartbeat_packets() {
        file.extend(pcap_packet(time, &[&packet[..], b"\xde\xad\xbe\xef"].concat(), usize::MAX));
    }
    let expected = lines(&show(&["--json"], &pcapng(Link::Ethernet, &heartbeat_packets())));
    assert_eq!((expected.len(), lines(&show(&["--json"], &file))), (2, expected));
}

#[test]
fn a_time_offset_has_the_byte_order_of_its_file() {
    const OFFSET: u64 = 1_700_000_000;
    for is_big_endian in [false, true] {
        let number = |value: u64, size: usize| match is_big_endian {
            true => value.to_be_bytes()[8 - size..].to_vec(),
            false => value.to_le_bytes()[..size].to_vec(),
        };
        let block = |kind, fields: &[(u64, usize)], data: &[u8]| {
            let mut content: Vec<_> = fields.iter().flat_map(|&(value, size)| number(value, size)).collect();
            content.extend(data);
            content.resize(content.len().next_multiple_of(4), 0);
            let size = number(12 + content.len() as u64, 4);
            [number(kind, 4), size.clone(), content, size].concat()
        };
        let mut file = block(0x0a0d_0d0a, &[(0x1a2b_3c4d, 4), (1, 2), (0, 2), (u64::MAX, 8)], &[]);
        // Ethernet, and the option 14, `if_tsoffset`.
        file.extend(block(1, &[(1, 2), (0, 6), (14, 2), (8, 2), (OFFSET, 8), (0, 4)], &[]));
        for (_, packet) in heartbeat_packets() {
            let len = packet.len() as u64;
            file.extend(block(6, &[(0, 4), (0, 4), (5, 4), (len, 4), (len, 4)], &packet));
        }
        assert_eq!(lines(&show(&["--json"], &file))[0]["t_us"], OFFSET * 1_000_000 + 5, "{is_big_endian}");
    }
}
