//! SaslAuthenticate: exchanges SASL tokens (KIP-152).

message! {
    /// Sends the client's next SASL token, after SaslHandshake has chosen a mechanism (KIP-152).
    request SaslAuthenticateRequest, SaslAuthenticateRequestView, SaslAuthenticateRequestEvent:
        key 36, versions 0..=2, flexible 2.., listeners broker controller {
        /// The client's token, in the mechanism's own format.
        AuthBytes auth_bytes: bytes, secret(Credential);
    }
}

message! {
    /// The broker's next SASL token. Version 1 adds the session lifetime (KIP-368).
    response SaslAuthenticateResponse, SaslAuthenticateResponseView, SaslAuthenticateResponseEvent:
        key 36, versions 0..=2, flexible 2.. {
        /// The error for the whole request.
        ErrorCode         error_code:          error_code;
        /// The error as text; null if there is none.
        ErrorMessage      error_message:       string nullable, our_entity(errorMessage);
        /// The broker's token, in the mechanism's own format.
        AuthBytes         auth_bytes:          bytes, secret(Credential);
        /// Time until the client must authenticate again, in milliseconds; 0 for never (KIP-368).
        SessionLifetimeMs session_lifetime_ms: int64 @(1..), ignorable;
    }
}
