//! The arguments of `diff`.

use crate::input::Form;
use clap::Args;

/// Arguments of `diff`.
#[derive(Debug, Args)]
pub(crate) struct Diff {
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
    /// The messages are text: hex, a dump, a byte list, an escaped string or base64
    #[arg(long)]
    pub hex: bool,
    /// A file with one message, - for standard input, or an API and a version, such as Fetch:12
    pub a: String,
    /// What to compare it with: another file, or another version, such as Fetch:17
    pub b: String,
    /// The form of the input, if --hex does not detect the right one
    #[arg(long, value_name = "FORM")]
    pub from: Option<Form>,
    /// Show passwords, tokens and keys instead of masking them
    #[arg(long)]
    pub show_secrets: bool,
}
