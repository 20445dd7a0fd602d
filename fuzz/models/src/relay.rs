//! Fuzzes the relay: on connections with random chunks and partial writes, it agrees with the views and the `Rewriter` on whole frames.
//! Its taps get each byte once, and it confirms exactly the jobs that the broker has answered without an error.
//!
//! One slot serves all connections of an input, so each but the first also checks `reset`.

mod connection;
mod coverage;
mod exchange;
mod expected;
mod frames;
mod jobs;
mod pipe;
mod poll_loop;
mod requests;
mod responses;
mod seen;
mod setup;
mod slot;
mod tapped;
mod verdict;

pub use coverage::{Coverage, Situation};

use crate::Input;
use connection::Connection;
use kafka_view::relay::{JobMemory, Memory, Relay, RequestObserver, ResponseObserver, Tap};
use kafka_view::rewrite::Address;
use seen::Log;
use setup::Setup;
use slot::{Advertise, Slot};
use tapped::Recorder;

const MAX_CONNECTIONS: usize = 4;

/// Input: choices for the buffers, the advertised host, and the connections.
pub fn check(data: &[u8]) -> Coverage {
    let mut input = Input(data);
    match input.byte() % 7 {
        0 | 1 => check_with(&mut Memory::<400, 150, 100_000, 3>::with_sizes(), input),
        2 => check_with(&mut Memory::<64, 150, 100_000, 1>::with_sizes(), input),
        3 | 4 => check_with(&mut Memory::<64, 300, 64, 3>::with_sizes(), input),
        _ => check_with(&mut Memory::new(), input),
    }
}

fn check_with<const REQUESTS: usize, const RESPONSES: usize, const OBSERVER: usize, const IN_FLIGHT: usize>(
    memory: &mut Memory<REQUESTS, RESPONSES, OBSERVER, IN_FLIGHT>,
    mut input: Input<'_>,
) -> Coverage {
    let setup = Setup::new(memory, &mut input);
    let advertise: Advertise<'_> = &|address: Address<'_>| setup.advertise(address);
    let log = Log::default();
    let recorder = Recorder::default();
    let mut request_buffer = vec![0; setup.request_observer.unwrap_or(0)];
    let mut response_buffer = vec![0; OBSERVER];
    let request_tap: &mut dyn Tap = match setup.request_observer {
        Some(_) => &mut (recorder.clone(), RequestObserver::new(&mut request_buffer, log.clone())),
        None => &mut recorder.clone(),
    };
    let response_tap: &mut dyn Tap = &mut (recorder.clone(), ResponseObserver::new(&mut response_buffer, log.clone()));
    let mut job_memory = JobMemory::<{ jobs::BUFFER }, { jobs::PENDING }>::with_sizes();
    let relay = Relay::with_taps(memory, advertise, request_tap, response_tap).count_jobs(&mut job_memory, &log);
    serve(Slot::new(relay, log.clone(), recorder.clone()), &setup, input)
}

fn serve<const IN_FLIGHT: usize>(mut slot: Slot<'_, IN_FLIGHT>, setup: &Setup, mut input: Input<'_>) -> Coverage {
    let mut coverage = Coverage::default();
    for _ in 0..MAX_CONNECTIONS {
        let connection = Connection::new(&mut input, setup);
        let outcome = poll_loop::run(&mut slot, &connection, &mut coverage);
        verdict::check(&connection, &outcome, setup, &mut coverage);
        if input.is_empty() {
            break;
        }
        coverage.add(outcome.end.reuse());
        slot.reset();
    }
    coverage
}
