//! Sets `kafka_view_small` on microcontrollers, where flash and stack matter more than speed.
//! Also sets `kafka_view_zstd_heap_free` if zstd is decompressed in the caller's memory rather than on the heap.

use std::env;

/// The values of `target_os` for bare metal and for real-time operating systems.
const EMBEDDED_SYSTEMS: &[&str] = &["none", "espidf", "nuttx", "rtems", "solid_asp3", "xous", "zephyr"];

fn main() {
    println!("cargo::rerun-if-changed=build.rs");
    let os = env::var("CARGO_CFG_TARGET_OS").expect("cargo describes the target");
    let pointer_width = env::var("CARGO_CFG_TARGET_POINTER_WIDTH").expect("cargo describes the target");
    // 64-bit code without an operating system is a kernel or a hypervisor.
    if EMBEDDED_SYSTEMS.contains(&os.as_str()) && pointer_width != "64" {
        println!("cargo::rustc-cfg=kafka_view_small");
    }
    if cfg!(feature = "zstd-decode") && !cfg!(any(feature = "zstd", feature = "zstd-native")) {
        println!("cargo::rustc-cfg=kafka_view_zstd_heap_free");
    }
}
