//! Passwords and tokens. The configuration only says where they are.

use super::masked::MASK;
use super::text::{self, FileError};
use super::types::{ListenerTls, Login, UpstreamTls};
use std::env::{self, VarError};
use std::io;
use std::path::{Path, PathBuf};

#[derive(Debug, thiserror::Error)]
pub enum SecretError {
    #[error(transparent)]
    File(#[from] FileError),
    #[error("{0}: {1}. It takes a path, which starts at the working directory")]
    NoFile(&'static str, io::Error),
    #[error("the environment variable {0} with the password is not set")]
    Unset(String),
    #[error("the environment variable {0} with the password is not UTF-8")]
    Encoding(String),
    #[error("upstream.login has no {0}")]
    Missing(&'static str),
    #[error("{}: the token file is empty", .0.display())]
    EmptyToken(PathBuf),
    #[error("{}: the file must hold only the token, without JSON, quotes, spaces or line breaks", .0.display())]
    NotToken(PathBuf),
}

impl Login {
    /// Reads the password.
    pub fn password(&self) -> Result<String, SecretError> {
        password("password_file", self.password_file.as_deref(), self.password_env.as_deref())?
            .ok_or(SecretError::Missing("password"))
    }

    /// Reads the OAUTHBEARER token.
    pub fn token(&self) -> Result<String, SecretError> {
        let path = self.token_file.as_deref().ok_or(SecretError::Missing("token_file"))?;
        let text = read("token_file", path)?;
        match text.trim().trim_start_matches("Bearer ") {
            "" => Err(SecretError::EmptyToken(path.into())),
            token if token.bytes().all(|byte| byte.is_ascii_graphic() && byte != b'"') => Ok(token.into()),
            _ => Err(SecretError::NotToken(path.into())),
        }
    }
}

impl UpstreamTls {
    /// Reads the password of the key, if there is one.
    pub fn key_password(&self) -> Result<Option<String>, SecretError> {
        password("key_password_file", self.key_password_file.as_deref(), self.key_password_env.as_deref())
    }
}

impl ListenerTls {
    /// Reads the password of the key, if there is one.
    pub fn key_password(&self) -> Result<Option<String>, SecretError> {
        password("key_password_file", self.key_password_file.as_deref(), self.key_password_env.as_deref())
    }
}

/// `key` is the name of the setting for the `file`.
fn password(key: &'static str, file: Option<&Path>, variable: Option<&str>) -> Result<Option<String>, SecretError> {
    if let Some(path) = file {
        // Spaces may be part of a password.
        return Ok(Some(read(key, path)?.trim_end_matches(['\r', '\n']).into()));
    }
    let Some(name) = variable else { return Ok(None) };
    // Anything else may be the password itself.
    let is_usual = name.starts_with(|char: char| char.is_ascii_uppercase())
        && name.bytes().all(|byte| matches!(byte, b'A'..=b'Z' | b'0'..=b'9' | b'_'));
    match env::var(name) {
        Ok(password) => Ok(Some(password)),
        Err(VarError::NotPresent) => Err(SecretError::Unset(if is_usual { name } else { MASK }.into())),
        Err(VarError::NotUnicode(_)) => Err(SecretError::Encoding(name.into())),
    }
}

/// Reads a file with a secret. A relative path that leads nowhere may be the secret itself, so the error names the `key` instead.
fn read(key: &'static str, path: &Path) -> Result<String, SecretError> {
    text::read(path).map_err(|error| match error {
        FileError::Io(_, cause) if path.is_relative() && !path.exists() => SecretError::NoFile(key, cause),
        other => other.into(),
    })
}
