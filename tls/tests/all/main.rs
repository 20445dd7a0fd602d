//! The connector against rustls, and against a scripted server that breaks the rules. rustls's client is the second opinion.

mod chains;
mod config;
mod fragments;
mod handshakes;
mod hostile;
mod link;
mod pki;
mod scripted;
mod server;
mod streams;
