//! Defines the command line: subcommands, arguments and help texts.

use crate::examples;
use clap::{ArgAction, Args, Parser, Subcommand, ValueEnum};
use clap_complete::Shell;
use jiff::SignedDuration;
use kafka_view::storage::Topic;
use std::net::SocketAddr;
use std::path::PathBuf;

/// Show messages of the Apache Kafka protocol
#[derive(Debug, Parser)]
#[command(name = "kafka-view", version, disable_help_subcommand = true, after_help = AFTER_HELP)]
pub struct CommandLine {
    /// The subcommand.
    #[command(subcommand)]
    pub command: Command,
}

const AFTER_HELP: &str = "\
MESSAGE is Kafka's name of a message, such as ShareFetchResponse. Commands that show both messages of an API also take
the name of the API, such as ShareFetch.
INPUT is a file, or - for standard input.
Exit status: 0 success, 1 invalid input, 2 wrong command line.";

/// A subcommand.
#[derive(Debug, Subcommand)]
pub enum Command {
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
    Json(Coding),
    /// Convert JSON, as printed by `json`, to a message body
    #[command(after_help = examples::ENCODE)]
    Encode(Coding),
    /// Show the batches and records of a log segment or a records field
    #[command(after_help = examples::RECORDS)]
    Records(Records),
    /// Show the fields of a message, as Kafka's schema JSON or as a table of one version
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

/// Arguments of `explain`.
#[derive(Debug, Args)]
pub struct Explain {
    /// Read the input as requests of this API, regardless of their headers
    #[arg(long, value_name = "API", group = "what", requires = "version")]
    pub request: Option<String>,
    /// Read the input as responses of this API
    #[arg(long, value_name = "API", group = "what", requires = "version")]
    pub response: Option<String>,
    /// The version of the request or response
    #[arg(long, value_name = "N", requires = "what")]
    pub version: Option<i16>,
    /// The input is one message without its length prefix: a header and a body
    #[arg(long)]
    pub unframed: bool,
    /// The input is one body, without a header
    #[arg(long, requires = "what", conflicts_with = "unframed")]
    pub body: bool,
    /// The input is hex; spaces and line breaks are ignored
    #[arg(long)]
    pub hex: bool,
    /// Also report what Kafka accepts but never writes, such as overlong varints, tags out of order and invalid UTF-8
    ///
    /// The exit status is 1 if there is anything to report.
    #[arg(long)]
    pub strict: bool,
    /// Print each row of the tree as a line of JSON
    #[arg(long)]
    pub json: bool,
    /// Print a web page that needs no other file
    #[arg(long, conflicts_with = "json")]
    pub html: bool,
    /// A file, or - for standard input; it holds requests unless an option says otherwise
    pub input: String,
}

/// Arguments of `conversation`.
#[derive(Debug, Args)]
pub struct Conversation {
    /// The bytes from the client to the broker: a file, or - for standard input
    #[arg(value_name = "C2S")]
    pub c2s: String,
    /// The bytes from the broker to the client: a file, or - for standard input
    #[arg(value_name = "S2C")]
    pub s2c: String,
    /// When the bytes arrived: {"chunks": [[0 for C2S or 1 for S2C, offset, length, microseconds], ..]}
    #[arg(long, value_name = "FILE")]
    pub timing: Option<String>,
    /// Show the object tree of each message; -vv also shows its bytes
    #[arg(short, long, action = ArgAction::Count)]
    pub verbose: u8,
    /// Print each message as a line of JSON
    #[arg(long, conflicts_with = "verbose")]
    pub json: bool,
}

/// Arguments of `pcap`.
#[derive(Debug, Args)]
pub struct Pcap {
    /// Which messages to show.
    #[command(flatten)]
    pub selection: Selection,
    /// How to show them.
    #[command(flatten)]
    pub detail: Detail,
    /// A capture file, or - for standard input
    pub input: String,
}

/// Arguments of `tap`.
#[derive(Debug, Args)]
pub struct Tap {
    /// A broker of the cluster
    #[arg(long, value_name = "HOST:PORT", value_parser = address)]
    pub upstream: (String, u16),
    /// The address for clients to connect to; the brokers get the ports after it
    #[arg(long, value_name = "IP:PORT", default_value = "127.0.0.1:9092")]
    pub listen: SocketAddr,
    /// Print lines on a terminal, too, instead of the live view
    #[arg(long)]
    pub lines: bool,
    /// Which messages to show.
    #[command(flatten)]
    pub selection: Selection,
    /// How to show them.
    #[command(flatten)]
    pub detail: Detail,
}

/// Splits `HOST:PORT`. An IPv6 address is in brackets.
fn address(text: &str) -> Result<(String, u16), &'static str> {
    let (host, port) = text.rsplit_once(':').ok_or("the port is missing")?;
    let host = host.strip_prefix('[').and_then(|host| host.strip_suffix(']')).unwrap_or(host);
    let port = port.parse().map_err(|_| "the port is not a number up to 65535")?;
    if host.is_empty() { Err("the host is missing") } else { Ok((host.to_owned(), port)) }
}

/// Selects messages of observed traffic.
#[derive(Clone, Debug, Default, Args)]
pub struct Selection {
    /// Only messages of these APIs, such as Fetch,Produce
    #[arg(long, value_name = "APIS", value_delimiter = ',')]
    pub api: Vec<String>,
    /// Only messages of the client with this ID; may be repeated
    #[arg(long, value_name = "ID")]
    pub client: Vec<String>,
    /// Only messages that mention one of these topics, given by name or topic ID
    #[arg(long, value_name = "TOPICS", value_delimiter = ',')]
    pub topic: Vec<String>,
    /// Only responses with an error, and messages that are damaged; the summary still counts all
    #[arg(long)]
    pub errors: bool,
    /// Only responses that took at least this long, such as 100ms; the summary still counts all
    #[arg(long, value_name = "TIME")]
    pub slower_than: Option<SignedDuration>,
}

/// How to show observed traffic.
#[derive(Clone, Copy, Debug, Default, Args)]
pub struct Detail {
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

/// Arguments of `diff`.
#[derive(Debug, Args)]
pub struct Diff {
    /// Read both messages as requests of this API, regardless of their headers
    #[arg(long, value_name = "API", group = "api", requires = "version")]
    pub request: Option<String>,
    /// Read both messages as responses of this API
    #[arg(long, value_name = "API", group = "api", requires = "version")]
    pub response: Option<String>,
    /// The version of both messages, or the versions of A and B, such as 12,17
    #[arg(long, value_name = "N", requires = "api", value_delimiter = ',', num_args = 1)]
    pub version: Vec<i16>,
    /// The messages have no length prefix
    #[arg(long)]
    pub unframed: bool,
    /// The messages are bodies, without a header
    #[arg(long, requires = "api", conflicts_with = "unframed")]
    pub body: bool,
    /// The messages are hex; spaces and line breaks are ignored
    #[arg(long)]
    pub hex: bool,
    /// A file with one message, - for standard input, or an API and a version, such as Fetch:12
    pub a: String,
    /// What to compare it with: another file, or another version, such as Fetch:17
    pub b: String,
}

/// Arguments of `json` and `encode`.
#[derive(Debug, Args)]
pub struct Coding {
    /// The message, such as ShareFetchResponse
    #[arg(required_unless_present = "lines")]
    pub message: Option<String>,
    /// The version of the message
    #[arg(long, value_name = "N", required_unless_present = "lines")]
    pub version: Option<i16>,
    /// A file, or - for standard input
    #[arg(default_value = "-")]
    pub input: String,
    /// The message body is hex rather than binary
    #[arg(long)]
    pub hex: bool,
    /// Answer each line of standard input with a line of JSON
    ///
    /// `json` takes {"message", "version", "hex"}, `encode` takes {"message", "version", "json"}. docs/json.md describes
    /// the format.
    #[arg(long, action = ArgAction::SetTrue, conflicts_with_all = ["message", "version", "input", "hex"])]
    pub lines: bool,
}

/// Arguments of `records`.
#[derive(Debug, Args)]
pub struct Records {
    /// Show the records of each batch
    #[arg(long)]
    pub records: bool,
    /// Print each batch, with its records, as a line of JSON
    #[arg(long)]
    pub json: bool,
    /// Check all records and offsets, and treat bytes after the last batch as an error
    #[arg(long)]
    pub verify: bool,
    /// Decode the keys and values of an internal topic
    #[arg(long = "as", value_name = "TOPIC")]
    pub topic: Option<TopicArg>,
    /// The input is hex; spaces and line breaks are ignored
    #[arg(long)]
    pub hex: bool,
    /// A file, or - for standard input
    pub input: String,
}

/// An internal topic.
#[derive(Clone, Copy, Debug, ValueEnum)]
pub enum TopicArg {
    /// `__consumer_offsets`: groups and their committed offsets
    ConsumerOffsets,
    /// `__share_group_state`: the progress of share groups
    ShareState,
    /// `__transaction_state`: transactions
    TransactionState,
    /// `__cluster_metadata` and its snapshots
    ClusterMetadata,
    /// `__remote_log_metadata`: segments in remote storage
    RemoteLog,
}

impl From<TopicArg> for Topic {
    fn from(topic: TopicArg) -> Self {
        match topic {
            TopicArg::ConsumerOffsets => Topic::ConsumerOffsets,
            TopicArg::ShareState => Topic::ShareGroupState,
            TopicArg::TransactionState => Topic::TransactionState,
            TopicArg::ClusterMetadata => Topic::ClusterMetadata,
            TopicArg::RemoteLog => Topic::RemoteLogMetadata,
        }
    }
}
