//! Names and explains the alert with which a TLS handshake fails.

use super::stream::Dir;
use serde_json::{Value, json};
use std::fmt;

/// A fatal TLS alert.
#[derive(Clone, Copy, Debug)]
pub struct Alert {
    pub dir: Dir,
    /// Its `AlertDescription` in RFC 8446.
    pub code: u8,
}

impl Alert {
    pub fn json(self) -> Value {
        json!({ "dir": self.dir.to_string(), "code": self.code, "name": self.name() })
    }

    const fn name(self) -> Option<&'static str> {
        Some(match self.code {
            0 => "close_notify",
            10 => "unexpected_message",
            20 => "bad_record_mac",
            22 => "record_overflow",
            40 => "handshake_failure",
            42 => "bad_certificate",
            43 => "unsupported_certificate",
            44 => "certificate_revoked",
            45 => "certificate_expired",
            46 => "certificate_unknown",
            47 => "illegal_parameter",
            48 => "unknown_ca",
            49 => "access_denied",
            50 => "decode_error",
            51 => "decrypt_error",
            70 => "protocol_version",
            71 => "insufficient_security",
            80 => "internal_error",
            86 => "inappropriate_fallback",
            90 => "user_canceled",
            109 => "missing_extension",
            110 => "unsupported_extension",
            112 => "unrecognized_name",
            113 => "bad_certificate_status_response",
            115 => "unknown_psk_identity",
            116 => "certificate_required",
            120 => "no_application_protocol",
            _ => return None,
        })
    }

    const fn meaning(self) -> Option<&'static str> {
        Some(match (self.code, self.dir) {
            (48, Dir::C2s) => "it does not trust the CA of the server's certificate",
            (48, Dir::S2c) => "it does not trust the CA of the client's certificate",
            (42..=46, Dir::C2s) => "it rejects the server's certificate; check the CA, the host name and the dates",
            (42..=46 | 116, Dir::S2c) => "the client's certificate is missing or rejected",
            (40, Dir::S2c) => "probably no cipher suite in common, or no client certificate",
            (70, _) => "the two have no TLS version in common",
            (112, Dir::S2c) => "it does not know the host name in SNI",
            _ => return None,
        })
    }
}

impl fmt::Display for Alert {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let sender = if self.dir == Dir::C2s { "client" } else { "server" };
        match self.name() {
            Some(name) => write!(f, "the {sender} sent the alert {name} ({})", self.code)?,
            None => write!(f, "the {sender} sent the alert {}", self.code)?,
        }
        self.meaning().map_or(Ok(()), |meaning| write!(f, "; {meaning}"))
    }
}
