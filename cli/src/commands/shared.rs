//! The options that several subcommands share.
//!
//! The argument structs of the subcommands are public and exhaustive, so a new field would break programs that build
//! them. These options are attached to the subcommands instead.

use crate::input::{Form, Reading};
use crate::inspect::secrets::Secrets;
use clap::{Arg, ArgAction, ArgMatches, Command, value_parser};

/// The values of the shared options. Those that a subcommand lacks have their defaults.
#[derive(Clone, Debug, Default)]
pub(crate) struct Shared {
    pub(crate) secrets: Secrets,
    pub(crate) from: Option<Form>,
    /// The message that `explain --as` names.
    pub(crate) stored: Option<String>,
    /// The files after the first.
    pub(crate) more_inputs: Vec<String>,
    /// Whether the command may handle signals, and read the standard input of the process on a thread.
    pub(crate) owns_process: bool,
}

impl Shared {
    /// Attaches the options to the subcommands that have them.
    pub(crate) fn attach(command: Command) -> Command {
        let flag = |name: &'static str| Arg::new(name).long(name).action(ArgAction::SetTrue);
        let show = || flag("show-secrets").help("Show passwords, tokens and keys instead of masking them");
        let redact =
            || flag("redact").conflicts_with("show-secrets").help("Mask passwords, tokens and keys in JSON, too");
        let hex = || flag("hex").help("The inputs are text: hex, a dump, a byte list, an escaped string or base64");
        let more = || Arg::new("more").value_name("MORE").num_args(1..).help("More files");
        let from = || {
            let help = "The form of the input, if --hex does not detect the right one";
            Arg::new("from").long("from").value_name("FORM").value_parser(value_parser!(Form)).help(help)
        };
        let stored = Arg::new("as").long("as").value_name("MESSAGE").group("what").conflicts_with("unframed").help(
            "Read the input as this stored or embedded message, such as OffsetCommitValue or ConsumerProtocolAssignment",
        );
        command.mut_subcommands(|subcommand| match subcommand.get_name() {
            "explain" => subcommand.args([stored.clone(), from(), show(), redact()]),
            "conversation" => subcommand.args([hex(), from(), show(), redact()]),
            "pcap" => subcommand.args([more(), show(), redact()]),
            "tap" => subcommand.args([show(), redact()]),
            "diff" => subcommand.args([from(), show()]),
            "json" => subcommand.args([from().conflicts_with("lines"), show(), redact()]),
            "records" => subcommand.args([more(), from(), show(), redact()]),
            _ => subcommand,
        })
    }

    /// Takes the values from a parsed command line.
    pub(crate) fn of(matches: &ArgMatches) -> Self {
        let Some((_, matches)) = matches.subcommand() else { return Shared::default() };
        let has = |flag| matches!(matches.try_get_one(flag), Ok(Some(true)));
        Shared {
            secrets: match (has("show-secrets"), has("redact")) {
                (true, _) => Secrets::Show,
                (_, true) => Secrets::Redact,
                _ => Secrets::Auto,
            },
            from: matches.try_get_one("from").ok().flatten().copied().or(has("hex").then_some(Form::Text)),
            stored: matches.try_get_one("as").ok().flatten().cloned(),
            more_inputs: matches.try_get_many("more").ok().flatten().into_iter().flatten().cloned().collect(),
            owns_process: true,
        }
    }

    /// How to read an input of framed requests. `hex` is the subcommand's `--hex`.
    pub(crate) fn reading(&self, hex: bool) -> Reading<'static> {
        Reading::frames(self.from.or(hex.then_some(Form::Text)))
    }
}
