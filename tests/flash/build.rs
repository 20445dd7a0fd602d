//! Writes the memory map of the emulated Cortex-M3, and keeps the frame sizes of functions in the program.

use std::{env, fs, path::PathBuf};

fn main() {
    println!("cargo::rerun-if-changed=build.rs");
    println!("cargo::rustc-link-arg-bin=flash=-emain");
    let out = PathBuf::from(env::var_os("OUT_DIR").expect("cargo sets OUT_DIR"));
    // The program does not use the section with the frame sizes, so the linker would drop it.
    fs::write(
        out.join("stack.x"),
        "SECTIONS { .stack_sizes (INFO) : { KEEP(*(.stack_sizes)); } } INSERT AFTER .text;\n",
    )
    .expect("OUT_DIR is writable");
    println!("cargo::rustc-link-search={}", out.display());
    println!("cargo::rustc-link-arg-bin=flash=-Tstack.x");
    // The memory map of QEMU's mps2-an385.
    fs::write(
        out.join("memory.x"),
        "MEMORY { FLASH : ORIGIN = 0, LENGTH = 4M RAM : ORIGIN = 0x20000000, LENGTH = 4M }\n",
    )
    .expect("OUT_DIR is writable");
    if env::var("CARGO_CFG_TARGET_OS").is_ok_and(|os| os == "none") {
        println!("cargo::rustc-link-arg-bin=count=-Tlink.x");
    }
}
