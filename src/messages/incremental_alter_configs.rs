//! IncrementalAlterConfigs: changes individual configs of topics, brokers and other resources (KIP-339).

message! {
    /// Changes individual configs of resources and leaves all others unchanged (KIP-339).
    request IncrementalAlterConfigsRequest, IncrementalAlterConfigsRequestView, IncrementalAlterConfigsRequestEvent:
        key 44, versions 0..=1, flexible 1.., listeners broker controller {
        /// The resources.
        Resources    resources:     [AlterConfigsResource, AlterConfigsResourceView];
        /// Whether to validate the request without applying it.
        ValidateOnly validate_only: bool;
    }
    /// A resource and the configs to change.
    struct AlterConfigsResource, AlterConfigsResourceView {
        /// The resource type: 2 topic, 4 broker, 8 broker logger, 16 client metrics (KIP-714), 32 group (KIP-848).
        ResourceType resource_type: int8, map_key, our_entity(configResourceType);
        /// The resource name; a broker ID for brokers, empty for the default of all brokers.
        ResourceName resource_name: string, map_key, our_entity(configResource);
        /// The configs to change.
        Configs      configs:       [AlterableConfig, AlterableConfigView];
    }
    /// A config to change.
    struct AlterableConfig, AlterableConfigView {
        /// The config name, such as `retention.ms`.
        Name            name:             string, map_key;
        /// 0 set, 1 delete (back to the default), 2 append to a list, 3 subtract from a list.
        ConfigOperation config_operation: int8, map_key;
        /// The config value, as text; null to delete. Items of a list are separated by commas.
        Value           value:            string nullable, secret(ConfigValue);
    }
}

message! {
    /// The result of changing configs.
    response IncrementalAlterConfigsResponse, IncrementalAlterConfigsResponseView, IncrementalAlterConfigsResponseEvent:
        key 44, versions 0..=1, flexible 1.. {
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
        /// The resource type, as in the request.
        ResourceType resource_type: int8, our_entity(configResourceType);
        /// The resource name.
        ResourceName resource_name: string, our_entity(configResource);
    }
}
