//! The program `kafka-view-gateway`: a gateway between Kafka clients and a distant cluster. docs/gateway/overview.md describes it.
//!
//! It is a library only so that `fuzz/` can run a connection.

// A panic would end a connection.
#![warn(clippy::expect_used, clippy::indexing_slicing, clippy::panic, clippy::unwrap_used)]

mod args;
mod config;
mod failure;
mod fields;
#[cfg(any(test, feature = "hostile"))]
#[allow(clippy::expect_used, clippy::indexing_slicing, reason = "it is a test")]
pub mod hostile;
mod install;
mod listener;
mod policy;
mod server;
mod session;
mod spool;
mod sync;
mod telemetry;
mod tenant;
mod transform;
mod transport;
mod upstream;
#[cfg(test)]
mod vectors;

use args::Args;
use clap::CommandFactory;
use server::Prepared;
use std::io::{self, Write};
use std::process::ExitCode;
use telemetry::log;
use tokio::runtime::{Builder, Runtime};
use tracing::error;

/// Why the program exits with status 1.
#[derive(Debug, thiserror::Error)]
enum Error {
    #[error(transparent)]
    Install(#[from] install::Error),
    #[error(transparent)]
    Config(#[from] config::Error),
    #[error(transparent)]
    Server(#[from] server::Error),
    #[error("cannot print the settings: {0}")]
    Print(io::Error),
    #[error("cannot start the runtime: {0}")]
    Runtime(io::Error),
}

/// Runs the program with the arguments of the process.
pub fn main() -> ExitCode {
    let args = Args::of_process();
    let Ok(_log) = log::start(args.log).inspect_err(|error| eprintln!("cannot start the log's thread: {error}")) else {
        return ExitCode::FAILURE;
    };
    match run(&args) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            error!("{error}");
            ExitCode::FAILURE
        }
    }
}

fn run(args: &Args) -> Result<(), Error> {
    if let Some(install) = &args.install {
        return Ok(install.run(Args::command())?);
    }
    let prepared = Prepared::new(args.config()?)?;
    if args.check {
        return match write!(io::stdout(), "The configuration is valid.\n\n{}", prepared.config.effective()?) {
            // A reader such as `head` has seen enough.
            Err(error) if error.kind() == io::ErrorKind::BrokenPipe => Ok(()),
            result => result.map_err(Error::Print),
        };
    }
    let runtime = runtime(prepared.config.threads).map_err(Error::Runtime)?;
    let result = runtime.block_on(server::run(prepared, args.config.as_deref()));
    // The system may still look up a host.
    runtime.shutdown_background();
    Ok(result?)
}

fn runtime(threads: usize) -> io::Result<Runtime> {
    match threads {
        1 => Builder::new_current_thread().enable_all().build(),
        _ => Builder::new_multi_thread().worker_threads(threads).enable_all().build(),
    }
}
