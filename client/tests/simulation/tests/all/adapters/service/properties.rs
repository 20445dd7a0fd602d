//! Properties as providers and people write them. All credentials are made up.

use super::tcp_broker::TestFile;
use kafka_view_client::Properties;
use kafka_view_client::adapters::{Blocking, Network};
use kafka_view_client::consumer::Reset;
use kafka_view_client::producer::Acks;
use {crate::adapters::answer, client_simulation::model};

const PLAIN: &str = "org.apache.kafka.common.security.plain.PlainLoginModule";
const SCRAM: &str = "org.apache.kafka.common.security.scram.ScramLoginModule";

fn parse(lines: &str) -> Properties {
    Properties::parse(&format!("bootstrap.servers=host:9092\n{lines}")).unwrap()
}

/// The servers, the mechanism and whether there is TLS, and the unsupported keys.
fn summary(text: &str) -> String {
    let properties = Properties::parse(text).unwrap();
    let (config, has_tls) = (properties.producer().unwrap().client, properties.tls().unwrap().is_some());
    let mechanism = config.sasl.map_or("none", |sasl| sasl.mechanism());
    format!("{} {mechanism} {has_tls} {:?}", config.bootstrap, Vec::from_iter(properties.unsupported()))
}

/// The user and password that a PLAIN login sends to the model.
fn credentials(properties: &Properties) -> String {
    use kafka_view_client::{Address, NetworkError, Time, blocking::Connection};
    use std::{collections::VecDeque, io::Read};

    struct Tap(model::Cluster, model::Connection, VecDeque<u8>, Vec<u8>);
    impl Blocking for Tap {}
    impl Network for Tap {
        fn now(&mut self) -> Time {
            Time::new(0, None)
        }
        fn entropy(&mut self) -> [u8; 32] {
            [0; 32]
        }
        fn prepare_connect(&mut self, _: &kafka_view_client::Config<'_>) {}

        async fn connect(&mut self, _: usize, _: Address<'_>, _: u64) -> Result<(), NetworkError> {
            Ok(())
        }
        async fn write(&mut self, _: usize, pieces: &[&[u8]], _: u64) -> Result<usize, NetworkError> {
            self.3 = pieces.concat();
            self.2.extend(answer(&mut self.0, &mut self.1, &self.3));
            Ok(self.3.len())
        }
        async fn read(&mut self, _: usize, buffer: &mut [u8]) -> Result<usize, NetworkError> {
            Ok(self.2.read(buffer).unwrap())
        }
        fn close(&mut self, _: usize) {}
        async fn wait(&mut self, _: u64) {}
    }
    let mut tap = Tap(crate::adapters::cluster(1), model::Connection::new(0, 0, 0), VecDeque::new(), Vec::new());
    tap.0.sasl_lifetime_ms = Some(0);
    assert!(Connection::connect(&mut tap, &properties.client().unwrap(), &mut [0; 20_000]).is_err());
    let mut fields = tap.3.rsplit(|byte| *byte == 0).filter(|field| !field.is_empty()).map(String::from_utf8_lossy);
    let (password, user) = (fields.next().unwrap(), fields.next().unwrap());
    format!("{user} {password}")
}

#[test]
fn the_snippets_of_providers_work() {
    let confluent_java = format!(
        "# Required connection configs\nbootstrap.servers=pkc-1.confluent.cloud:9092\nsecurity.protocol=SASL_SSL\n\
         sasl.jaas.config={PLAIN} required username='KEY' password='a+b/c';\nsasl.mechanism=PLAIN\n\
         client.dns.lookup=use_all_dns_ips\n\nsession.timeout.ms=45000\nacks=all\n\
         schema.registry.url=https://psrc-1.confluent.cloud\nbasic.auth.credentials.source=USER_INFO\nbasic.auth.user.info=A:B"
    );
    let ignored =
        r#"["session.timeout.ms", "schema.registry.url", "basic.auth.credentials.source", "basic.auth.user.info"]"#;
    assert_eq!(summary(&confluent_java), format!("pkc-1.confluent.cloud:9092 PLAIN true {ignored}"));
    assert_eq!(credentials(&Properties::parse(&confluent_java).unwrap()), "KEY a+b/c");

    let confluent_c = "bootstrap.servers=SASL_SSL://pkc-1.confluent.cloud:9092\nsecurity.protocol=SASL_SSL\nsasl.mechanisms=PLAIN\n\
                       sasl.username=KEY\nsasl.password=SECRET\nclient.id=ccloud-client";
    assert_eq!(summary(confluent_c), "pkc-1.confluent.cloud:9092 PLAIN true []");

    let connection = "Endpoint=sb://ns.servicebus.windows.net/;SharedAccessKeyName=Root;SharedAccessKey=a+b=";
    let event_hubs = format!(
        "bootstrap.servers=ns.servicebus.windows.net:9093\nsecurity.protocol=SASL_SSL\nsasl.mechanism=PLAIN\n\
         sasl.jaas.config={PLAIN} required \\\n   username=\"$ConnectionString\" password=\"{connection}\";"
    );
    assert_eq!(summary(&event_hubs), "ns.servicebus.windows.net:9093 PLAIN true []");
    assert_eq!(credentials(&Properties::parse(&event_hubs).unwrap()), format!("$ConnectionString {connection}"));

    let msk = format!(
        "bootstrap.servers=b-1.amazonaws.com:9096, b-2.amazonaws.com:9096\nsecurity.protocol=SASL_SSL\n\
         sasl.mechanism=SCRAM-SHA-512\nsasl.jaas.config={SCRAM} required \\\n  username=alice \\\n  password=alice-secret;"
    );
    assert_eq!(summary(&msk), "b-1.amazonaws.com:9096,b-2.amazonaws.com:9096 SCRAM-SHA-512 true []");

    let redpanda = "metadata.broker.list=seed.redpanda.com:9092\nsecurity.protocol=sasl_ssl\nsasl.mechanism=SCRAM-SHA-256\n\
                    sasl.username=alice\nsasl.password=secret\nssl.endpoint.identification.algorithm=https";
    assert_eq!(summary(redpanda), "seed.redpanda.com:9092 SCRAM-SHA-256 true []");
    assert_eq!(summary("bootstrap.servers=SSL://a:1,b:2"), "a:1,b:2 none true []");
    assert_eq!(summary("bootstrap.servers : PLAINTEXT://[::1]:2"), "[::1]:2 none false []");
}

#[test]
fn a_password_arrives_as_its_own_client_would_read_it() {
    let cases = [
        (r"sasl.username=u\n".to_owned() + "\n" + r"sasl.password = a\b#=:ä\  ", r"u\n a\b#=:ä\"),
        (
            format!(r#"sasl.jaas.config={PLAIN} required username="u" password="a\\\\b\\"'; \u00e4\\101";"#),
            r#"u a\b"'; äA"#,
        ),
        (format!("sasl.jaas.config={PLAIN} REQUIRED password = 'p\"' username=u ;\nsasl.username=u"), "u p\""),
    ];
    for (lines, expected) in cases {
        assert_eq!(
            credentials(&parse(&format!("security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\n{lines}"))),
            expected
        );
    }
}

#[test]
fn files_are_read_as_editors_save_them() {
    let text = "bootstrap.servers=host\n# C:\\users\\me\n! note\n\n  client.id = zähler \t\nlinger.ms 7\\";
    let utf16 = |unit: fn(u16) -> [u8; 2]| Vec::from_iter(format!("\u{feff}{text}").encode_utf16().flat_map(unit));
    let forms = [
        text.into(),
        format!("\u{feff}{}\r\n", text.replace('\n', "\r\n")).into_bytes(),
        text.replace('\n', "\r").into_bytes(),
        [b"# Z\xe4hler\nacks=all # gr\xfcn\n", text.as_bytes()].concat(),
        utf16(u16::to_le_bytes),
        utf16(u16::to_be_bytes),
    ];
    let path = format!("{}/{}.properties", env!("CARGO_TARGET_TMPDIR"), std::process::id());
    for bytes in forms {
        std::fs::write(&path, bytes).unwrap();
        let properties = Properties::from_file(&path).unwrap();
        let config = properties.producer().unwrap();
        assert_eq!((config.client.bootstrap, config.client.client_id, config.linger_ms), ("host", "zähler", 7));
    }
    std::fs::remove_file(&path).unwrap();
    assert!(Properties::from_file(&path).unwrap_err().to_string().starts_with(&path));
}

#[test]
fn a_key_or_value_in_another_encoding_is_an_error_that_names_the_line() {
    let utf16 = |unit: fn(u16) -> [u8; 2]| Vec::from_iter("acks=1\nlinger.ms=5".encode_utf16().flat_map(unit));
    let cases = [
        (b"acks=1\r\nsasl.password=hunter\xe4".to_vec(), 2),
        (b"acks=1\nsasl.password=hunter #\xe4".to_vec(), 2),
        (b"acks=1\nmy.secret=hunter#\xe4".to_vec(), 2),
        (b"my.label=Room #2 Z\xe4hler".to_vec(), 1),
        (b"# \xe4\nsasl.jaas.config=a \\\n  password=hunter\xe4;".to_vec(), 3),
        (b"z\xe4hler.id=1".to_vec(), 1),
        (utf16(u16::to_le_bytes), 1),
        (utf16(u16::to_be_bytes), 1),
    ];
    for (bytes, line) in cases {
        let file = TestFile::with_content("undecodable.properties", bytes);
        let expected = format!("{}: line {line} cannot be decoded; save the file as UTF-8", file.0.display());
        assert_eq!(Properties::from_file(&file.0).unwrap_err().to_string(), expected);
    }
    let file = TestFile::with_content("undecodable.properties", "my.symbol=\u{fffd}");
    assert_eq!(Properties::from_file(&file.0).unwrap().get("my.symbol"), Some("\u{fffd}"));
}

#[test]
fn doubtful_security_is_an_error_that_names_the_key_and_no_secret() {
    let sasl = "security.protocol=SASL_SSL\nsasl.mechanism=PLAIN";
    let login = format!("{sasl}\nsasl.username=u\nsasl.password=hunter2");
    let jaas = |rest: &str| format!("{sasl}\nsasl.jaas.config={rest}");
    let cases = [
        ("security.protocol=".into(), "security.protocol"),
        ("security.protocol=TLS".into(), "security.protocol"),
        ("securty.protocol=SSL".into(), "securty.protocol"),
        ("producer.security.protocol=hunter2".into(), "producer.security.protocol"),
        ("Security.Protocol=hunter2".into(), "Security.Protocol"),
        ("ssl_cafile=ca.pem".into(), "ssl_cafile"),
        ("password=hunter2".into(), "password"),
        ("config.providers=file".into(), "config.providers"),
        ("security.protocol=SSL\nsecurity.protocol=PLAINTEXT".into(), "security.protocol"),
        ("security.protocol=PLAINTEXT\nbootstrap.servers=SASL_SSL://a".into(), "bootstrap.servers"),
        ("bootstrap.servers=SSL://a,PLAINTEXT://b".into(), "bootstrap.servers"),
        ("bootstrap.servers=https://u:hunter2@a".into(), "bootstrap.servers"),
        ("bootstrap.servers=u:hunter2@a".into(), "bootstrap.servers"),
        ("sasl.password=hunter2".into(), "sasl.password"),
        ("security.protocol=SSL\nsasl.mechanism=PLAIN".into(), "sasl.mechanism"),
        ("security.protocol=SASL_PLAINTEXT\nssl.ca.location=ca.pem".into(), "ssl.ca.location"),
        ("security.protocol=SASL_SSL\nsasl.username=u\nsasl.password=hunter2".into(), "sasl.mechanism"),
        ("security.protocol=SASL_SSL\nsasl.mechanism=GSSAPI".into(), "sasl.mechanism"),
        ("security.protocol=SASL_SSL\nsasl.mechanism=OAUTHBEARER".into(), "sasl.mechanism"),
        (format!("{sasl}\nsasl.username=u"), "sasl.password"),
        (format!("{login}\nsasl.mechanisms=SCRAM-SHA-256"), "sasl.mechanism"),
        (format!("{login}\nssl.endpoint.identification.algorithm="), "ssl.endpoint.identification.algorithm"),
        (format!("{login}\nenable.ssl.certificate.verification=false"), "enable.ssl.certificate.verification"),
        (format!("{login}\nssl.enabled.protocols=TLSv1.3"), "ssl.enabled.protocols"),
        (format!("{login}\nssl.crl.location=crl.pem"), "ssl.crl.location"),
        (format!("{login}\nsasl.jaas.config={PLAIN} required username=u password=other;"), "sasl.password"),
        (jaas(&format!("{SCRAM} required username=u password=hunter2;")), "sasl.jaas.config"),
        (jaas(&format!("{PLAIN} required username=u password=hunter2")), "sasl.jaas.config"),
        (jaas(&format!("{PLAIN} required username=u password=\"hunter2;")), "sasl.jaas.config"),
        (jaas(&format!("{PLAIN} required username=u password=a hunter2=b;")), "sasl.jaas.config"),
        (jaas(&format!("{PLAIN} required username=u password=hunter2; {PLAIN} required;")), "sasl.jaas.config"),
        // Aiven's snippet for Java, and MSK's for IAM.
        (
            "security.protocol=SSL\nssl.keystore.type=PKCS12\nssl.keystore.password=hunter2".into(),
            "ssl.keystore.password",
        ),
        ("security.protocol=SSL\nssl.truststore.type=JKS".into(), "ssl.truststore.type"),
        ("security.protocol=SASL_SSL\nsasl.mechanism=AWS_MSK_IAM".into(), "sasl.mechanism"),
    ];
    for (lines, key) in cases {
        let properties = parse(&lines);
        let error = properties.producer().expect_err(&lines);
        assert_eq!((error.key(), properties.consumer().err()), (Some(key), Some(error.clone())), "{lines}");
        assert!(!format!("{error} {error:?} {properties:?}").contains("hunter2"), "{lines}");
    }
    assert!(!format!("{:?}", parse(&login).producer().unwrap()).contains("hunter2"));
}

#[test]
fn the_rest_of_a_secret_is_not_taken_for_a_key() {
    for line in
        ["hunter2", "hunter", "MIIEvQIBADANBgkq+hunter", "hunterQw==", "hunter==", "[hunter]", r"a.b=hunter\u12"]
    {
        let error = Properties::parse(&format!("acks=1\n{line}")).expect_err(line).to_string();
        assert!(error.starts_with("line 2 ") && !error.contains("hunter"), "{error}");
    }
}

#[test]
fn a_token_source_goes_with_oauthbearer() {
    let properties = parse("security.protocol=SASL_SSL\nsasl.mechanism=OAUTHBEARER").with_token_source("token");
    assert_eq!(properties.client().unwrap().sasl.unwrap().mechanism(), "OAUTHBEARER");
    assert_eq!(parse("").with_token_source("token").client().unwrap_err().key(), Some("sasl.mechanism"));
}

#[test]
fn both_spellings_give_the_same_settings() {
    let java = "request.timeout.ms=1\nconnections.max.idle.ms=-1\nretry.backoff.ms=2\nretry.backoff.max.ms=3\nmetadata.max.age.ms=4\n\
        acks=1\nlinger.ms=5\nmax.in.flight.requests.per.connection=6\ncompression.type=lz4\ndelivery.timeout.ms=7\n\
        auto.offset.reset=latest\nfetch.max.wait.ms=8\nmax.partition.fetch.bytes=9";
    let librdkafka = "socket.timeout.ms=1\nconnections.max.idle.ms=0\nreconnect.backoff.ms=2\nreconnect.backoff.max.ms=3\n\
        topic.metadata.refresh.interval.ms=4\nrequest.required.acks=1\nqueue.buffering.max.ms=5.0\nmax.in.flight=1000000\n\
        compression.codec=lz4\nmessage.timeout.ms=7\nauto.offset.reset=largest\nfetch.wait.max.ms=8\nfetch.message.max.bytes=9";
    let common = "socket.connection.setup.timeout.ms=10\nallow.auto.create.topics=true\nbatch.size=11\ngroup.id=g\n\
        isolation.level=read_committed\nfetch.min.bytes=12\nfetch.max.bytes=13\nproducer.id.expiration.ms=14";
    for lines in [java, librdkafka] {
        let properties = parse(&format!("{lines}\n{common}"));
        let (it, out, of) =
            (properties.client().unwrap(), properties.producer().unwrap(), properties.consumer().unwrap());
        let times = [it.request_timeout_ms, it.max_idle_ms, it.backoff_ms, it.max_backoff_ms, it.metadata_max_age_ms];
        assert_eq!((times, it.connect_timeout_ms, it.create_topics), ([1, u32::MAX, 2, 3, 4], 10, true));
        assert_eq!((out.acks, out.idempotent, out.linger_ms, out.max_in_flight), (Acks::Leader, false, 5, 5));
        assert_eq!(
            (out.delivery_timeout_ms, out.batch_size, format!("{:?}", out.compression)),
            (Some(7), 11, "Some(Lz4)".into())
        );
        assert_eq!(out.producer_expiry_ms, 14);
        assert_eq!((of.group, of.reset, of.read_committed), (Some("g"), Reset::Latest, true));
        assert_eq!((of.max_wait_ms, of.max_partition_bytes, of.min_bytes, of.max_bytes), (8, Some(9), 12, 13));
        assert_eq!(properties.unsupported().next(), None);
    }
}

#[test]
fn versions_of_tls_are_accepted_if_they_allow_what_the_client_offers() {
    let client = |line| parse(&format!("security.protocol=SSL\n{line}")).client().map(drop).is_ok();
    let lines = ["ssl.protocol=TLSv1.2", "ssl.enabled.protocols=TLSv1.3, TLSv1.2", "ssl.protocol=SSLv3"];
    assert_eq!(lines.map(client), [true, true, false]);
}

#[test]
fn consumers_read_only_committed_records_unless_the_properties_say_otherwise() {
    for (line, expected) in [("", true), ("isolation.level=read_uncommitted", false)] {
        let properties = parse(&format!("group.id=g\n{line}"));
        assert_eq!(properties.consumer().unwrap().read_committed, expected);
        assert_eq!(properties.group(&["t"]).unwrap().consumer.read_committed, expected);
    }
}

#[test]
fn a_group_keeps_its_defaults_unless_they_are_given() {
    let (properties, topics) = (parse("group.id=g"), ["t"]);
    let expected = kafka_view_client::group::GroupConfig::new("host:9092", "g", &topics);
    assert_eq!(format!("{:?}", properties.group(&topics).unwrap()), format!("{expected:?}"));
    let properties = parse(
        "group.id=g\ngroup.protocol=CONSUMER\nauto.commit.interval.ms=1\nmax.poll.interval.ms=2\ngroup.remote.assignor=range",
    );
    let config = properties.group(&topics).unwrap();
    assert_eq!((config.auto_commit_ms, config.assignor), (Some(1), Some("range")));
    assert!(properties.unsupported().eq(["max.poll.interval.ms"]), "it would promise long jobs");
    assert_eq!(properties.clone().with("enable.auto.commit", "false").group(&topics).unwrap().auto_commit_ms, None);
    assert_eq!(properties.with("group.protocol", "classic").group(&topics).unwrap_err().key(), Some("group.protocol"));
}

#[test]
fn a_value_that_cannot_be_honored_is_an_error() {
    let lines =
        ["acks=0", "linger.ms=-1", "linger.ms=5 ms", "batch.size=1e6", "request.timeout.ms=0", "transactional.id=a"];
    for line in lines.into_iter().chain(["enable.idempotence=true\nacks=1", "compression.type=brotli"]) {
        assert_eq!(parse(line).producer().expect_err(line).key(), line.split('=').next());
    }
    assert_eq!(Properties::new().client().unwrap_err().to_string(), "bootstrap.servers: is missing");
    assert_eq!(parse("enable.auto.commit=true").consumer().unwrap_err().key(), Some("enable.auto.commit"));
    assert_eq!(parse("").share(&["t"]).unwrap_err().key(), Some("group.id"));
    let error = parse("group.id=g\nauto.offset.reset=earliest").share(&["t"]).unwrap_err();
    assert_eq!(error.to_string(), "auto.offset.reset: set share.auto.offset.reset on the group instead");
}

/// Whether a producer, a partition consumer, a group consumer and a share consumer refuse the key in the first line.
fn refusals(lines: &str) -> [bool; 4] {
    let properties = parse(lines).with("group.id", "g");
    let errors = [
        properties.producer().err(),
        properties.consumer().err(),
        properties.group(&["t"]).err(),
        properties.share(&["t"]).err(),
    ];
    errors.map(|error| error.inspect(|error| assert_eq!(error.key(), lines.split('=').next())).is_some())
}

#[test]
fn a_setting_that_would_change_where_records_go_or_which_are_delivered_is_an_error() {
    for partitioner in ["consistent_random", "consistent", "random", "murmur2", "fnv1a", "fnv1a_random"] {
        assert_eq!(refusals(&format!("partitioner={partitioner}")), [true, false, false, false], "{partitioner}");
    }
    let cases = [
        ("topic.partitioner=consistent_random", [true, false, false, false]),
        ("partitioner.class=org.apache.kafka.clients.producer.RoundRobinPartitioner", [true, false, false, false]),
        ("partitioner.ignore.keys=true", [true, false, false, false]),
        ("enable.gapless.guarantee=true", [true, false, false, false]),
        ("interceptor.classes=com.example.Encrypt", [true; 4]),
        ("plugin.library.paths=encrypt", [true; 4]),
        ("topic.blacklist=^private", [true; 4]),
        ("metadata.recovery.strategy=none", [true; 4]),
        ("offset.store.method=file", [false, true, true, false]),
        ("enable.auto.offset.store=false", [false, false, true, false]),
        ("partition.assignment.strategy=range,roundrobin", [false, false, true, false]),
        ("topic.auto.offset.reset=latest", [false, false, false, true]),
    ];
    for (line, expected) in cases {
        assert_eq!(refusals(line), expected, "{line}");
    }
    assert_eq!(parse("topic.auto.offset.reset=latest").consumer().unwrap().reset, Reset::Latest);
}

#[test]
fn a_key_may_have_kcats_prefix_unless_its_full_name_is_known() {
    let properties = parse(
        "topic.acks=1\nenable.idempotence=false\ntopic.message.timeout.ms=7000\ntopic.metadata.refresh.interval.ms=9000\ntopic.name=own",
    );
    let config = properties.producer().unwrap();
    assert_eq!((config.acks, config.delivery_timeout_ms), (Acks::Leader, Some(7000)));
    assert_eq!(config.client.metadata_max_age_ms, 9000);
    assert!(properties.unsupported().eq(["topic.name"]));
    assert_eq!(properties.without("request.required.acks").producer().unwrap().acks, Acks::All);
    assert_eq!(refusals("topic.acks=0"), [true, false, false, false]);
    assert_eq!(refusals("topic.sasl.password=secret"), [true; 4]);
}

#[test]
fn a_setting_that_describes_what_the_client_does_is_accepted() {
    for lines in [
        "partitioner=murmur2_random",
        "partitioner.class=org.apache.kafka.clients.producer.internals.DefaultPartitioner",
        "partitioner.ignore.keys=false",
        "enable.gapless.guarantee=false",
        "interceptor.classes=",
        "metadata.recovery.strategy=rebootstrap",
        "offset.store.method=broker",
        "enable.auto.offset.store=true",
        "enable.auto.offset.store=false\nenable.auto.commit=false",
        "partition.assignment.strategy=cooperative-sticky, roundrobin",
        "partition.assignment.strategy=range\ngroup.remote.assignor=range",
    ] {
        assert_eq!(refusals(lines), [false; 4], "{lines}");
        assert_eq!(parse(lines).unsupported().next(), None, "{lines}");
    }
}

#[test]
fn a_program_overrides_the_file_under_either_name() {
    let properties =
        Properties::from_iter([("metadata.broker.list", "a"), ("sasl.mechanisms", "GSSAPI"), ("retries", "3")]);
    assert!(properties.client().is_err());
    assert_eq!([properties.get("retries"), properties.get("bootstrap.servers")], [Some("3"), None]);
    let properties = properties.with("bootstrap.servers", "b").without("sasl.mechanism").with("group.id", "g");
    assert_eq!(
        (properties.share(&["t"]).unwrap().client.bootstrap, properties.unsupported().next()),
        ("b", Some("retries"))
    );
}
