//! Checks that a `defmt` log contains no names, and that the host still shows them. It needs Linux.
//!
//! The test logs into memory. The decoder of `defmt-print` and probe-rs then reads the names from the test's own executable.

use defmt_decoder::Table;
use kafka_view::messages::alter_configs::{AlterConfigsRequestView, AlterableConfig};
use kafka_view::messages::heartbeat::{HeartbeatResponse, HeartbeatResponseView};
use kafka_view::messages::list_groups::ListGroupsResponseView;
use kafka_view::records::{BatchSettings, NewRecord, RecordBatchBuilder};
use kafka_view::storage::consumer_offsets::GroupKey;
use kafka_view::{ApiKey, Decode, ErrorCode, Events};
use std::cell::RefCell;
use std::sync::LazyLock;
use std::{env, fs};

thread_local! {
    static LOG: RefCell<Vec<u8>> = const { RefCell::new(Vec::new()) };
}

static STRINGS: LazyLock<Table> = LazyLock::new(|| {
    let executable = fs::read(env::current_exe().unwrap()).unwrap();
    Table::parse(&executable).unwrap().unwrap()
});

#[defmt::global_logger]
struct Logger;

// SAFETY: each thread has its own log.
unsafe impl defmt::Logger for Logger {
    fn acquire() {}
    unsafe fn flush() {}
    unsafe fn release() {}
    unsafe fn write(bytes: &[u8]) {
        LOG.with_borrow_mut(|log| log.extend(bytes));
    }
}

defmt::timestamp!("");

/// Checks the text that the host shows, and that none of its words is in the log. Returns the log's length in bytes.
#[track_caller]
fn assert_shown(value: impl defmt::Format, expected: &str) -> usize {
    defmt::println!("{}", value);
    let log = LOG.take();
    let (frame, len) = STRINGS.decode(&log).unwrap();
    assert_eq!(len, log.len());
    assert_eq!(frame.display_message().to_string(), expected);

    let sent = String::from_utf8_lossy(&log);
    // Shorter words could match by chance.
    for word in expected.split(|c: char| !c.is_alphabetic()).filter(|word| word.len() >= 4) {
        assert!(!sent.contains(word), "{word} is sent as text");
    }
    len
}

#[test]
fn every_error_code() {
    for code in ErrorCode::ALL {
        assert_shown(code, &format!("{code:?}"));
    }
    assert_shown(ErrorCode(999), "ErrorCode(999)");
}

#[test]
fn every_api() {
    for api in ApiKey::ALL {
        assert_shown(api, &format!("{api:?}"));
    }
    assert_shown(ApiKey(999), "ApiKey(999)");
}

#[test]
fn a_record() {
    let mut buf = [0; 128];
    let mut builder = RecordBatchBuilder::new(&mut buf, BatchSettings::default()).unwrap();
    builder.push(&NewRecord { timestamp: 7, value: Some(b"21.5"), ..Default::default() }).unwrap();
    let batch = builder.finish().unwrap();
    let record = batch.records().unwrap().next().unwrap().unwrap();
    let expected = "Record { attributes: 0, timestamp: 7, timestamp_delta: 0, offset: 0, offset_delta: 0, \
                    sequence: None, key: None, value: Some(4 bytes), headers: 0 headers }";
    let len = assert_shown(record, expected);
    assert!(len <= 80, "{len} bytes");
}

#[test]
fn a_view_and_its_value() {
    let view = HeartbeatResponseView::decode(&[0, 0, 0, 5, 0, 27], 1).unwrap();
    let fields = "throttle_time_ms: 5, error_code: ErrorCode(27 REBALANCE_IN_PROGRESS), unknown_tagged_fields: none";
    assert_shown(view, &format!("HeartbeatResponseView {{ {fields} }}"));
    assert_shown(HeartbeatResponse::from(view), &format!("HeartbeatResponse {{ {fields} }}"));
}

#[test]
fn an_event() {
    let one_group = [0, 0, 0, 0, 0, 1, 0, 0, 0, 0];
    let mut events = Events::<ListGroupsResponseView<'_>>::new(&one_group, 0).unwrap();
    let expected = "ListGroupsResponse(ListGroupsResponseView { throttle_time_ms: 0, error_code: ErrorCode(0 NONE), \
                    groups: 1 elements, unknown_tagged_fields: none })";
    assert_shown(events.next().unwrap().unwrap(), expected);
}

#[test]
fn a_stored_key() {
    let key = GroupKey::decode(b"\0\x02\0\x01g").unwrap();
    assert_shown(key, r#"GroupMetadata(GroupMetadataKeyView { group: "g", unknown_tagged_fields: none })"#);
}

#[test]
fn a_config_value_is_only_its_length() {
    let body = b"\0\0\0\x01\x04\0\0\0\0\0\x01\0\x01k\0\x07hunter2\0";
    let request = AlterConfigsRequestView::decode(body, 0).unwrap();
    let view = request.resources.iter().flat_map(|resource| resource.configs).next().unwrap();
    let fields = r#"name: "k", value: Some(7 bytes), unknown_tagged_fields: none"#;
    assert_shown(view, &format!("AlterableConfigView {{ {fields} }}"));
    assert_shown(AlterableConfig::from(view), &format!("AlterableConfig {{ {fields} }}"));
    let event = Events::<AlterConfigsRequestView<'_>>::new(body, 0).unwrap().nth(2).unwrap().unwrap();
    assert_shown(event, &format!("AlterableConfig(AlterableConfigView {{ {fields} }})"));
}
