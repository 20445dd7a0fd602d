//! PLAIN (RFC 4616). The client sends the user name and the password in one message, each after a NUL byte.

use super::exchange::{Exchange, SaslCredentials, Step};
use crate::bytes::Writer;
use crate::error::AuthError;

pub(super) fn respond(
    credentials: &SaslCredentials<'_>,
    exchange: &mut Exchange,
    _challenge: &[u8],
    out: &mut Writer<'_>,
) -> Result<Step, AuthError> {
    if exchange.messages_sent > 0 {
        return Ok(Step::Done);
    }
    for part in &[credentials.user, credentials.password] {
        if part.is_empty() || part.bytes().any(|byte| byte == 0) {
            return Err(AuthError::Credentials);
        }
        out.byte(0);
        out.bytes(part.as_bytes());
    }
    Ok(Step::Send)
}
