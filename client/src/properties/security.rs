//! Decides where to connect, whether to encrypt, and how to log in. Any setting that is ambiguous or has no effect is an error.

use super::error::PropertyError;
use super::jaas::JaasConfig;
use super::keys::{self, PropertyKey};
use super::pairs::{PropertyPair, PropertyPairs};
use crate::adapters::{Pem, Tls};
use crate::address::Address;
use crate::sasl::{Sasl, TokenSource};
use std::format;
use std::string::String;
use std::vec::Vec;

const PROTOCOLS: [(&str, SecurityProtocol); 4] = [
    ("PLAINTEXT", SecurityProtocol { has_tls: false, has_sasl: false }),
    ("SSL", SecurityProtocol { has_tls: true, has_sasl: false }),
    ("SASL_PLAINTEXT", SecurityProtocol { has_tls: false, has_sasl: true }),
    ("SASL_SSL", SecurityProtocol { has_tls: true, has_sasl: true }),
];

const MECHANISMS: [(&str, SaslMechanismInfo); 4] = [
    ("PLAIN", SaslMechanismInfo::with_password("PlainLoginModule", |user, password| Sasl::plain(user, password))),
    (
        "SCRAM-SHA-256",
        SaslMechanismInfo::with_password("ScramLoginModule", |user, password| Sasl::scram_sha_256(user, password)),
    ),
    (
        "SCRAM-SHA-512",
        SaslMechanismInfo::with_password("ScramLoginModule", |user, password| Sasl::scram_sha_512(user, password)),
    ),
    ("OAUTHBEARER", SaslMechanismInfo { login_module: "OAuthBearerLoginModule", constructor: None }),
];

const ONLY_PEM_MESSAGE: &str =
    "only PEM files are supported, not keystores with a password; convert with keytool or openssl";

/// Creates a [`Sasl`] from a user name and a password.
type PasswordSaslConstructor = for<'a> fn(&'a str, &'a str) -> Sasl<'a>;

/// Describes one supported value of `sasl.mechanism`.
#[derive(Clone, Copy)]
struct SaslMechanismInfo {
    /// The class that `sasl.jaas.config` has to name.
    login_module: &'static str,
    /// `None` for a mechanism without a password.
    constructor: Option<PasswordSaslConstructor>,
}

impl SaslMechanismInfo {
    const fn with_password(login_module: &'static str, constructor: PasswordSaslConstructor) -> Self {
        SaslMechanismInfo { login_module, constructor: Some(constructor) }
    }
}

/// Describes one value of `security.protocol`.
#[derive(Clone, Copy, Default, PartialEq)]
struct SecurityProtocol {
    has_tls: bool,
    has_sasl: bool,
}

/// The checked settings for connecting and logging in. They hold a secret, so they have no `Debug`.
#[derive(Clone)]
pub(super) struct SecuritySettings {
    /// The bootstrap list, without protocols.
    pub servers: String,
    has_tls: bool,
    login: Option<ConfiguredLogin>,
}

/// A mechanism with its user name and password, or OAUTHBEARER, whose tokens come from the application.
#[derive(Clone)]
enum ConfiguredLogin {
    Password { sasl: PasswordSaslConstructor, user: String, password: String },
    Token,
}

impl SecuritySettings {
    pub fn new(pairs: &PropertyPairs) -> Result<Self, PropertyError> {
        refuse_unsupported_security_keys(pairs)?;
        let (servers, protocol) = parse_servers_and_protocol(pairs)?;
        if !protocol.has_sasl {
            refuse_keys_without_effect(pairs, keys::SASL, "SASL_SSL or SASL_PLAINTEXT")?;
        }
        if protocol.has_tls {
            refuse_weaker_tls(pairs)?;
        } else {
            refuse_keys_without_effect(pairs, keys::TLS, "SSL or SASL_SSL")?;
        }
        let login = if protocol.has_sasl { Some(parse_credentials(pairs)?) } else { None };
        Ok(SecuritySettings { servers, has_tls: protocol.has_tls, login })
    }

    /// Whether the protocol is `SASL_PLAINTEXT`.
    pub fn has_plaintext_login(&self) -> bool {
        self.login.is_some() && !self.has_tls
    }

    pub fn sasl<'a>(&'a self, tokens: Option<&'a dyn TokenSource>) -> Result<Option<Sasl<'a>>, PropertyError> {
        let error = |problem| Err(PropertyError::new("sasl.mechanism", problem));
        match (&self.login, tokens) {
            (None, None) => Ok(None),
            (Some(ConfiguredLogin::Password { sasl, user, password }), None) => Ok(Some(sasl(user, password))),
            (Some(ConfiguredLogin::Token), Some(tokens)) => Ok(Some(Sasl::oauth_bearer(tokens))),
            (Some(ConfiguredLogin::Token), None) => error("OAUTHBEARER needs `Properties::with_token_source`"),
            (_, Some(_)) => error("must be OAUTHBEARER, because there is a token source"),
        }
    }

    /// Builds the TLS settings from the CA certificates and, for mTLS, the client's certificate and key. Returns `None` if the
    /// protocol does not use TLS.
    pub fn load_tls(&self, pairs: &PropertyPairs) -> Result<Option<Tls>, PropertyError> {
        if !self.has_tls {
            return Ok(None);
        }
        let tls = match find_pem_source(pairs, keys::CA_PEM, [keys::CA_FILE, keys::TRUSTSTORE])? {
            Some(PemSource::Text(pair)) => Tls::from_ca_pem(pair.value.as_bytes()).map_err(|error| pair.error(error)),
            // librdkafka's name for the system's CAs.
            None | Some(PemSource::File(PropertyPair { value: "probe", .. })) => {
                Tls::from_system_roots().map_err(PropertyError::without_key)
            }
            Some(PemSource::File(pair)) => Tls::from_ca_file(pair.value).map_err(|error| pair.error(error)),
        }?;
        let certificate = find_pem_source(pairs, keys::CERTIFICATE_PEM, [keys::CERTIFICATE_FILE, keys::KEYSTORE])?;
        let key = find_pem_source(pairs, keys::KEY_PEM, [keys::KEY_FILE, keys::KEYSTORE])?;
        let password = pairs.get(keys::KEY_PASSWORD);
        match (certificate, key) {
            (None, None) => password.map_or(Ok(Some(tls)), |pair| Err(pair.error("has no effect without a key"))),
            (Some(certificate), Some(key)) => {
                let tls = tls.with_identity(certificate.read()?, key.read()?, password.map(|pair| pair.value));
                tls.map(Some).map_err(|error| key.pair().error(format!("with {}: {error}", certificate.pair().name)))
            }
            (Some(alone), None) | (None, Some(alone)) => {
                Err(alone.pair().error("mTLS needs a certificate and its key"))
            }
        }
    }
}

/// Fails if any key in `unused` has a value. `needed` names the protocols that would use these keys, for the error message.
fn refuse_keys_without_effect(
    pairs: &PropertyPairs,
    unused: &[PropertyKey],
    needed: &str,
) -> Result<(), PropertyError> {
    match unused.iter().find_map(|key| pairs.get(key)) {
        Some(pair) => Err(pair.error(format!("has no effect unless security.protocol is {needed}"))),
        None => Ok(()),
    }
}

/// Fails for a security setting that is unknown, or that has two different values.
fn refuse_unsupported_security_keys(pairs: &PropertyPairs) -> Result<(), PropertyError> {
    for pair in pairs.iter() {
        match keys::find(pair.name) {
            None if !keys::is_about_security(pair.name, pair.value) => {}
            // Templates leave unused settings empty.
            None if pair.value.is_empty() && (pair.name.starts_with("ssl.") || pair.name.starts_with("sasl.")) => {}
            None if pair.name.starts_with("ssl.") && pair.name.ends_with(".password") => {
                return Err(pair.error(ONLY_PEM_MESSAGE));
            }
            None => return Err(pair.error("this security setting is not supported")),
            Some(_) if !keys::is_about_security(pair.name, "") => {}
            Some(key) if pairs.all_with_key(key).all(|other| other.value == pair.value) => {}
            Some(_) => return Err(pair.error("is given twice, with different values")),
        }
    }
    Ok(())
}

/// Fails for a TLS setting that the client cannot honor, such as one that turns verification off.
fn refuse_weaker_tls(pairs: &PropertyPairs) -> Result<(), PropertyError> {
    let message = "a broker's certificate and host name are always verified; remove this key";
    // In Java, an empty value turns the check off.
    if let Some(pair) = pairs.all_with_key(keys::HOST_CHECK).find(|pair| !pair.value.eq_ignore_ascii_case("https")) {
        return Err(pair.error(message));
    }
    if let Some(pair) = pairs.get(keys::VERIFICATION).filter(|pair| pair.parse_bool() != Ok(true)) {
        return Err(pair.error(message));
    }
    // With each of these values, the Java client can fall back to TLS 1.2, as this client does.
    pairs.validate_if_set(keys::TLS_PROTOCOL, |pair| {
        pair.parse_one_of(&[("TLS", ()), ("TLSv1.2", ()), ("TLSv1.3", ())])
    })?;
    if let Some(pair) = pairs.get(keys::TLS_VERSIONS) {
        if !pair.value.split(',').any(|version| version.trim() == "TLSv1.2") {
            return Err(pair.error("must include TLSv1.2, because the client offers TLS 1.2 and 1.3"));
        }
    }
    for key in [keys::TRUSTSTORE_TYPE, keys::KEYSTORE_TYPE] {
        if let Some(pair) = pairs.get(key).filter(|pair| !pair.value.eq_ignore_ascii_case("PEM")) {
            return Err(pair.error(ONLY_PEM_MESSAGE));
        }
    }
    Ok(())
}

/// Returns the bootstrap list without prefixes such as `SSL://`, and the security protocol. Fails unless all prefixes and
/// `security.protocol` name the same protocol.
fn parse_servers_and_protocol(pairs: &PropertyPairs) -> Result<(String, SecurityProtocol), PropertyError> {
    let list = pairs.require(keys::SERVERS)?;
    // An empty protocol is an error. It probably comes from a variable that was not set, so it must not select plaintext.
    let mut protocol =
        pairs.all_with_key(keys::PROTOCOL).last().map(|pair| pair.parse_one_of(&PROTOCOLS)).transpose()?;
    let mut servers = Vec::new();
    for entry in list.value.split(',').flat_map(str::split_whitespace) {
        let Some((prefix, address)) = entry.split_once("://") else {
            servers.push(entry);
            continue;
        };
        let named = PropertyPair { value: prefix, ..list }
            .parse_one_of(&PROTOCOLS)
            .map_err(|_| list.error("a prefix must be a security.protocol, as in SASL_SSL://host:9093"))?;
        if protocol.is_some_and(|protocol| protocol != named) {
            return Err(list.error("a prefix contradicts security.protocol, or another prefix"));
        }
        protocol = Some(named);
        servers.push(address);
    }
    let servers = servers.join(",");
    if servers.is_empty() || Address::parse_list(&servers).any(|address| address.is_none()) {
        return Err(list.error("must be a list like host:9092,[::1]:9092"));
    }
    Ok((servers, protocol.unwrap_or_default()))
}

/// Reads the mechanism and its credentials, from `sasl.jaas.config` or from librdkafka's keys.
fn parse_credentials(pairs: &PropertyPairs) -> Result<ConfiguredLogin, PropertyError> {
    let mechanism = pairs.require(keys::MECHANISM)?.parse_one_of(&MECHANISMS)?;
    let module = mechanism.login_module;
    let mut jaas = JaasConfig::default();
    if let Some(pair) = pairs.get(keys::JAAS) {
        jaas = JaasConfig::parse(pair.value).map_err(|problem| pair.error(problem))?;
        if jaas.module != module {
            return Err(pair.error(format!("this sasl.mechanism needs the {module}")));
        }
    }
    let user = merge_credential(pairs.get(keys::USERNAME), jaas.username)?;
    let password = merge_credential(pairs.get(keys::PASSWORD), jaas.password)?;
    match (mechanism.constructor, user, password) {
        (Some(sasl), Some(user), Some(password)) => Ok(ConfiguredLogin::Password { sasl, user, password }),
        (None, None, None) => Ok(ConfiguredLogin::Token),
        (None, ..) => Err(PropertyError::new("sasl.mechanism", "OAUTHBEARER takes no user name or password")),
        (Some(_), user, _) => {
            let key = if user.is_none() { "sasl.username" } else { "sasl.password" };
            Err(PropertyError::new(key, "is missing, also in sasl.jaas.config"))
        }
    }
}

/// Takes a user name or password from its own property or from `sasl.jaas.config`. Fails if the two give different values.
fn merge_credential(pair: Option<PropertyPair<'_>>, in_jaas: Option<String>) -> Result<Option<String>, PropertyError> {
    let in_jaas = in_jaas.filter(|value| !value.is_empty());
    match (pair, in_jaas) {
        (Some(pair), Some(in_jaas)) if pair.value != in_jaas => Err(pair.error("contradicts sasl.jaas.config")),
        (Some(pair), _) => Ok(Some(pair.value.into())),
        (None, in_jaas) => Ok(in_jaas),
    }
}

/// A property whose value is PEM text, or the path of a PEM file.
#[derive(Clone, Copy)]
enum PemSource<'a> {
    Text(PropertyPair<'a>),
    File(PropertyPair<'a>),
}

/// Finds the property that supplies some PEM text. Fails if more than one of the keys has a value.
fn find_pem_source(
    pairs: &PropertyPairs,
    text_key: PropertyKey,
    file_keys: [PropertyKey; 2],
) -> Result<Option<PemSource<'_>>, PropertyError> {
    let files = file_keys.into_iter().filter_map(|key| pairs.get(key)).map(PemSource::File);
    let mut given = pairs.get(text_key).map(PemSource::Text).into_iter().chain(files);
    match (given.next(), given.next()) {
        (Some(first), Some(second)) => Err(second.pair().error(format!("contradicts {}", first.pair().name))),
        (first, _) => Ok(first),
    }
}

impl<'a> PemSource<'a> {
    fn pair(self) -> PropertyPair<'a> {
        let (PemSource::Text(pair) | PemSource::File(pair)) = self;
        pair
    }

    fn read(self) -> Result<Pem, PropertyError> {
        match self {
            PemSource::Text(pair) => Ok(Pem::from_text(pair.value.as_bytes())),
            PemSource::File(pair) => Pem::from_file(pair.value.as_ref()).map_err(|error| pair.error(error)),
        }
    }
}
