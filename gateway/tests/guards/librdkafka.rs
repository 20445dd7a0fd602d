//! librdkafka uses a real broker through restricted listeners.

use super::memory::batch;
use crate::guards::{READ_ONLY, TENANT};
use crate::support::{Gateway, free_ports};
use kafka_view::ErrorCode;
use kafka_view::messages::metadata::{MetadataRequest, MetadataRequestTopic};
use kafka_view::messages::produce::{PartitionProduceData, ProduceRequest, TopicProduceData};
use std::io::Write;
use std::process::{Command, Stdio};
use std::time::Duration;
use test_support::java;

/// A broker that requires SASL PLAIN on this port.
struct SaslBroker(u16);

impl SaslBroker {
    /// Logins expire after `lifetime`, unless that is zero.
    fn start(lifetime: Duration) -> Self {
        let port = free_ports();
        java::cluster(&[
            "start",
            &port.to_string(),
            &format!("connections.max.reauth.ms={}", lifetime.as_millis()),
            "listeners=SASL://127.0.0.1:@PORT,CONTROLLER://127.0.0.1:@CONTROLLER",
            "listener.security.protocol.map=SASL:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
            "inter.broker.listener.name=SASL",
            "sasl.enabled.mechanisms=PLAIN",
            "sasl.mechanism.inter.broker.protocol=PLAIN",
            "listener.name.sasl.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required \
             username=alice password=secret user_alice=secret;",
        ]);
        SaslBroker(port)
    }
}

impl Drop for SaslBroker {
    fn drop(&mut self) {
        java::cluster(&["stop", &self.0.to_string()]);
    }
}

/// Runs kcat against a gateway, and returns its output. `library` replaces the system's librdkafka.
fn kcat(gateway: &Gateway, library: Option<&str>, arguments: &str, input: &str) -> String {
    let mut kcat = Command::new("timeout")
        .args(["120", "kcat", "-b", &format!("127.0.0.1:{}", gateway.port)])
        .args(arguments.split(' '))
        .envs(library.map(|path| ("LD_PRELOAD", path)))
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()
        .unwrap();
    kcat.stdin.take().unwrap().write_all(input.as_bytes()).unwrap();
    let output = kcat.wait_with_output().unwrap();
    assert!(output.status.success(), "kcat {arguments}: {}", output.status);
    String::from_utf8(output.stdout).unwrap()
}

/// Downloads a librdkafka that has KIP-848, as part of Confluent's wheel. Returns its path.
fn recent_librdkafka() -> String {
    const VERSION: &str = "2.16.2";
    let folder = format!("{}/confluent-kafka-{VERSION}", env!("CARGO_TARGET_TMPDIR"));
    let mut pip = Command::new("python3");
    pip.args(["-m", "pip", "install", "--quiet", "--upgrade", "--only-binary=:all:", "--target", &folder]);
    assert!(pip.arg(format!("confluent-kafka=={VERSION}")).status().unwrap().success());
    let files = std::fs::read_dir(format!("{folder}/confluent_kafka.libs")).unwrap();
    files.map(|file| file.unwrap().path().display().to_string()).find(|path| path.contains("libs/librdkafka")).unwrap()
}

#[test]
#[ignore = "needs kcat, a JDK and Maven"]
fn kcat_authenticates_with_sasl() {
    const SASL: &str =
        "-X security.protocol=SASL_PLAINTEXT -X sasl.mechanism=PLAIN -X sasl.username=alice -X sasl.password=secret";
    let broker = SaslBroker::start(Duration::ZERO);
    let start = |settings| Gateway::start(&format!("127.0.0.1:{}", broker.0), settings);
    kcat(&start(TENANT), None, &format!("{SASL} -m 60 -P -t orders"), "one\n");
    for (settings, topic) in
        [(TENANT, "orders"), (READ_ONLY, "a.orders"), (r#"apis = ["Metadata", "ListOffsets", "Fetch"]"#, "a.orders")]
    {
        assert_eq!(kcat(&start(settings), None, &format!("{SASL} -m 60 -C -e -t {topic}"), ""), "one\n", "{settings}");
    }
}

#[test]
#[ignore = "needs kcat, a JDK and Maven"]
fn one_connection_outlives_several_logins() {
    const LIFETIME: Duration = Duration::from_secs(5);
    let (broker, password) = (SaslBroker::start(LIFETIME), concat!(env!("CARGO_TARGET_TMPDIR"), "/alice-password"));
    std::fs::write(password, "secret").unwrap();
    let login = format!("[upstream.login]\nmechanism = 'PLAIN'\nuser = 'alice'\npassword_file = {password:?}");
    let gateway = Gateway::start(&format!("127.0.0.1:{}", broker.0), &login);
    kcat(&gateway, None, "-m 60 -P -t orders -p 0", "first\n");

    let (mut client, batch) = (gateway.client(), batch(1));
    let partitions = [PartitionProduceData { records: Some(batch[..].into()), ..Default::default() }];
    let topics =
        [TopicProduceData { name: "orders".into(), partition_data: (&partitions).into(), ..Default::default() }];
    let request = ProduceRequest { acks: 0, topic_data: (&topics).into(), ..Default::default() };
    for index in 0..240 {
        client.send(&request, 9);
        // One login expires while the connection is idle.
        std::thread::sleep(if index == 200 { LIFETIME } else { LIFETIME / 100 });
    }
    client.call(&MetadataRequest::default(), 12, |_| ());
    assert_eq!(kcat(&gateway, None, "-m 60 -C -e -t orders", "").matches("x\n").count(), 240);
}

#[test]
#[ignore = "needs a broker and kcat"]
fn old_metadata_requests_of_a_reader_create_no_topic() {
    let [writer, reader] =
        ["", READ_ONLY].map(|more| Gateway::start(&java::broker(), &format!("prefix = 'old.'\n{more}")));
    kcat(&writer, None, "-m 60 -P -t present", "one\n");
    let topics = ["present", "missing"].map(MetadataRequestTopic::by_name);
    for version in 0..4 {
        reader.client().call(
            &MetadataRequest { allow_auto_topic_creation: true, ..MetadataRequest::new(&topics) },
            version,
            |response| {
                let error = |name| response.topics.iter().find(|topic| topic.name == name).unwrap().error_code;
                assert_eq!(
                    topics.map(|topic| error(topic.name)),
                    [ErrorCode::NONE, ErrorCode::UNKNOWN_TOPIC_OR_PARTITION]
                );
            },
        );
    }
    // Topics are created in order, so the missing one would exist before this one.
    kcat(&writer, None, "-m 60 -P -t later", "one\n");
    assert!(!kcat(&writer, None, "-m 60 -L", "").contains("missing"));
}

#[test]
#[ignore = "needs a broker, kcat and pip"]
fn a_regex_subscription_gets_the_matching_topics_of_its_tenant() {
    let [own, other] =
        ["regex.", "x.regex."].map(|name| Gateway::start(&java::broker(), &format!("prefix = {name:?}")));
    for topic in ["orders-1", "payments", "old-orders"] {
        kcat(&own, None, &format!("-P -t {topic}"), "own\n");
        kcat(&other, None, &format!("-P -t {topic}"), "foreign\n");
    }
    let consume = "-X group.protocol=consumer -X auto.offset.reset=earliest -c 2 -f %t=%s\\n -G g ^orders.* ^.*ments";
    let output = kcat(&own, Some(&recent_librdkafka()), consume, "");
    let mut records: Vec<_> = output.lines().collect();
    records.sort_unstable();
    assert_eq!(records, ["orders-1=own", "payments=own"]);
}
