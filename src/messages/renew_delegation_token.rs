//! RenewDelegationToken: extends the lifetime of a delegation token (KIP-48).

message! {
    /// Extends the lifetime of a delegation token. Only its owner and its renewers may do this (KIP-48).
    request RenewDelegationTokenRequest, RenewDelegationTokenRequestView, RenewDelegationTokenRequestEvent:
        key 39, versions 0..=2, flexible 2.., listeners broker controller {
        /// The token's HMAC, which identifies it.
        Hmac          hmac:            bytes, secret(Credential);
        /// The new lifetime from now on, in milliseconds, up to the token's maximum; negative for the broker's default.
        RenewPeriodMs renew_period_ms: int64;
    }
}

message! {
    /// The new expiry time of the token.
    response RenewDelegationTokenResponse, RenewDelegationTokenResponseView, RenewDelegationTokenResponseEvent:
        key 39, versions 0..=2, flexible 2.. {
        /// The error for the whole request.
        ErrorCode         error_code:          error_code;
        /// The expiry time, in milliseconds since 1970.
        ExpiryTimestampMs expiry_timestamp_ms: int64;
        /// Throttle time in milliseconds; 0 if no quota was exceeded.
        ThrottleTimeMs    throttle_time_ms:    int32;
    }
}
