//! The loops over an OffsetFetch response report each failure, and continue.

use crate::records::share::encode;
use crate::support::servers::{TOPIC_ID, offset_fetch_request};
use kafka_view::messages::header::RequestHeaderView;
use kafka_view::messages::offset_fetch::{
    OffsetFetchRequestView, OffsetFetchResponsePartitions as Partition, OffsetFetchResponseView,
};
use kafka_view::{Decode, ErrorCode};

/// The group `secret` is forbidden. Any other group has an unstable offset, a committed one, and a partition without one.
fn response(version: i16, groups: &[&str]) -> OffsetFetchResponseView<'static> {
    let request = offset_fetch_request(version, groups, Some(3));
    let (_, body) = RequestHeaderView::split(&request).unwrap();
    let answer = OffsetFetchRequestView::decode(body, version).unwrap().answer(|group, topics| {
        if group.group_id == "secret" {
            return Err(ErrorCode::GROUP_AUTHORIZATION_FAILED);
        }
        let unstable = Partition::failed(0, ErrorCode::UNSTABLE_OFFSET_COMMIT);
        topics.push("orders", TOPIC_ID, [unstable, Partition::new(1, Some(42)), Partition::new(2, None)]);
        Ok(())
    });
    OffsetFetchResponseView::decode(encode(&answer, version).leak(), version).unwrap()
}

mod print_offsets {
    use super::response;
    use crate::manual::{printed, read};

    program!("print_offsets.rs" in "README.md");

    #[test]
    fn continues_after_a_failed_group_and_a_failed_partition() {
        print_offsets(response(9, &["secret", "billing"]));
        let expected = [
            "error: groups[0] failed with GROUP_AUTHORIZATION_FAILED",
            "error: partition 0 failed with UNSTABLE_OFFSET_COMMIT",
            "partition 1 resumes at 42",
            "partition 2 has no offset",
        ];
        assert_eq!(printed(), expected);
    }

    #[test]
    fn the_api_reference_has_the_same_loop() {
        let body = include_str!("programs/print_offsets.rs").lines().filter_map(|line| line.strip_prefix("    "));
        let comment = Vec::from_iter(body).join("\n//! ");
        for path in ["src/lib.rs", "src/messages/offset_fetch.rs"] {
            assert!(read(path).contains(&comment), "{path}");
        }
    }
}

mod print_groups {
    use super::response;
    use crate::manual::printed;

    program!("print_groups.rs" in "docs/reading.md");

    #[test]
    fn names_each_group() {
        print_groups(response(9, &["audit", "secret", "billing"]));
        let expected = [
            r#"error: "secret" failed with GROUP_AUTHORIZATION_FAILED"#,
            r#"error: "billing": partition 0 failed with UNSTABLE_OFFSET_COMMIT"#,
            r#""billing": partition 1 resumes at 42"#,
            r#""billing": partition 2 has no offset"#,
        ];
        assert_eq!(printed()[3..], expected);
    }

    #[test]
    fn reports_a_failed_request() {
        print_groups(response(7, &["secret"]));
        assert_eq!(printed(), ["error: the request failed with GROUP_AUTHORIZATION_FAILED"]);
    }
}
