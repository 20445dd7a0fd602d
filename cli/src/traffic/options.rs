//! The options that `pcap` and `tap` share.

use clap::{ArgAction, Args};
use jiff::SignedDuration;

/// Selects messages of observed traffic.
#[derive(Clone, Debug, Default, Args)]
pub(crate) struct Selection {
    /// Only messages of these APIs, such as Fetch,Produce
    #[arg(long, value_name = "APIS", value_delimiter = ',')]
    pub api: Vec<String>,
    /// Only messages of the client with this ID; may be repeated
    #[arg(long, value_name = "ID")]
    pub client: Vec<String>,
    /// Only messages that mention one of these topics, given by name or topic ID
    #[arg(long, value_name = "TOPICS", value_delimiter = ',')]
    pub topic: Vec<String>,
    /// Only responses with an error, damaged messages and failed connections; the summary still counts all
    #[arg(long)]
    pub errors: bool,
    /// Only responses that took at least this long, such as 100ms; the summary still counts all
    #[arg(long, value_name = "TIME")]
    pub slower_than: Option<SignedDuration>,
}

/// How to show observed traffic.
#[derive(Clone, Copy, Debug, Default, Args)]
pub(crate) struct Detail {
    /// Show only the summary
    #[arg(long, conflicts_with = "verbose")]
    pub summary: bool,
    /// Show the object tree of each message; -vv also shows its bytes
    #[arg(short, long, action = ArgAction::Count)]
    pub verbose: u8,
    /// Print each message as a line of JSON, or the summary with --summary
    #[arg(long, conflicts_with = "verbose")]
    pub json: bool,
}
