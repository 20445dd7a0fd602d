//! Kafka's usual properties, in the spellings of the Java client and librdkafka.

mod error;
mod file;
mod jaas;
mod keys;
mod pairs;
mod security;
mod settings;

pub use error::PropertyError;
pub use settings::Properties;
