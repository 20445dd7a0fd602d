//! Runs every workload under callgrind. The script `count-instructions` starts it and makes a table of the result.

fn main() {
    workloads::run_for_callgrind(workloads::enabled());
}
