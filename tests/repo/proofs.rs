//! Checks that `tests/panic-free` calls every public function of the library and of the client.
//!
//! Only the compiler knows which `next` a call means, so this test asks it. In a copy of the project, each function of
//! the library loses its documentation and is deprecated, with its file and line as the note. Then `missing_docs` lists
//! the public functions, and `deprecated` lists the calls.
//!
//! The library has the features of the panic proof, so functions that need `alloc` are exempt. So are hidden ones.
//! A function in a trait or a macro counts once, however often it is implemented or expanded.
//! Implementations of other crates' traits, such as `Iterator` and `Debug`, are not tracked.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;
use std::process::Command;

/// Traits that users implement and the library calls.
const CALLBACKS: [&str; 6] = [
    "pub trait Editor",
    "pub trait Tree",
    "pub trait Visitor",
    "pub trait TokenSource",
    "pub trait Storage",
    "pub trait Handler",
];

/// The client's proof says why it has no adapters.
const EXEMPT: [&str; 2] = ["client/src/adapters", "client/src/blocking"];

#[test]
#[ignore = "needs another build of the library: .ci/run runs it"]
fn the_proofs_call_every_public_function() {
    let (root, copy) = (Path::new(env!("CARGO_MANIFEST_DIR")), Path::new(env!("CARGO_TARGET_TMPDIR")).join("proofs"));
    copy_project(root, &copy);
    let mut cargo = Command::new(env!("CARGO"));
    cargo.current_dir(&copy).args(["check", "--message-format=short", "--target-dir=target"]);
    let panic_free = warnings(cargo.args(["--manifest-path=tests/panic-free/Cargo.toml", "--package=panic-free*"]));

    // The panic proof is a workspace of its own: its paths are relative, and the library's are absolute.
    let public = public_functions(&panic_free, &format!("{}/", copy.canonicalize().unwrap().display()));
    assert!(public.len() > 200, "only {} functions were found:\n{panic_free}", public.len());
    let (client, library): (BTreeSet<_>, BTreeSet<_>) =
        public.iter().copied().partition(|place| place.starts_with("client/"));
    assert!(client.len() > 50, "only {} functions of the client were found", client.len());
    let mut missing = String::new();
    for (proof, public, called) in [
        ("panic-free", &library, calls(&panic_free, "src/")),
        ("panic-free/client", &client, calls(&panic_free, "client/src/")),
    ] {
        for place in public.difference(&called) {
            let (file, line) = place.split_once(':').unwrap();
            let source = fs::read_to_string(root.join(file)).unwrap();
            let signature = source.lines().nth(line.parse::<usize>().unwrap() - 1).unwrap().trim();
            missing += &format!("tests/{proof} does not call {place}: {signature}\n");
        }
    }
    assert!(missing.is_empty(), "\n{missing}");
    println!("the proofs call all {} public functions", public.len());
}

/// Shows that the check can fail.
#[test]
fn functions_of_the_same_name_are_told_apart() {
    let library = "\
pub struct Called;
impl Called {
    /// Documented.
    pub fn next(&self) {}
}
pub struct Forgotten;
impl Forgotten {
    /// Documented.
    #[inline]
    pub const fn next(&self) {}
}
mod private {
    pub fn next() {}
}
pub mod proof;";
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join("same-name");
    update(&folder.join("lib.rs"), mark_functions("lib.rs", library).as_bytes());
    update(&folder.join("proof.rs"), b"/// Not Forgotten::next().\npub fn run() { crate::Called.next() }");
    let args = ["lib.rs", "--crate-type=lib", "--emit=metadata", "--error-format=short", "--warn=missing_docs"];
    let warnings = warnings(Command::new("rustc").current_dir(folder).args(args));
    assert_eq!(public_functions(&warnings, ""), ["lib.rs:4", "lib.rs:10"].into());
    assert_eq!(calls(&warnings, "proof.rs"), ["lib.rs:4"].into());
}

/// Copies the files that git does not ignore, and marks the functions of the library and the client.
fn copy_project(root: &Path, copy: &Path) {
    let args = ["ls-files", "--cached", "--others", "--exclude-standard"];
    let files = Command::new("git").current_dir(root).args(args).output().unwrap();
    assert!(files.status.success(), "{files:?}");
    for file in String::from_utf8(files.stdout).unwrap().lines().filter(|file| root.join(file).is_file()) {
        let mut content = fs::read(root.join(file)).unwrap();
        let is_in = |folders: &[&str]| folders.iter().any(|folder| file.starts_with(folder));
        if file.ends_with(".rs") && is_in(&["src/", "client/src/"]) && !is_in(&EXEMPT) {
            content = mark_functions(file, &String::from_utf8(content).unwrap()).into_bytes();
        }
        if file == "src/lib.rs" || file == "client/src/lib.rs" {
            content.splice(..0, *b"#![allow(deprecated)] ");
        }
        update(&copy.join(file), &content);
    }
}

/// Writes a file only if it differs, so that cargo can reuse its last build.
fn update(path: &Path, content: &[u8]) {
    if !fs::read(path).is_ok_and(|old| old == content) {
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, content).unwrap();
    }
}

/// Deprecates each function that may be public, and removes its documentation. Lines keep their numbers.
fn mark_functions(file: &str, source: &str) -> String {
    let mut lines: Vec<String> = Vec::new();
    let mut is_in_trait = false;
    for line in source.lines() {
        if line.starts_with("pub trait ") && !CALLBACKS.iter().any(|callback| line.starts_with(callback)) {
            is_in_trait = !line.ends_with('}');
        } else if line == "}" {
            is_in_trait = false;
        }
        let code = line.trim_start();
        let is_function = code.starts_with("pub ") && code.contains(" fn ") || is_in_trait && code.starts_with("fn ");
        if !is_function {
            lines.push(line.to_owned());
            continue;
        }
        let attribute = format!("#[deprecated = \"{file}:{}\"]", lines.len() + 1);
        for above in lines.iter_mut().rev() {
            let code = above.trim_start();
            if code.starts_with("//") || code.starts_with("#[doc =") {
                above.clear();
            } else if code.is_empty() || code.ends_with(['{', '}', ';']) {
                break;
            }
        }
        lines.push(format!("{attribute} {code}"));
    }
    lines.join("\n")
}

/// Runs a compiler, and returns its warnings, one per line.
fn warnings(compiler: &mut Command) -> String {
    let output = compiler.arg("--color=never").env_remove("RUSTFLAGS").output().unwrap();
    let warnings = String::from_utf8(output.stderr).unwrap();
    let errors: Vec<_> = warnings.lines().filter(|line| !line.contains("warning: ")).collect();
    assert!(output.status.success(), "{}", errors.join("\n"));
    warnings
}

/// The file and line of each public function in `folder`, relative to that folder.
fn public_functions<'a>(warnings: &'a str, folder: &str) -> BTreeSet<&'a str> {
    let function = |warning: &'a str| {
        let (place, item) = warning.strip_prefix(folder)?.split_once(": warning: missing documentation for ")?;
        let (place, _column) = place.rsplit_once(':')?;
        (item.ends_with("function") || item.ends_with("method")).then_some(place)
    };
    warnings.lines().filter_map(function).collect()
}

/// The file and line of each function that is called from a file whose path starts with `proof`.
///
/// An unused import or a call in dead code would count without proving anything. `.ci/lint hosts` rejects both. This test ignores
/// other warnings, because a new compiler may add some.
fn calls<'a>(warnings: &'a str, proof: &str) -> BTreeSet<&'a str> {
    let function = |warning: &'a str| {
        let (_place, item) = warning.strip_prefix(proof)?.split_once(": warning: use of deprecated ")?;
        Some(item.rsplit_once(' ')?.1)
    };
    warnings.lines().filter_map(function).collect()
}
