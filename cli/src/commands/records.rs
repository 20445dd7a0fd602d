//! `records`: shows the batches and records of a log segment or a records field.

pub use crate::output::records::{Options, print};

use crate::error::Error;
use crate::input;
use crate::output::text::Text;
use clap::{Args, ValueEnum};
use kafka_view::storage::Topic;
use std::io::{BufRead, Write};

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

/// Runs the command. Notes that are not part of the output go to `notes`.
pub(crate) fn run(
    args: &Records,
    stdin: &mut dyn BufRead,
    text: &mut Text<'_>,
    notes: &mut dyn Write,
) -> Result<(), Error> {
    let topic = args.topic.map(Into::into);
    let records = args.records || topic.is_some();
    let options = Options { records, json: args.json, verify: args.verify, topic };
    if args.hex {
        let bytes = input::read_bytes(&args.input, args.hex, stdin)?;
        return print(&mut &bytes[..], options, text, notes, |_| {});
    }
    let (mut file, size) = input::open(&args.input, stdin)?;
    let bar = input::progress_bar(size, text.width.is_some());
    let printed = print(&mut file, options, text, notes, |position| bar.set_position(position));
    bar.finish_and_clear();
    printed
}
