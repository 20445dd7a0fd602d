//! CreateDelegationToken: creates a delegation token, which authenticates as its owner (KIP-48).

message! {
    /// Creates a delegation token for the caller (KIP-48) or, since version 3, for another user (KIP-373).
    request CreateDelegationTokenRequest, CreateDelegationTokenRequestView, CreateDelegationTokenRequestEvent:
        key 38, versions 0..=3, flexible 2.., listeners broker controller {
        /// The owner's principal type, such as `User`; null for the caller (KIP-373).
        OwnerPrincipalType owner_principal_type: string nullable @(3..);
        /// The owner's principal name; null for the caller (KIP-373).
        OwnerPrincipalName owner_principal_name: string nullable @(3..);
        /// Principals that may renew or expire the token, besides its owner.
        Renewers           renewers:             [CreatableRenewers, CreatableRenewersView];
        /// The maximum lifetime in milliseconds, including renewals; -1 for the server's limit.
        MaxLifetimeMs      max_lifetime_ms:      int64;
    }
    /// A principal that may renew or expire the token.
    struct CreatableRenewers, CreatableRenewersView {
        /// The principal type, such as `User`.
        PrincipalType principal_type: string;
        /// The principal name.
        PrincipalName principal_name: string;
    }
}

message! {
    /// The new delegation token, with its secret.
    response CreateDelegationTokenResponse, CreateDelegationTokenResponseView, CreateDelegationTokenResponseEvent:
        key 38, versions 0..=3, flexible 2.. {
        /// The error for the whole request.
        ErrorCode                   error_code:                     error_code;
        /// The owner's principal type, such as `User`.
        PrincipalType               principal_type:                 string;
        /// The owner's principal name.
        PrincipalName               principal_name:                 string;
        /// The requester's principal type, such as `User` (KIP-373).
        TokenRequesterPrincipalType token_requester_principal_type: string @(3..);
        /// The requester's principal name (KIP-373).
        TokenRequesterPrincipalName token_requester_principal_name: string @(3..);
        /// The issue time, in milliseconds since 1970.
        IssueTimestampMs            issue_timestamp_ms:             int64;
        /// The expiry time, in milliseconds since 1970.
        ExpiryTimestampMs           expiry_timestamp_ms:            int64;
        /// The latest possible expiry time, in milliseconds since 1970.
        MaxTimestampMs              max_timestamp_ms:               int64;
        /// The token ID, used as the SCRAM user name.
        TokenId                     token_id:                       string;
        /// The token's HMAC; in base64, the SCRAM password.
        Hmac                        hmac:                           bytes, secret(Credential);
        /// Throttle time in milliseconds; 0 if no quota was exceeded.
        ThrottleTimeMs              throttle_time_ms:               int32;
    }
}
