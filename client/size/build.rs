//! Sets the entry point, and keeps the frame sizes of functions in the program.

fn main() {
    println!("cargo::rerun-if-changed=stack.x");
    println!("cargo::rustc-link-arg-bins=-emain");
    println!("cargo::rustc-link-arg-bins=-T{}/stack.x", env!("CARGO_MANIFEST_DIR"));
}
