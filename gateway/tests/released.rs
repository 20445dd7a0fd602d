//! Pins the interface of the releases `fc2d489`, `56b516f`, `c303e06`, `2877fdf`, `f2c9b09`, `46c8062`, `546efff`, `f1e46b0`,
//! `710b871`, `1b3d454`, `01e10de`, `33e332e`, `b99de8f` and `a1dd9dd`: the crate, flags, configuration keys, metrics and HTTP
//! routes. It may grow, but nothing here may change.

use crate::support::{Broker, Gateway, Scratch, eventually, retry};
use kafka_view::ErrorCode;
use kafka_view::messages::heartbeat::{HeartbeatRequest, HeartbeatResponse};
use kafka_view::messages::produce::ProduceRequest;
use std::fs;
use std::net::TcpListener;
use std::path::Path;
use std::process::{Command, ExitCode};
use test_certificates::Identity;
use toml::Value;

/// The whole API of the crate, apart from the fuzz target's.
const _: fn() -> ExitCode = kafka_view_gateway::main;

/// Version 1 of the configuration, with every key of `fc2d489` but `password_env`, which excludes `password_file`.
const EVERY_KEY: &str = r#"
threads = 2
metrics = "127.0.0.1:9404"

[upstream]
bootstrap = ["broker.test:9093", "[::1]:9093"]

[upstream.tls]
ca = "released.pem"
certificate = "released.pem"
key = "released.key"

[upstream.login]
mechanism = "PLAIN"
user = "gateway"
password_file = "released.password"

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
certificate = "released.pem"
key = "released.key"
client_ca = "released.pem"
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

/// The keys and the forms of values that `56b516f` adds.
const KEYS_OF_56B516F: &str = r#"
threads = "2"
metrics = ":9404"

[upstream]
bootstrap = "SSL://a.test:9093, SASL_SSL://[::1]:9093; b.test"
addresses = { "a.test:9093" = "127.0.0.1:19093" }

[upstream.tls]
certificate = "56b516f.pem"
key = "56b516f.key"
key_password_file = "56b516f.secret"
server_name = "brokers.test"

[upstream.login]
mechanism = "oauth-bearer"
token_file = "56b516f.secret"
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

[listener.tls]
certificate = "56b516f.pem"
key = "56b516f.key"
key_password_file = "56b516f.secret"
max_record_size = "1KiB"

[limits]
buffer = "1MiB"
memory = "24 mib"
message = "10MB"
stall_seconds = "60s"
"#;

/// What `--check` makes of them.
const EFFECTIVE: &str = r#"
threads = 2
metrics = "0.0.0.0:9404"
limits = { buffer = 1048576, memory = 25165824, message = 10000000, stall_seconds = 60 }

[upstream]
bootstrap = ["a.test:9093", "[::1]:9093", "b.test:9092"]
addresses = { "a.test:9093" = "127.0.0.1:19093" }
tls = { key_password_file = "56b516f.secret", server_name = "brokers.test" }
login = { mechanism = "OAUTHBEARER", token_file = "56b516f.secret", extensions = { cluster = "a" } }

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
tls = { key_password_file = "56b516f.secret", max_record_size = 1024 }
"#;

/// The keys and the forms of values that `c303e06` adds.
const KEYS_OF_C303E06: &str = r#"
[upstream]
bootstrap = ["broker.test:9092"]

[[listener]]
listen = "127.0.0.1:9092"

[listener.tls]
certificate = "c303e06.pem"
key = "c303e06.key"
client_ca = "c303e06.pem"
client_crl = "c303e06.crl"
client_subjects = "CN=*,O=Acme"

[listener.spool]
dir = "c303e06-spool"
cluster_id = "kafkaviewkafkaviewkafQ"
producer_expiry_seconds = "3600s"
topics.readings = { size = "16MiB", partitions = 12 }
topics."a.b" = { size = 16777216, partitions = "1", refused_size = "17MiB" }
"#;

/// What `--check` makes of them.
const EFFECTIVE_IN_C303E06: &str = r#"
[[listener]]
tls = { client_crl = "c303e06.crl", client_subjects = ["CN=*,O=Acme"] }

[listener.spool]
dir = "c303e06-spool"
cluster_id = "kafkaviewkafkaviewkafQ"
producer_expiry_seconds = 3600
topics.readings = { size = 16777216, partitions = 12, refused_size = 16777216 }
topics."a.b" = { size = 16777216, partitions = 1, refused_size = 17825792 }
"#;

/// The keys and the forms of values that `2877fdf` adds.
const KEYS_OF_2877FDF: &str = r#"
[upstream]
bootstrap = ["broker.test:9092"]

[[listener]]
listen = "127.0.0.1:9092"

[listener.spool]
dir = "2877fdf-spool"
topics.readings = { size = "16MiB", partitions = 1, linger_seconds = 60, repartition = true }
topics.events = { size = "16MiB", partitions = 1, linger_seconds = "5s" }
topics.alarms = { size = "16MiB", partitions = 1 }
"#;

/// What `--check` makes of them.
const EFFECTIVE_IN_2877FDF: &str = r#"
[[listener]]

[listener.spool.topics]
readings = { linger_seconds = 60, repartition = true }
events = { linger_seconds = 5 }
alarms = { linger_seconds = 0, repartition = false }
"#;

/// The keys and the forms of values that `f2c9b09` adds.
const KEYS_OF_F2C9B09: &str = r#"
[upstream]
bootstrap = ["broker.test:9092"]

[[listener]]
listen = "127.0.0.1:9092"
compress = "none"

[listener.spool]
dir = "f2c9b09-spool"
topics.readings = { size = "16MiB", partitions = 1 }

[limits]
handshake_seconds = "40s"
spool_idle_seconds = 120
"#;

/// What `--check` makes of them.
const EFFECTIVE_IN_F2C9B09: &str = r#"
limits = { connect_seconds = 10, handshake_seconds = 40, spool_idle_seconds = 120 }

[[listener]]
compress = "none"
"#;

/// Runs the gateway with `--check`, which opens no socket, and returns its standard output.
fn check(args: &str, status: i32) -> String {
    run(&format!("--check {args}"), status)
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

/// Whether `current` differs from `released` only by new keys.
fn extends(current: &Value, released: &Value) -> bool {
    match (current, released) {
        (_, Value::Table(released)) => {
            released.iter().all(|(key, old)| current.get(key).is_some_and(|new| extends(new, old)))
        }
        (Value::Array(new), Value::Array(old)) => {
            new.len() == old.len() && new.iter().zip(old).all(|(new, old)| extends(new, old))
        }
        _ => current == released,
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
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join("released-gateway-man");
    run("man released-gateway-man", 0);
    assert!(folder.join("kafka-view-gateway.1").is_file());
    fs::remove_dir_all(folder).unwrap();
}

#[test]
fn keys_and_forms_of_56b516f() {
    let certificate = Identity::for_hosts(&["gateway.test"]);
    write("56b516f.pem", &certificate.pem());
    write("56b516f.key", &certificate.encrypted_key_pem("secret"));
    write("56b516f.secret", "secret\n");

    for password in [r#"key_password_file = "56b516f.secret""#, r#"key_password_env = "PASSWORD""#] {
        let with_password = |text: &str| text.replace(r#"key_password_file = "56b516f.secret""#, password);
        write("56b516f.toml", &with_password(KEYS_OF_56B516F));
        let output = check("--config 56b516f.toml", 0);
        let current = toml::from_str(output.strip_prefix("The configuration is valid.\n").unwrap()).unwrap();
        assert!(extends(&current, &toml::from_str(&with_password(EFFECTIVE)).unwrap()), "{output}");
    }
}

#[test]
fn keys_and_forms_of_c303e06() {
    let ca = Identity::for_hosts(&[]);
    write("c303e06.pem", &ca.pem());
    write("c303e06.key", &ca.key_pem());
    write("c303e06.crl", &ca.crl(2026..4000, &[]));

    for subjects in [r#""CN=*,O=Acme""#, r#"["CN=*,O=Acme"]"#] {
        write("c303e06.toml", &KEYS_OF_C303E06.replace(r#""CN=*,O=Acme""#, subjects));
        let output = check("--config c303e06.toml", 0);
        let current = toml::from_str(output.strip_prefix("The configuration is valid.\n").unwrap()).unwrap();
        assert!(extends(&current, &toml::from_str(EFFECTIVE_IN_C303E06).unwrap()), "{output}");
    }
}

#[test]
fn keys_and_forms_of_2877fdf() {
    write("2877fdf.toml", KEYS_OF_2877FDF);
    let output = check("--config 2877fdf.toml", 0);
    let current = toml::from_str(output.strip_prefix("The configuration is valid.\n").unwrap()).unwrap();
    assert!(extends(&current, &toml::from_str(EFFECTIVE_IN_2877FDF).unwrap()), "{output}");
}

#[test]
fn keys_and_forms_of_f2c9b09() {
    write("f2c9b09.toml", KEYS_OF_F2C9B09);
    let output = check("--config f2c9b09.toml", 0);
    let current = toml::from_str(output.strip_prefix("The configuration is valid.\n").unwrap()).unwrap();
    assert!(extends(&current, &toml::from_str(EFFECTIVE_IN_F2C9B09).unwrap()), "{output}");
}

#[test]
fn configuration_keys_and_values() {
    let certificate = Identity::for_hosts(&["gateway.test"]);
    write("released.pem", &certificate.pem());
    write("released.key", &certificate.key_pem());
    write("released.password", "secret\n");
    let check_file = |text: &str, status| {
        write("released.toml", text);
        check("--config released.toml", status);
    };

    check_file(EVERY_KEY, 0);
    check_file("upstream.bootstrap = ['a.test:9092']\nupstream.tls = {}\n[[listener]]\nlisten = '127.0.0.1:9092'", 0);
    for (old, new) in [
        ("password_file = \"released.password\"", "password_env = \"PASSWORD\""),
        ("PLAIN", "SCRAM-SHA-256"),
        ("PLAIN", "SCRAM-SHA-512"),
        ("user = \"gateway\"", "user = \"\""),
        ("gzip", "lz4"),
        ("gzip", "zstd"),
        // The least memory for this size of buffer.
        ("memory = 25165824", "memory = 10485760"),
    ] {
        assert!(EVERY_KEY.contains(old));
        check_file(&EVERY_KEY.replace(old, new), 0);
    }
    // Every table refuses unknown keys, so a key that is accepted is also read.
    for (end, _) in EVERY_KEY.match_indices("\n\n").chain([(EVERY_KEY.len(), "")]) {
        check_file(&format!("{}\nunknown = 1{}", &EVERY_KEY[..end], &EVERY_KEY[end..]), 1);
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
