//! Times the reading of an OffsetFetch response by `committed_offsets`, and writes that response to the path in its
//! argument. The script `beside-java` starts it.

use workloads::workload::encoded;
use workloads::{offset_fetch, timing};

fn main() {
    let path = std::env::args().nth(1).expect("usage: beside_java FILE");
    std::fs::write(path, encoded(&offset_fetch::response(), 9)).expect("the file is writable");
    timing::print_times(
        offset_fetch::workloads().into_iter().filter(|workload| workload.way == "committed_offsets").collect(),
    );
}
