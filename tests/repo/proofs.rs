//! Checks that two proofs call every public function: that nothing panics (`tests/panic-free`), and that nothing
//! allocates (`tests/no_alloc/main.rs`).
//!
//! This test looks for the names of the functions in the sources of the proofs. It cannot distinguish functions of the
//! same name. The tables at the top of the proofs say where each entry point is called.

use std::fs;
use std::path::{Path, PathBuf};

/// Files with functions that are `pub` but cannot be reached from outside.
const INTERNAL: [&str; 5] = ["wire/reader.rs", "wire/writer.rs", "message.rs", "rewrite/draft.rs", "rewrite/pass.rs"];

/// Functions in `io.rs` that a macro declares, so [`functions`] does not find their names. The proofs do not call the
/// `async` variants: the compiler adds a panic to every `async fn`, for futures that are polled after their end.
const ADAPTERS: [&str; 5] = ["fill", "read_frame", "read_response_preamble", "send", "send_pieces"];

/// Functions of the feature `alloc`, which the proofs do not turn on.
const OF_ALLOC: [&str; 5] = ["append_message", "append_request", "append_response", "append_to", "encode_with"];

/// Every public function in a file of the library.
fn functions(file: &Path) -> Vec<String> {
    let text = fs::read_to_string(file).unwrap();
    let code = text.split("#[cfg(test)]\nmod tests").next().unwrap();
    let lines = code.lines().map(str::trim_start).filter(|line| !line.starts_with("//"));
    let named = lines.filter_map(|line| {
        let rest = line.strip_prefix("pub ")?;
        let rest = rest.strip_prefix("const ").or_else(|| rest.strip_prefix("async ")).unwrap_or(rest);
        let name = rest.strip_prefix("fn ")?;
        // The name is a parameter of a macro.
        Some(name.split(['(', '<']).next()?.to_owned()).filter(|name| !name.starts_with('$'))
    });
    named.collect()
}

fn sources(folder: &Path) -> Vec<PathBuf> {
    let mut files = Vec::new();
    for entry in fs::read_dir(folder).unwrap() {
        let path = entry.unwrap().path();
        if path.is_dir() {
            files.extend(sources(&path));
        } else if path.extension().is_some_and(|extension| extension == "rs") {
            files.push(path);
        }
    }
    files
}

/// The public functions whose names do not occur in a proof.
fn missing_in(proof: &str) -> Vec<String> {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let text = fs::read_to_string(root.join(proof)).unwrap();
    let words: std::collections::HashSet<_> = text.split(|c: char| !c.is_alphanumeric() && c != '_').collect();
    let src = root.join("src");
    let adapters = ADAPTERS.iter().filter(|name| !words.contains(*name)).map(|name| format!("io.rs: {name}"));
    let (mut seen, mut missing) = (0, adapters.collect::<Vec<_>>());
    for file in sources(&src) {
        let name = file.strip_prefix(&src).unwrap().to_str().unwrap().replace('\\', "/");
        for function in functions(&file) {
            seen += 1;
            let is_exempt = INTERNAL.contains(&&*name) || OF_ALLOC.contains(&&*function);
            if !is_exempt && !words.contains(&*function) {
                missing.push(format!("{name}: {function}"));
            }
        }
    }
    assert!(seen > 200, "only {seen} functions were found");
    missing
}

#[test]
fn the_panic_proof_calls_every_function() {
    assert_eq!(missing_in("tests/panic-free/src/main.rs"), Vec::<String>::new());
}

#[test]
fn the_allocation_proof_calls_every_function() {
    assert_eq!(missing_in("tests/no_alloc/main.rs"), Vec::<String>::new());
}

/// Shows that the search can fail.
#[test]
fn missing_functions_are_found() {
    let missing = missing_in("tests/panic-free/Cargo.toml");
    assert!(missing.len() > 150 && missing.contains(&"records/batch_header.rs: base_offset".to_owned()), "{missing:?}");
}
