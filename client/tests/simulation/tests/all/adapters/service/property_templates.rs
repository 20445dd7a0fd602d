//! Properties with comments after their values, and with the unused settings of a template.

use kafka_view_client::Properties;
use kafka_view_client::producer::Acks;

fn parse(lines: &str) -> Properties {
    Properties::parse(&format!("bootstrap.servers=host:9092\n{lines}")).unwrap()
}

fn warned_keys(properties: &Properties) -> Vec<String> {
    properties.warnings().map(|warning| warning.split(':').next().unwrap().into()).collect()
}

#[test]
fn a_comment_after_the_servers_is_ignored_with_a_warning() {
    for servers in ["host:9092 # note", "host:9092#note", "host:9092,\t#old:9092"] {
        let properties = Properties::parse(&format!("bootstrap.servers={servers}")).unwrap();
        assert_eq!(properties.client().unwrap().bootstrap, "host:9092");
        assert_eq!(warned_keys(&properties), ["bootstrap.servers"]);
    }
    let error = Properties::parse("bootstrap.servers=# note").unwrap().client().unwrap_err();
    assert_eq!(error.to_string(), "bootstrap.servers: is missing");
}

#[test]
fn a_comment_after_a_number_or_a_choice_is_ignored_too() {
    let properties = parse("linger.ms=20 # ms\nacks=1 # fast\nsecurity.protocol=PLAINTEXT # for now");
    let config = properties.producer().unwrap();
    assert_eq!((config.linger_ms, config.acks), (20, Acks::Leader));
    assert_eq!(warned_keys(&properties), ["linger.ms", "acks", "security.protocol"]);
}

#[test]
fn names_passwords_and_keys_of_your_own_keep_their_hash_signs() {
    let login = "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.username=u#1\nsasl.password=a #b";
    // Both forms have to give the same credentials, or they contradict each other.
    let jaas = r#"org.apache.kafka.common.security.plain.PlainLoginModule required username="u#1" password="a #b";"#;
    let properties = parse(&format!("{login}\nsasl.jaas.config={jaas}\ngroup.id=g # 1\nmy.color=#fff"));
    assert_eq!(properties.consumer().unwrap().group, Some("g # 1"));
    assert_eq!(properties.get("my.color"), Some("#fff"));
    assert_eq!(warned_keys(&properties), ["group.id"]);
}

#[test]
fn a_comment_hides_no_doubtful_security() {
    for line in ["securty.protocol=SSL # on", "security.protocol= # unset", "ssl.key.password=#secret"] {
        assert_eq!(parse(line).client().unwrap_err().key(), line.split('=').next());
    }
}

#[test]
fn an_empty_security_setting_that_is_not_supported_is_ignored() {
    for key in ["ssl.key.password", "ssl.truststore.password", "ssl.cipher.suites", "sasl.kerberos.service.name"] {
        assert_eq!(parse(&format!("{key}=")).client().err(), None);
        assert_eq!(parse(&format!("{key}=x")).client().unwrap_err().key(), Some(key));
    }
}

#[test]
fn the_commit_interval_may_be_zero_without_automatic_commits() {
    let interval = |lines| parse(lines).with("group.id", "g").group(&["t"]).map(|config| config.auto_commit_ms).ok();
    assert_eq!(interval("enable.auto.commit=false\nauto.commit.interval.ms=0"), Some(None));
    assert_eq!(interval("enable.auto.commit=false\nauto.commit.interval.ms=soon"), None);
    assert_eq!(interval("auto.commit.interval.ms=0"), None);
}
