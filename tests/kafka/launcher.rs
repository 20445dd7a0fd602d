//! Tests that `tests/kafka/cluster` refuses bad arguments before it downloads, starts or deletes anything.
#![cfg(target_os = "linux")]

use std::process::Command;
use test_support::project;

#[test]
fn bad_arguments_are_named() {
    let cache = format!("{}/no-clusters", env!("CARGO_TARGET_TMPDIR"));
    for (release, args, cause) in [
        ("4.4", "begin", "cluster start [PORT [NODES]]"),
        ("4.4", "start 70000", "'70000' is not a port"),
        ("4.4", "start 24900 2", "1 or 3 nodes, not '2'"),
        ("4.4", "start 24900 1 num.partitions", "'num.partitions' is not a property"),
        ("4.4", "stop ..", "'..' is not a port"),
        ("4.4", "kill 24900 1", "no cluster on port 24900"),
        ("3.9", "tool share-groups", "unknown tool 'share-groups'"),
        ("latest", "jars", "KAFKA_VERSION is 'latest'"),
    ] {
        let mut cluster = Command::new(project("tests/kafka/cluster"));
        cluster.args(args.split(' ')).env("KAFKA_VERSION", release).env("XDG_CACHE_HOME", &cache);
        let output = cluster.output().unwrap();
        let error = String::from_utf8(output.stderr).unwrap();
        assert!(!output.status.success() && output.stdout.is_empty() && error.contains(cause), "{args}: {error}");
    }
}
