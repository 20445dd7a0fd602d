//! PLAIN (RFC 4616). The client sends the user name and the password in one message, each after a NUL byte.

use super::exchange::{SaslCredentials, SaslExchange, SaslProgress};
use crate::bytes::CountingWriter;
use crate::error::AuthError;

pub(super) fn respond(
    credentials: &SaslCredentials<'_>,
    exchange: &mut SaslExchange,
    _challenge: &[u8],
    out: &mut CountingWriter<'_>,
) -> Result<SaslProgress, AuthError> {
    if exchange.messages_sent > 0 {
        return Ok(SaslProgress::Done);
    }
    for part in &[credentials.user, credentials.password] {
        if part.is_empty() || part.bytes().any(|byte| byte == 0) {
            return Err(AuthError::Credentials);
        }
        out.write_byte(0);
        out.write_bytes(part.as_bytes());
    }
    Ok(SaslProgress::Send)
}
