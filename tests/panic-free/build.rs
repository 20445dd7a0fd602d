//! Passes linker arguments for a host or for bare metal.

pub fn main() {
    println!("cargo::rerun-if-changed=Cargo.toml");
    // On a host the C library has the start-up code and memcpy; bare metal needs only an entry point.
    println!("cargo::rustc-link-arg-bins={}", if is_bare() { "-emain" } else { "-lc" });
}

pub fn is_bare() -> bool {
    std::env::var("CARGO_CFG_TARGET_OS").is_ok_and(|os| os == "none")
}
