//! Runs many schedules on all cores, traces one, or prints the digests of their wire transcripts.

use client_simulation::schedule::{self, Client};
use client_simulation::transcript;
use std::process::ExitCode;

const USAGE: &str = "usage: simulate all|producer|consumer|share|group|outbox|hostile COUNT [FIRST_SEED]
       simulate producer|consumer|share|group|outbox|hostile --trace SEED
       simulate all|producer|consumer|share|group|outbox|hostile --transcripts COUNT";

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

fn print_transcripts(clients: &[Client], count: u64) {
    for client in clients {
        for seed in 0..count {
            println!("{} {seed} {:016x}", client.name(), transcript::of(|| client.run(seed)));
        }
    }
}
