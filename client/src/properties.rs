//! Kafka's usual properties, in the spellings of the Java client and librdkafka.
//!
//! `file` parses a properties file into `pairs`, and `keys` lists the supported names. `security` derives the servers, TLS and
//! SASL from the pairs, and `settings` builds networks and configurations.

mod error;
mod file;
mod jaas;
mod keys;
mod pairs;
mod security;
mod settings;

pub use error::PropertyError;
pub use settings::Properties;
