use super::*;

const UPSTREAM: &str = "[upstream]\nbootstrap = [\"b:9092\"]\n";

fn error(rest: &str) -> String {
    Config::parse(&format!("{UPSTREAM}{rest}")).unwrap_err().to_string()
}

#[test]
fn the_example_is_valid() {
    let example = include_str!("../../example.toml");
    let config = Config::parse(example).unwrap();
    assert_eq!((config.limits, config.threads), (Limits::default(), 1));
    assert_eq!(config.listeners[0].ports, 100);
    // Comments have a space after the #, settings have none.
    let all: String =
        example.lines().filter(|line| !line.starts_with("# ")).map(|line| line.replacen('#', "", 1) + "\n").collect();
    let config = Config::parse(&all).unwrap();
    assert!(config.upstream.login.is_some() && config.listeners[0].tls.is_some() && config.metrics.is_some());
}

#[test]
fn errors_are_one_line_and_say_where() {
    let listener = |port: u16, rest: &str| format!("[[listener]]\nlisten = \"127.0.0.1:{port}\"\n{rest}\n");
    let one = listener(9092, "prefix = \"a.\"");
    for (rest, expected) in [
        ("", "missing field `listener`"),
        ("[[listener]]\nlisten = true", "line 4: "),
        ("[[listener]]\nlisten = \"127.0.0.1:1\"\nprefixx = 1", "unknown field `prefixx`"),
        (&listener(9092, "prefix = \"a b\""), "must have 1 to 100 letters"),
        (&listener(9092, "prefix = \"_\""), "the cluster's own topics"),
        (&listener(9092, "prefix = \"__c\""), "the cluster's own topics"),
        (&format!("{one}{one}"), "is configured twice"),
        (&listener(9092, "cache_seconds = 0"), "listener 127.0.0.1:9092: cache_seconds must be at least 1"),
        (&format!("{one}[limits]\nconnections = 0"), "limits.connections must be at least 1"),
        (&format!("{one}[limits]\nmessage = 0"), "limits.message must be at least 32768"),
        (&format!("{one}[limits]\nbuffer = 16384"), "limits.buffer must be at least 32768"),
        (&listener(9092, "advertise = \"gw:65500\""), "end at 65535"),
        (&listener(9092, "advertise = \"\""), "is not host:port"),
        ("[[listener]]\nlisten = \"gateway:9092\"", "line 4: it must be an IP address and a port"),
        (&format!("{one}[limits]\nconnect_seconds = 0"), "limits.connect_seconds must be at least 1"),
        (&format!("{one}[limits]\nstall_seconds = 0"), "limits.stall_seconds must be at least 1"),
        (&format!("{one}{}", listener(9093, "")), "ports up to 9192, which overlap"),
        (&format!("{one}{}", listener(19092, "prefix = \"a.b.\"")), "starts with the other"),
        (&format!("{one}{}", listener(19092, "prefix = \"a_\"")), "tenants would share names"),
        (&listener(9092, "apis = [\"Fetsch\"]"), "no API \"Fetsch\""),
        (&format!("{one}[limits]\nbuffer = 20000000"), "limits.memory must be at least 100000000"),
        (&format!("{one}[limits]\nbuffer = {}", i64::MAX), "limits.memory must be at least"),
        ("[[listener]]\nlisten = \"0.0.0.0:9092\"", "needs advertise"),
        (&format!("{one}[upstream.login]\nmechanism = \"PLAIN\"\nuser = \"u\""), "password_file or password_env"),
    ] {
        let error = error(rest);
        assert!(error.contains(expected) && !error.contains('\n'), "{error}");
    }
}

#[test]
fn addresses() {
    assert_eq!("[::1]:9092".parse::<Address>().unwrap().to_string(), "[::1]:9092");
    assert_eq!("broker:9092".parse::<Address>().unwrap().host, "broker");
    for bad in ["broker", ":9092", "broker:0", "broker:99999", "http://broker:9092", "a:9092,b:9092"] {
        assert!(bad.parse::<Address>().is_err(), "{bad}");
    }
}

#[test]
fn metrics_have_their_own_port() {
    for (port, is_valid) in [(9092, false), (9192, false), (9193, true)] {
        let text = format!("metrics = \"0.0.0.0:{port}\"\n{UPSTREAM}[[listener]]\nlisten = \"127.0.0.1:9092\"");
        assert_eq!(Config::parse(&text).is_ok(), is_valid, "{port}");
    }
}
