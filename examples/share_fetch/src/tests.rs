use super::*;
use kafka_view::messages::share_fetch::ShareFetchResponse;

const PATH: &str = "src/share-fetch-response.bin";

#[track_caller]
fn assert_fails(result: Result<(), String>, cause: &str) {
    let error = result.unwrap_err();
    assert!(error.contains(cause), "{error}");
}

#[test]
fn reads_the_recording_or_a_file() {
    assert_eq!(run(&[]), Ok(()));
    assert_eq!(run(&[PATH.into(), "1".into()]), Ok(()));
}

#[test]
fn names_a_wrong_argument() {
    assert_fails(run(&[PATH.into()]), "usage");
    assert_fails(run(&["missing.bin".into(), "1".into()]), "cannot read missing.bin");
    assert_fails(run(&[PATH.into(), "v1".into()]), "invalid version 'v1'");
    assert_fails(run(&[PATH.into(), "99".into()]), "unsupported version");
    assert_fails(run(&[PATH.into(), "0".into()]), "not a ShareFetch response of version 0");
}

#[test]
fn names_a_fault_in_the_file() {
    assert_fails(print_records(&RECORDED[..100], 1), "incomplete at byte 100");
    assert_fails(print_records(&RECORDED[9..], 1), "expected a four-byte length");
    assert_fails(print_records(b"00 00 02 5e", 1), "kafka-view explain");
    assert_fails(print_records(&RECORDED.repeat(2), 1), "unread bytes follow");
    let mut corrupt = RECORDED.to_vec();
    corrupt[200] ^= 1;
    assert_fails(print_records(&corrupt, 1), "a part of the response has failed");
}

#[test]
fn tells_a_throttled_response_from_an_idle_topic() {
    let print_empty = |throttle_time_ms| {
        let response = ShareFetchResponse { throttle_time_ms, ..Default::default() };
        let mut buffer = [0; 64];
        let len = frame::encode_response(&response, 1, 7, &mut buffer).unwrap();
        print_records(&buffer[..len], 1)
    };
    assert_eq!(print_empty(0), Ok(()));
    assert_fails(print_empty(2500), "throttles the client for 2500 ms");
}

/// The gateway throttles in this way.
#[test]
fn reads_a_throttled_response_that_has_records() {
    let mut throttled = RECORDED.to_vec();
    throttled[9..13].copy_from_slice(&2500_i32.to_be_bytes()); // after length and header
    assert_eq!(print_records(&throttled, 1), Ok(()));
}
