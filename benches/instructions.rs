//! Runs every workload under callgrind. The script `count-instructions` starts it and makes a table of the result.

mod repeats;

fn main() {
    let mut all = workloads::enabled();
    all.extend(repeats::workloads());
    all.sort_by(|a, b| a.name.cmp(&b.name));
    workloads::run_for_callgrind(all);
}
