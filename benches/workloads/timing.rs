//! Times workloads, for comparisons with programs in other languages.

use super::workload::Workload;
use std::time::{Duration, Instant};

// The Go and Java programs in `benches/peers` use the same values.
const ROUNDS: usize = 160;
const MIN_ROUND: Duration = Duration::from_millis(1);

/// Prints the best time of all rounds. Each round runs every workload, so a busy moment of the machine affects all.
///
/// The variable `ONLY` selects the workloads whose names contain it.
pub fn print_times(mut all: Vec<Workload>) {
    let only = std::env::var("ONLY").unwrap_or_default();
    all.retain(|workload| workload.name.contains(&only));
    let mut times = vec![(1, f64::INFINITY); all.len()];
    // The time of a large copy depends on where its buffers lie, so all ways write into the same one.
    let mut output = Vec::with_capacity(all.iter().map(Workload::len).max().unwrap_or(0));
    for _ in 0..ROUNDS {
        for (w, (operations, best)) in all.iter_mut().zip(&mut times) {
            let mut time = w.with_output(&mut output, |w| time_of(w, *operations));
            while time < MIN_ROUND {
                *operations *= 2;
                time = w.with_output(&mut output, |w| time_of(w, *operations));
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
