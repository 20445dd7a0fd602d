//! The program `kafka-view-gateway`: a gateway between Kafka clients and a distant cluster. docs/gateway/overview.md describes it.
//!
//! It is a library only so that `fuzz/` can run a connection.

// A panic would end a connection.
#![warn(clippy::expect_used, clippy::indexing_slicing, clippy::panic, clippy::unwrap_used)]

mod config;
mod failure;
mod fields;
#[cfg(any(test, feature = "hostile"))]
#[allow(clippy::expect_used, clippy::indexing_slicing, reason = "it is a test")]
pub mod hostile;
mod install;
mod policy;
mod server;
mod session;
mod sync;
mod telemetry;
mod tenant;
mod transform;
mod transport;
mod upstream;
#[cfg(test)]
mod vectors;

use clap::{CommandFactory, Parser};
use config::{Advertised, Bootstrap, Config};
use server::Prepared;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::process::ExitCode;
use telemetry::log;
use tracing::error;

/// A gateway between Kafka clients and a distant cluster.
///
/// Clients use the gateway's address as if it were their cluster. Every node of the cluster gets a port after the first one.
#[derive(Parser)]
#[command(version, args_conflicts_with_subcommands = true, disable_help_subcommand = true)]
struct Args {
    #[command(subcommand)]
    install: Option<install::Install>,
    /// Brokers of the cluster, as host:port,host:port
    #[arg(
        long,
        value_name = "ADDRESS",
num_args = 1..,
        required_unless_present = "config",
        conflicts_with = "config"
    )]
    upstream: Vec<Bootstrap>,
    /// Where clients connect
    #[arg(long, value_name = "ADDRESS", value_parser = config::socket_address, default_value = "127.0.0.1:9092", conflicts_with = "config")]
    listen: SocketAddr,
    /// Where clients reach the gateway, if that is not the address in --listen
    #[arg(long, value_name = "HOST[:PORT]", conflicts_with = "config")]
    advertise: Option<Advertised>,
    /// A TOML file with all settings, instead of the others
    #[arg(long, value_name = "FILE")]
    config: Option<PathBuf>,
    /// Validate the configuration, print the effective settings, and exit
    #[arg(long)]
    check: bool,
    /// How much to log: error, warn, info, debug or trace
    #[arg(long, value_name = "LEVEL", default_value = "info")]
    log: tracing::Level,
}

impl Args {
    fn config(&self) -> Result<Config, config::Error> {
        if let Some(path) = &self.config {
            return Config::read(path);
        }
        let upstream = config::Upstream::at(&self.upstream);
        let config = Config { upstream, ..Config::simple(Vec::new(), self.listen, self.advertise.clone()) };
        config.check()?;
        Ok(config)
    }
}

/// Runs the program with the arguments of the process.
pub fn main() -> ExitCode {
    let args = Args::parse();
    log::start(args.log);
    match run(&args) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            error!("{error}");
            ExitCode::FAILURE
        }
    }
}

fn run(args: &Args) -> Result<(), String> {
    if let Some(install) = &args.install {
        return install.run(Args::command());
    }
    let config = args.config().map_err(|error| error.to_string())?;
    let threads = config.threads;
    let prepared = Prepared::new(config).map_err(|error| error.to_string())?;
    if args.check {
        println!("The configuration is valid.\n\n{}", prepared.config.effective().map_err(|error| error.to_string())?);
        return Ok(());
    }
    let mut runtime = match threads {
        1 => tokio::runtime::Builder::new_current_thread(),
        threads => {
            let mut runtime = tokio::runtime::Builder::new_multi_thread();
            runtime.worker_threads(threads);
            runtime
        }
    };
    let runtime = runtime.enable_all().build().map_err(|error| error.to_string())?;
    let result = runtime.block_on(server::run(prepared, args.config.as_deref()));
    // The system may still look up a host.
    runtime.shutdown_background();
    result.map_err(|error| error.to_string())
}
