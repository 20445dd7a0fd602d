//! Refuses tests that would silently not run, or slow all others down.

use super::docs::{files, read};
use std::path::Path;

/// The unit tests leave out the relay, the stored records and most messages, because that saves two thirds of their build.
#[test]
fn no_unit_test_is_in_a_module_that_the_unit_tests_leave_out() {
    let left_out = LeftOut::read();
    let has_test = |file: &&Path| read(file).lines().map(str::trim).any(is_test_attribute);
    let files = files("src".as_ref());
    let silent =
        Vec::from_iter(files.iter().map(|file| file.as_path()).filter(|file| left_out.has(file)).filter(has_test));
    assert!(silent.is_empty(), "the tests in these files are never compiled, so move them to tests/: {silent:#?}");
}

#[test]
fn the_modules_that_are_left_out_are_found() {
    let left_out = LeftOut::read();
    for file in ["relay.rs", "relay/error.rs", "storage.rs", "messages/metadata.rs", "messages/offset_fetch/answer.rs"]
    {
        assert!(left_out.has(&Path::new("src").join(file)), "{file}");
    }
    for file in ["lib.rs", "messages.rs", "messages/header.rs", "messages/produce.rs", "records/batch.rs"] {
        assert!(!left_out.has(&Path::new("src").join(file)), "{file}");
    }
}

/// rustdoc compiles a crate's doctests as one program, in a temporary folder. If a relative path breaks that program, rustdoc
/// silently compiles each doctest alone, which takes more than twice as long.
#[test]
fn no_merged_doctest_includes_a_relative_path() {
    let mut relative = Vec::new();
    for file in ["src", "client/src", "docs"].into_iter().flat_map(|folder| files(folder.as_ref())) {
        let mut is_merged = false;
        for line in read(&file).lines() {
            if let Some((_, attributes)) = line.split_once("```") {
                let is_alone = ["standalone_crate", "ignore"].iter().any(|word| attributes.contains(word));
                is_merged = !is_alone;
            }
            let is_doc = line.trim_start().starts_with("//") || file.extension().is_some_and(|end| end == "md");
            if is_merged && is_doc && ["include_bytes!(\"", "include_str!(\""].iter().any(|call| line.contains(call)) {
                relative.push(format!("{}: {line}", file.display()));
            }
        }
    }
    assert!(
        relative.is_empty(),
        "start the path at CARGO_MANIFEST_DIR, or mark the block standalone_crate: {relative:#?}"
    );
}

fn is_test_attribute(line: &str) -> bool {
    line.starts_with("#[test]") || (line.starts_with("#[") && line.contains("::test"))
}

/// The modules of the library that `cfg(test)` leaves out.
struct LeftOut {
    top_level: Vec<String>,
    /// The modules in `src/messages/` that stay.
    kept_messages: Vec<String>,
}

impl LeftOut {
    fn read() -> Self {
        let root = read("src/lib.rs");
        let declarations = root.split("not(test))").skip(1).filter_map(|rest| {
            let item = rest.lines().skip(1).find(|line| !line.starts_with("#["))?;
            item.trim_start_matches("pub ").strip_prefix("mod ")?.strip_suffix(';')
        });
        let messages = read("src/messages.rs");
        let (_, rest) = messages.split_once("#[cfg(test)]\nmacro_rules! for_each_built_message").unwrap();
        let (_, rest) = rest.split_once("$callback! {").unwrap();
        let (list, _) = rest.split_once('}').unwrap();
        let kept = list.lines().filter_map(|line| Some(line.split_once(':')?.0.trim()));
        LeftOut { top_level: declarations.map(String::from).collect(), kept_messages: kept.map(String::from).collect() }
    }

    fn has(&self, file: &Path) -> bool {
        let path = file.with_extension("");
        let modules = Vec::from_iter(path.iter().skip(1).map(|name| name.to_str().unwrap()));
        match modules[..] {
            ["messages", message, ..] => !self.kept_messages.iter().any(|kept| kept == message),
            [module, ..] => self.top_level.iter().any(|left_out| left_out == module),
            [] => false,
        }
    }
}
