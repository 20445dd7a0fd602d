//! Runs the workloads with this crate and two others. The script `compare` starts it and makes a table of the result.
//!
//! Without arguments it is meant to run under callgrind. With the argument `time` it prints the time of each operation.

mod kafka_protocol;
mod krabka;

use ::kafka_view::records::RecordBatch;
use std::time::{Duration, Instant};
use workloads::workload::Workload;
use workloads::{floor, records, share_fetch};

fn main() {
    let peers = kafka_protocol::workloads().into_iter().chain(krabka::workloads());
    let all = workloads::all(with_hardware_crc().into_iter().chain(peers));
    if std::env::args().nth(1).as_deref() == Some("time") {
        return print_times(all);
    }
    workloads::run_for_callgrind(all);
}

/// Prints the best time of 40 rounds. Each round runs every workload, so a busy moment of the machine affects all.
fn print_times(mut all: Vec<Workload>) {
    let least = Duration::from_millis(4);
    let mut times: Vec<(u32, Duration)> = vec![(1, Duration::MAX); all.len()];
    for _ in 0..40 {
        for (w, (operations, best)) in all.iter_mut().zip(&mut times) {
            let mut time = time_of(w, *operations);
            while time < least {
                *operations *= 2;
                time = time_of(w, *operations);
            }
            *best = (*best).min(time / *operations);
        }
    }
    for (w, (_, best)) in all.iter().zip(times) {
        println!("{}\t{}\t{}", w.name, w.way, best.as_nanos());
    }
}

fn time_of(w: &mut Workload, operations: u32) -> Duration {
    let start = Instant::now();
    for _ in 0..operations {
        std::hint::black_box(w.measured_operation());
    }
    start.elapsed()
}

/// This crate and the floor, computing CRCs with the CPU's instruction as the other crates always do.
fn with_hardware_crc() -> Vec<Workload> {
    fn ours(batch: &RecordBatch<'_>) {
        assert_eq!(crc32c::crc32c(&batch.as_bytes()[21..]), batch.crc());
    }
    fn floors(crc: u32, bytes: &[u8]) {
        assert_eq!(crc32c::crc32c(bytes), crc);
    }
    let mut all = Vec::new();
    for (name, bytes) in share_fetch::responses() {
        let name = format!("{name}, hardware CRC");
        all.extend([
            Workload::read(&*name, "view", &bytes, |bytes| share_fetch::by_view(bytes, ours)),
            Workload::read(&*name, "Events", &bytes, |bytes| share_fetch::by_events(bytes, ours)),
            Workload::read(&*name, "floor", &bytes, |bytes| floor::read_share_fetch(bytes, floors)),
        ]);
    }
    let large = records::large_batch();
    all.extend([
        Workload::read("read records, hardware CRC", "view", &large, |bytes| records::value_lengths(bytes, ours)),
        Workload::read("read records, hardware CRC", "floor", &large, |bytes| floor::value_lengths(bytes, floors)),
        Workload::read("checksum, hardware CRC", "floor", &records::mebibyte(), |bytes| crc32c::crc32c(bytes).into()),
    ]);
    all
}
