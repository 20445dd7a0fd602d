//! Writes a large capture file, to measure `kafka-view pcap`: the recorded connections in `tests/data/captures`, again
//! and again, from other ports and at later times. With a number as the third argument, it writes one connection of a
//! busy producer instead, with that many messages of `cli/tests/data/busy-producer.pcap.zst` in each packet.
//!
//! ```console
//! $ cargo run --release -p kafka-view-cli --example large_capture -- 1000 /tmp/large.pcap
//! $ /usr/bin/time -v target/release/kafka-view pcap --summary /tmp/large.pcap
//! ```

#![allow(clippy::unwrap_used, clippy::indexing_slicing, reason = "this is a tool for tests")]

use std::fs::File;
use std::io::{BufWriter, Write};
use std::path::Path;
use test_support::capture::{Link, Recording, Segment, pcap_header, pcap_packet};

fn main() -> std::io::Result<()> {
    let args: Vec<_> = std::env::args().collect();
    let (megabytes, path, per_packet) = match args.as_slice() {
        [_, megabytes, path] => (megabytes, path, None),
        [_, megabytes, path, count] => (megabytes, path, Some(count.parse().expect("the count is a number"))),
        _ => {
            eprintln!("usage: large_capture MEGABYTES FILE [MESSAGES_PER_PACKET]");
            std::process::exit(2);
        }
    };
    let size = megabytes.parse::<usize>().expect("the size is a number") * 1_000_000;
    let mut file = BufWriter::new(File::create(path)?);
    file.write_all(&pcap_header(Link::Ethernet))?;
    if let Some(per_packet) = per_packet {
        return write_small(size, per_packet, &mut file);
    }

    let all = segments();
    let span = all.last().unwrap().time - all[0].time + 1_000_000;
    let mut written = 0;
    for round in 0_u64.. {
        for segment in &all {
            // A port comes back after 1000 rounds.
            let port = 2000 + segment.port + 50 * u16::try_from(round % 1000).unwrap();
            let time = segment.time + round * span;
            let segment = Segment { port, time, ..segment.clone() };
            let packet = pcap_packet(time, &segment.packet(Link::Ethernet, false), usize::MAX);
            file.write_all(&packet)?;
            written += packet.len();
        }
        if written >= size {
            break;
        }
    }
    file.flush()
}

/// Writes a packet of Produce requests and a packet with their responses, again and again.
fn write_small(size: usize, per_packet: u32, file: &mut impl Write) -> std::io::Result<()> {
    assert!((1..=200).contains(&per_packet), "a packet holds 1 to 200 requests");
    let recorded = zstd::decode_all(&include_bytes!("../tests/data/busy-producer.pcap.zst")[..])?;
    // The first Produce request and its response, by their lengths and first fields.
    let messages = [(b"\0\0\x01\x3e\0\0\0\x07", 322), (b"\0\0\0\x35\0\0\0\x03", 57)]
        .map(|(start, len)| &recorded[recorded.windows(8).position(|bytes| bytes == start).unwrap()..][..len]);
    let (mut next, mut written, mut first_id) = ([0_u32; 2], 0, 0);
    while written < size {
        for (dir, id_at) in [(0, 8), (1, 4)] {
            let mut payload = messages[dir].repeat(per_packet as usize);
            for (message, id) in payload.chunks_mut(messages[dir].len()).zip(first_id..) {
                message[id_at..id_at + 4].copy_from_slice(&u32::to_be_bytes(id));
            }
            let (time, seq, ack) = (1_800_000_000_000_000 + written as u64 / 10, next[dir], Some(next[1 - dir]));
            next[dir] = seq.wrapping_add(payload.len() as u32);
            let segment = Segment { port: 40_000, dir, time, seq, ack, syn: false, fin: false, payload };
            let packet = pcap_packet(time, &segment.packet(Link::Ethernet, false), usize::MAX);
            file.write_all(&packet)?;
            written += packet.len();
        }
        first_id += per_packet;
    }
    file.flush()
}

/// The segments of all recorded connections, in the order of time.
fn segments() -> Vec<Segment> {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../tests/data/captures");
    let mut all = Vec::new();
    for (name, conns, first_port) in [("java-share-consumer", 1..=14, 0), ("librdkafka-classic-group", 1..=13, 20)] {
        for conn in conns {
            all.extend(Recording::load(&folder.join(name), &format!("{conn:03}")).segments(first_port + conn, 7, 1448));
        }
    }
    all.sort_by_key(|segment| segment.time);
    all
}
