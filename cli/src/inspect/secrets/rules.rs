//! Decides which fields and configs are secret. Kafka's schemas do not mark them.

use kafka_view::messages::Message;

/// How a bytes field holds secrets.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Holds {
    /// All of it is secret.
    Secret,
    /// It is a request with its header.
    Request,
    /// It is a part of the metadata log.
    Metadata,
}

/// Classifies a bytes field by its name.
pub(super) fn field(name: &str) -> Option<Holds> {
    match name {
        // The response in an envelope does not state its API, so it may be a new delegation token.
        "AuthBytes" | "Hmac" | "Salt" | "SaltedPassword" | "StoredKey" | "ServerKey" | "ResponseData" => {
            Some(Holds::Secret)
        }
        "RequestData" => Some(Holds::Request),
        "UnalignedRecords" => Some(Holds::Metadata),
        _ => None,
    }
}

pub(super) fn has_secret_field(message: Message) -> bool {
    let structs = (0..=u8::MAX).map_while(|id| message.names().struct_info(id));
    structs.flat_map(|of| of.fields).any(|info| field(info.name).is_some())
}

/// Parts of the names of secret configs: Kafka's configs of type `password`, and the usual names in plugins.
const CONFIGS: [&str; 14] = [
    ".password",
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
];

/// Text that precedes a secret in a JAAS config or a URL, in OAUTHBEARER, in SCRAM and in PEM.
const MARKERS: [&str; 5] = ["password=", "secret=", "auth=bearer ", ",p=", "private key-----"];

/// Whether the value of a config is secret.
pub(super) fn is_secret_config(name: &[u8], value: &[u8]) -> bool {
    let name = format!(".{}", lowercase(name).replace(['_', '-'], "."));
    contains_any(&name, &CONFIGS) || name.ends_with(".token") || contains_any(&lowercase(value), &MARKERS)
}

/// Whether bytes that cannot be decoded show signs of a secret.
pub(super) fn looks_secret(bytes: &[u8]) -> bool {
    let text = lowercase(bytes);
    contains_any(&text, &CONFIGS) || contains_any(&text, &MARKERS) || has_plain_token(bytes)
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
    use kafka_view::schema::FieldType;

    /// A new Kafka release may add a field with credentials.
    #[test]
    fn every_bytes_field_is_classified() {
        let public = "assignment clienthostaddress custommetadata memberassignment membermetadata metadata metrics \
                      requestprincipal subscription userdata";
        for message in Message::all() {
            let structs = (0..=u8::MAX).take_while(|&id| message.names().struct_info(id).is_some());
            for (of, info) in structs.flat_map(|id| crate::names::fields(message, id)) {
                let is_public = public.split(' ').any(|name| name.eq_ignore_ascii_case(info.name));
                if of.field_type() == FieldType::Bytes {
                    assert_ne!(is_public, field(info.name).is_some(), "{}.{}", message.name(), info.name);
                }
            }
        }
    }

    #[test]
    fn configs() {
        let secret = "delegation.token.secret.key password.encoder.old.secret listener.name.a.plain.sasl.jaas.config \
                      ssl.keystore.certificate.chain ssl.keystore.key ssl.key.password ssl.truststore.certificates \
                      sasl.oauthbearer.assertion.private.key.passphrase AWS_SECRET_ACCESS_KEY";
        for name in secret.split(' ') {
            assert!(is_secret_config(name.as_bytes(), b"x"), "{name}");
        }
        for name in ["retention.ms", "ssl.keystore.location", "delegation.token.max.lifetime.ms"] {
            assert!(!is_secret_config(name.as_bytes(), b"x"), "{name}");
        }
        assert!(is_secret_config(b"url", b"jdbc:x?user=a&Password=b"));
    }
}
