//! Access to Kafka itself: its classes, its schemas and a broker.
//!
//! Tests that use this module are marked `#[ignore = "needs .."]`, and `tests/kafka/run` runs them. Every function panics if
//! something that it needs is missing.

use crate::project;
use std::fmt::Display;
use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

/// Returns the address of the broker that `tests/kafka/run` started.
pub fn broker() -> String {
    std::env::var("KAFKA_BROKER").expect("KAFKA_BROKER should be the address of a broker: use tests/kafka/run")
}

/// Runs `tests/kafka/cluster`, and returns its output.
pub fn cluster(args: &[&str]) -> String {
    output(launcher().args(args), "")
}

/// Returns the answers of a program in `tests/kafka/java` to some lines.
pub fn answers<T: Display>(program: &str, lines: &[T]) -> String {
    ask(&mut launcher(), program, lines)
}

/// Same as [`answers`], with the classes of a Kafka release, such as `"3.9"`.
pub fn answers_of<T: Display>(release: &str, program: &str, lines: &[T]) -> String {
    ask(launcher().env("KAFKA_VERSION", release), program, lines)
}

fn ask<T: Display>(launcher: &mut Command, program: &str, lines: &[T]) -> String {
    let input: String = lines.iter().map(|line| format!("{line}\n")).collect();
    output(launcher.arg("java").arg(project("tests/kafka/java").join(program)), &input)
}

/// Returns the jars of a Kafka release, such as `"3.9"`.
pub fn jars(release: &str) -> Vec<PathBuf> {
    let classpath = output(launcher().arg("jars").env("KAFKA_VERSION", release), "");
    let folder = classpath.trim_end().trim_end_matches('*');
    std::fs::read_dir(folder).unwrap().map(|jar| jar.unwrap().path()).collect()
}

/// Returns the text of each message schema in a jar. Needs `unzip`.
pub fn schemas(jar: &Path) -> Vec<String> {
    let is_schema = |entry: &&str| {
        ["common/message/", "common/metadata/", "message/"].iter().any(|folder| entry.starts_with(folder))
            && entry.ends_with(".json")
            // Private to Kafka Streams clients. To a broker it is opaque user data.
            && !entry.ends_with("/SubscriptionInfoData.json")
    };
    let read = |entry| output(Command::new("unzip").arg("-p").arg(jar).arg(entry), "");
    let entries = output(Command::new("unzip").arg("-Z1").arg(jar), "");
    entries.lines().filter(is_schema).map(read).collect()
}

fn launcher() -> Command {
    Command::new(project("tests/kafka/cluster"))
}

/// Runs a command that must succeed. A thread writes the input, so that a full pipe cannot block both sides.
fn output(command: &mut Command, input: &str) -> String {
    let child = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn();
    let mut child = child.unwrap_or_else(|error| panic!("cannot start {command:?}: {error}"));
    let mut stdin = child.stdin.take().unwrap();
    std::thread::scope(|scope| {
        let writer = scope.spawn(move || stdin.write_all(input.as_bytes()));
        let output = child.wait_with_output().unwrap();
        assert!(output.status.success(), "{command:?} failed with {}", output.status);
        writer.join().unwrap().expect("the command should read all of its input");
        String::from_utf8(output.stdout).unwrap()
    })
}
