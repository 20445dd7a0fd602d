//! The options that say what to do about credentials.

use crate::inspect::secrets::Secrets;
use clap::Args;

/// The options of the subcommands that print messages as text or as JSON.
#[derive(Clone, Copy, Debug, Default, Args)]
pub(crate) struct SecretOptions {
    /// Show passwords, tokens and keys instead of masking them
    #[arg(long)]
    show_secrets: bool,
    /// Mask passwords, tokens and keys; this is the default of every subcommand except `json`
    #[arg(long, conflicts_with = "show_secrets")]
    redact: bool,
}

impl From<SecretOptions> for Secrets {
    fn from(options: SecretOptions) -> Self {
        match (options.show_secrets, options.redact) {
            (true, _) => Secrets::Show,
            (false, true) => Secrets::Redact,
            (false, false) => Secrets::Auto,
        }
    }
}
