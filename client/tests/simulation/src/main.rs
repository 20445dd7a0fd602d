//! Runs many schedules on all cores, traces one, or prints the digests of their wire transcripts.
//! It also runs and traces the ordinary trials.

use client_simulation::ordinary::{self, Property, Role};
use client_simulation::schedule::{self, Client};
use client_simulation::transcript;
use std::panic::catch_unwind;
use std::process::ExitCode;

const USAGE: &str = "usage: simulate all|producer|consumer|share|group|outbox|hostile COUNT [FIRST_SEED]
       simulate producer|consumer|share|group|outbox|hostile --trace SEED
       simulate all|producer|consumer|share|group|outbox|hostile --transcripts COUNT
       simulate ordinary all|producer|consumer|share|group|outbox COUNT [FIRST_SEED]
       simulate ordinary producer|consumer|share|group|outbox --trace SEED";

fn main() -> ExitCode {
    let args: Vec<_> = std::env::args().skip(1).collect();
    run(&args.iter().map(String::as_str).collect::<Vec<_>>()).unwrap_or_else(|| {
        eprintln!("{USAGE}");
        ExitCode::from(2)
    })
}

fn run(args: &[&str]) -> Option<ExitCode> {
    let (name, args) = args.split_first()?;
    let clients: Vec<_> = match *name {
        "ordinary" => return run_ordinary(args),
        "all" => Client::HONEST.into(),
        "hostile" => vec![Client::Hostile],
        _ => Client::HONEST.into_iter().filter(|client| client.name() == *name).collect(),
    };
    let (count, first): (u64, u64) = match (&clients[..], args) {
        ([client], ["--trace", seed]) => {
            client_simulation::trace::enable();
            client.run(seed.parse().ok()?);
            return Some(ExitCode::SUCCESS);
        }
        ([_, ..], ["--transcripts", count]) => {
            print_transcripts(&clients, count.parse().ok()?);
            return Some(ExitCode::SUCCESS);
        }
        ([_, ..], [count]) => (count.parse().ok()?, 0),
        ([_, ..], [count, first]) => (count.parse().ok()?, first.parse().ok()?),
        _ => return None,
    };
    let count = count.div_ceil(clients.len() as u64);
    for client in clients {
        match schedule::run_all(client, first..first.checked_add(count)?) {
            Ok(tally) => {
                println!("{}: {count} schedules passed", client.name());
                tally.iter().for_each(|(event, count)| println!("{count:>12} {event}"));
            }
            Err(failure) => {
                println!("{failure}");
                return Some(ExitCode::FAILURE);
            }
        }
    }
    Some(ExitCode::SUCCESS)
}

/// Runs `COUNT` trials for each role, and prints every violation.
fn run_ordinary(args: &[&str]) -> Option<ExitCode> {
    let (name, args) = args.split_first()?;
    let roles = Vec::from_iter(Role::ALL.into_iter().filter(|role| ["all", role.name()].contains(name)));
    let (count, first): (u64, u64) = match (&roles[..], args) {
        ([_], ["--trace", seed]) => {
            client_simulation::trace::enable();
            (1, seed.parse().ok()?)
        }
        ([_, ..], [count]) => (count.parse().ok()?, 0),
        ([_, ..], [count, first]) => (count.parse().ok()?, first.parse().ok()?),
        _ => return None,
    };
    let mut exit_code = ExitCode::SUCCESS;
    for role in roles {
        let mut passed = 0;
        for seed in first..first.checked_add(count)? {
            let violations = match catch_unwind(|| ordinary::run(role, seed)) {
                Ok(verdict) => Property::ALL.into_iter().filter_map(|property| verdict.violation(property)).collect(),
                Err(_) => vec![format!("seed {seed}: the trial panicked")],
            };
            passed += u64::from(violations.is_empty());
            for violation in violations {
                println!("{} {violation}", role.name());
                exit_code = ExitCode::FAILURE;
            }
        }
        println!("{}: {passed} of {count} trials passed", role.name());
    }
    Some(exit_code)
}

fn print_transcripts(clients: &[Client], count: u64) {
    for client in clients {
        for seed in 0..count {
            println!("{} {seed} {:016x}", client.name(), transcript::of(|| client.run(seed)));
        }
    }
}
