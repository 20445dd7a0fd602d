//! Configures clients from Kafka's usual properties, under the names that the Java client and librdkafka use.
//!
//! The module `file` parses a properties file, `pairs` stores the keys and values, and `keys` lists the supported names.
//! `security` derives the servers, TLS and SASL from the pairs, and `settings` builds networks and configurations.
//! `unimplemented` refuses the settings that would be unsafe to ignore.

mod error;
mod file;
mod jaas;
mod keys;
mod pairs;
mod security;
mod settings;
mod unimplemented;

pub use error::PropertyError;
pub use settings::Properties;
