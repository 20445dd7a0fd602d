//! ApiVersions: lists the API versions that a broker supports (KIP-35).
//!
//! # Narrow what a client sees
//!
//! A client uses the highest version that it shares with the broker. A proxy that reads or changes messages has to know that
//! version too, so it removes the others with [`narrow_api_versions`](crate::rewrite::narrow_api_versions).
//!
//! # Answer a newer client
//!
//! The first request of a client is ApiVersions, in the newest version that the client knows. A broker that does not know
//! the version refuses it with error 35, in the layout of version 0 and with the versions of ApiVersions that it supports.
//! The client then asks again (KIP-511). A proxy does the same with
//! [`refuse_api_versions`](crate::rewrite::refuse_api_versions).

use crate::{ApiKey, Decode, DecodeError, ErrorCode, Request, Str, TaggedFields, VersionError};

message! {
    /// Lists the versions of each API that a broker supports (KIP-35).
    request ApiVersionsRequest, ApiVersionsRequestView, ApiVersionsRequestEvent:
        key 18, versions 0..=5, flexible 3.., listeners broker controller {
        /// Name of the client software, for broker metrics (KIP-511).
        ClientSoftwareName    client_software_name:    string @(3..), ignorable;
        /// Version of the client software (KIP-511).
        ClientSoftwareVersion client_software_version: string @(3..), ignorable;
        /// The cluster ID that the client expects; null to skip the check (KIP-1242).
        ClusterId             cluster_id:              string nullable @(5..) = null, ignorable, our_entity(clusterId);
        /// The node ID that the client expects; -1 to skip the check (KIP-1242).
        NodeId                node_id:                 int32 @(5..) = -1, ignorable, our_entity(brokerId);
    }
}

message! {
    /// The API versions and features that a broker supports.
    ///
    /// If the broker does not support the version of the request, it answers with error 35 in the layout of version 0.
    /// `ApiVersionsResponseView::decode_or_fallback` reads both.
    response ApiVersionsResponse, ApiVersionsResponseView, ApiVersionsResponseEvent:
        key 18, versions 0..=5, flexible 3.. {
        /// The error for the whole request; 35 if its version is not supported.
        ErrorCode        error_code:       error_code;
        /// The supported APIs.
        ApiKeys          api_keys:         [ApiVersion, ApiVersionView];
        /// Throttle time in milliseconds; 0 if no quota was exceeded.
        ThrottleTimeMs   throttle_time_ms: int32 @(1..), ignorable;
    } tagged {
        /// The features that the broker supports (KIP-584).
        0 => SupportedFeatures      supported_features:       [SupportedFeatureKey, SupportedFeatureKeyView] @(3..), ignorable;
        /// Epoch of the finalized features; -1 if unknown (KIP-584).
        1 => FinalizedFeaturesEpoch finalized_features_epoch: int64 @(3..) = -1, ignorable;
        /// The finalized features, which the whole cluster uses (KIP-584).
        2 => FinalizedFeatures      finalized_features:       [FinalizedFeatureKey, FinalizedFeatureKeyView] @(3..), ignorable;
        /// Whether the cluster is ready to migrate from ZooKeeper (KIP-866).
        3 => ZkMigrationReady       zk_migration_ready:       bool @(3..), ignorable;
    }
    /// An API, with its supported versions.
    struct ApiVersion, ApiVersionView {
        /// The API key.
        ApiKey     api_key:     api_key, map_key;
        /// The lowest supported version.
        MinVersion min_version: int16;
        /// The highest supported version.
        MaxVersion max_version: int16;
    }
    /// A feature that the broker supports.
    struct SupportedFeatureKey, SupportedFeatureKeyView {
        /// The feature name.
        Name       name:        string, map_key;
        /// The lowest supported level.
        MinVersion min_version: int16;
        /// The highest supported level.
        MaxVersion max_version: int16;
    }
    /// A finalized feature.
    struct FinalizedFeatureKey, FinalizedFeatureKeyView {
        /// The feature name.
        Name            name:              string, map_key;
        /// The highest finalized level.
        MaxVersionLevel max_version_level: int16;
        /// The lowest finalized level.
        MinVersionLevel min_version_level: int16;
    }
}

impl<'a> ApiVersionsRequest<'a> {
    /// Names the client software. Both strings consist of letters and digits, with `.` and `-` between them.
    ///
    /// The default has empty strings, which the broker refuses from version 3.
    #[must_use]
    pub fn new(software_name: impl Into<Str<'a>>, software_version: impl Into<Str<'a>>) -> Self {
        Self {
            client_software_name: software_name.into(),
            client_software_version: software_version.into(),
            ..Default::default()
        }
    }
}

impl<'a> ApiVersionView<'a> {
    /// This API with the versions that both the broker and this crate support. `None` if there are none.
    ///
    /// [`narrow_api_versions`](crate::rewrite::narrow_api_versions) narrows a whole response.
    #[must_use]
    pub fn narrowed(&self) -> Option<ApiVersion<'a>> {
        let (min_version, max_version) = self.api_key.common_versions(self.min_version, self.max_version)?.into_inner();
        Some(ApiVersion { min_version, max_version, ..(*self).into() })
    }

    /// The highest version of this API that both the broker and this crate support. `None` if there is none.
    /// That version may drop topic names, so use [`Request::best_version`] to send a request.
    ///
    /// A program can read the response one API at a time:
    ///
    /// ```
    /// use kafka_view::messages::api_versions::{ApiVersionsResponseEvent, ApiVersionsResponseView};
    /// use kafka_view::{ApiKey, Events};
    ///
    /// let body = [0, 0, 0, 0, 0, 2, 0, 78, 0, 1, 0, 9, 0, 9, 0, 0, 0, 6];
    /// let mut share_fetch = None;
    /// for event in Events::<ApiVersionsResponseView>::new(&body, 0)? {
    ///     let ApiVersionsResponseEvent::ApiVersion(api) = event? else { continue };
    ///     if let Some(api) = api.whole().filter(|api| api.api_key == ApiKey::SHARE_FETCH) {
    ///         share_fetch = api.common_version();
    ///     }
    /// }
    /// assert_eq!(share_fetch, Some(2)); // the broker supports more
    /// # Ok::<(), kafka_view::DecodeError>(())
    /// ```
    #[must_use]
    pub fn common_version(&self) -> Option<i16> {
        self.api_key.common_version(self.min_version, self.max_version)
    }
}

impl ApiVersionsResponse<'static> {
    /// The answer to a request in a version that this crate does not support: error 35, and the versions of ApiVersions
    /// that it supports. Encode it in version 0 (KIP-511).
    ///
    /// [`refuse_api_versions`](crate::rewrite::refuse_api_versions) returns it as a frame.
    #[must_use]
    pub fn refusal() -> Self {
        static SUPPORTED: [ApiVersion<'static>; 1] = [ApiVersion {
            api_key: ApiKey::API_VERSIONS,
            min_version: *ApiVersionsRequestView::SCHEMA.versions().start(),
            max_version: *ApiVersionsRequestView::SCHEMA.versions().end(),
            unknown_tagged_fields: TaggedFields::NOTHING,
        }];
        let error_code = ErrorCode::UNSUPPORTED_VERSION;
        ApiVersionsResponse { error_code, api_keys: (&SUPPORTED).into(), ..Default::default() }
    }
}

impl<'a> ApiVersionsResponseView<'a> {
    /// Returns the version in which to send `request` to this broker: see [`Request::best_version`].
    ///
    /// Below level 2 of the finalized feature `transaction.version`, a transaction stops at Produce 11, EndTxn 4 and
    /// TxnOffsetCommit 4, and has to send AddPartitionsToTxn and AddOffsetsToTxn (KIP-890). A response below version 3 has no
    /// features, which counts as level 0.
    ///
    /// # Errors
    /// Why no version fits. [`Unsupported`](VersionError::Unsupported) if the broker lacks the API.
    pub fn best_version_for<R: Request>(&self, request: &R) -> Result<i16, VersionError> {
        let api = self.api_keys.iter().find(|api| api.api_key == R::API_KEY).ok_or(VersionError::Unsupported)?;
        let limit = request.max_version_with_old_transactions().filter(|_| !self.has_new_transactions());
        request.best_version(api.min_version..=api.max_version.min(limit.unwrap_or(i16::MAX)))
    }

    /// Whether the whole cluster uses the transaction protocol of KIP-890.
    fn has_new_transactions(&self) -> bool {
        self.finalized_features
            .iter()
            .any(|feature| feature.name == "transaction.version" && feature.max_version_level >= 2)
    }

    /// Returns the highest version of an API that both the broker and this crate support. That version may drop topic
    /// names, so use [`best_version_for`](Self::best_version_for) to send a request.
    ///
    /// Returns `None` if they have no version in common, or if either does not know the API.
    ///
    /// ```
    /// use kafka_view::{ApiKey, Decode, messages::api_versions::ApiVersionsResponseView};
    ///
    /// let bytes = [0, 0, 0, 0, 0, 2, 0, 78, 0, 1, 0, 9, 0, 9, 0, 0, 0, 6];
    /// let response = ApiVersionsResponseView::decode(&bytes, 0)?;
    /// assert_eq!(response.common_version(ApiKey::SHARE_FETCH), Some(2)); // the broker supports more
    /// assert_eq!(response.common_version(ApiKey::OFFSET_FETCH), Some(6));
    /// assert_eq!(response.common_version(ApiKey::PRODUCE), None);
    /// # Ok::<(), kafka_view::DecodeError>(())
    /// ```
    #[must_use]
    pub fn common_version(&self, api_key: ApiKey) -> Option<i16> {
        self.api_keys.iter().find(|api| api.api_key == api_key)?.common_version()
    }

    /// Decodes the response to a request of `version`. Returns it with the version that it is encoded in and the bytes
    /// after it.
    ///
    /// A broker that does not support `version` answers with error 35 in the layout of version 0 (KIP-511), which every
    /// client can read. The client then retries with a supported version.
    ///
    /// ```
    /// use kafka_view::{ErrorCode, messages::api_versions::ApiVersionsResponseView};
    ///
    /// let bytes = [0, 35, 0, 0, 0, 1, 0, 18, 0, 0, 0, 3];
    /// let (response, version, _) = ApiVersionsResponseView::decode_or_fallback(&bytes, 4)?;
    /// assert_eq!((response.error_code, version), (ErrorCode::UNSUPPORTED_VERSION, 0));
    /// assert_eq!(response.api_keys.iter().next().unwrap().max_version, 3);
    /// # Ok::<(), kafka_view::DecodeError>(())
    /// ```
    ///
    /// # Errors
    /// Returns the same errors as [`Decode::decode_prefix`]. A `version` that this crate does not know is no error if
    /// the broker did not know it either.
    pub fn decode_or_fallback(bytes: &'a [u8], version: i16) -> Result<(Self, i16, &'a [u8]), DecodeError> {
        let version = Self::answered_version(bytes, version);
        Self::decode_prefix(bytes, version).map(|(view, rest)| (view, version, rest))
    }

    /// Returns the version in which the response to a request of `version` is encoded.
    ///
    /// This is 0 if the bytes do not decode as `version` and start with error 35, or if they are too short to tell and
    /// this crate does not know `version`. Otherwise it is `version`.
    #[must_use]
    pub fn answered_version(bytes: &[u8], version: i16) -> i16 {
        let asked = ApiVersionsResponseView::decode_prefix(bytes, version);
        let code = bytes.first_chunk().map(|code| ErrorCode(i16::from_be_bytes(*code)));
        let refused = code.map_or(!Self::SCHEMA.has_version(version), |code| code == ErrorCode::UNSUPPORTED_VERSION);
        if asked.is_err() && refused { 0 } else { version }
    }
}
