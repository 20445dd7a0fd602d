//! OAUTHBEARER (RFC 7628). The client sends its token in one message, and an empty answer means success.

use super::exchange::{Exchange, SaslCredentials, Step};
use crate::bytes::Writer;
use crate::error::AuthError;

const SEPARATOR: u8 = 1;

pub(super) fn respond(
    credentials: &SaslCredentials<'_>,
    exchange: &mut Exchange,
    challenge: &[u8],
    out: &mut Writer<'_>,
) -> Result<Step, AuthError> {
    match (exchange.messages_sent, challenge) {
        (0, _) => write_token(credentials, out)?,
        (1, []) => return Ok(Step::Done),
        // A challenge describes an error. The broker fails the login once the client has acknowledged it.
        (1, _) => {}
        _ => return Err(AuthError::Rejected),
    }
    out.byte(SEPARATOR);
    Ok(Step::Send)
}

fn write_token(credentials: &SaslCredentials<'_>, out: &mut Writer<'_>) -> Result<(), AuthError> {
    let source = credentials.token.ok_or(AuthError::Credentials)?;
    let mut result = Err(AuthError::Credentials);
    out.bytes(b"n,,\x01auth=Bearer ");
    // A token from a file often ends with a newline.
    source.token(&mut |token| result = write_field(token.trim_ascii(), SEPARATOR, out));
    for (name, value) in source.extensions() {
        write_field(name, b'=', out)?;
        write_field(value, SEPARATOR, out)?;
    }
    result
}

/// Writes `text` and the byte that ends it. Fails if the text is empty, or could inject another field.
fn write_field(text: &str, end: u8, out: &mut Writer<'_>) -> Result<(), AuthError> {
    if text.is_empty() || text.bytes().any(|byte| byte == SEPARATOR || byte == end) {
        return Err(AuthError::Credentials);
    }
    out.bytes(text.as_bytes());
    out.byte(end);
    Ok(())
}
