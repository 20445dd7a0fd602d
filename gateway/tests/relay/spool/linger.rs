//! Records that wait for others.

use super::records::{PLAIN, large, words};
use super::site::{READINGS, Site};
use crate::support::{NONE, eventually};
use kafka_view::ApiKey;
use std::thread::sleep;
use std::time::{Duration, Instant};

fn with_linger(seconds: u64) -> String {
    READINGS.replace("= 2", &format!("= 2, linger_seconds = {seconds}"))
}

fn produce_requests(site: &Site) -> usize {
    site.cluster.broker.count(ApiKey::PRODUCE)
}

#[test]
fn a_steady_stream_leaves_in_one_request_per_linger() {
    let site = Site::online(&with_linger(2), &[]);
    let start = Instant::now();
    let mut sent = 0;
    eventually(|| {
        site.store("readings", "a");
        sent += 1;
        produce_requests(&site) >= 2
    });
    assert_eq!(site.drain("readings", sent).len() as u64, sent);
    // Each request has waited for its own linger. A slow machine only adds to that time.
    let requests = produce_requests(&site) as u64;
    assert!(start.elapsed() >= Duration::from_secs(2 * requests), "{requests} requests");
}

#[test]
fn a_round_ends_with_its_response_and_later_records_wait() {
    let mut site = Site::offline(&with_linger(3600));
    site.store("readings", "a b");
    // A start forwards what it finds.
    site.cluster.broker.withhold(ApiKey::PRODUCE);
    site.cluster.come_up();
    site.gateway.restart();
    eventually(|| produce_requests(&site) == 1);
    site.store("readings", "c");
    site.cluster.broker.release();
    site.expect("readings", &[("accepted_records_total", 3), ("backlog_records", 1), ("link_up", 1), ("held", 0)]);
    sleep(Duration::from_millis(1500));
    assert_eq!(words(&site.cluster.records("readings")), "a b");

    site.reload(READINGS);
    assert_eq!(words(&site.drain("readings", 3)), "a b c");
}

#[test]
fn a_full_round_does_not_wait() {
    let site = Site::online(&with_linger(3600), &[]);
    for word in ["a", "b"] {
        assert_eq!(site.send("readings", PLAIN, &[large(word, 600_000)]), NONE);
    }
    assert_eq!(words(&site.drain("readings", 2)), "a b");
}
