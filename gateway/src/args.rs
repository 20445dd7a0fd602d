//! The command line.

use crate::config::{self, Bootstrap, Config};
use crate::install::Install;
use clap::Parser;
use clap::error::{ContextKind, ContextValue};
use std::net::SocketAddr;
use std::path::PathBuf;

/// A gateway between Kafka clients and a distant cluster.
///
/// Clients use the gateway's address as if it were their cluster. Every node of the cluster gets a port after the first one.
#[derive(Parser)]
#[command(version, args_conflicts_with_subcommands = true, disable_help_subcommand = true)]
pub struct Args {
    #[command(subcommand)]
    pub install: Option<Install>,
    /// Brokers of the cluster, as host:port,host:port
    #[arg(long, value_name = "ADDRESS", num_args = 1.., required_unless_present = "config", conflicts_with = "config")]
    upstream: Vec<Bootstrap>,
    /// Where clients connect
    #[arg(long, value_name = "ADDRESS", value_parser = config::socket_address, default_value = "127.0.0.1:9092", conflicts_with = "config")]
    listen: SocketAddr,
    /// Where clients reach the gateway, if that is not the address in --listen
    #[arg(long, value_name = "HOST[:PORT]", conflicts_with = "config")]
    advertise: Option<String>,
    /// A TOML file with all settings, instead of the others
    #[arg(long, value_name = "FILE")]
    pub config: Option<PathBuf>,
    /// Validate the configuration, print the effective settings, and exit
    #[arg(long)]
    pub check: bool,
    /// How much to log: error, warn, info, debug or trace
    #[arg(long, value_name = "LEVEL", default_value = "info")]
    pub log: tracing::Level,
}

impl Args {
    /// Reads the arguments of the process, or exits with a message that shows no credentials.
    pub fn of_process() -> Self {
        Self::try_parse().unwrap_or_else(|mut error| {
            for kind in [ContextKind::InvalidValue, ContextKind::InvalidArg, ContextKind::InvalidSubcommand] {
                if let Some(ContextValue::String(typed)) = error.get(kind) {
                    error.insert(kind, ContextValue::String(config::masked(typed)));
                }
            }
            error.exit()
        })
    }

    /// The settings from the file, or from the flags.
    pub fn config(&self) -> Result<Config, config::Error> {
        if let Some(path) = &self.config {
            return Config::read(path);
        }
        // Not parsed by clap, because a bad value has to exit with status 1, as it does in a file.
        let advertise = self.advertise.as_deref().map(str::parse).transpose().map_err(config::Error::Advertise)?;
        let upstream = config::Upstream::at(&self.upstream);
        let config = Config { upstream, ..Config::simple(Vec::new(), self.listen, advertise) };
        config.check()?;
        Ok(config)
    }
}
