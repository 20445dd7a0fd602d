//! Reloads that bring new credentials and topics.

use super::cluster::Cluster;
use super::site::{READINGS, Site};
use crate::support::pki::{DAY, root_ca, subject};
use crate::support::{Scratch, eventually};
use test_support::cases::is_thorough;

#[test]
fn a_reload_reconnects_if_and_only_if_a_credential_has_changed() {
    let (cluster, files, ca) = (Cluster::start(), Scratch::new(), root_ca("ca"));
    cluster.broker.state().tls = Some(ca.issue(subject("broker", DAY)).server());
    cluster.come_up();
    let renew_certificate = || {
        let identity = ca.issue(subject("gateway", DAY));
        files.write("own.pem", identity.pem() + &identity.key_pem());
    };
    renew_certificate();
    files.write("ca.pem", ca.pem());
    files.write("token", "a.b.c");
    let [ca_file, own, token] = ["ca.pem", "own.pem", "token"].map(|name| files.path(name));
    let settings = format!(
        "{READINGS}\n[upstream.tls]\nca = {ca_file:?}\ncertificate = {own:?}\nkey = {own:?}\n\
         [upstream.login]\nmechanism = 'OAUTHBEARER'\ntoken_file = {token:?}"
    );
    let site = Site::start(cluster, Scratch::new(), &settings);
    let mut accepted = 0;
    // An outbox gets a producer ID each time that it is opened.
    let mut openings = || {
        site.reload(&settings);
        site.store("readings", "a");
        accepted += 1;
        site.drain("readings", accepted);
        site.cluster.state().producers
    };
    assert_eq!([openings(), openings()], [1, 1]);
    renew_certificate();
    assert_eq!(openings(), 2);
    files.write("token", "d.e.f");
    assert_eq!(openings(), 3);
    files.write("ca.pem", ca.pem() + &root_ca("next").pem());
    assert_eq!([openings(), openings()], [4, 4]);
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs /proc")]
fn memory_threads_and_descriptors_stay_flat() {
    let (cluster, files) = (Cluster::start(), Scratch::new());
    cluster.come_up();
    let settings = |day: usize| {
        files.write("password", format!("secret-{day}"));
        format!(
            "compress = 'zstd'\n{READINGS}\nspool.topics.day{day} = {{ size = '16MiB', partitions = 3 }}\n\
             [upstream.login]\nmechanism = 'PLAIN'\nuser = 'a'\npassword_file = {:?}",
            files.path("password")
        )
    };
    let site = Site::start(cluster, Scratch::new(), &settings(0));
    site.expect("day0", &[("taking_records", 1)]);
    let process = std::path::PathBuf::from(format!("/proc/{}", site.gateway.process.id()));
    let count = |name| process.join(name).read_dir().unwrap().count();
    let resident_kib = || {
        let status = std::fs::read_to_string(process.join("status")).unwrap();
        let line = status.lines().find_map(|line| line.strip_prefix("RssAnon:")).unwrap();
        line.trim().trim_end_matches(" kB").parse::<usize>().unwrap()
    };
    let rotate = |day: usize| {
        site.reload(&settings(day));
        for (topic, stored) in [("readings", day), (&format!("day{day}"), 1)] {
            site.store(topic, &"21.5".repeat(100));
            eventually(|| site.cluster.records(topic).len() == stored);
        }
        site.gateway.wait_for("its backlog has drained");
        if !day.is_multiple_of(10) {
            std::fs::remove_dir_all(site.path(&format!("day{}", day - 1))).unwrap();
        }
    };
    rotate(1);
    let (threads, descriptors, kib) = (count("task"), count("fd"), resident_kib());
    (2..=if is_thorough() { 100 } else { 15 }).for_each(rotate);
    eventually(|| count("task") <= threads + 1 && count("fd") <= descriptors + 2);
    println!(
        "{threads} threads, {descriptors} descriptors, {kib} KiB; then {}, {}, {}",
        count("task"),
        count("fd"),
        resident_kib()
    );
    assert!(resident_kib() < kib + (8 << 10));
}
