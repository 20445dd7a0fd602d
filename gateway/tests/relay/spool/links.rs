//! One directory under several names.

use super::records::{PLAIN, in_file, records, words};
use super::site::{BOTH, READINGS, Site};
use crate::support::{NONE, Scratch, eventually, free_ports};
use std::fs;
use std::os::unix::fs::symlink;
use std::path::Path;

/// The directories `disk` and `other`, and a `link` to the first.
fn linked_dirs() -> Scratch {
    let scratch = Scratch::new();
    scratch.sh("mkdir disk other; ln -s disk link");
    scratch
}

fn spool(dir: &Path, topics: &str) -> String {
    format!("spool.dir = {dir:?}\n{topics}")
}

/// A spool in `link`, with a backlog of the record "a".
fn site_behind_link() -> Site {
    let scratch = linked_dirs();
    let listener = spool(&scratch.path("link"), READINGS);
    let site = Site::with_own_dir(scratch, &listener);
    site.store("readings", "a");
    site
}

fn reload_with_dir(site: &Site, dir: &str) {
    site.gateway.reload(&site.cluster.broker.address, &spool(&site.path(dir), READINGS));
}

fn point_link_at_other(site: &Site) {
    symlink("other", site.path("new-link")).unwrap();
    fs::rename(site.path("new-link"), site.path("link")).unwrap();
}

/// Waits until the metrics have exactly these backlogs, each with its `dir` and topic.
#[track_caller]
fn expect_backlogs(site: &Site, backlogs: &[(&str, &str, u64)]) {
    eventually(|| {
        let page = site.gateway.page("/metrics").1;
        let is_shown = |&(dir, topic, records): &(&str, &str, u64)| {
            page.contains(&format!("backlog_records{{dir={:?},topic={topic:?}}} {records}\n", site.path(dir)))
        };
        page.matches("backlog_records{").count() == backlogs.len() && backlogs.iter().all(is_shown)
    });
}

#[track_caller]
fn assert_undisturbed(site: &Site) {
    for text in ["no listener has this topic", "has moved", "ERROR"] {
        assert_eq!(site.gateway.count(text), 0, "{text}");
    }
}

#[track_caller]
fn expect_forwarded(site: &Site, expected: &str) {
    site.cluster.come_up();
    eventually(|| words(&site.cluster.records("readings")) == expected);
}

#[test]
fn another_name_for_the_dir_changes_only_the_metrics() {
    let site = site_behind_link();
    for (dir, value, backlog) in [("disk", "b", 2), ("other/../disk", "c", 3), ("link", "d", 4)] {
        reload_with_dir(&site, dir);
        site.store("readings", value);
        expect_backlogs(&site, &[(dir, "readings", backlog)]);
        assert_undisturbed(&site);
    }
    expect_forwarded(&site, "a b c d");
}

#[test]
fn listeners_share_a_dir_under_two_names() {
    let scratch = linked_dirs();
    let first = spool(&scratch.path("link/new"), READINGS);
    let second = spool(&scratch.path("disk/new"), BOTH);
    let listeners = format!("{first}\n[[listener]]\nlisten = {}\nports = 8\n{second}", free_ports());
    let mut site = Site::with_own_dir(scratch, &listeners);
    // The directory is missing at the first start, and has both folders at the second.
    for (value, backlog) in [("a", 1), ("b", 2)] {
        site.store("readings", value);
        expect_backlogs(&site, &[("link/new", "readings", backlog), ("disk/new", "events", 0)]);
        eventually(|| site.gateway.page("/health").0 == 200);
        assert_undisturbed(&site);
        site.gateway.restart();
    }
    expect_forwarded(&site, "a b");
}

#[test]
fn a_link_that_is_no_longer_configured_can_change() {
    let site = site_behind_link();
    reload_with_dir(&site, "disk");
    point_link_at_other(&site);
    site.store("readings", "b");
    expect_forwarded(&site, "a b");
    assert_undisturbed(&site);
    assert!(!site.path("other/readings").exists());
}

#[test]
fn the_backlog_follows_a_link_to_a_copy() {
    let mut site = site_behind_link();
    fs::create_dir(site.path("other/readings")).unwrap();
    fs::copy(site.path("disk/readings/outbox"), site.path("other/readings/outbox")).unwrap();
    site.store("readings", "b");
    point_link_at_other(&site);
    reload_with_dir(&site, "link");
    eventually(|| site.send("readings", PLAIN, &records("c")) == NONE);
    expect_backlogs(&site, &[("link", "readings", 3)]);
    site.gateway.restart();
    expect_forwarded(&site, "a b c");
}

#[test]
fn a_link_to_an_empty_dir_leaves_the_backlog_in_the_old_one() {
    let site = site_behind_link();
    point_link_at_other(&site);
    site.gateway.wait_for("the spool's file is gone");
    site.store("readings", "b");
    expect_forwarded(&site, "b");
    assert_eq!(words(&in_file(&site.path("disk/readings/outbox"))), "a");

    // The two names no longer mean one directory.
    reload_with_dir(&site, "disk");
    assert!(site.gateway.line_with("its backlog has drained").contains("link/readings"));
    expect_forwarded(&site, "b a");
}

#[test]
fn different_settings_under_two_names_are_warned_of() {
    let scratch = linked_dirs();
    let first = spool(&scratch.path("link"), READINGS);
    let second = spool(&scratch.path("disk"), &READINGS.replace("16MiB", "32MiB"));
    let listeners = format!("{first}\n[[listener]]\nlisten = {}\nports = 8\n{second}", free_ports());
    let site = Site::with_own_dir(scratch, &listeners);
    site.gateway.wait_for("with different settings");
    site.store("readings", "a");
    assert_eq!(fs::metadata(site.path("disk/readings/outbox")).unwrap().len(), 16 << 20);
}
