//! The configuration: a TOML file, or what the command line says.

mod address;
mod forms;
pub mod limits;
mod masked;
mod secret;
mod spool;
mod subject;
#[cfg(test)]
mod tests;
pub mod text;
mod types;
mod validate;
mod warnings;

pub use address::{Address, Advertised, Bootstrap, is_loopback, socket_address};
pub use limits::Limits;
pub use masked::masked;
pub use secret::SecretError;
pub use spool::{SpoolTopic, is_topic_name};
pub use subject::Subject;
pub use types::{
    Compression, Config, Listener, ListenerTls, Login, Mechanism, PLAINTEXT_REMEDY, Upstream, UpstreamTls,
};

use std::path::{Path, PathBuf};
use text::FileError;
use validate::Invalid;

/// Why a configuration cannot be used. The message is one line.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    #[error(transparent)]
    Read(#[from] FileError),
    #[error("{}: {error}", path.display())]
    InFile { path: PathBuf, error: Box<Error> },
    #[error("line {line}: {}{hint}", masked::toml_message(error))]
    Syntax { line: usize, error: Box<toml::de::Error>, hint: &'static str },
    #[error(transparent)]
    Invalid(#[from] Invalid),
    #[error("--advertise: {0}")]
    Advertise(address::AddressError),
    #[error("the settings cannot be written as TOML: {0}")]
    Print(#[from] toml::ser::Error),
}

impl Config {
    /// Reads and validates a file.
    pub fn read(path: &Path) -> Result<Self, Error> {
        Self::parse(&text::read_toml(path)?).map_err(|error| Error::InFile { path: path.into(), error: error.into() })
    }

    /// Parses and validates the text of a file.
    pub fn parse(text: &str) -> Result<Self, Error> {
        let config: Config = toml::from_str(text).map_err(|error| {
            let line = text::line_at(text, error.span().map_or(0, |span| span.start));
            let hint = text.lines().nth(line - 1).map_or("", hint);
            Error::Syntax { line, error: error.into(), hint }
        })?;
        config.check()?;
        Ok(config)
    }

    /// The settings as TOML, with the defaults filled in. It names where secrets are, and contains none.
    pub fn effective(&self) -> Result<String, Error> {
        let mut config = self.clone();
        for listener in config.listeners.iter_mut().filter(|listener| !listener.advertises_own_address()) {
            let (host, port) = (listener.advertised_host(), Some(listener.advertised_port()));
            listener.advertise = Some(Advertised { host, port });
        }
        config.limits.connect_seconds = Some(self.limits.connect().as_secs());
        config.limits.handshake_seconds = Some(self.limits.handshake().as_secs());
        if self.listeners.iter().any(|listener| listener.spool.is_some()) {
            config.limits.spool_idle_seconds = Some(self.limits.spool_idle().as_secs());
        }
        Ok(toml::to_string(&config)?)
    }
}

/// Points out what is wrong with a line that was copied from a document or a web page.
fn hint(line: &str) -> &'static str {
    let setting = line.split('#').next().unwrap_or(line);
    if setting.contains(['“', '”', '„', '‘', '’']) {
        " (replace the curly quotes with straight ones)"
    } else if setting.contains(['\u{a0}', '\u{202f}', '\u{200b}', '\u{feff}']) {
        " (retype the line, which has a no-break or zero-width space)"
    } else if setting.starts_with("```") {
        " (remove the Markdown fence)"
    } else {
        ""
    }
}
