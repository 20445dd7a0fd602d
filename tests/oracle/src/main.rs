//! Sends mutated messages to Kafka's own readers and to ours. Every difference must be a deliberate one.
//!
//! One thread writes questions to the oracle. Another reads its answers and decodes the same bytes. The limited
//! capacity of the pipe keeps the two close together.

mod check;
mod model;
mod mutate;
mod report;
mod rewriting;

use mutate::{Input, Mutator, Vector};
use report::Report;
use std::io::{BufRead, BufReader, BufWriter, Write};
use std::process::{Command, ExitCode, Stdio};
use std::sync::mpsc;
use std::time::Instant;
use test_support::rng::Rng;
use test_support::{java, project};

fn main() -> ExitCode {
    let arguments: Vec<String> = std::env::args().collect();
    let number = |at: usize, default: u64| match arguments.get(at).map(|text| text.parse()) {
        None => default,
        Some(Ok(number)) => number,
        Some(Err(_)) => fail(&format!("{} is not a number", arguments[at])),
    };
    let (count, seed) = (number(1, 1_000_000), number(2, 1));
    let release = java::cluster(&["version"]).trim_end().to_owned();
    let vectors = Vector::of_release(&release);
    if vectors.is_empty() {
        fail(&format!("there are no vectors of Kafka {release}"));
    }
    println!("Kafka {release}");
    let changes = compare_rewriting(&vectors);
    println!("{changes} names and addresses changed in {} messages, and nothing else", vectors.len());

    let mutator = Mutator::new(vectors);
    println!("{} messages, {} versions; seed {seed}", mutator.messages(), mutator.pairs());
    let mut rng = Rng::new(seed);
    let inputs = (0..count).map(move |id| mutator.input(id, &mut rng));
    let inputs = inputs.chain([model::MAX_ELEMENTS, model::MAX_ELEMENTS + 1].map(Input::with_long_array));

    // Kafka has had limits on the number of tagged fields and array elements since 4.4.
    let version: Vec<u32> = release.split('.').filter_map(|part| part.parse().ok()).collect();
    let has_limits = version >= vec![4, 4];
    let mut report = Report::default();
    let mut start = None;
    for (id, (input, answer)) in ask(inputs).enumerate() {
        // Do not count the time that the oracle needs to start.
        start.get_or_insert_with(Instant::now);
        report.add(&input, &check::check(id, &input, &answer, has_limits));
    }
    report.print(start.map_or(0.0, |start| start.elapsed().as_secs_f64()));
    if report.is_good() { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}

/// Sends inputs to the oracle, and returns each with its answer.
fn ask(inputs: impl Iterator<Item = Input> + Send + 'static) -> impl Iterator<Item = (Input, String)> {
    let mut java =
        match Command::new(project("tests/kafka/oracle")).stdin(Stdio::piped()).stdout(Stdio::piped()).spawn() {
            Ok(child) => child,
            Err(error) => fail(&format!("cannot start the oracle: {error}")),
        };
    let (Some(stdin), Some(stdout)) = (java.stdin.take(), java.stdout.take()) else { fail("the oracle has no pipes") };
    let (to_reader, questions) = mpsc::channel::<Input>();
    std::thread::spawn(move || {
        let mut pipe = BufWriter::new(stdin);
        for (id, input) in inputs.enumerate() {
            let (name, hex) = (input.message.name(), hex::encode(&input.bytes));
            let line = format!(r#"{{"id":{id},"message":"{name}","version":{},"hex":"{hex}"}}"#, input.version);
            if to_reader.send(input).is_err() || writeln!(pipe, "{line}").is_err() {
                break;
            }
        }
    });
    let mut answers = BufReader::with_capacity(1 << 18, stdout).lines();
    questions.into_iter().map(move |input| match answers.next() {
        Some(Ok(answer)) => (input, answer),
        _ => fail(&format!("the oracle ended; the next question was {input}")),
    })
}

/// Checks that Kafka sees exactly the changes in rewritten vectors. Returns their number.
fn compare_rewriting(vectors: &[Vector]) -> usize {
    let inputs: Vec<_> = rewriting::inputs(vectors).collect();
    let mut answers = ask(inputs.into_iter());
    let mut changes = 0;
    while let (Some((original, before)), Some((_, after))) = (answers.next(), answers.next()) {
        changes += rewriting::check(&original, [&before, &after]).unwrap_or_else(|fault| fail(&fault));
    }
    changes
}

fn fail(why: &str) -> ! {
    eprintln!("compare: {why}");
    std::process::exit(2)
}
