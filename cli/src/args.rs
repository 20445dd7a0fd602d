//! Defines the command line: the subcommands and their help texts. Each subcommand defines its own arguments.

mod examples;

use crate::commands::coding::Coding;
use crate::commands::conversation::Arguments as Conversation;
use crate::commands::diff::args::Diff;
use crate::commands::explain::Explain;
use crate::commands::json::Json;
use crate::commands::pcap::Pcap;
use crate::commands::records::Records;
use crate::commands::tap::Tap;
use crate::inspect::secrets::has_credential;
use crate::value::safe;
use clap::error::{ContextKind, ContextValue};
use clap::{Parser, Subcommand};
use clap_complete::Shell;
use std::path::PathBuf;

/// Show messages of the Apache Kafka protocol
#[derive(Debug, Parser)]
#[command(name = "kafka-view", version, disable_help_subcommand = true, after_help = AFTER_HELP)]
pub(crate) struct CommandLine {
    /// The subcommand.
    #[command(subcommand)]
    pub command: Command,
}

/// Escapes the argument that an error quotes, or masks it if it has a credential, such as `user:password@host`.
pub(crate) fn with_safe_argument(mut error: clap::Error) -> clap::Error {
    for kind in [ContextKind::InvalidValue, ContextKind::InvalidArg, ContextKind::InvalidSubcommand] {
        let Some(ContextValue::String(arg)) = error.get(kind) else { continue };
        let shown = if has_credential(arg.as_bytes()) { "***".to_owned() } else { safe(arg).into_owned() };
        if shown != *arg {
            error.insert(kind, ContextValue::String(shown));
            // A tip quotes it again.
            error.remove(ContextKind::Suggested);
        }
    }
    error
}

const AFTER_HELP: &str = "\
MESSAGE is Kafka's name of a message, such as ShareFetchResponse. Commands that show both messages of an API also take
the name of the API, such as ShareFetch.
INPUT is a file, or - for standard input.
Exit status: 0 success, 1 invalid input, 2 wrong command line, 141 stopped by a closed pipe.";

/// A subcommand.
#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// Show the smallest valid request and response of an API
    ///
    /// Numbers are 0, strings and bytes are empty, each array has one element, and records are one empty batch.
    /// Nullable fields are not null. Tagged fields are omitted.
    #[command(after_help = examples::SAMPLE)]
    Sample {
        /// An API, such as ShareFetch, or one of its messages
        #[arg(value_name = "API")]
        name: String,
        /// The version [default: newest]
        #[arg(long, value_name = "N")]
        version: Option<i16>,
        /// Print each row of the tree as a line of JSON
        #[arg(long)]
        json: bool,
        /// Print a web page that needs no other file
        #[arg(long, conflicts_with = "json")]
        html: bool,
    },
    /// Write web pages for every API and version, with an index
    ///
    /// The pages work from a folder and on any web server. Open DIR/index.html to begin.
    #[command(after_help = examples::SITE)]
    Site {
        /// The folder, which is created if necessary
        dir: PathBuf,
    },
    /// Show what each byte of a message means: frame, header, body, record batches, records
    #[command(after_help = examples::EXPLAIN)]
    Explain(Explain),
    /// Show both directions of a connection, message by message
    ///
    /// Each message is one line: direction, offset, size, API and version, correlation id, errors, and notes. Each
    /// request comes before its response; with --timing, messages appear in their true order.
    #[command(after_help = examples::CONVERSATION)]
    Conversation(Conversation),
    /// Show the Kafka messages in a capture of network traffic, message by message
    ///
    /// The capture is a pcap or pcapng file, as tcpdump and Wireshark write it. A summary follows: requests, bytes,
    /// latencies and errors for each API and client.
    #[command(after_help = examples::PCAP)]
    Pcap(Pcap),
    /// Show the messages between clients and a cluster as they happen
    ///
    /// Clients connect to the tap instead of the cluster. It relays all brokers: it replaces their addresses in responses
    /// by its own. On a terminal, a live view shows the summary and the latest messages.
    #[command(after_help = examples::TAP)]
    Tap(Tap),
    /// Compare two messages field by field, or two versions of an API
    ///
    /// Like diff, it prints nothing and returns 0 if there is no difference, and returns 1 if there is one.
    #[command(after_help = examples::DIFF)]
    Diff(Diff),
    /// Convert a message body to JSON, in the format of Kafka's own converters
    #[command(after_help = examples::JSON)]
    Json(Json),
    /// Convert JSON, as printed by `json`, to a message body
    #[command(after_help = examples::ENCODE)]
    Encode(Coding),
    /// Show the batches and records of log segments or a records field
    ///
    /// It also reads the folder of a partition, with its indexes and producer snapshots, and the waiting records of an
    /// outbox in a file or a flash dump.
    #[command(after_help = examples::RECORDS)]
    Records(Records),
    /// Show the fields of a message, as Kafka's schema JSON or as a table of one version
    ///
    /// For ShareFetch, ShareAcknowledge and OffsetFetch, the output also says what changed in each version, which errors a
    /// response can carry, and what a client should do about them.
    #[command(after_help = examples::SCHEMA)]
    Schema {
        /// A message, or an API for both of its messages
        #[arg(value_name = "MESSAGE")]
        name: String,
        /// Show a table of the fields in this version
        #[arg(long, value_name = "N")]
        version: Option<i16>,
    },
    /// List the APIs with their keys, names and versions
    #[command(after_help = examples::APIS)]
    Apis {
        /// Print each API as a line of JSON
        #[arg(long)]
        json: bool,
    },
    /// Print a script that completes command lines in a shell
    #[command(after_help = examples::COMPLETIONS)]
    Completions {
        /// The shell
        shell: Shell,
    },
    /// Write a manual page for each subcommand into a folder
    #[command(after_help = examples::MAN)]
    Man {
        /// The folder, which is created if necessary
        dir: PathBuf,
    },
}
