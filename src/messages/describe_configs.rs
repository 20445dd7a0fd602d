//! DescribeConfigs: returns the configs of topics, brokers and other resources (KIP-133).

message! {
    /// Returns the configs of resources (KIP-133), including the log levels of brokers (KIP-412). Version 1 adds their
    /// sources and synonyms (KIP-226), version 3 their types and documentation (KIP-569).
    request DescribeConfigsRequest, DescribeConfigsRequestView, DescribeConfigsRequestEvent:
        key 32, versions 0..=4, flexible 4.., listeners broker controller {
        /// The resources.
        Resources            resources:             [DescribeConfigsResource, DescribeConfigsResourceView];
        /// Whether to return synonyms: the values that a config falls back to (KIP-226).
        IncludeSynonyms      include_synonyms:      bool @(1..);
        /// Whether to return the documentation of each config (KIP-569).
        IncludeDocumentation include_documentation: bool @(3..);
    }
    /// A resource.
    struct DescribeConfigsResource, DescribeConfigsResourceView {
        /// The resource type: 2 topic, 4 broker, 8 broker logger, 16 client metrics (KIP-714), 32 group (KIP-848).
        ResourceType      resource_type:      int8, our_entity(configResourceType);
        /// The resource name; a broker ID for brokers, empty for the default of all brokers.
        ResourceName      resource_name:      string, our_entity(configResource);
        /// Names of the configs to return; null for all.
        ConfigurationKeys configuration_keys: [string] nullable;
    }
}

message! {
    /// The configs of the resources.
    response DescribeConfigsResponse, DescribeConfigsResponseView, DescribeConfigsResponseEvent:
        key 32, versions 0..=4, flexible 4.. {
        /// Throttle time in milliseconds; 0 if no quota was exceeded.
        ThrottleTimeMs throttle_time_ms: int32;
        /// The result for each resource.
        Results        results:          [DescribeConfigsResult, DescribeConfigsResultView];
    }
    /// The result for a resource.
    struct DescribeConfigsResult, DescribeConfigsResultView {
        /// The error for this resource.
        ErrorCode    error_code:    error_code;
        /// The error as text; null if there is none.
        ErrorMessage error_message: string nullable, our_entity(errorMessage);
        /// The resource type: 2 topic, 4 broker, 8 broker logger, 16 client metrics (KIP-714), 32 group (KIP-848).
        ResourceType resource_type: int8, our_entity(configResourceType);
        /// The resource name, as in the request.
        ResourceName resource_name: string, our_entity(configResource);
        /// The configs.
        Configs      configs:       [DescribeConfigsResourceResult, DescribeConfigsResourceResultView];
    }
    /// A config entry.
    struct DescribeConfigsResourceResult, DescribeConfigsResourceResultView {
        /// The config name, such as `retention.ms`.
        Name          name:          string;
        /// The current value, as text; null if sensitive or not set.
        Value         value:         string nullable, secret(ConfigValue);
        /// Whether the config is read-only while the broker runs.
        ReadOnly      read_only:     bool;
        /// Whether the value is the default; replaced by `config_source` in version 1.
        IsDefault     is_default:    bool @(..=0);
        /// 1 topic, 2 broker, 3 all brokers, 4 server properties file, 5 built-in default, 6 broker logger, 7 client
        /// metrics, 8 group; 0 or -1 if unknown (KIP-226).
        ConfigSource  config_source: int8 @(1..) = -1, ignorable;
        /// Whether the config is sensitive, such as a password.
        IsSensitive   is_sensitive:  bool;
        /// The synonyms: the current value and those it falls back to, in this order; empty if not requested (KIP-226).
        Synonyms      synonyms:      [DescribeConfigsSynonym, DescribeConfigsSynonymView] @(1..), ignorable;
        /// The value type: 1 boolean, 2 string, 3 int, 4 short, 5 long, 6 double, 7 list, 8 class, 9 password; 0 if
        /// unknown (KIP-569).
        ConfigType    config_type:   int8 @(3..), ignorable;
        /// The documentation of the config; null if not requested (KIP-569).
        Documentation documentation: string nullable @(3..), ignorable;
    }
    /// A synonym: a value that a config has or falls back to.
    struct DescribeConfigsSynonym, DescribeConfigsSynonymView {
        /// The config name at this source; brokers and topics use different names.
        Name   name:   string;
        /// The config value, as text; null if sensitive or not set.
        Value  value:  string nullable, secret(ConfigValue);
        /// The config source, numbered as in `config_source`.
        Source source: int8;
    }
}
