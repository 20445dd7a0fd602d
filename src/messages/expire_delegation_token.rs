//! ExpireDelegationToken: changes when a delegation token expires (KIP-48).

message! {
    /// Changes when a delegation token expires, or expires it immediately (KIP-48).
    request ExpireDelegationTokenRequest, ExpireDelegationTokenRequestView, ExpireDelegationTokenRequestEvent:
        key 40, versions 0..=2, flexible 2.., listeners broker controller {
        /// The token's HMAC, which identifies it.
        Hmac               hmac:                  bytes, secret(Credential);
        /// The new lifetime from now, in milliseconds; negative to expire the token immediately.
        ExpiryTimePeriodMs expiry_time_period_ms: int64;
    }
}

message! {
    /// The new expiry time of the token.
    response ExpireDelegationTokenResponse, ExpireDelegationTokenResponseView, ExpireDelegationTokenResponseEvent:
        key 40, versions 0..=2, flexible 2.. {
        /// The error for the whole request.
        ErrorCode         error_code:          error_code;
        /// The expiry time, in milliseconds since 1970.
        ExpiryTimestampMs expiry_timestamp_ms: int64;
        /// Throttle time in milliseconds; 0 if no quota was exceeded.
        ThrottleTimeMs    throttle_time_ms:    int32;
    }
}
