//! Runs the manual's programs unchanged, on input that fails in part.
//!
//! `programs/` has a copy of each. A program's functions are private, so its tests are in the module that includes it.

use std::cell::RefCell;
use test_support::project;

thread_local!(static PRINTED: RefCell<Vec<String>> = const { RefCell::new(Vec::new()) });

/// Replaces the standard macro in the modules below, so that [`printed`] gets the line.
macro_rules! println {
    ($($argument:tt)*) => { $crate::manual::PRINTED.with_borrow_mut(|lines| lines.push(format!($($argument)*))) };
}

macro_rules! eprintln {
    ($($argument:tt)*) => { println!("error: {}", format_args!($($argument)*)) };
}

/// Includes a program, and tests that the pages show the same code. `as` gives the tag of a block that is no doctest.
macro_rules! program {
    ($file:literal in $($page:literal),+ $(as $tag:literal)?) => {
        include!(concat!("programs/", $file));

        #[test]
        fn is_in_the_manual() {
            let block = concat!("```rust", $(",", $tag,)? "\n", include_str!(concat!("programs/", $file)), "```");
            $( assert!($crate::manual::shown($page).contains(block), "copy the code from {} to {}", $page, $file); )+
        }
    };
}

mod offset_fetch;
mod servers;
mod share_fetch;
mod taps;

/// Takes the lines that this thread has printed.
fn printed() -> Vec<String> {
    PRINTED.take()
}

/// What a reader sees of a Markdown page, or of the reference in a Rust module, whose doctests can have hidden lines.
fn shown(path: &str) -> String {
    let text = read(path);
    if path.ends_with(".md") {
        return text;
    }
    let reference = text.lines().filter_map(|line| line.strip_prefix("//!"));
    let lines = reference.map(|line| line.strip_prefix(' ').unwrap_or(line));
    lines.filter(|line| !line.starts_with("# ")).flat_map(|line| [line, "\n"]).collect()
}

fn read(path: &str) -> String {
    std::fs::read_to_string(project(path)).unwrap()
}
