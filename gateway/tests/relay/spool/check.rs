//! What `--check` says about a spool.

use crate::support::Scratch;
use crate::support::pki::{install_ca, root_ca};

const SPOOL: &str = "spool.dir = 'spool'\nspool.topics.readings = { size = '16MiB', partitions = 2 }";

#[test]
fn it_explains_each_conflict() {
    let scratch = Scratch::new();
    let with = |setting: &str| format!("{SPOOL}\n{setting}");
    let twice = |second: &str| with(&format!("[[listener]]\nlisten = '127.0.0.1:9192'\n{second}"));
    let shared = "listeners 127.0.0.1:9092 and 127.0.0.1:9192 spool readings in the same dir";
    for (listener, expected) in [
        (with("read_only = true"), "cannot be combined with read_only, because it only takes records"),
        (with("cache_seconds = 5"), "cannot be combined with cache_seconds, because"),
        (with("nodes = [1]"), "cannot be combined with nodes, because it acts as one broker"),
        (with("tls = { certificate = 'c', key = 'k', node_names = 'n-*.test' }"), "combined with tls.node_names"),
        (with("apis = ['Produce']"), "spool needs Metadata and Produce in apis"),
        (with("apis = ['Metadata']"), "spool needs Metadata and Produce in apis"),
        (with("spool.cluster_id = ''"), "spool needs a cluster_id that is not empty"),
        (with("spool.producer_expiry_seconds = 0"), "producer_expiry_seconds must be at least 1"),
        (SPOOL.replace("'spool'", "''"), "spool needs a dir"),
        ("spool = { dir = 'spool', topics = {} }".into(), "spool needs at least one topic"),
        (SPOOL.replace("readings", "'..'"), "\"..\" is not a topic's name"),
        (SPOOL.replace("readings", "'a/b'"), "\"a/b\" is not a topic's name"),
        (with("prefix = 'p.'").replace("readings", &"a".repeat(248)), "is not a topic's name"),
        (SPOOL.replace("16MiB", "15MiB"), "spool.topics.readings: size must be at least 16777216"),
        (SPOOL.replace("= 2", "= 2, refused_size = '1MiB'"), "refused_size must be at least 16777216"),
        (SPOOL.replace("= 2", "= 0"), "partitions must be at least 1"),
        (twice(&SPOOL.replace("16MiB", "32MiB")), shared),
        (twice(&with("spool.producer_expiry_seconds = 60")), shared),
        (twice(&with("compress = 'lz4'")), shared),
        (twice(&SPOOL.replace("= 2", "= 2, linger_seconds = '60s'")), shared),
        (twice(&with("spool.cluster_id = 'other'")), shared),
    ] {
        let error = scratch.check(&listener).expect_err(&listener);
        assert!(error.contains(expected), "{error}");
    }
    assert_eq!(scratch.check(&twice(SPOOL)).unwrap().1, "");
    assert!(!scratch.path("spool").exists());
}

#[test]
fn it_finds_a_disk_that_cannot_take_the_files() {
    let scratch = Scratch::new();
    let huge = SPOOL.replace("16MiB", "900000GiB");
    for listener in [&huge, &SPOOL.replace("= 2", "= 2, refused_size = '900000GiB'")] {
        let error = scratch.check(listener).unwrap_err();
        assert!(error.contains("spool.dir spool: the disk is too small: new files need 878.9 TiB"), "{error}");
    }
    scratch.write("file", "");
    let error = scratch.check(&SPOOL.replace("'spool'", "'file/spool'")).unwrap_err();
    assert!(error.contains("file is not a folder"), "{error}");

    // An existing backlog has to drain on any disk. This one is in systemd's state directory.
    scratch.sh("mkdir -p state/spool/readings; echo backlog > state/spool/readings/outbox");
    assert!(scratch.check(&huge).is_err());
    scratch.sh("export STATE_DIRECTORY=state; gateway --check --config gateway.toml");
}

#[test]
fn a_dir_that_only_a_shell_would_expand_is_refused_unless_it_has_a_spool() {
    let scratch = Scratch::new();
    let check = |dir: &str| scratch.check(&SPOOL.replace("'spool'", &format!("'{dir}'")));
    for dir in ["~/spool", "~", "~kafka/spool", "$HOME/spool", "${HOME}/spool", "data/spool-$USER"] {
        let expected = format!("spool.dir {dir}: the gateway expands neither ~ nor variables");
        assert!(check(dir).unwrap_err().contains(&expected), "{dir}");
        assert!(scratch.try_sh("gateway --config gateway.toml").unwrap_err().contains(&expected), "{dir}");
        assert!(!scratch.path(dir).exists());

        let folder = scratch.path(dir).join("old-topic");
        std::fs::create_dir_all(&folder).unwrap();
        assert!(check(dir).is_err(), "{dir}");
        std::fs::write(folder.join("outbox"), "backlog").unwrap();
        assert!(check(dir).unwrap().1.contains("spool.dir is not expanded, so the spool is in /"), "{dir}");
        std::fs::remove_dir_all(scratch.path(dir.split('/').next().unwrap())).unwrap();
    }
    for dir in ["./~/spool", "spool~", "share$/spool"] {
        assert_eq!(check(dir).unwrap().1, "", "{dir}");
    }
}

#[test]
fn it_warns_of_a_listener_that_anyone_can_write_to() {
    let scratch = Scratch::new();
    let log = |listen: &str, tls: &str| {
        let listener = format!("[[listener]]\nlisten = '{listen}'\n{SPOOL}\n{tls}");
        scratch.write("file", format!("upstream.bootstrap = ['broker.test']\n{listener}"));
        scratch.sh("gateway --check --config file").1
    };
    let [tls, _] = install_ca(&root_ca("ca"), &scratch);
    assert_eq!(log("127.0.0.1:9092", ""), "");
    assert!(log("0.0.0.0:9092", &tls).contains("from anyone"));
    assert!(!log("0.0.0.0:9092", &(tls + "client_ca = 'ca.pem'")).contains("from anyone"));
    assert_eq!(log("0.0.0.0:9092", "allow_anonymous = true"), "");
    // Unlike other listeners, it needs no `advertise`.
    let log = log("0.0.0.0:9092", "");
    assert!(log.contains("0.0.0.0:9092 takes records from anyone who reaches it") && log.lines().count() == 1, "{log}");
}

#[test]
fn the_examples_spool_is_valid() {
    let example = include_str!("../../../example.toml");
    let (before, rest) = example.split_once("#   [listener.spool]").unwrap();
    let scratch = Scratch::new();
    // The disk of a test may lack a gibibyte.
    scratch.write("file", format!("{before}[listener.spool]{}", rest.replace("\n#   ", "\n").replace("1GiB", "32MiB")));
    let (settings, log) = scratch.sh("gateway --check --config file");
    let settings: toml::Table = settings.strip_prefix("The configuration is valid.").unwrap().parse().unwrap();
    let spool = &settings["listener"][0]["spool"];
    assert_eq!((spool["dir"].as_str(), spool["cluster_id"].as_str()), (Some("spool"), Some("MkU3OEVBNTcwNTJENDM2Qk")));
    assert_eq!((spool["topics"]["readings"]["partitions"].as_integer(), &log[..]), (Some(12), ""));
}
