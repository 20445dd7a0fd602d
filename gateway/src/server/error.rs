//! Why the gateway cannot start or reload.

use crate::transport::sockets::BindError;
use crate::transport::tls;
use crate::{config, spool, upstream};
use std::io;
use std::net::SocketAddr;

#[derive(Debug, thiserror::Error)]
pub enum Error {
    #[error(transparent)]
    Config(#[from] config::Error),
    #[error(transparent)]
    Tls(#[from] tls::Error),
    #[error(transparent)]
    Upstream(#[from] upstream::SetupError),
    #[error(transparent)]
    Bind(#[from] BindError),
    #[error(transparent)]
    Disk(#[from] spool::DiskError),
    #[error(transparent)]
    SharedAuthority(#[from] tls::SharedAuthority),
    #[error("a spool cannot start: {0}")]
    Spool(io::Error),
    #[error("metrics {0}: {1}")]
    Metrics(SocketAddr, io::Error),
    #[error("the gateway cannot handle signals: {0}")]
    Signals(io::Error),
    #[error("limits.buffer is too large for the limits.memory that the gateway started with: restart it")]
    BufferTooLarge,
}
