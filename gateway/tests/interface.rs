//! Pins what the manual promises: flags, exit statuses, configuration keys, metrics and HTTP routes. The configurations here stand
//! for those that operators have stored, so every release must accept them.

use crate::support::{Broker, Gateway, Scratch, eventually, retry};
use kafka_view::ErrorCode;
use kafka_view::messages::heartbeat::{HeartbeatRequest, HeartbeatResponse};
use kafka_view::messages::produce::ProduceRequest;
use std::fs;
use std::net::TcpListener;
use std::path::Path;
use std::process::Command;
use test_certificates::Identity;
use toml::Value;

/// Version 1 of the configuration, with the basic keys. `password_env` is missing, because it excludes `password_file`.
const BASIC_KEYS: &str = r#"
threads = 2
metrics = "127.0.0.1:9404"

[upstream]
bootstrap = ["broker.test:9093", "[::1]:9093"]

[upstream.tls]
ca = "basic.pem"
certificate = "basic.pem"
key = "basic.key"

[upstream.login]
mechanism = "PLAIN"
user = "gateway"
password_file = "basic.password"

[[listener]]
listen = "0.0.0.0:9092"
advertise = "gateway.test"
ports = 10
nodes = [1, 2, 3]
prefix = "a."
read_only = true
apis = ["Fetch", "Metadata"]
connections = 20
bytes_per_second = 1000000
cache_seconds = 5
compress = "gzip"

[listener.tls]
certificate = "basic.pem"
key = "basic.key"
client_ca = "basic.pem"
node_names = "node-*.gateway.test"

[[listener]]
listen = "127.0.0.1:19092"

[limits]
connections = 200
buffer = 2097152
memory = 25165824
message = 104857600
connect_seconds = 10
stall_seconds = 600
shutdown_seconds = 10
"#;

/// Values in the forms that people type, and the keys for tunnels, tokens and encrypted keys.
const TYPED_FORMS: &str = r#"
threads = "2"
metrics = ":9404"

[upstream]
bootstrap = "SSL://a.test:9093, SASL_SSL://[::1]:9093; b.test"
addresses = { "a.test:9093" = "127.0.0.1:19093" }

[upstream.tls]
certificate = "forms.pem"
key = "forms.key"
key_password_file = "forms.secret"
server_name = "brokers.test"

[upstream.login]
mechanism = "oauth-bearer"
token_file = "forms.secret"
extensions = { cluster = "a" }

[listener]
listen = 9092
advertise = "gateway.test:443"
nodes = "1, 2"
apis = "fetch, init_producer_id"
bytes_per_second = "2MB"
cache_seconds = "5s"
compress = "ZSTD"
proxy_protocol = true
allow_anonymous = true

[listener.tls]
certificate = "forms.pem"
key = "forms.key"
key_password_file = "forms.secret"
max_record_size = "1KiB"

[limits]
buffer = "1MiB"
memory = "24 mib"
message = "10MB"
stall_seconds = "60s"
"#;

/// What `--check` makes of them.
const EFFECTIVE_TYPED_FORMS: &str = r#"
threads = 2
metrics = "0.0.0.0:9404"
limits = { buffer = 1048576, memory = 25165824, message = 10000000, stall_seconds = 60 }

[upstream]
bootstrap = ["a.test:9093", "[::1]:9093", "b.test:9092"]
addresses = { "a.test:9093" = "127.0.0.1:19093" }
tls = { key_password_file = "forms.secret", server_name = "brokers.test" }
login = { mechanism = "OAUTHBEARER", token_file = "forms.secret", extensions = { cluster = "a" } }

[[listener]]
listen = "127.0.0.1:9092"
advertise = "gateway.test:443"
ports = 100
nodes = [1, 2]
read_only = false
apis = ["Fetch", "InitProducerId"]
bytes_per_second = 2000000
cache_seconds = 5
compress = "zstd"
proxy_protocol = true
tls = { key_password_file = "forms.secret", max_record_size = 1024 }
"#;

/// The keys of a spool, and those that select client certificates.
const SPOOL_WITH_MTLS: &str = r#"
[upstream]
bootstrap = ["broker.test:9092"]

[[listener]]
listen = "127.0.0.1:9092"

[listener.tls]
certificate = "mtls.pem"
key = "mtls.key"
client_ca = "mtls.pem"
client_crl = "mtls.crl"
client_subjects = "CN=*,O=Acme"

[listener.spool]
dir = "mtls-spool"
cluster_id = "kafkaviewkafkaviewkafQ"
producer_expiry_seconds = "3600s"
topics.readings = { size = "16MiB", partitions = 12 }
topics."a.b" = { size = 16777216, partitions = "1", refused_size = "17MiB" }
"#;

/// What `--check` makes of them.
const EFFECTIVE_SPOOL_WITH_MTLS: &str = r#"
[[listener]]
tls = { client_crl = "mtls.crl", client_subjects = ["CN=*,O=Acme"] }

[listener.spool]
dir = "mtls-spool"
cluster_id = "kafkaviewkafkaviewkafQ"
producer_expiry_seconds = 3600
topics.readings = { size = 16777216, partitions = 12, refused_size = 16777216 }
topics."a.b" = { size = 16777216, partitions = 1, refused_size = 17825792 }
"#;

/// The optional keys of a spool's topics.
const TOPIC_OPTIONS: &str = r#"
[upstream]
bootstrap = ["broker.test:9092"]

[[listener]]
listen = "127.0.0.1:9092"

[listener.spool]
dir = "options-spool"
topics.readings = { size = "16MiB", partitions = 1, linger_seconds = 60, repartition = true }
topics.events = { size = "16MiB", partitions = 1, linger_seconds = "5s" }
topics.alarms = { size = "16MiB", partitions = 1 }
"#;

/// What `--check` makes of them.
const EFFECTIVE_TOPIC_OPTIONS: &str = r#"
[[listener]]

[listener.spool.topics]
readings = { linger_seconds = 60, repartition = true }
events = { linger_seconds = 5 }
alarms = { linger_seconds = 0, repartition = false }
"#;

/// Optional timeouts, and a spool that does not compress.
const TIMEOUTS: &str = r#"
[upstream]
bootstrap = ["broker.test:9092"]

[[listener]]
listen = "127.0.0.1:9092"
compress = "none"

[listener.spool]
dir = "timeouts-spool"
topics.readings = { size = "16MiB", partitions = 1 }

[limits]
handshake_seconds = "40s"
spool_idle_seconds = 120
"#;

/// What `--check` makes of them.
const EFFECTIVE_TIMEOUTS: &str = r#"
limits = { connect_seconds = 10, handshake_seconds = 40, spool_idle_seconds = 120 }

[[listener]]
compress = "none"
"#;

/// The keys that declare a network trusted.
const TRUSTED_NETWORKS: &str = r#"
[upstream]
bootstrap = ["broker.test:9092"]
allow_plaintext_secrets = true
login = { mechanism = "PLAIN", user = "gateway", password_env = "PASSWORD" }

[[listener]]
listen = "0.0.0.0:9092"
advertise = "gateway.test:9092"
allow_anonymous = true
"#;

/// Runs the gateway with `--check`, which opens no socket, and returns its standard output.
fn check(args: &str, status: i32) -> String {
    run(&format!("--check {args}"), status)
}

/// Asserts that a file is valid, and that its effective configuration has all of the expected keys and values.
#[track_caller]
fn assert_effective(file: &str, expected: &str) {
    let output = check(&format!("--config {file}"), 0);
    let current = toml::from_str(output.strip_prefix("The configuration is valid.\n").unwrap()).unwrap();
    assert!(extends(&current, &toml::from_str(expected).unwrap()), "{output}");
}

fn run(args: &str, status: i32) -> String {
    let output = Command::new(env!("CARGO_BIN_EXE_kafka-view-gateway"))
        .current_dir(env!("CARGO_TARGET_TMPDIR"))
        .env("PASSWORD", "secret")
        .args(args.split_whitespace())
        .output()
        .unwrap();
    assert_eq!(output.status.code(), Some(status), "{args}: {output:?}");
    String::from_utf8(output.stdout).unwrap()
}

fn write(name: &str, text: &str) {
    fs::write(Path::new(env!("CARGO_TARGET_TMPDIR")).join(name), text).unwrap();
}

/// Whether `current` differs from `expected` only by new keys.
fn extends(current: &Value, expected: &Value) -> bool {
    match (current, expected) {
        (_, Value::Table(expected)) => {
            expected.iter().all(|(key, old)| current.get(key).is_some_and(|new| extends(new, old)))
        }
        (Value::Array(new), Value::Array(old)) => {
            new.len() == old.len() && new.iter().zip(old).all(|(new, old)| extends(new, old))
        }
        _ => current == expected,
    }
}

#[test]
fn flags_and_exit_statuses() {
    check("--upstream a.test:9092,b.test:9092 --upstream [::1]:9092", 0);
    check("--upstream a.test:9092 --listen 0.0.0.0:9092 --advertise gateway.test", 0);
    check("--upstream PLAINTEXT://a.test:9092 b.test --listen localhost:9092 --advertise gateway.test:443", 0);
    for level in ["error", "warn", "info", "debug", "trace"] {
        check(&format!("--upstream a.test:9092 --log {level}"), 0);
    }
    for flag in ["--version", "-V"] {
        assert!(check(flag, 0).starts_with("kafka-view-gateway "));
    }
    for flag in ["--help", "-h"] {
        assert!(check(flag, 0).contains("[default: 127.0.0.1:9092]"));
    }
    assert!(check("--upstream a.test:9092", 0).starts_with("The configuration is valid.\n"));
    check("--upstream a.test:9092 --advertise not/a/host", 1);
    check("--config missing.toml", 1);
    check("--no-such-flag", 2);
}

#[test]
fn subcommands() {
    for shell in ["bash", "elvish", "fish", "powershell", "zsh"] {
        assert!(run(&format!("completions {shell}"), 0).contains("upstream"), "{shell}");
    }
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join("interface-man");
    run("man interface-man", 0);
    assert!(folder.join("kafka-view-gateway.1").is_file());
    fs::remove_dir_all(folder).unwrap();
}

#[test]
fn typed_forms_tunnels_and_tokens() {
    let certificate = Identity::for_hosts(&["gateway.test"]);
    write("forms.pem", &certificate.pem());
    write("forms.key", &certificate.encrypted_key_pem("secret"));
    write("forms.secret", "secret\n");

    for password in [r#"key_password_file = "forms.secret""#, r#"key_password_env = "PASSWORD""#] {
        let with_password = |text: &str| text.replace(r#"key_password_file = "forms.secret""#, password);
        write("forms.toml", &with_password(TYPED_FORMS));
        assert_effective("forms.toml", &with_password(EFFECTIVE_TYPED_FORMS));
    }
}

#[test]
fn keys_of_a_spool_with_mtls() {
    let ca = Identity::for_hosts(&[]);
    write("mtls.pem", &ca.pem());
    write("mtls.key", &ca.key_pem());
    write("mtls.crl", &ca.crl(2026..4000, &[]));

    for subjects in [r#""CN=*,O=Acme""#, r#"["CN=*,O=Acme"]"#] {
        write("mtls.toml", &SPOOL_WITH_MTLS.replace(r#""CN=*,O=Acme""#, subjects));
        assert_effective("mtls.toml", EFFECTIVE_SPOOL_WITH_MTLS);
    }
}

#[test]
fn options_of_spooled_topics() {
    write("options.toml", TOPIC_OPTIONS);
    assert_effective("options.toml", EFFECTIVE_TOPIC_OPTIONS);
}

#[test]
fn keys_for_trusted_networks() {
    write("trusted.toml", TRUSTED_NETWORKS);
    assert_effective("trusted.toml", TRUSTED_NETWORKS);

    for key in ["allow_plaintext_secrets", "allow_anonymous"] {
        write("trusted.toml", &TRUSTED_NETWORKS.replace(&format!("{key} = true"), ""));
        check("--config trusted.toml", 1);
    }
}

#[test]
fn timeouts_and_no_compression() {
    write("timeouts.toml", TIMEOUTS);
    assert_effective("timeouts.toml", EFFECTIVE_TIMEOUTS);
}

#[test]
fn configuration_keys_and_values() {
    let certificate = Identity::for_hosts(&["gateway.test"]);
    write("basic.pem", &certificate.pem());
    write("basic.key", &certificate.key_pem());
    write("basic.password", "secret\n");
    let check_file = |text: &str, status| {
        write("basic.toml", text);
        check("--config basic.toml", status);
    };

    check_file(BASIC_KEYS, 0);
    check_file("upstream.bootstrap = ['a.test:9092']\nupstream.tls = {}\n[[listener]]\nlisten = '127.0.0.1:9092'", 0);
    for (old, new) in [
        ("password_file = \"basic.password\"", "password_env = \"PASSWORD\""),
        ("PLAIN", "SCRAM-SHA-256"),
        ("PLAIN", "SCRAM-SHA-512"),
        ("user = \"gateway\"", "user = \"\""),
        ("gzip", "lz4"),
        ("gzip", "zstd"),
        // The least memory for this size of buffer.
        ("memory = 25165824", "memory = 10485760"),
    ] {
        assert!(BASIC_KEYS.contains(old));
        check_file(&BASIC_KEYS.replace(old, new), 0);
    }
    // Every table refuses unknown keys, so a key that is accepted is also read.
    for (end, _) in BASIC_KEYS.match_indices("\n\n").chain([(BASIC_KEYS.len(), "")]) {
        check_file(&format!("{}\nunknown = 1{}", &BASIC_KEYS[..end], &BASIC_KEYS[end..]), 1);
    }
}

#[test]
fn metric_names_types_and_labels() {
    let broker = Broker::start();
    let gateway = Gateway::start(&broker.address, "");
    let mut client = gateway.client();
    let failure = HeartbeatResponse { error_code: ErrorCode::REBALANCE_IN_PROGRESS, ..Default::default() };
    broker.answer_with(&failure, 4);
    client.call(&HeartbeatRequest::default(), 4, |_| ());
    client.send(&ProduceRequest { acks: 0, ..Default::default() }, 9);
    // Both requests have been counted when the next one is answered.
    client.call(&HeartbeatRequest::default(), 4, |_| ());

    let (status, page) = gateway.page("/metrics");
    assert_eq!(status, 200);
    let has = |start: String| assert!(page.lines().any(|line| line.starts_with(&start)), "no {start} in:\n{page}");
    let has_series = |name, kind, suffix, labels: &str| {
        has(format!("# TYPE kafka_gateway_{name} {kind}"));
        has(format!("kafka_gateway_{name}{suffix}{{listener=\"127.0.0.1:{}\"{labels}}} ", gateway.port));
    };
    let api = r#",api="Heartbeat""#;
    has_series("connections", "gauge", "", "");
    for (name, labels) in [
        ("refused_connections", ""),
        ("failed_connections", ""),
        ("saved_bytes", ""),
        ("request_bytes", api),
        ("response_bytes", api),
        ("one_way_requests", r#",api="Produce""#),
        ("client_bytes", r#",client="127.0.0.1",direction="to_cluster""#),
        ("client_bytes", r#",client="127.0.0.1",direction="to_client""#),
        ("errors", r#",api="Heartbeat",error="REBALANCE_IN_PROGRESS""#),
    ] {
        has_series(name, "counter", "_total", labels);
    }
    has_series("request_seconds", "histogram", "_sum", api);
    has_series("request_seconds", "histogram", "_count", api);
    for bound in ["0.001", "0.005", "0.025", "0.1", "0.5", "1.0", "5.0", "30.0", "+Inf"] {
        has_series("request_seconds", "histogram", "_bucket", &format!(",le=\"{bound}\"{api}"));
    }
}

#[test]
fn routes() {
    let broker = Broker::start();
    let gateway = Gateway::start(&broker.address, "");
    gateway.wait_for("the node has a new address");
    eventually(|| gateway.page("/health") == (200, "ok\n".into()));
    eventually(|| gateway.page("/health/upstream") == (200, "ok\n".into()));
    assert_eq!(gateway.page("/no-such-route").0, 404);

    let silent = TcpListener::bind("127.0.0.1:0").unwrap();
    let gateway = Gateway::start(&silent.local_addr().unwrap().to_string(), "");
    assert_eq!(gateway.page("/health").0, 503);
    assert_eq!(gateway.page("/health/upstream").0, 503);
    assert_eq!(gateway.page("/metrics").0, 200);
}

#[test]
fn metrics_and_routes_of_a_spool() {
    let scratch = Scratch::new();
    let dir = scratch.path("spool");
    let silent = TcpListener::bind("127.0.0.1:0").unwrap();
    let spool = format!("spool.dir = {dir:?}\nspool.topics.readings = {{ size = '16MiB', partitions = 1 }}");
    let gateway = Gateway::start(&silent.local_addr().unwrap().to_string(), &spool);
    retry(|| if gateway.page("/health").0 == 200 { Ok(()) } else { Err(ErrorCode::KAFKA_STORAGE_ERROR) });
    assert_eq!(gateway.page("/health/upstream").0, 503);

    let page = gateway.page("/metrics").1;
    let has = |start: String| assert!(page.lines().any(|line| line.starts_with(&start)), "no {start} in:\n{page}");
    let has_series = |name, kind, suffix| {
        has(format!("# TYPE kafka_gateway_spool_{name} {kind}"));
        has(format!("kafka_gateway_spool_{name}{suffix}{{dir=\"{}\",topic=\"readings\"}} ", dir.display()));
    };
    for name in
        ["backlog_records", "backlog_bytes", "backlog_age_seconds", "free_bytes", "taking_records", "link_up", "held"]
    {
        has_series(name, "gauge", "");
    }
    for name in ["accepted_records", "refused_records", "possible_duplicates", "damaged_records"] {
        has_series(name, "counter", "_total");
    }
}
