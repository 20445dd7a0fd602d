//! OAUTHBEARER (RFC 7628). The client sends its token in one message, and an empty answer from the broker means success.

use super::exchange::{SaslCredentials, SaslExchange, SaslProgress};
use crate::bytes::CountingWriter;
use crate::error::AuthError;

const SEPARATOR: u8 = 1;

pub(super) fn respond(
    credentials: &SaslCredentials<'_>,
    exchange: &mut SaslExchange,
    challenge: &[u8],
    out: &mut CountingWriter<'_>,
) -> Result<SaslProgress, AuthError> {
    match (exchange.messages_sent, challenge) {
        (0, _) => write_token(credentials, out)?,
        (1, []) => return Ok(SaslProgress::Done),
        // A challenge that is not empty describes an error. The client acknowledges it, and the broker then fails the login.
        (1, _) => {}
        _ => return Err(AuthError::Rejected),
    }
    out.write_byte(SEPARATOR);
    Ok(SaslProgress::Send)
}

fn write_token(credentials: &SaslCredentials<'_>, out: &mut CountingWriter<'_>) -> Result<(), AuthError> {
    let source = credentials.token.ok_or(AuthError::Credentials)?;
    let mut result = Err(AuthError::Credentials);
    out.write_bytes(b"n,,\x01auth=Bearer ");
    // A token from a file often ends with a newline.
    source.token(&mut |token| result = write_field(token.trim_ascii(), SEPARATOR, out));
    for (name, value) in source.extensions() {
        write_field(name, b'=', out)?;
        write_field(value, SEPARATOR, out)?;
    }
    result
}

/// Writes `text` and the byte that ends it. Fails if the text is empty, or could inject another field.
fn write_field(text: &str, end: u8, out: &mut CountingWriter<'_>) -> Result<(), AuthError> {
    if text.is_empty() || text.bytes().any(|byte| byte == SEPARATOR || byte == end) {
        return Err(AuthError::Credentials);
    }
    out.write_bytes(text.as_bytes());
    out.write_byte(end);
    Ok(())
}
