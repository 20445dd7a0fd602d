//! Decides where to connect, whether to encrypt, and how to log in. Whatever is in doubt is an error.

use super::error::PropertyError;
use super::jaas::Jaas;
use super::keys::{self, Key};
use super::pairs::{Pair, Pairs};
use crate::adapters::{Tls, read_file};
use crate::address::Address;
use crate::sasl::{Sasl, TokenSource};
use std::format;
use std::string::String;
use std::vec::Vec;

const PROTOCOLS: [(&str, Protocol); 4] = [
    ("PLAINTEXT", Protocol { has_tls: false, has_sasl: false }),
    ("SSL", Protocol { has_tls: true, has_sasl: false }),
    ("SASL_PLAINTEXT", Protocol { has_tls: false, has_sasl: true }),
    ("SASL_SSL", Protocol { has_tls: true, has_sasl: true }),
];

/// Each with its login module in JAAS, and its constructor if it has a password.
const MECHANISMS: [(&str, (&str, Option<WithPassword>)); 4] = [
    ("PLAIN", ("PlainLoginModule", Some(|user, password| Sasl::plain(user, password)))),
    ("SCRAM-SHA-256", ("ScramLoginModule", Some(|user, password| Sasl::scram_sha_256(user, password)))),
    ("SCRAM-SHA-512", ("ScramLoginModule", Some(|user, password| Sasl::scram_sha_512(user, password)))),
    ("OAUTHBEARER", ("OAuthBearerLoginModule", None)),
];

const ONLY_PEM: &str = "only PEM files without a password are supported; convert with keytool or openssl";

type WithPassword = for<'a> fn(&'a str, &'a str) -> Sasl<'a>;

#[derive(Clone, Copy, Default, PartialEq)]
struct Protocol {
    has_tls: bool,
    has_sasl: bool,
}

/// It holds a secret, so it has no `Debug`.
#[derive(Clone)]
pub(super) struct Security {
    /// The bootstrap list, without protocols.
    pub servers: String,
    has_tls: bool,
    login: Option<Login>,
}

#[derive(Clone)]
enum Login {
    Password { sasl: WithPassword, user: String, password: String },
    Token,
}

impl Security {
    pub fn new(pairs: &Pairs) -> Result<Self, PropertyError> {
        refuse_unsupported(pairs)?;
        let (servers, protocol) = servers(pairs)?;
        for (keys, is_used, needed) in [
            (keys::SASL, protocol.has_sasl, "SASL_SSL or SASL_PLAINTEXT"),
            (keys::TLS, protocol.has_tls, "SSL or SASL_SSL"),
        ] {
            if let Some(pair) = keys.iter().find_map(|key| pairs.get(key)).filter(|_| !is_used) {
                return Err(pair.error(format!("has no effect unless security.protocol is {needed}")));
            }
        }
        if protocol.has_tls {
            refuse_weaker_tls(pairs)?;
        }
        Ok(Security { servers, has_tls: protocol.has_tls, login: protocol.has_sasl.then(|| login(pairs)).transpose()? })
    }

    pub fn sasl<'a>(&'a self, tokens: Option<&'a dyn TokenSource>) -> Result<Option<Sasl<'a>>, PropertyError> {
        let error = |problem| Err(PropertyError::new("sasl.mechanism", problem));
        match (&self.login, tokens) {
            (None, None) => Ok(None),
            (Some(Login::Password { sasl, user, password }), None) => Ok(Some(sasl(user, password))),
            (Some(Login::Token), Some(tokens)) => Ok(Some(Sasl::oauth_bearer(tokens))),
            (Some(Login::Token), None) => error("OAUTHBEARER needs `Properties::with_token_source`"),
            (_, Some(_)) => error("must be OAUTHBEARER, because there is a token source"),
        }
    }

    /// Reads the certificates and the key.
    pub fn tls(&self, pairs: &Pairs) -> Result<Option<Tls>, PropertyError> {
        if !self.has_tls {
            return Ok(None);
        }
        let tls = match source(pairs, [keys::CA_PEM, keys::CA_FILE, keys::TRUSTSTORE])? {
            Some(Source::Text(pair)) => Tls::from_ca_pem(pair.value.as_bytes()).map_err(|error| pair.error(error)),
            // librdkafka's name for the system's CAs.
            None | Some(Source::File(Pair { value: "probe", .. })) => {
                Tls::from_system_roots().map_err(PropertyError::without_key)
            }
            Some(Source::File(pair)) => Tls::from_ca_file(pair.value).map_err(|error| pair.error(error)),
        }?;
        let certificate = source(pairs, [keys::CERTIFICATE_PEM, keys::CERTIFICATE_FILE, keys::KEYSTORE])?;
        match (certificate, source(pairs, [keys::KEY_PEM, keys::KEY_FILE, keys::KEYSTORE])?) {
            (None, None) => Ok(Some(tls)),
            (Some(certificate), Some(key)) => {
                let tls = tls.with_identity_pem(&certificate.read()?, &key.read()?);
                tls.map(Some).map_err(|error| key.pair().error(format!("with {}: {error}", certificate.pair().name)))
            }
            (Some(alone), None) | (None, Some(alone)) => {
                Err(alone.pair().error("mTLS needs a certificate and its key"))
            }
        }
    }
}

fn refuse_unsupported(pairs: &Pairs) -> Result<(), PropertyError> {
    for pair in pairs.iter() {
        match keys::find(pair.name) {
            None if !keys::is_about_security(pair.name, pair.value) => {}
            // Templates leave unused settings empty.
            None if pair.value.is_empty() && (pair.name.starts_with("ssl.") || pair.name.starts_with("sasl.")) => {}
            None if pair.name.starts_with("ssl.") && pair.name.ends_with(".password") => {
                return Err(pair.error(ONLY_PEM));
            }
            None => return Err(pair.error("this security setting is not supported")),
            Some(_) if !keys::is_about_security(pair.name, "") => {}
            Some(key) if pairs.all(key).all(|other| other.value == pair.value) => {}
            Some(_) => return Err(pair.error("is given twice, with different values")),
        }
    }
    Ok(())
}

fn refuse_weaker_tls(pairs: &Pairs) -> Result<(), PropertyError> {
    let refusal = "a broker's certificate and host name are always verified; remove this key";
    // In Java, an empty value turns the check off.
    if let Some(pair) = pairs.all(keys::HOST_CHECK).find(|pair| !pair.value.eq_ignore_ascii_case("https")) {
        return Err(pair.error(refusal));
    }
    if let Some(pair) = pairs.get(keys::VERIFICATION).filter(|pair| pair.boolean() != Ok(true)) {
        return Err(pair.error(refusal));
    }
    // Each of these lets Java fall back to TLS 1.2, as this client does.
    pairs.read(keys::TLS_PROTOCOL, &mut (), |pair| pair.one_of(&[("TLS", ()), ("TLSv1.2", ()), ("TLSv1.3", ())]))?;
    if let Some(pair) = pairs.get(keys::TLS_VERSIONS).filter(|it| !it.value.split(',').any(|it| it.trim() == "TLSv1.2"))
    {
        return Err(pair.error("must include TLSv1.2, because the client offers TLS 1.2 and 1.3"));
    }
    let types = [keys::TRUSTSTORE_TYPE, keys::KEYSTORE_TYPE].into_iter().filter_map(|key| pairs.get(key));
    types.filter(|pair| !pair.value.eq_ignore_ascii_case("PEM")).try_for_each(|pair| Err(pair.error(ONLY_PEM)))
}

/// The bootstrap list, and the protocol that it and `security.protocol` agree on.
fn servers(pairs: &Pairs) -> Result<(String, Protocol), PropertyError> {
    let list = pairs.require(keys::SERVERS)?;
    // An empty protocol is a variable that was not set, and no request for plaintext.
    let mut protocol = pairs.all(keys::PROTOCOL).last().map(|pair| pair.one_of(&PROTOCOLS)).transpose()?;
    let mut servers = Vec::new();
    for entry in list.value.split(',').flat_map(str::split_whitespace) {
        let (scheme, address) = entry.split_once("://").map_or((None, entry), |(scheme, rest)| (Some(scheme), rest));
        if let Some(value) = scheme {
            let named = Pair { value, ..list }.one_of(&PROTOCOLS);
            let named =
                named.map_err(|_| list.error("a prefix must be a security.protocol, as in SASL_SSL://host:9093"))?;
            if *protocol.get_or_insert(named) != named {
                return Err(list.error("a prefix contradicts security.protocol, or another prefix"));
            }
        }
        servers.push(address);
    }
    let servers = servers.join(",");
    if servers.is_empty() || Address::list(&servers).any(|address| address.is_none()) {
        return Err(list.error("must be a list like host:9092,[::1]:9092"));
    }
    Ok((servers, protocol.unwrap_or_default()))
}

fn login(pairs: &Pairs) -> Result<Login, PropertyError> {
    let (module, with_password) = pairs.require(keys::MECHANISM)?.one_of(&MECHANISMS)?;
    let mut jaas = Jaas::default();
    if let Some(pair) = pairs.get(keys::JAAS) {
        jaas = Jaas::parse(pair.value).map_err(|problem| pair.error(problem))?;
        if jaas.module != module {
            return Err(pair.error(format!("this sasl.mechanism needs the {module}")));
        }
    }
    let credential = |key: Key, in_jaas: Option<String>| match (pairs.get(key), in_jaas.filter(|it| !it.is_empty())) {
        (Some(pair), Some(other)) if pair.value != other => Err(pair.error("contradicts sasl.jaas.config")),
        (pair, in_jaas) => Ok(in_jaas.or(pair.map(|pair| pair.value.into()))),
    };
    match (with_password, credential(keys::USERNAME, jaas.username)?, credential(keys::PASSWORD, jaas.password)?) {
        (Some(sasl), Some(user), Some(password)) => Ok(Login::Password { sasl, user, password }),
        (None, None, None) => Ok(Login::Token),
        (None, ..) => Err(PropertyError::new("sasl.mechanism", "OAUTHBEARER takes no user name or password")),
        (Some(_), user, _) => {
            let key = if user.is_none() { "sasl.username" } else { "sasl.password" };
            Err(PropertyError::new(key, "is missing, also in sasl.jaas.config"))
        }
    }
}

/// Where PEM text comes from.
#[derive(Clone, Copy)]
enum Source<'a> {
    Text(Pair<'a>),
    File(Pair<'a>),
}

/// The one of these keys that is given. The first has the text, and the others a path.
fn source(pairs: &Pairs, [text, files @ ..]: [Key; 3]) -> Result<Option<Source<'_>>, PropertyError> {
    let files = files.into_iter().filter_map(|key| pairs.get(key)).map(Source::File);
    let mut given = pairs.get(text).map(Source::Text).into_iter().chain(files);
    match (given.next(), given.next()) {
        (Some(first), Some(second)) => Err(second.pair().error(format!("contradicts {}", first.pair().name))),
        (first, _) => Ok(first),
    }
}

impl<'a> Source<'a> {
    fn pair(self) -> Pair<'a> {
        let (Source::Text(pair) | Source::File(pair)) = self;
        pair
    }

    fn read(self) -> Result<Vec<u8>, PropertyError> {
        match self {
            Source::Text(pair) => Ok(pair.value.into()),
            Source::File(pair) => read_file(pair.value.as_ref()).map_err(|error| pair.error(error)),
        }
    }
}
