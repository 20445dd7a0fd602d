//! Runs the workloads with this crate and others, for the script `compare`.
//!
//! | argument | effect |
//! |---|---|
//! | none | runs each operation once, for callgrind |
//! | `time` | prints the time of each operation, in nanoseconds |
//! | `sizes` | prints the output size of each compressor |
//! | `inputs DIR` | writes the messages that the Go and Java programs read, named after their workloads |
//!
//! The feature `native` builds the library with `crc-fast` and `zstd-native`, and keeps only the workloads that they affect.

mod codecs;
#[cfg(not(feature = "native"))]
mod kafka_protocol;
#[cfg(not(feature = "native"))]
mod krabka;

use std::path::Path;
use std::process::ExitCode;
use std::time::{Duration, Instant};
use workloads::workload::{Workload, encoded};
use workloads::{checksum, offset_fetch, share_fetch};

/// The way of this build's views and functions.
const OURS: &str = if cfg!(feature = "native") { "native" } else { "view" };

// The Go and Java programs use the same values.
const ROUNDS: usize = 160;
const MIN_ROUND: Duration = Duration::from_millis(1);

fn main() -> ExitCode {
    let args: Vec<_> = std::env::args().skip(1).collect();
    match args.iter().map(String::as_str).collect::<Vec<_>>()[..] {
        [] => workloads::run_for_callgrind(all()),
        ["time"] => print_times(all()),
        ["sizes"] => codecs::print_sizes(OURS),
        ["inputs", folder] => write_inputs(Path::new(folder)),
        _ => {
            eprintln!("usage: kafka-view-peers [time | sizes | inputs DIR]");
            return ExitCode::from(2);
        }
    }
    ExitCode::SUCCESS
}

#[cfg(not(feature = "native"))]
fn all() -> Vec<Workload> {
    let mut more = kafka_protocol::workloads();
    more.extend(krabka::workloads());
    more.extend(codecs::workloads(OURS));
    for (name, bytes) in share_fetch::responses() {
        more.push(Workload::read(name, "view, 16 tables", &bytes, |bytes| {
            share_fetch::by_view(bytes, |batch| {
                assert_eq!(checksum::by_sixteen_tables(&batch.as_bytes()[21..]), batch.crc())
            })
        }));
    }
    workloads::all(more)
}

#[cfg(feature = "native")]
fn all() -> Vec<Workload> {
    use workloads::records;
    let mut all = codecs::workloads(OURS);
    all.extend(checksum::of_each_size(OURS, kafka_view::records::crc32c));
    all.extend(checksum::of_each_size("crc32c", crc32c::crc32c));
    for (name, bytes) in share_fetch::responses() {
        all.push(Workload::read(name, OURS, &bytes, |bytes| share_fetch::by_view(bytes, records::verify_crc)));
    }
    all.push(Workload::read("read records", OURS, &records::large_batch(), |bytes| {
        records::value_lengths(bytes, records::verify_crc)
    }));
    all.sort_by(|a, b| a.name.cmp(&b.name));
    all
}

fn write_inputs(folder: &Path) {
    let offsets = ("read OffsetFetch", encoded(&offset_fetch::response(), 9));
    for (name, bytes) in share_fetch::responses().into_iter().chain([offsets]) {
        std::fs::write(folder.join(name), bytes).expect("the folder is writable");
    }
}

/// Prints the best time of all rounds. Each round runs every workload, so a busy moment of the machine affects all.
fn print_times(mut all: Vec<Workload>) {
    let mut times = vec![(1, f64::INFINITY); all.len()];
    for _ in 0..ROUNDS {
        for (w, (operations, best)) in all.iter_mut().zip(&mut times) {
            let mut time = time_of(w, *operations);
            while time < MIN_ROUND {
                *operations *= 2;
                time = time_of(w, *operations);
            }
            *best = best.min(time.as_nanos() as f64 / f64::from(*operations));
        }
        // A way finds caches and branch predictors warm if the one before it ran the same code, so the order alternates.
        all.reverse();
        times.reverse();
    }
    for (w, (_, best)) in all.iter().zip(times) {
        println!("{}\t{}\t{best:.2}", w.name, w.way);
    }
}

fn time_of(w: &mut Workload, operations: u32) -> Duration {
    let start = Instant::now();
    for _ in 0..operations {
        std::hint::black_box(w.measured_operation());
    }
    start.elapsed()
}
