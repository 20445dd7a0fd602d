//! AlterConfigs: replaces the configs of topics, brokers and other resources (KIP-133).

message! {
    /// Replaces all configs of each resource; configs missing from the request return to their defaults (KIP-133).
    /// Prefer IncrementalAlterConfigs, which leaves them unchanged (KIP-339).
    request AlterConfigsRequest, AlterConfigsRequestView, AlterConfigsRequestEvent:
        key 33, versions 0..=2, flexible 2.., listeners broker controller {
        /// The resources, with their configs.
        Resources    resources:     [AlterConfigsResource, AlterConfigsResourceView];
        /// Whether to validate the request without applying it.
        ValidateOnly validate_only: bool;
    }
    /// A resource, with its new configs.
    struct AlterConfigsResource, AlterConfigsResourceView {
        /// The resource type: 2 topic, 4 broker, 8 broker logger, 16 client metrics (KIP-714), 32 group (KIP-848).
        ResourceType resource_type: int8, map_key, our_entity(configResourceType);
        /// The resource name; a broker ID for brokers, empty for the default of all brokers.
        ResourceName resource_name: string, map_key, our_entity(configResource);
        /// The new configs; all others return to their defaults.
        Configs      configs:       [AlterableConfig, AlterableConfigView];
    }
    /// A config entry.
    struct AlterableConfig, AlterableConfigView {
        /// The config name, such as `retention.ms`.
        Name  name:  string, map_key;
        /// The config value, as text; null is rejected.
        Value value: string nullable, secret(ConfigValue);
    }
}

message! {
    /// The result of replacing the configs.
    response AlterConfigsResponse, AlterConfigsResponseView, AlterConfigsResponseEvent:
        key 33, versions 0..=2, flexible 2.. {
        /// Throttle time in milliseconds; 0 if no quota was exceeded.
        ThrottleTimeMs throttle_time_ms: int32;
        /// The result for each resource.
        Responses      responses:        [AlterConfigsResourceResponse, AlterConfigsResourceResponseView];
    }
    /// The result for a resource.
    struct AlterConfigsResourceResponse, AlterConfigsResourceResponseView {
        /// The error for this resource.
        ErrorCode    error_code:    error_code;
        /// The error as text; null if there is none.
        ErrorMessage error_message: string nullable, our_entity(errorMessage);
        /// The resource type: 2 topic, 4 broker, 8 broker logger, 16 client metrics (KIP-714), 32 group (KIP-848).
        ResourceType resource_type: int8, our_entity(configResourceType);
        /// The resource name; a broker ID for brokers, empty for the default of all brokers.
        ResourceName resource_name: string, our_entity(configResource);
    }
}
