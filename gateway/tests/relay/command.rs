//! The command line.

use std::process::Command;

#[test]
fn the_command_line_is_enough_for_all_addresses() {
    let check = |more: &[&str]| {
        let mut command = Command::new(env!("CARGO_BIN_EXE_kafka-view-gateway"));
        command
            .args(["--check", "--upstream", "broker:9092,other:9092", "--listen", "0.0.0.0:9092"])
            .args(more)
            .output()
            .unwrap()
    };
    assert!(String::from_utf8_lossy(&check(&[]).stderr).contains("needs advertise"));
    assert!(check(&["--advertise", "gateway.local"]).status.success());
}

#[test]
fn it_writes_its_man_page_and_completions() {
    let run = |args: [&str; 2]| {
        let output = Command::new(env!("CARGO_BIN_EXE_kafka-view-gateway")).args(args).output().unwrap();
        assert!(output.status.success(), "{output:?}");
        String::from_utf8(output.stdout).unwrap()
    };
    for shell in ["bash", "zsh", "fish"] {
        assert!(run(["completions", shell]).contains("advertise"));
    }
    let dir = concat!(env!("CARGO_TARGET_TMPDIR"), "/gateway-man");
    run(["man", dir]);
    assert!(std::fs::read_to_string(format!("{dir}/kafka-view-gateway.1")).unwrap().contains("advertise"));
    std::fs::remove_dir_all(dir).unwrap();
}
