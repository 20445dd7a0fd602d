//! An operator puts another file in the place of an open outbox.

use super::records::{PLAIN, in_file, large, records, words};
use super::site::{READINGS, Site};
use crate::support::{FixedTimer, NONE, PATIENCE, eventually, poll, retry};
use kafka_view::ErrorCode;
use std::fs;
use std::io::Write;
use std::time::Duration;

/// The gateway opens whatever it finds at a path that has not changed for this long.
const QUIET_TIME: Duration = Duration::from_secs(3);

/// A stopped spool whose backlog has a record for each word.
fn other_spool(values: &str) -> Site {
    let mut other = Site::offline(READINGS);
    other.store("readings", values);
    other.gateway.kill();
    other
}

/// Sends the batch of an idempotent producer, which retries while the spool changes its file.
fn send(site: &Site, sequence: i32, value: &str) {
    retry(|| match site.send("readings", (1, 0, sequence), &records(value)) {
        NONE => Ok(()),
        code => {
            assert_eq!(code, ErrorCode::KAFKA_STORAGE_ERROR);
            Err(code)
        }
    });
}

#[test]
fn the_records_of_both_files_are_forwarded() {
    for name in ["readings/outbox", "readings"] {
        let mut site = Site::offline(READINGS);
        send(&site, 0, "old");
        let other = other_spool("new1 new2");
        // The spool does not see the missing path in between.
        site.gateway.signal("STOP");
        if name == "readings" {
            fs::remove_dir_all(site.path(name)).unwrap();
        }
        fs::rename(other.path(name), site.path(name)).unwrap();
        site.gateway.signal("CONT");
        send(&site, 1, "later");
        site.gateway.restart();
        send(&site, 1, "later");
        assert_eq!(words(&site.drain("readings", 4)), "new1 new2 old later", "{name}");
    }
}

#[test]
fn a_folder_can_be_swapped_in_two_steps_while_a_producer_sends() {
    poll(PATIENCE, || {
        let site = Site::online(READINGS, &[]);
        site.store("readings", "1 2 3 4");
        site.drain("readings", 4);
        site.cluster.go_down();
        send(&site, 0, "old");
        let other = other_spool("new");
        let quiet_time = FixedTimer::start(QUIET_TIME);
        fs::remove_dir_all(site.path("readings")).unwrap();
        let error = site.send("readings", (1, 0, 1), &records("later"));
        let renamed = fs::rename(other.path("readings"), site.path("readings"));
        if quiet_time.may_have_expired() {
            return Err("the swap outlasts the quiet time, so the folder may rightly count as deleted");
        }
        assert_eq!(error, ErrorCode::KAFKA_STORAGE_ERROR);
        renamed.unwrap();
        send(&site, 1, "later");
        assert_eq!(words(&site.drain("readings", 3)), "1 2 3 4 new old later");
        Ok(())
    });
}

/// That is how `mv` brings a file from another file system.
#[test]
fn a_file_that_is_still_being_copied_is_not_opened() {
    poll(PATIENCE, || {
        let site = Site::offline(READINGS);
        send(&site, 0, "old");
        let bytes = fs::read(other_spool("new").path("readings/outbox")).unwrap();
        let quiet_time = FixedTimer::start(QUIET_TIME);
        fs::remove_file(site.path("readings/outbox")).unwrap();
        let mut file = fs::File::create(site.path("readings/outbox")).unwrap();
        for piece in bytes.chunks(bytes.len() / 4) {
            let error = site.send("readings", PLAIN, &records("refused"));
            file.write_all(piece).unwrap();
            if quiet_time.may_have_expired() {
                return Err("the copy outlasts the quiet time, so it may rightly count as finished");
            }
            assert_eq!(error, ErrorCode::KAFKA_STORAGE_ERROR);
        }
        send(&site, 1, "later");
        assert_eq!(words(&site.drain("readings", 3)), "new old later");
        Ok(())
    });
}

#[test]
fn a_copy_repeats_no_waiting_record_and_loses_no_later_one() {
    let site = Site::offline(READINGS);
    send(&site, 0, "a");
    fs::copy(site.path("readings/outbox"), site.path("copy")).unwrap();
    send(&site, 1, "b");
    fs::rename(site.path("copy"), site.path("readings/outbox")).unwrap();
    site.gateway.wait_for("the backlog of the replaced file has moved");
    send(&site, 2, "c");
    assert_eq!(words(&site.drain("readings", 3)), "a b c");
}

#[test]
fn a_backlog_that_the_new_file_cannot_take_is_set_aside() {
    let site = Site::offline(READINGS);
    site.store("readings", "a b");
    fs::write(site.path("notes"), "text").unwrap();
    fs::rename(site.path("notes"), site.path("readings/outbox")).unwrap();
    site.gateway.wait_for("the backlog of the replaced file is set aside");
    assert_eq!(words(&in_file(&site.path("readings/replaced"))), "a b");
    fs::remove_file(site.path("readings/outbox")).unwrap();
    send(&site, 0, "c");
    fs::write(site.path("notes"), "text").unwrap();
    fs::rename(site.path("notes"), site.path("readings/outbox")).unwrap();
    site.gateway.wait_for("replaced.2");
    assert_eq!(words(&in_file(&site.path("readings/replaced.2"))), "c");

    let (mut site, mut other) = (Site::offline(READINGS), Site::offline(READINGS));
    for spool in [&site, &other] {
        for number in 0..8 {
            assert_eq!(spool.send("readings", PLAIN, &[large(&number.to_string(), 1_000_000)]), NONE);
        }
    }
    other.gateway.kill();
    fs::rename(other.path("readings/outbox"), site.path("readings/outbox")).unwrap();
    site.gateway.wait_for("the backlog of the replaced file is set aside");
    site.gateway.kill();
    let [waiting, set_aside] = ["outbox", "replaced"].map(|name| in_file(&site.path("readings").join(name)));
    assert_eq!(words(&[waiting, set_aside].concat()), "0 1 2 3 4 5 6 7 0 1 2 3 4 5 6 7");
}

#[test]
fn nothing_is_confirmed_into_a_file_that_has_been_overwritten() {
    for has_written in [false, true] {
        let mut site = Site::offline(READINGS);
        site.store("readings", "old");
        if !has_written {
            site.gateway.restart();
            site.expect("readings", &[("backlog_records", 1)]);
        }
        let other = other_spool("new1 new2");
        site.gateway.signal("STOP");
        fs::copy(other.path("readings/outbox"), site.path("readings/outbox")).unwrap();
        site.gateway.signal("CONT");
        send(&site, 0, "later");
        site.gateway.wait_for("has been overwritten");
        site.gateway.restart();
        assert_eq!(words(&site.drain("readings", 3)), "new1 new2 later");
    }
}

#[test]
fn a_reload_finds_a_new_file_of_a_topic_that_has_drained() {
    let events = "spool.topics.events = { size = '16MiB', partitions = 2 }";
    let site = Site::online(READINGS, &[]);
    site.reload(events);
    site.gateway.wait_for("its backlog has drained");
    let other = other_spool("a");
    fs::rename(other.path("readings/outbox"), site.path("readings/outbox")).unwrap();
    site.reload(events);
    eventually(|| words(&site.cluster.records("readings")) == "a");
}

#[test]
fn the_backlog_of_a_new_file_shows_before_it_is_opened() {
    let site = Site::offline(READINGS);
    site.expect("readings", &[("taking_records", 1)]);
    let other = other_spool("a b");
    fs::rename(other.path("readings/outbox"), site.path("readings/outbox")).unwrap();
    site.gateway.wait_for("is being changed");
    assert_eq!(site.metric("readings", "backlog_records"), Some(2));
}

#[test]
fn touching_the_file_is_no_error() {
    let mut site = Site::offline(READINGS);
    site.store("readings", "a");
    site.gateway.restart();
    site.expect("readings", &[("backlog_records", 1)]);
    fs::File::open(site.path("readings/outbox")).unwrap().set_modified(std::time::UNIX_EPOCH).unwrap();
    site.gateway.wait_for("has touched the spool's file");
    assert_eq!((words(&site.drain("readings", 1)), site.gateway.count("ERROR")), ("a".into(), 0));
}

#[test]
fn an_unreadable_file_is_not_gone_and_keeps_its_backlog() {
    for (is_replaced, expected) in [(false, "old later"), (true, "new old later")] {
        let site = Site::offline(READINGS);
        send(&site, 0, "old");
        let outbox = site.path("readings/outbox");
        let next = site.path("next");
        if is_replaced {
            fs::rename(other_spool("new").path("readings/outbox"), &next).unwrap();
        } else {
            fs::hard_link(&outbox, &next).unwrap();
        }
        // Unlike missing permissions, a link to itself also stops root.
        std::os::unix::fs::symlink("outbox", site.path("loop")).unwrap();
        fs::rename(site.path("loop"), &outbox).unwrap();
        site.gateway.wait_for("its file cannot be read");
        assert_eq!(site.send("readings", PLAIN, &records("refused")), ErrorCode::KAFKA_STORAGE_ERROR);
        site.expect("readings", &[("taking_records", 0), ("held", 1), ("backlog_records", 1)]);

        fs::rename(&next, &outbox).unwrap();
        send(&site, 1, "later");
        assert_eq!(words(&site.drain("readings", 2 + u64::from(is_replaced))), expected);
        assert_eq!(site.gateway.count("is gone"), 0);
    }
}
