//! Runs the workloads with this crate and others, for the script `compare`.
//!
//! | argument | effect |
//! |---|---|
//! | none | runs each operation once, for callgrind |
//! | `time` | prints the time of each operation, in nanoseconds |
//! | `shapes` | the same, only for large values, tiny batches, real producers' batches and checksums |
//! | `sizes` | prints the output size of each compressor |
//! | `inputs DIR` | writes the messages that the Go and Java programs read, named after their workloads |
//!
//! The feature `native` builds the library with its own `native`, and keeps only the workloads that this affects.

#[cfg(feature = "native")]
mod bare_loops;
mod codecs;
mod compressed;
#[cfg_attr(feature = "native", expect(dead_code, reason = "this build runs only some workloads with it"))]
mod kafka_protocol;
#[cfg_attr(feature = "native", expect(dead_code, reason = "this build runs only some workloads with it"))]
mod krabka;
mod shapes;

use std::path::Path;
use std::process::ExitCode;
use workloads::timing::print_times;
use workloads::workload::{Workload, encoded};
use workloads::{consume, fetch, offset_fetch, produce, share_fetch};

/// The way of this build's views and functions.
const OURS: &str = if cfg!(feature = "native") { "native" } else { "view" };

fn main() -> ExitCode {
    let args: Vec<_> = std::env::args().skip(1).collect();
    match args.iter().map(String::as_str).collect::<Vec<_>>()[..] {
        [] => workloads::run_for_callgrind(all()),
        ["time"] => print_times(all()),
        ["shapes"] => print_times(other_shapes()),
        ["sizes"] => codecs::print_sizes(OURS),
        ["inputs", folder] => write_inputs(Path::new(folder)),
        _ => {
            eprintln!("usage: kafka-view-peers [time | shapes | sizes | inputs DIR]");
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
    more.extend(compressed::by_delivery("portable"));
    more.extend(krabka::compressed_workloads());
    more.extend(shapes::uncompressed());
    more.extend(shapes::checksums());
    workloads::all(more)
}

#[cfg(feature = "native")]
fn all() -> Vec<Workload> {
    let mut all = codecs::workloads(OURS);
    // In one program, so that their rounds alternate.
    all.extend(compressed::by_delivery(OURS));
    all.extend(bare_loops::workloads());
    all.extend(krabka::compressed_workloads());
    all.extend(shapes::zstd(OURS));
    all.sort_by(|a, b| a.name.cmp(&b.name));
    all
}

fn other_shapes() -> Vec<Workload> {
    const SHAPES: [&str; 3] = ["values of 100 kB", "100 batches of 1 record", "small transactions"];
    let mut all = consume::workloads();
    for (name, bytes) in consume::responses() {
        all.extend([krabka::consume(name, &bytes), kafka_protocol::consume(name, &bytes)]);
    }
    all.retain(|workload| SHAPES.iter().any(|shape| workload.name.ends_with(shape)));
    all.extend(shapes::uncompressed());
    all.extend(shapes::zstd(OURS));
    all.extend(shapes::checksums());
    all.sort_by(|a, b| a.name.cmp(&b.name));
    for ways in all.chunk_by_mut(|a, b| a.name == b.name) {
        let expected = ways[0].checksum();
        assert!(ways.iter_mut().all(|way| way.checksum() == expected), "the results of {} differ", ways[0].name);
    }
    all
}

fn write_inputs(folder: &Path) {
    let others = [("read Fetch", fetch::response()), ("read Produce", encoded(&produce::request(), produce::VERSION))];
    let share_fetches = share_fetch::responses().into_iter().chain(consume::responses());
    let plain =
        share_fetches.chain(offset_fetch::responses()).chain(others).map(|(name, bytes)| (name.to_owned(), bytes));
    for (name, bytes) in plain.chain(compressed::responses()) {
        std::fs::write(folder.join(name), bytes).expect("the folder is writable");
    }
}
