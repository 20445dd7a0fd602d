//! `completions` and `man`: what package managers install beside the gateway.

use clap::{Command, Subcommand};
use clap_complete::Shell;
use std::io::Write;
use std::path::PathBuf;

#[derive(Subcommand)]
pub enum Install {
    /// Print a script that completes command lines in a shell
    Completions {
        /// The shell
        shell: Shell,
    },
    /// Write the manual pages into a folder
    Man {
        /// The folder, which is created if necessary
        dir: PathBuf,
    },
}

impl Install {
    /// Writes the script or the pages for this command line.
    pub fn run(&self, mut command: Command) -> Result<(), String> {
        match self {
            Install::Completions { shell } => {
                // The generator panics if it cannot write.
                let mut script = Vec::new();
                clap_complete::generate(*shell, &mut command, env!("CARGO_PKG_NAME"), &mut script);
                std::io::stdout().write_all(&script).map_err(|error| format!("cannot write the script: {error}"))
            }
            Install::Man { dir } => std::fs::create_dir_all(dir)
                .and_then(|()| clap_mangen::generate_to(command, dir))
                .map_err(|error| format!("cannot write to {}: {error}", dir.display())),
        }
    }
}
