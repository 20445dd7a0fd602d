//! The ways in which a field can hold a credential.

/// The kind of credential that a field may hold. Kafka's schemas do not mark such fields, so this crate does.
///
/// `Debug` and `defmt` print only the length of such a field. [`FieldInfo::secret`](super::FieldInfo::secret) has the mark.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
#[non_exhaustive]
pub enum Secret {
    /// All of the value is secret, such as a SASL token, a salted password or the HMAC of a delegation token.
    Credential,
    /// The value of a config. Some configs are secret, such as `ssl.key.password`, and plugins add more.
    ConfigValue,
    /// A request with its header, which may have secret fields.
    Request,
    /// A part of the metadata log, whose records may have secret fields.
    MetadataLog,
}
