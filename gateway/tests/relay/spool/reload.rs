//! Reloads, shutdowns and a second gateway lose no backlog.

use super::records::{PLAIN, in_file, large, records, words};
use super::site::{BOTH, READINGS, Site};
use crate::support::{FixedTimer, NONE, PATIENCE, eventually, poll, wait_for_exit};
use kafka_view::{ApiKey, ErrorCode};
use std::time::Duration;

#[test]
fn a_shutdown_waits_for_the_clusters_answer() {
    poll(PATIENCE, || {
        let mut site = Site::online(READINGS, &[]);
        site.cluster.broker.withhold(ApiKey::PRODUCE);
        site.store("readings", "sent");
        eventually(|| !site.cluster.records("readings").is_empty());
        let settle_timeout = FixedTimer::start(Duration::from_secs(5));
        site.gateway.signal("TERM");
        site.gateway.wait_for("requests in flight may finish");
        site.cluster.broker.release();
        assert!(wait_for_exit(&mut site.gateway.process).success());
        let backlog = in_file(&site.path("readings/outbox"));
        if !backlog.is_empty() && settle_timeout.may_have_expired() {
            return Err("the shutdown reaches its timeout");
        }
        assert_eq!(backlog, []);
        Ok(())
    });
}

#[test]
fn a_shutdown_leaves_the_backlog_for_the_next_start() {
    let mut site = Site::online(READINGS, &[]);
    site.store("readings", "sent");
    site.drain("readings", 1);
    site.gateway.signal("TERM");
    assert!(wait_for_exit(&mut site.gateway.process).success());

    site.cluster.go_down();
    site.gateway.restart();
    site.store("readings", "a b");
    site.gateway.signal("TERM");
    assert!(wait_for_exit(&mut site.gateway.process).success());
    assert_eq!(in_file(&site.path("readings/outbox")), records("a b"));

    site.gateway.restart();
    assert_eq!(words(&site.drain("readings", 3)), "sent a b");
    site.expect("readings", &[("possible_duplicates_total", 0)]);
}

#[test]
fn a_removed_topic_drains_also_after_a_restart() {
    for restarts in [false, true] {
        let mut site = Site::offline(BOTH);
        site.store("events", "a b");
        site.reload(READINGS);
        if restarts {
            site.gateway.restart();
        }
        assert_eq!(site.send("events", PLAIN, &records("late")), ErrorCode::TOPIC_AUTHORIZATION_FAILED);
        site.expect("events", &[("backlog_records", 2)]);
        assert!(site.gateway.line_with("its backlog drains").contains("events"));

        site.cluster.come_up();
        assert!(site.gateway.line_with("its backlog has drained").contains("events"));
        assert_eq!(words(&site.cluster.records("events")), "a b");
        eventually(|| site.metric("events", "backlog_records").is_none());

        // It can come back, with its folder or without.
        if restarts {
            std::fs::remove_dir_all(site.path("events")).unwrap();
        }
        site.reload(BOTH);
        site.store("events", "c");
        eventually(|| words(&site.cluster.records("events")) == "a b c");
    }
}

#[test]
fn a_copy_of_a_topics_folder_is_not_forwarded() {
    let site = Site::offline(READINGS);
    site.store("readings", "a");
    std::fs::create_dir(site.path("readings.bak")).unwrap();
    std::fs::copy(site.path("readings/outbox"), site.path("readings.bak/outbox")).unwrap();
    site.reload(READINGS);
    assert!(site.gateway.line_with("ignores a folder with another topic's records").contains("readings.bak"));
    assert_eq!(words(&site.drain("readings", 1)), "a");
}

#[test]
fn a_folder_that_cannot_be_searched_is_warned_of() {
    let site = Site::offline(READINGS);
    site.store("readings", "a");
    // Unlike missing permissions, a link to itself also stops root.
    std::os::unix::fs::symlink("events", site.path("events")).unwrap();
    site.reload(READINGS);
    assert!(site.gateway.line_with("cannot search a folder for a backlog").contains("events"));
    assert_eq!(words(&site.drain("readings", 1)), "a");
}

#[test]
fn a_retired_folder_is_checked_again_until_it_can_be_read() {
    let site = Site::offline(READINGS);
    site.store("readings", "a");
    std::fs::copy(site.path("readings/outbox"), site.path("copy")).unwrap();
    let outbox = site.path("readings.bak/outbox");
    std::fs::create_dir(site.path("readings.bak")).unwrap();
    std::fs::write(&outbox, "too short").unwrap();
    site.reload(READINGS);
    site.gateway.wait_for("is not an outbox");

    std::os::unix::fs::symlink("outbox", site.path("loop")).unwrap();
    std::fs::rename(site.path("loop"), &outbox).unwrap();
    site.gateway.wait_for("symbolic links");

    std::fs::rename(site.path("copy"), &outbox).unwrap();
    site.gateway.wait_for("ignores a folder with another topic's records");
    assert_eq!(words(&site.drain("readings", 1)), "a");
}

#[test]
fn a_new_size_takes_effect_once_the_backlog_fits() {
    let mut site = Site::offline(READINGS);
    let mebibytes = |site: &Site| site.path("readings/outbox").metadata().unwrap().len() >> 20;
    let larger = READINGS.replace("16MiB", "24MiB");
    assert_eq!(site.send("readings", (1, 0, 0), &records("a b")), NONE);
    for (listener, size) in [(&larger[..], 24), (READINGS, 16), (&larger[..], 24)] {
        site.reload(listener);
        eventually(|| mebibytes(&site) == size);
        assert_eq!(site.send("readings", (1, 0, 0), &records("a b")), NONE);
    }
    for _ in 0..14 {
        assert_eq!(site.send("readings", PLAIN, &[large("c", 1_000_000)]), NONE);
    }

    site.reload(READINGS);
    site.gateway.wait_for("keeps its old size until its backlog fits");
    site.gateway.restart();
    site.store("readings", "d");
    assert_eq!(mebibytes(&site), 24);
    assert_eq!(words(&site.forward("readings", 17)), format!("a b {}d", "c ".repeat(14)));
    eventually(|| mebibytes(&site) == 16);
    assert_eq!(site.send("readings", (1, 0, 0), &records("a b")), NONE);
    site.store("readings", "e");
    assert_eq!(words(&site.forward("readings", 18)[16..]), "d e");
}

#[test]
fn a_second_gateway_waits_for_the_files_of_the_first() {
    let mut site = Site::offline(READINGS);
    assert_eq!(site.send("readings", (1, 0, 0), &records("a")), NONE);
    let second = site.rival(READINGS);
    let first = std::mem::replace(&mut site.gateway, second);
    assert_eq!(site.send("readings", (1, 0, 1), &records("b")), ErrorCode::KAFKA_STORAGE_ERROR);
    let (status, reason) = site.gateway.page("/health");
    assert!(status == 503 && reason.contains("another outbox is using it"), "{reason}");
    assert_eq!(first.page("/health").0, 200);

    drop(first);
    eventually(|| site.gateway.page("/health").0 == 200);
    assert_eq!(site.send("readings", (1, 0, 0), &records("a")), NONE);
    assert_eq!(site.send("readings", (1, 0, 1), &records("b")), NONE);
    assert_eq!(words(&site.forward("readings", 2)), "a b");
}

#[test]
fn an_outbox_that_is_emptied_is_created_again() {
    let mut site = Site::offline(READINGS);
    site.store("readings", "a");
    std::fs::write(site.path("readings/outbox"), "").unwrap();
    site.gateway.wait_for("the spool's file is gone");
    site.store("readings", "b");
    site.gateway.restart();
    assert_eq!(words(&site.forward("readings", 1)), "b");
}
