//! The arguments that `json` and `encode` share.

use crate::error::Error;
use crate::names;
use clap::{ArgAction, Args};
use kafka_view::messages::Message;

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
    /// The message body is hex rather than binary; `json` also reads dumps, byte lists, escaped strings and base64
    #[arg(long)]
    pub hex: bool,
    /// Answer each line of standard input with a line of JSON
    ///
    /// `json` takes {"message", "version", "hex"}, `encode` takes {"message", "version", "json"}. docs/json.md describes
    /// the format.
    #[arg(long, action = ArgAction::SetTrue, conflicts_with_all = ["message", "version", "input", "hex"])]
    pub lines: bool,
}

impl Coding {
    /// The message and version that `json` or `encode` converts.
    pub(crate) fn message_and_version(&self) -> Result<(Message, i16), Error> {
        let message = names::message(self.message.as_deref().unwrap_or_default())?;
        let version = self.version.unwrap_or_default();
        names::check_version(message, version)?;
        Ok((message, version))
    }
}
