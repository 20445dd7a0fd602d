//! `.ci/setup` changes the system only if the user has asked for it.
#![cfg(all(target_os = "linux", target_arch = "x86_64"))]

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::process::Command;
use test_support::project;

const SCRIPTS: [&str; 2] = ["tests/embedded/run builds", "firmware/try"];

#[test]
fn a_script_installs_nothing_unasked() {
    for script in SCRIPTS {
        let error = failure("unasked", script);
        assert!(error.contains("or set KAFKA_VIEW_SETUP=1") && !error.contains("apt-get ran"), "{script}: {error}");
    }
}

#[test]
fn each_way_to_ask_starts_the_installation() {
    for command in [
        ".ci/setup wasm32-unknown-unknown",
        "KAFKA_VIEW_SETUP=1 tests/embedded/run builds",
        "source .ci/steps && tests/embedded/run builds",
    ] {
        let error = failure("asked", command);
        assert!(error.contains("apt-get ran"), "{command}: {error}");
    }
}

/// Runs a command as if by root, where no package is installed and rustup has no targets. Returns its complaint.
fn failure(test: &str, command: &str) -> String {
    let mocks = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("setup-{test}"));
    fs::create_dir_all(&mocks).unwrap();
    let failing = ["rustup", "dpkg-query", "cargo", "java", "qemu-system-arm"].map(|name| (name, "exit 1"));
    for (name, script) in [("apt-get", "echo apt-get ran; exit 1"), ("id", "echo 0")].into_iter().chain(failing) {
        fs::write(mocks.join(name), format!("#!/bin/sh\n{script}\n")).unwrap();
        fs::set_permissions(mocks.join(name), fs::Permissions::from_mode(0o755)).unwrap();
    }
    let path = format!("{}:{}", mocks.display(), std::env::var("PATH").unwrap());
    let mut shell = Command::new("bash");
    shell.args(["-c", command]).current_dir(project("")).env("PATH", path).env("TMPDIR", &mocks);
    let output = shell.env_remove("KAFKA_VIEW_SETUP").env_remove("TOOLCHAIN").output().unwrap();
    assert!(!output.status.success(), "{command} passed");
    String::from_utf8(output.stderr).unwrap()
}
