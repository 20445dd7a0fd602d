//! The limits on flash, stack and instructions stay in force when the default compiler changes.
#![cfg(target_os = "linux")]

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::process::Command;
use test_support::project;

/// The checks that compare with a page of the manual.
const CHECKS: [&str; 4] = [
    "tests/flash/measure check",
    "tests/stack/measure",
    "client/size/measure check",
    "benches/count-instructions check",
];

#[test]
fn a_check_says_how_to_install_its_compiler() {
    for check in CHECKS.into_iter().chain(["firmware/check"]) {
        let error = failure("missing", check, "", "exit 1");
        assert!(error.contains("and run: rustup toolchain install 1."), "{check}: {error}");
    }
}

#[test]
fn a_check_installs_and_uses_its_compiler() {
    // Only the compiler's commit differs from the page's, so the check stops before it builds anything.
    for check in CHECKS {
        let error = failure("installed", check, "", r#"echo "$3" >"$(dirname "$0")/installed""#);
        assert!(error.contains("has no figures for rustc 1.") && error.contains("(pinned)"), "{check}: {error}");
    }
}

#[test]
fn a_check_refuses_the_figures_of_another_compiler() {
    for check in CHECKS {
        let error = failure("another", check, "+future", "exit 1");
        assert!(error.contains("has no figures for rustc 2.0.0") && error.contains(" update"), "{check}: {error}");
    }
}

/// Runs a check where the default compiler is Rust 2.0, and rustup is this script. Returns its complaint.
fn failure(test: &str, check: &str, toolchain: &str, rustup: &str) -> String {
    const RUSTC: &str = r#"
        if [ "$1" = --print ]; then echo /
        elif grep -qsx "${RUSTUP_TOOLCHAIN-default}" "$(dirname "$0")/installed"; then echo "rustc $RUSTUP_TOOLCHAIN (pinned)"
        else echo "rustc 2.0.0 (default)"
        fi"#;
    let mocks = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("toolchain-{test}"));
    fs::create_dir_all(&mocks).unwrap();
    fs::write(mocks.join("installed"), "").unwrap();
    for (name, script) in [("rustc", RUSTC), ("rustup", rustup), ("cargo", "exit 1")] {
        fs::write(mocks.join(name), format!("#!/bin/sh\n{script}\n")).unwrap();
        fs::set_permissions(mocks.join(name), fs::Permissions::from_mode(0o755)).unwrap();
    }
    let path = format!("{}:{}", mocks.display(), std::env::var("PATH").unwrap());
    let mut shell = Command::new("sh");
    shell.args(["-c", check]).current_dir(project("")).env("PATH", path).env("TOOLCHAIN", toolchain);
    let output = shell.output().unwrap();
    assert!(!output.status.success(), "{check} passed");
    String::from_utf8(output.stderr).unwrap()
}
