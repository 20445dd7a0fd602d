//! Links the test like firmware: the address of an interned string is its index in the log.

fn main() {
    println!("cargo::rerun-if-changed=strings.x");
    println!("cargo::rustc-link-arg=-no-pie");
    println!("cargo::rustc-link-arg=-T{}/strings.x", env!("CARGO_MANIFEST_DIR"));
}
