//! Writes a large capture file, to measure `kafka-view pcap`: the recorded connections in `tests/data/captures`, again
//! and again, from other ports and at later times.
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
    let [_, megabytes, path] = args.as_slice() else {
        eprintln!("usage: large_capture MEGABYTES FILE");
        std::process::exit(2);
    };
    let size = megabytes.parse::<usize>().expect("the size is a number") * 1_000_000;
    let mut file = BufWriter::new(File::create(path)?);
    file.write_all(&pcap_header(Link::Ethernet))?;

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
