//! Tests of PLAIN and OAUTHBEARER, and of what all mechanisms share.

use super::*;
use crate::producer::ProducerConfig;
use std::{format, string::String, vec::Vec};

/// Returns the client's messages in a login that has to end with the last challenge.
pub(super) fn converse(sasl: Sasl<'_>, challenges: &[&str]) -> Result<Vec<String>, AuthError> {
    let mut exchange = SaslExchange::new([0; 16]);
    let mut sent = Vec::new();
    for challenge in [""].iter().chain(challenges) {
        let mut buffer = [0; 256];
        let mut out = CountingWriter::new(&mut buffer);
        if sasl.respond(&mut exchange, challenge.as_bytes(), &mut out)? == SaslProgress::Send {
            let len = out.len();
            sent.push(String::from_utf8(buffer[..len].to_vec()).unwrap());
        }
    }
    assert_eq!(sent.len(), challenges.len());
    Ok(sent)
}

struct TokenWithExtensions(&'static [(&'static str, &'static str)]);

impl TokenSource for TokenWithExtensions {
    fn token(&self, write: &mut dyn FnMut(&str)) {
        write("a.b.c\r\n");
    }

    fn extensions(&self) -> &[(&str, &str)] {
        self.0
    }
}

#[test]
fn plain_and_oauth_send_one_message() {
    assert_eq!(converse(Sasl::plain("tim", "secret"), &[""]).unwrap(), ["\0tim\0secret"]);
    let sasl = Sasl::oauth_bearer(&TokenWithExtensions(&[("pool", "7")]));
    assert_eq!(converse(sasl, &[""]).unwrap(), ["n,,\x01auth=Bearer a.b.c\x01pool=7\x01\x01"]);
}

#[test]
fn an_oauth_error_never_ends_in_success() {
    assert_eq!(converse(Sasl::oauth_bearer(&"t"), &[r#"{"status":"invalid_token"}"#, ""]), Err(AuthError::Rejected));
}

#[test]
fn credentials_cannot_add_fields() {
    for sasl in [
        Sasl::plain("a\0b", "c"),
        Sasl::plain("a", ""),
        Sasl::oauth_bearer(&"a\x01b=c"),
        Sasl::oauth_bearer(&"\n"),
        Sasl::oauth_bearer(&TokenWithExtensions(&[("a=b", "c")])),
    ] {
        assert_eq!(converse(sasl, &[""]), Err(AuthError::Credentials));
    }
}

#[test]
fn debug_does_not_depend_on_secrets() {
    let show = |secret: &str| {
        [
            Sasl::plain(secret, secret),
            Sasl::scram_sha_256(secret, secret),
            Sasl::scram_sha_512(secret, secret),
            Sasl::oauth_bearer(&secret),
        ]
        .map(|sasl| {
            let mut config = ProducerConfig::new("broker");
            config.client.sasl = Some(sasl);
            let mut memory = secret.repeat(20_000).into_bytes();
            let connection = crate::Connection::new(&config.client, &mut memory, [secret.as_bytes()[0]; 32]).unwrap();
            format!("{config:#?} {connection:#?}")
        })
    };
    assert_eq!(show("one"), show("another"));
    assert!(show("one")[0].contains("Sasl(PLAIN)"));
}
