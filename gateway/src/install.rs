//! `completions` and `man`: what package managers install beside the gateway.

use clap::{Command, Subcommand};
use clap_complete::Shell;
use std::io::{self, Write};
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

#[derive(Debug, thiserror::Error)]
pub enum Error {
    #[error("cannot write the script: {0}")]
    Script(io::Error),
    #[error("cannot write to {}: {error}", dir.display())]
    Pages { dir: PathBuf, error: io::Error },
}

impl Install {
    /// Writes the script or the pages for this command line.
    pub fn run(&self, mut command: Command) -> Result<(), Error> {
        match self {
            Install::Completions { shell } => {
                // The generator panics if it cannot write.
                let mut script = Vec::new();
                clap_complete::generate(*shell, &mut command, env!("CARGO_PKG_NAME"), &mut script);
                io::stdout().write_all(&script).map_err(Error::Script)
            }
            Install::Man { dir } => std::fs::create_dir_all(dir)
                .and_then(|()| clap_mangen::generate_to(command, dir))
                .map_err(|error| Error::Pages { dir: dir.clone(), error }),
        }
    }
}
