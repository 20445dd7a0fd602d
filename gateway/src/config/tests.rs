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
    assert_eq!(Config::parse(&config.effective().unwrap()).unwrap(), config);
}

#[test]
fn an_explicit_connect_timeout_is_the_default_for_handshakes() {
    for (limits, expected) in [
        ("", [10, 60]),
        ("connect_seconds = 10", [10, 10]),
        ("connect_seconds = 90", [90, 90]),
        ("handshake_seconds = 5", [10, 5]),
        ("connect_seconds = 3\nhandshake_seconds = '40s'", [3, 40]),
    ] {
        let text = format!("[upstream]\nbootstrap = 'a:1'\n[[listener]]\nlisten = '127.0.0.1:2'\n[limits]\n{limits}");
        let written = Config::parse(&text).unwrap();
        let printed = Config::parse(&written.effective().unwrap()).unwrap();
        for config in [written, printed] {
            assert_eq!([config.limits.connect().as_secs(), config.limits.handshake().as_secs()], expected, "{limits}");
        }
    }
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
        (&listener(9092, "tls = { certificate = 'c', key = 'k', client_crl = 'r' }"), "needs tls.client_ca"),
        (&listener(9092, "tls = { certificate = 'c', key = 'k', client_subjects = 'CN=a' }"), "needs tls.client_ca"),
        (&listener(9092, "tls = { certificate = 'c', key = 'k', client_subjects = ['a'] }"), "is not a subject"),
        (&format!("{one}{one}"), "is configured twice"),
        (&listener(9092, "cache_seconds = 0"), "listener 127.0.0.1:9092: cache_seconds must be at least 1"),
        (&format!("{one}[limits]\nconnections = 0"), "limits.connections must be at least 1"),
        (&format!("{one}[limits]\nmessage = 0"), "limits.message must be at least 32768"),
        (&format!("{one}[limits]\nbuffer = 16384"), "limits.buffer must be at least 32768"),
        (&listener(9092, "advertise = \"gw:65500\""), "end at 65535"),
        (&listener(9092, "advertise = \"\""), "is not host:port"),
        ("[[listener]]\nlisten = \"gateway:9092\"", "line 4: it must be an IP address and a port"),
        (&format!("{one}[limits]\nconnect_seconds = 0"), "limits.connect_seconds must be at least 1"),
        (&format!("{one}[limits]\nhandshake_seconds = 0"), "limits.handshake_seconds must be at least 1"),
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

/// A whole configuration with these lines in `[upstream]` and in its listener.
fn with(upstream: &str, listener: &str) -> Result<Config, Error> {
    let bootstrap = if upstream.starts_with("bootstrap") { "" } else { "bootstrap = ['b:9092']" };
    Config::parse(&format!("[upstream]\n{bootstrap}\n{upstream}\n[listener]\nlisten = 9092\n{listener}"))
}

#[test]
fn bootstrap_takes_the_forms_of_bootstrap_servers() {
    for (typed, expected, has_tls) in [
        ("'a:1, b:2,'", "a:1 b:2", false),
        ("[' a:1;b:2', 'c']", "a:1 b:2 c:9092", false),
        ("'PLAINTEXT://a:1,kafka://10.0.0.1/'", "a:1 10.0.0.1:9092", false),
        ("['::1', '[::2]', '[::3]:1', '::4:2']", "[::1]:9092 [::2]:9092 [::3]:1 [::4]:2", false),
        ("'SASL_SSL://a:1,b:2'", "a:1 b:2", true),
        ("'kafka+ssl://a:1'", "a:1", true),
    ] {
        let upstream = with(&format!("bootstrap = {typed}"), "").unwrap().upstream;
        let found: Vec<_> = upstream.bootstrap.iter().map(Address::to_string).collect();
        assert_eq!((found.join(" ").as_str(), upstream.tls.is_some()), (expected, has_tls));
    }
    for typed in
        ["", "9092", "a 9092", "a;9092", "a: 9092", "a.9092", "10.0.0.1.9092", "a:1/path", "https://a", "x=SSL://a"]
    {
        assert!(with(&format!("bootstrap = '{typed}'"), "").is_err(), "{typed}");
    }
}

#[test]
fn values_take_what_people_type() {
    for (typed, plain) in [
        ("bytes_per_second = '2MB'", "bytes_per_second = 2000000"),
        ("[limits]\nbuffer = '1.5 MiB'\nmessage = '64kib'", "[limits]\nbuffer = 1572864\nmessage = 65536"),
        ("connections = '50'\ncache_seconds = '5s'", "connections = 50\ncache_seconds = 5"),
        ("apis = 'fetch, INIT_PRODUCER_ID'", "apis = ['Fetch', 'InitProducerId']"),
        ("nodes = '1, 2'", "nodes = [1, 2]"),
        ("nodes = 1\ncompress = 'ZSTD'", "nodes = [1]\ncompress = 'zstd'"),
    ] {
        assert_eq!(with("", typed).unwrap(), with("", plain).unwrap());
    }
    // An empty allowlist allows nothing.
    assert_eq!(with("", "apis = ''").unwrap().listeners[0].apis, Some(Vec::new()));
}

#[test]
fn doubtful_values_are_refused_with_the_cause() {
    for (upstream, listener, expected) in [
        ("", "bytes_per_second = '1,5MB'", "line 6: \"1,5MB\" is not a size"),
        ("", "bytes_per_second = '1.000'", "is not a size"),
        ("", "bytes_per_second = '10Mbit'", "is not a size"),
        ("", "bytes_per_second = -1", "is not a size"),
        ("", "bytes_per_second = '99999999999999GB'", "is not a size"),
        ("", "cache_seconds = '500ms'", "is not a whole number of seconds"),
        ("", "ports = 70000", "too large"),
        ("", "compress = 'snappy'", "not one of gzip, lz4, zstd"),
        ("", "prefix = “a”", "curly quotes"),
        ("", "ports\u{a0}= 1", "no-break"),
        ("", "advertise = 'SSL://a:1'", "cannot turn on TLS"),
        ("", "tls = { certificate = 'c', key = 'k', max_record_size = 2 }", "at least 512"),
        ("tls = true", "", "expected the table [upstream.tls]"),
        ("tls.server_name = 'a:1'", "", "without a port"),
        ("tls.key_password_env = 'P'", "", "no key"),
        ("addresses = { a = 'b:1' }", "", "\"a\" needs a port"),
        ("addresses = { 'a:1' = 'b:1', 'A:1' = 'c:1' }", "", "mapped twice"),
        ("login = { mechanism = 'PLAIN', password_env = 'P' }", "", "needs user"),
        ("login = { mechanism = 'PLAIN', token_file = 't' }", "", "takes no token_file"),
        ("login = { mechanism = 'OAUTHBEARER' }", "", "needs token_file"),
        ("login = { mechanism = 'OAUTHBEARER', token_file = 't', extensions.auth = 'x' }", "", "other than \"auth\""),
    ] {
        let error = with(upstream, listener).unwrap_err().to_string();
        assert!(error.contains(expected), "{error}");
    }
}

#[test]
fn advertise_has_an_optional_port() {
    for (typed, host, port) in
        [("gw", "gw", 9092), ("gw:1", "gw", 1), ("fd00::1:80", "fd00::1:80", 9092), ("[fd00::1]:80", "fd00::1", 80)]
    {
        let listener = with("", &format!("advertise = '{typed}'")).unwrap().listeners.remove(0);
        assert_eq!((listener.advertised_host().as_str(), listener.advertised_port()), (host, port));
    }
}

#[test]
fn the_mapping_ignores_case() {
    let upstream = with("addresses = { 'Broker:1' = 'tunnel:2' }", "").unwrap().upstream;
    let mapped = |address: &str| upstream.mapped(&address.parse().unwrap()).to_string();
    assert_eq!([mapped("BROKER:1"), mapped("broker:2")], ["tunnel:2", "broker:2"]);
}

#[test]
fn a_wildcard_in_advertise_causes_a_warning() {
    let warnings = |host| with("", &format!("advertise = '{host}'")).unwrap().warnings(1024);
    assert_eq!(warnings("gateway"), []);
    for host in ["0.0.0.0", "[::]:9092"] {
        assert!(matches!(warnings(host)[..], [warnings::Warning::AdvertisesWildcard(..)]));
    }
}

#[test]
fn an_api_without_its_companion_causes_a_warning() {
    let warnings = |apis| with("", &format!("apis = '{apis}'")).unwrap().warnings(1024);
    assert!(matches!(warnings("Metadata, produce")[..], [warnings::Warning::NoProducerIds(_)]));
    assert!(matches!(warnings("ShareFetch")[..], [warnings::Warning::NoAcknowledgements(_)]));
    assert_eq!(["Produce, init_producer_id", "Fetch", "ShareFetch, ShareAcknowledge"].map(warnings), [[], [], []]);
}

#[test]
fn an_empty_user_causes_a_warning() {
    let config = with("login = { mechanism = 'SCRAM-SHA-256', user = '', password_file = 'absent' }", "").unwrap();
    assert!(config.warnings(1024).contains(&warnings::Warning::EmptyUser));
}

#[test]
fn only_loopback_mtls_or_an_explicit_key_lends_the_gateways_identity() {
    let login = "login = { mechanism = 'SCRAM-SHA-256', user = 'u', password_env = 'P' }";
    let certificate = "tls = { certificate = 'c', key = 'k' }";
    let spool = "spool = { dir = 'd', topics.t = { size = '16MiB', partitions = 1 } }";
    let parse = |upstream: &str, listen: &str, rest: &str| {
        let listeners =
            format!("[[listener]]\nlisten = 1000\n[[listener]]\nlisten = '{listen}:9092'\nadvertise = 'gw'");
        Config::parse(&format!("{UPSTREAM}{upstream}\n{listeners}\n{rest}"))
    };
    for listen in ["0.0.0.0", "[::]", "192.0.2.1", "[::ffff:192.0.2.1]"] {
        for (identity, key) in [(login, "upstream.login"), (certificate, "upstream.tls.certificate")] {
            for rest in ["", "read_only = true", "prefix = 'a.'", certificate, spool] {
                let error = parse(identity, listen, rest).unwrap_err().to_string();
                assert!(error.contains(key) && error.contains(&format!("{listen}:9092")), "{error}");
                parse(identity, listen, &format!("{rest}\n{}", error.split('`').nth(1).unwrap())).unwrap();
            }
            parse(identity, listen, "tls = { certificate = 'c', key = 'k', client_ca = 'ca' }").unwrap();
        }
        parse("tls = {}", listen, "").unwrap();
        parse("", listen, spool).unwrap();
    }
    for listen in ["localhost", "127.0.0.2", "[::1]", "[::ffff:127.0.0.1]"] {
        Config::parse(&format!("{UPSTREAM}{login}\n[[listener]]\nlisten = '{listen}:9092'")).unwrap();
        // This one advertises another host.
        parse(login, listen, "").unwrap_err();
    }
}

#[test]
fn only_loopback_tls_or_an_explicit_key_lets_the_gateway_send_its_secret() {
    let plain = "login = { mechanism = 'PLAIN', user = 'u', password_env = 'P' }";
    for login in [plain, "login = { mechanism = 'OAUTHBEARER', token_file = 't' }"] {
        let parse = |upstream: &str| with(&format!("bootstrap = {upstream}\n{login}"), "");
        for remote in [
            "'b'",
            "'192.0.2.1'",
            "'localhost, b'",
            "'localhost.example'",
            "'127.0.0.1.example'",
            "'SASL_PLAINTEXT://b'",
            "'localhost'\naddresses.'localhost:9092' = 'b:1'",
        ] {
            let error = parse(remote).unwrap_err().to_string();
            parse(&format!("{remote}\n{}", error.split('`').nth(1).unwrap())).unwrap();
            parse(&format!("{remote}\ntls = {{}}")).unwrap();
        }
        for safe in ["'LocalHost, 127.0.0.2, [::1]'", "'SASL_SSL://b'", "'b'\naddresses.'b:9092' = '127.0.0.1:1'"] {
            parse(safe).unwrap();
        }
    }
    with(&plain.replace("PLAIN", "SCRAM-SHA-512"), "").unwrap();
}

#[test]
fn a_tls_listener_before_a_remote_plaintext_cluster_names_the_key() {
    let tls = "tls = { certificate = 'c', key = 'k' }";
    let spool = format!("{tls}\nspool = {{ dir = 'd', topics.t = {{ size = '16MiB', partitions = 1 }} }}");
    let warnings = |upstream, listener| with(upstream, listener).unwrap().warnings(1024);
    assert!(warnings("", tls)[0].to_string().contains("`allow_plaintext_secrets = true`"));
    for (upstream, listener) in [
        ("", ""),
        ("", &spool),
        ("tls = {}", tls),
        ("allow_plaintext_secrets = true", tls),
        ("bootstrap = 'localhost'", tls),
        ("login = { mechanism = 'SCRAM-SHA-256', user = 'u', password_env = 'P' }", tls),
    ] {
        assert_eq!(warnings(upstream, listener), [], "{upstream} {listener}");
    }
}
