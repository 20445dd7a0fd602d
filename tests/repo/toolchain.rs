//! When the default compiler changes, the limits on flash, stack and instructions stay in force, and the lints stay the same.
#![cfg(target_os = "linux")]

use super::docs::{files, read};
use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::process::{Command, Output};
use test_support::project;

/// The checks that compare with a page of the manual.
const CHECKS: [&str; 4] = [
    "tests/flash/measure check",
    "tests/stack/measure",
    "client/size/measure check",
    "benches/count-instructions check",
];

/// A rustup that prints its toolchain and its arguments. It records what it installs in the file `installed`.
const RUSTUP: &str = r#"
    echo "${RUSTUP_TOOLCHAIN-default}: rustup $*"
    case $1 in
    toolchain) printf '%s\n' "$3" components ;;
    component) echo components ;;
    esac >>"$(dirname "$0")/installed""#;

#[test]
fn a_check_says_how_to_install_its_compiler() {
    for check in CHECKS.into_iter().chain(["firmware/check", ".ci/pinned true"]) {
        let error = failure("missing", check, "", "exit 1");
        assert!(error.contains("and run: rustup toolchain install 1."), "{check}: {error}");
    }
}

#[test]
fn a_check_installs_and_uses_its_compiler() {
    // Only the compiler's commit differs from the page's, so the check stops before it builds anything.
    for check in CHECKS {
        let error = failure("installed", check, "", RUSTUP);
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

#[test]
fn a_lint_installs_and_uses_its_compiler_and_target() {
    let version = pinned_version();
    let (output, log) = lint("lint", "");
    assert_eq!(output, format!("{version}: cargo clippy --target device\n"));
    assert!(
        log.contains(&format!("toolchain install {version} --profile minimal --component clippy,rustfmt")),
        "{log}"
    );
    assert!(log.ends_with(&format!("{version}: rustup target add device\n")), "{log}");
}

#[test]
fn a_lint_adds_missing_components() {
    let version = pinned_version();
    let (_, log) = lint("components", &version);
    assert_eq!(log, format!("{version}: rustup component add clippy rustfmt\n{version}: rustup target add device\n"));
}

/// A second installation of the same compiler would only cost time.
#[test]
fn a_lint_keeps_a_default_compiler_of_the_same_version() {
    let (output, log) = lint("default", "default\ncomponents");
    assert_eq!(output, "default: cargo clippy --target device\n");
    assert_eq!(log, "default: rustup target add device\n");
}

#[test]
fn scripts_lint_and_deny_warnings_only_with_the_pinned_compiler() {
    let commands = [
        "cargo clippy",
        "cargo doc",
        "cargo fmt",
        "cargo rustdoc",
        "clippy-driver",
        "rustfmt -",
        "-D warnings",
        "-Dwarnings",
    ];
    let mut pinned = 0;
    for file in files("".as_ref()) {
        let script = read(&file).replace("\\\n", "");
        let is_script = script.starts_with("#!/") || script.starts_with("# shellcheck shell=");
        if !is_script || script.contains("\nuse_pinned_rust") || file == Path::new(".ci/newest") {
            continue;
        }
        for line in script.lines().filter(|line| !line.trim_start().starts_with('#')) {
            if commands.iter().any(|command| line.contains(command)) {
                assert!(line.contains("pinned"), "{file:?} should use .ci/pinned: {line}");
                pinned += 1;
            }
        }
    }
    assert!(pinned > 10, "only {pinned} commands were found");
}

fn pinned_version() -> String {
    read(".ci/toolchain").lines().find_map(|line| line.strip_prefix("pinned_rust=")).unwrap().to_owned()
}

/// Runs clippy through `.ci/pinned`. Returns the output of cargo, and the output of rustup.
fn lint(test: &str, installed: &str) -> (String, String) {
    let output = run(test, ".ci/pinned cargo clippy --target device", "", RUSTUP, installed);
    assert!(output.status.success(), "{output:?}");
    (String::from_utf8(output.stdout).unwrap(), String::from_utf8(output.stderr).unwrap())
}

/// Runs a check where nothing is installed. Returns its complaint.
fn failure(test: &str, check: &str, toolchain: &str, rustup: &str) -> String {
    let output = run(test, check, toolchain, rustup, "");
    assert!(!output.status.success(), "{check} passed");
    String::from_utf8(output.stderr).unwrap()
}

/// Runs a command where rustup is this script, and cargo builds nothing. The lines of `installed` name the toolchains that have the
/// pinned version, and `components` if clippy and rustfmt are present. Any other toolchain is Rust 2.0.
fn run(test: &str, command: &str, toolchain: &str, rustup: &str, installed: &str) -> Output {
    const RUSTC: &str = r#"
        if [ "$1" = --print ]; then [ "$4" = device ] || echo /
        elif grep -qsx "${RUSTUP_TOOLCHAIN-default}" "$(dirname "$0")/installed"; then echo "rustc $PINNED_VERSION (pinned)"
        else echo "rustc 2.0.0 (default)"
        fi"#;
    const CARGO: &str = r#"[ "$1" = clippy ] && echo "${RUSTUP_TOOLCHAIN-default}: cargo $*""#;
    const COMPONENT: &str = r#"grep -qsx components "$(dirname "$0")/installed""#;
    let mocks = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("toolchain-{test}"));
    fs::create_dir_all(&mocks).unwrap();
    fs::write(mocks.join("installed"), format!("{installed}\n")).unwrap();
    let scripts =
        [("rustc", RUSTC), ("rustup", rustup), ("cargo", CARGO), ("clippy-driver", COMPONENT), ("rustfmt", COMPONENT)];
    for (name, script) in scripts {
        fs::write(mocks.join(name), format!("#!/bin/sh\n{script}\n")).unwrap();
        fs::set_permissions(mocks.join(name), fs::Permissions::from_mode(0o755)).unwrap();
    }
    let path = format!("{}:{}", mocks.display(), std::env::var("PATH").unwrap());
    let mut shell = Command::new("sh");
    shell.args(["-c", command]).current_dir(project("")).env("PATH", path).env("TOOLCHAIN", toolchain);
    shell.env("PINNED_VERSION", pinned_version()).env_remove("RUSTUP_TOOLCHAIN").output().unwrap()
}
