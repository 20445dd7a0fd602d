//! Decides which configs and texts are secret. The library's declarations mark the secret fields.

use kafka_view::messages::Message;
use kafka_view::schema::Secret;
use std::sync::LazyLock;

/// Whether a message has a field that is secret regardless of its value. Most configs are harmless.
pub(super) fn has_secret_field(message: Message) -> bool {
    let structs = message.schema().struct_ids().filter_map(|id| message.names().struct_info(id));
    structs.flat_map(|of| of.fields).any(|info| info.secret.is_some_and(|kind| kind != Secret::ConfigValue))
}

/// Parts of the names of secret configs: Kafka's configs of type `password`, and the usual names in plugins.
const CONFIGS: [&str; 17] = [
    ".password",
    ".passwd",
    ".passphrase",
    ".secret",
    ".credential",
    ".jaas.config",
    ".keystore.key",
    ".certificate",
    ".private.key",
    ".access.key",
    ".account.key",
    ".api.key",
    ".auth.token",
    ".sas.token",
    ".user.info",
    ".connection.string",
    ".header.authorization",
];

/// The last words in the names of secret configs. Elsewhere in a name, they are harmless: `key.serializer`.
const LAST_WORDS: [&str; 8] = ["auth", "authorization", "dsn", "key", "pass", "pwd", "sas", "token"];

/// Text that precedes a secret, in lower case and without spaces.
const MARKERS: [&str; 19] = [
    // JAAS configs, connection strings and the queries of URLs
    "password=",
    "passwd=",
    "pwd=",
    "secret=",
    "token=",
    "accountkey=",
    "accesskey=",
    "apikey=",
    "api_key=",
    "signature=",
    "&sig=",
    "?sig=",
    // JSON and HTTP headers
    "password\":",
    "secret\":",
    "authorization:basic",
    "authorization:bearer",
    // OAUTHBEARER, SCRAM and PEM
    "auth=bearer",
    ",p=",
    "privatekey-----",
];

/// Whether the value of a config is secret.
pub(super) fn is_secret_config(name: &[u8], value: &[u8]) -> bool {
    /// Without separators, `api.key`, `API_KEY` and `apiKey` are the same.
    static PARTS: LazyLock<[String; CONFIGS.len()]> = LazyLock::new(|| CONFIGS.map(|part| part.replace('.', "")));
    let name = String::from_utf8_lossy(name);
    let joined = name.to_ascii_lowercase().replace(['.', '_', '-'], "");
    let ends_with = |word: &str| {
        let split = name.len().checked_sub(word.len()).and_then(|at| name.split_at_checked(at));
        split.is_some_and(|(rest, last)| {
            let begins_word = last.starts_with(char::is_uppercase) && rest.ends_with(char::is_lowercase);
            last.eq_ignore_ascii_case(word) && (begins_word || !rest.ends_with(char::is_alphanumeric))
        })
    };
    PARTS.iter().any(|part| joined.contains(part)) || LAST_WORDS.into_iter().any(ends_with) || has_credential(value)
}

/// Whether a text has a credential within it, whatever the name of its field.
pub(crate) fn has_credential(text: &[u8]) -> bool {
    contains_any(&lowercase(text).replace(' ', ""), &MARKERS) || has_user_info(&String::from_utf8_lossy(text))
}

/// Looks for `user:password@host`, in a URL or at the start of a text.
fn has_user_info(text: &str) -> bool {
    text.split("://").any(|url| {
        let authority = url.split(|c: char| c.is_whitespace() || c.is_control()).next().unwrap_or_default();
        let user_info = authority.split_once('@').and_then(|(user_info, _)| user_info.split_once(':'));
        // A principal such as `User:kafka@EXAMPLE.COM` has no password.
        user_info.is_some_and(|(user, password)| !user.contains('/') && !password.is_empty() && user != "User")
    })
}

/// Whether bytes that cannot be decoded show signs of a secret.
pub(super) fn looks_secret(bytes: &[u8]) -> bool {
    contains_any(&lowercase(bytes), &CONFIGS) || has_credential(bytes) || has_plain_token(bytes)
}

/// Looks for a token of SASL/PLAIN: NUL, a user name, NUL, a password.
fn has_plain_token(bytes: &[u8]) -> bool {
    let is_text = |part: &[u8]| part.len() >= 2 && is_printable(part);
    let parts = || bytes.split(|&byte| byte == 0);
    parts().skip(1).zip(parts().skip(2)).any(|(user, password)| is_text(user) && is_text(password))
}

/// Whether the content of a frame is a raw SASL token from either side, or the beginning of one.
pub(crate) fn is_sasl_token(content: &[u8]) -> bool {
    const KERBEROS_OID: &[u8] = b"\x2a\x86\x48\x86\xf7\x12\x01\x02\x02";
    // OAUTHBEARER separates its fields with 0x01.
    let is_text = || content.iter().all(|&byte| byte == 1 || !byte.is_ascii_control());
    let is_other = match content {
        // The GS2 header of SCRAM and OAUTHBEARER, an attribute of SCRAM, or the JSON of an OAUTHBEARER error.
        [b'n' | b'y', b',', ..] | [b'a'..=b'z', b'=', ..] | [b'{', b'"', ..] => is_text(),
        // GSSAPI begins with an ASN.1 tag, a length and the mechanism.
        [0x60, rest @ ..] => rest.windows(KERBEROS_OID.len()).take(8).any(|bytes| bytes == KERBEROS_OID),
        _ => false,
    };
    is_other || is_plain_token(content)
}

/// Whether the content of a frame is a token of SASL/PLAIN, or its beginning. As a request, it would have a version above 31.
fn is_plain_token(content: &[u8]) -> bool {
    let mut parts = content.splitn(3, |&byte| byte == 0);
    let is_text = |part: &[u8]| !part.is_empty() && is_printable(part);
    // The authorization ID comes first, and is usually empty.
    parts.next().is_some_and(is_printable) && parts.next().is_some_and(is_text) && parts.next().is_some_and(is_text)
}

fn is_printable(bytes: &[u8]) -> bool {
    std::str::from_utf8(bytes).is_ok_and(|text| !text.contains(char::is_control))
}

fn lowercase(bytes: &[u8]) -> String {
    String::from_utf8_lossy(bytes).to_ascii_lowercase()
}

fn contains_any(text: &str, parts: &[&str]) -> bool {
    parts.iter().any(|part| text.contains(part))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn configs() {
        let secret = "delegation.token.secret.key password.encoder.old.secret listener.name.a.plain.sasl.jaas.config \
                      ssl.keystore.certificate.chain ssl.keystore.key ssl.key.password ssl.truststore.certificates \
                      sasl.oauthbearer.assertion.private.key.passphrase AWS_SECRET_ACCESS_KEY \
                      rsm.config.azure.connection.string storage.connectionString dbPassword fs.azure.sas apiKey \
                      delegation.token.master.key encryptionKey db.pwd sentry.dsn token";
        for name in secret.split(' ') {
            assert!(is_secret_config(name.as_bytes(), b"x"), "{name}");
        }
        for name in [
            "retention.ms",
            "ssl.keystore.location",
            "delegation.token.max.lifetime.ms",
            "key.serializer",
            "cache.bypass",
        ] {
            assert!(!is_secret_config(name.as_bytes(), b"x"), "{name}");
        }
        for value in [
            "jdbc:x?user=a&Password=b",
            "AccountName=a;AccountKey=b",
            "Endpoint=sb://a/;SharedAccessKey=b",
            "https://a/b?sv=1&sig=c",
            "Server=a;Pwd=b",
            "Module required password = \"a\";",
            "{\"password\": \"a\"}",
            "https://user:b@c/d",
            "mongodb://a,redis://:b@c",
            "user:b@c:9092",
        ] {
            assert!(is_secret_config(b"url", value.as_bytes()), "{value}");
        }
        for value in ["PLAINTEXT://a:9092,SSL://b:9093", "https://a@b/c:d", "User:kafka@EXAMPLE.COM", "0:1,1:2"] {
            assert!(!is_secret_config(b"url", value.as_bytes()), "{value}");
        }
    }
}
