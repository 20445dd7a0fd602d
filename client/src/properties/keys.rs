//! The supported keys, each with its names in the Java client and in librdkafka.

/// All names of one setting. If the Java client has the setting, its name comes first.
pub(super) type PropertyKey = &'static [&'static str];

/// Declares a constant for each key, and one for the list of them all.
macro_rules! keys {
    ($all:ident: $($key:ident $($name:literal)+;)+) => {
        $(pub(super) const $key: PropertyKey = &[$($name),+];)+
        pub(super) const $all: &[PropertyKey] = &[$($key),+];
    };
}

keys! { GENERAL:
    SERVERS              "bootstrap.servers" "metadata.broker.list";
    PROTOCOL             "security.protocol";
    CLIENT_ID            "client.id";
    DNS_LOOKUP           "client.dns.lookup";
    CONNECT_TIMEOUT      "socket.connection.setup.timeout.ms";
    REQUEST_TIMEOUT      "request.timeout.ms" "socket.timeout.ms";
    MAX_IDLE             "connections.max.idle.ms";
    BACKOFF              "retry.backoff.ms" "reconnect.backoff.ms";
    MAX_BACKOFF          "retry.backoff.max.ms" "reconnect.backoff.max.ms";
    METADATA_MAX_AGE     "metadata.max.age.ms" "topic.metadata.refresh.interval.ms";
    METADATA_MAX_IDLE    "metadata.max.idle.ms";
    CREATE_TOPICS        "allow.auto.create.topics";
    RECOVERY_STRATEGY    "metadata.recovery.strategy";
    TOPIC_BLACKLIST      "topic.blacklist";
    INTERCEPTORS         "interceptor.classes";
    PLUGINS              "plugin.library.paths";

    ACKS                 "acks" "request.required.acks";
    IDEMPOTENCE          "enable.idempotence";
    LINGER               "linger.ms" "queue.buffering.max.ms";
    BATCH_SIZE           "batch.size";
    MAX_REQUEST_SIZE     "max.request.size" "message.max.bytes";
    MAX_IN_FLIGHT        "max.in.flight.requests.per.connection" "max.in.flight";
    COMPRESSION          "compression.type" "compression.codec";
    DELIVERY_TIMEOUT     "delivery.timeout.ms" "message.timeout.ms";
    PRODUCER_EXPIRY      "producer.id.expiration.ms";
    TRANSACTIONAL_ID     "transactional.id";
    PARTITIONER          "partitioner";
    PARTITIONER_CLASS    "partitioner.class";
    IGNORE_KEYS          "partitioner.ignore.keys";
    GAPLESS              "enable.gapless.guarantee";

    GROUP                "group.id";
    RESET                "auto.offset.reset";
    ISOLATION            "isolation.level";
    FETCH_WAIT           "fetch.max.wait.ms" "fetch.wait.max.ms";
    FETCH_MIN_BYTES      "fetch.min.bytes";
    FETCH_MAX_BYTES      "fetch.max.bytes";
    PARTITION_BYTES      "max.partition.fetch.bytes" "fetch.message.max.bytes";
    MAX_RECORDS          "max.poll.records";
    OFFSET_STORE         "offset.store.method";

    GROUP_PROTOCOL       "group.protocol";
    ASSIGNOR             "group.remote.assignor";
    CLASSIC_ASSIGNORS    "partition.assignment.strategy";
    AUTO_COMMIT          "enable.auto.commit";
    AUTO_COMMIT_INTERVAL "auto.commit.interval.ms";
    AUTO_OFFSET_STORE    "enable.auto.offset.store";

    SKIP_START_CHECK     "skip.start.offset.check";
    RELEASE_PAUSE        "release.pause.ms";
}

keys! { SASL:
    MECHANISM            "sasl.mechanism" "sasl.mechanisms";
    JAAS                 "sasl.jaas.config";
    USERNAME             "sasl.username";
    PASSWORD             "sasl.password";
}

keys! { TLS:
    CA_FILE              "ssl.ca.location";
    CA_PEM               "ssl.truststore.certificates" "ssl.ca.pem";
    TRUSTSTORE           "ssl.truststore.location";
    TRUSTSTORE_TYPE      "ssl.truststore.type";
    CERTIFICATE_FILE     "ssl.certificate.location";
    CERTIFICATE_PEM      "ssl.keystore.certificate.chain" "ssl.certificate.pem";
    KEY_FILE             "ssl.key.location";
    KEY_PEM              "ssl.keystore.key" "ssl.key.pem";
    KEY_PASSWORD         "ssl.key.password";
    KEYSTORE             "ssl.keystore.location";
    KEYSTORE_TYPE        "ssl.keystore.type";
    TLS_PROTOCOL         "ssl.protocol";
    TLS_VERSIONS         "ssl.enabled.protocols";
    HOST_CHECK           "ssl.endpoint.identification.algorithm";
    VERIFICATION         "enable.ssl.certificate.verification";
}

/// The supported key that has this name. As in kcat, a name may have the prefix `topic.`, unless it is for SASL or TLS.
pub(super) fn find(name: &str) -> Option<PropertyKey> {
    find_in(&[GENERAL, SASL, TLS], name).or_else(|| find_in(&[GENERAL], name.strip_prefix("topic.")?))
}

fn find_in(lists: &[&[PropertyKey]], name: &str) -> Option<PropertyKey> {
    lists.iter().copied().flatten().copied().find(|key| key.contains(&name))
}

/// The keys whose values are names or paths of the user's choice.
pub(super) const NAMES_AND_PATHS: [PropertyKey; 10] =
    [CLIENT_ID, GROUP, TRANSACTIONAL_ID, ASSIGNOR, USERNAME, CA_FILE, TRUSTSTORE, CERTIFICATE_FILE, KEY_FILE, KEYSTORE];

/// Whether `#` can be part of this property's value, so that it does not start a comment.
pub(super) fn can_value_contain_hash(name: &str) -> bool {
    let secrets_and_pem = [JAAS, PASSWORD, CA_PEM, CERTIFICATE_PEM, KEY_PEM];
    name.ends_with(".password")
        || find(name).is_some_and(|key| NAMES_AND_PATHS.contains(&key) || secrets_and_pem.contains(&key))
}

/// Whether ignoring a pair could leave a connection less secure than its author thinks.
pub(super) fn is_about_security(name: &str, value: &str) -> bool {
    const WORDS: [&str; 9] =
        ["security", "sasl", "ssl", "tls", "jaas", "username", "password", "keystore", "truststore"];
    let name = name.to_ascii_lowercase();
    // The web consoles of Kafka providers put the settings for a schema registry into the same file.
    if name.starts_with("schema.registry.") {
        return false;
    }
    let has_security_word = name.split(['.', '_', '-']).any(|word| WORDS.contains(&word));
    // A protocol name as the value suggests that the key is a misspelled `security.protocol`.
    let has_protocol_value =
        ["SSL", "SASL_SSL", "SASL_PLAINTEXT"].iter().any(|protocol| value.eq_ignore_ascii_case(protocol));
    has_security_word || name.starts_with("config.providers") || has_protocol_value
}
