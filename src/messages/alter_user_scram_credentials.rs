//! AlterUserScramCredentials: sets and deletes users' SCRAM credentials (KIP-554).

message! {
    /// Sets and deletes users' SCRAM credentials; passwords are sent only as salted hashes (KIP-554).
    request AlterUserScramCredentialsRequest, AlterUserScramCredentialsRequestView,
        AlterUserScramCredentialsRequestEvent:
        key 51, versions 0..=0, flexible 0.., listeners broker controller {
        /// The credentials to delete.
        Deletions  deletions:  [ScramCredentialDeletion, ScramCredentialDeletionView];
        /// The credentials to add or replace.
        Upsertions upsertions: [ScramCredentialUpsertion, ScramCredentialUpsertionView];
    }
    /// A credential to delete.
    struct ScramCredentialDeletion, ScramCredentialDeletionView {
        /// The user name.
        Name      name:      string;
        /// The SCRAM mechanism: 1 SCRAM-SHA-256, 2 SCRAM-SHA-512.
        Mechanism mechanism: int8;
    }
    /// A credential to add or replace.
    struct ScramCredentialUpsertion, ScramCredentialUpsertionView {
        /// The user name.
        Name           name:            string;
        /// The SCRAM mechanism: 1 SCRAM-SHA-256, 2 SCRAM-SHA-512.
        Mechanism      mechanism:       int8;
        /// The number of hash iterations.
        Iterations     iterations:      int32;
        /// The random salt.
        Salt           salt:            bytes, secret(Credential);
        /// The salted password (`SaltedPassword` in RFC 5802).
        SaltedPassword salted_password: bytes, secret(Credential);
    }
}

message! {
    /// The result of changing the credentials.
    response AlterUserScramCredentialsResponse, AlterUserScramCredentialsResponseView,
        AlterUserScramCredentialsResponseEvent:
        key 51, versions 0..=0, flexible 0.. {
        /// Throttle time in milliseconds; 0 if no quota was exceeded.
        ThrottleTimeMs throttle_time_ms: int32;
        /// The result for each user.
        Results        results:          [AlterUserScramCredentialsResult, AlterUserScramCredentialsResultView];
    }
    /// The result for a user.
    struct AlterUserScramCredentialsResult, AlterUserScramCredentialsResultView {
        /// The user name.
        User         user:          string;
        /// The error for this user.
        ErrorCode    error_code:    error_code;
        /// The error as text; null if there is none.
        ErrorMessage error_message: string nullable, our_entity(errorMessage);
    }
}
