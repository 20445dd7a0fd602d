//! `completions` and `man`: what package managers install beside the command.

use crate::error::Error;
use clap::Command;
use clap_complete::Shell;
use std::io::{self, Write};
use std::path::Path;

/// Prints the script that completes command lines in a shell.
pub(crate) fn completions(mut command: Command, shell: Shell, out: &mut dyn Write) -> io::Result<()> {
    // The generator panics if it cannot write.
    let mut script = Vec::new();
    clap_complete::generate(shell, &mut command, "kafka-view", &mut script);
    out.write_all(&script)
}

/// Writes a manual page for the command and for each subcommand into a folder.
pub(crate) fn man(command: Command, dir: &Path) -> Result<(), Error> {
    let written =
        std::fs::create_dir_all(dir).and_then(|()| clap_mangen::generate_to(command.disable_help_flag(true), dir));
    written.map_err(|error| Error::cannot_write(dir, &error))
}
