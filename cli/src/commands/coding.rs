//! The arguments that `json` and `encode` share.

use crate::error::Error;
use crate::names;
use clap::{ArgAction, Args};
use kafka_view::messages::Message;

/// Arguments of `json` and `encode`.
#[derive(Debug, Args)]
pub(crate) struct Coding {
    /// The message, such as ShareFetchResponse
    #[arg(required_unless_present = "lines")]
    pub message: Option<String>,
    /// The version of the message; `json` needs none for stored bytes that begin with theirs
    #[arg(long, value_name = "N")]
    pub version: Option<i16>,
    /// A file, or - for standard input
    #[arg(default_value = "-")]
    pub input: String,
    /// The message body is hex rather than binary; `json` also reads dumps, byte lists, escaped strings and base64
    #[arg(long)]
    pub hex: bool,
    /// Answer each line of standard input with a line of JSON
    ///
    /// `json` takes {"message", "version", "hex"}, `encode` takes {"message", "version", "json"}. docs/command/json.md describes
    /// the format.
    #[arg(long, action = ArgAction::SetTrue, conflicts_with_all = ["message", "version", "input", "hex"])]
    pub lines: bool,
}

impl Coding {
    /// The message that `json` or `encode` converts.
    pub(crate) fn message(&self) -> Result<Message, Error> {
        names::message(self.message.as_deref().unwrap_or_default())
    }

    /// The version, where the input cannot state it.
    pub(crate) fn required_version(&self, message: Message) -> Result<i16, Error> {
        let version = self.version.ok_or_else(|| Error::Usage(format!("{} needs --version", message.name())))?;
        names::check_version(message, version)?;
        Ok(version)
    }
}
