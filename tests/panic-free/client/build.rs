//! Excuses one panic: that of an `async fn` which is polled after it has finished. The compiler puts it into each of them.
//!
//! The linker leads its callers elsewhere. It then drops that function of `core`, and with it its path to the handler.

use std::process::Command;
use std::{env, fs};

#[path = "../build.rs"]
mod shared;

fn main() {
    shared::main();
    let (symbol, prefix) = (symbol(), if shared::is_bare() { "" } else { "-Wl," });
    println!("cargo::rustc-link-arg-bins={prefix}--wrap={symbol}");
    // The program never runs, so any function will do.
    println!("cargo::rustc-link-arg-bins={prefix}--defsym=__wrap_{symbol}=main");
}

/// The mangled name of the function, which differs between compilers.
fn symbol() -> String {
    let mut rustc = Command::new(env::var("RUSTC").unwrap());
    let output = rustc.args(["--print=target-libdir", "--target", &env::var("TARGET").unwrap()]).output().unwrap();
    let files =
        fs::read_dir(String::from_utf8(output.stdout).unwrap().trim()).unwrap().map(|file| file.unwrap().path());
    let mut rlibs = files.filter(|file| file.extension().is_some_and(|extension| extension == "rlib"));
    let core = rlibs.find(|file| file.file_name().unwrap().to_string_lossy().starts_with("libcore-")).unwrap();
    // An archive starts with the names of its symbols. The number is the length of the name after it.
    let archive = fs::read(core).unwrap();
    let mut names = archive.split(|byte| *byte == 0).filter_map(|name| str::from_utf8(name).ok());
    names.find(|name| name.contains("28panic_const_async_fn_resumed")).expect("core has this function").to_owned()
}
