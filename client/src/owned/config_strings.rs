//! Owned copies of the strings and credentials that a configuration borrows.
//!
//! An owned client stores these copies, together with a new configuration that borrows from them.

use crate::config::Config;
use crate::consumer::ConsumerConfig;
use crate::error::{Error, Invalid};
use crate::producer::ProducerConfig;
use crate::sasl::OwnedSasl;
use alloc::string::String;
use alloc::vec::Vec;

/// The strings and credentials of any client's configuration. Fields that a client does not have stay empty.
pub(super) struct OwnedConfigStrings {
    bootstrap: String,
    client_id: String,
    sasl: Option<OwnedSasl>,
    pub group: Option<String>,
    topics: Vec<String>,
    pub assignor: Option<String>,
}

impl OwnedConfigStrings {
    pub fn new(config: &Config<'_>, group: Option<&str>, topics: &[&str]) -> Result<Self, Error> {
        Ok(OwnedConfigStrings {
            bootstrap: config.bootstrap.into(),
            client_id: config.client_id.into(),
            sasl: config.sasl.map(|sasl| OwnedSasl::new(&sasl).ok_or(Invalid::TokenSource)).transpose()?,
            group: group.map(String::from),
            topics: topics.iter().copied().map(String::from).collect(),
            assignor: None,
        })
    }

    /// Returns a copy of `config` whose strings and credentials borrow from `self`.
    pub fn client_config(&self, config: &Config<'_>) -> Config<'_> {
        let sasl = self.sasl.as_ref().map(OwnedSasl::as_sasl);
        Config { bootstrap: &self.bootstrap, client_id: &self.client_id, sasl, ..*config }
    }

    pub fn topics(&self) -> Vec<&str> {
        self.topics.iter().map(String::as_str).collect()
    }

    pub fn producer_config(&self, config: &ProducerConfig<'_>) -> ProducerConfig<'_> {
        ProducerConfig { client: self.client_config(&config.client), ..*config }
    }

    pub fn consumer_config(&self, config: &ConsumerConfig<'_>) -> ConsumerConfig<'_> {
        ConsumerConfig { client: self.client_config(&config.client), group: self.group.as_deref(), ..*config }
    }
}
