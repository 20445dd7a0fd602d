//! Runs every workload under callgrind. The script `count-instructions` starts it and makes a table of the result.

use workloads::codecs;

fn main() {
    workloads::run_for_callgrind(workloads::all(codecs::workloads()));
}
