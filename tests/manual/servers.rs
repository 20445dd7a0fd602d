//! The manual's servers answer as Kafka does.

use kafka_view::messages::offset_fetch::OffsetFetchRequest;
use kafka_view::{ErrorCode, frame};

/// The result of each partition in a response's frame.
fn offsets(response: &[u8], version: i16) -> Vec<Result<Option<i64>, ErrorCode>> {
    let (_, response) = frame::decode_response::<OffsetFetchRequest>(&response[frame::PREFIX..], version).unwrap();
    response.committed_offsets().map(|committed| committed.unwrap().offset.map_err(|error| error.code)).collect()
}

mod respond {
    use super::offsets;
    use crate::support::servers::{offset_fetch_request, share_fetch_request};

    program!("respond.rs" in "docs/writing.md");

    fn call(request: &[u8]) -> Vec<u8> {
        let mut out = [0; 256];
        let len = respond(request, &mut out).unwrap();
        out[..len].to_vec()
    }

    #[test]
    fn named_topics_and_all_topics_have_the_same_offsets() {
        for version in OffsetFetchRequestView::SCHEMA.versions() {
            let ask = |group, partitions| offsets(&call(&offset_fetch_request(version, &[group], partitions)), version);
            assert_eq!(ask("billing", Some(2)), [Ok(Some(42)), Ok(None)]);
            assert_eq!(ask("new", Some(1)), [Ok(None)]);
            if version >= 2 {
                assert_eq!(ask("billing", None), [Ok(Some(42))]);
                assert_eq!(ask("new", None), []);
            }
        }
    }

    #[test]
    fn an_unknown_topic_fails_only_by_id() {
        assert_fails_only_by_id(Uuid([2; 16]));
        assert_fails_only_by_id(Uuid::ZERO);
    }

    fn assert_fails_only_by_id(topic_id: Uuid) {
        for (version, name, expected) in [(9, "other", Ok(None)), (10, "", Err(ErrorCode::UNKNOWN_TOPIC_ID))] {
            let partition_indexes = (&[0]).into();
            let topics =
                [OffsetFetchRequestTopics { name: name.into(), topic_id, partition_indexes, ..Default::default() }];
            let groups = [OffsetFetchRequestGroup::new("billing", &topics)];
            let mut request = Vec::new();
            frame::append_request(&OffsetFetchRequest::new(&groups), version, 7, None, &mut request).unwrap();
            assert_eq!(offsets(&call(&request[frame::PREFIX..]), version), [expected]);
        }
    }

    #[test]
    fn each_fetched_partition_gets_a_result() {
        let out = call(&share_fetch_request(1, 2));
        let (_, response) = frame::decode_response::<ShareFetchRequest>(&out[frame::PREFIX..], 1).unwrap();
        assert!(response.partitions().unwrap().map(|(_, partition)| partition.partition_index).eq([0, 1]));
    }

    #[test]
    fn a_truncated_request_is_refused() {
        let request = offset_fetch_request(9, &["billing"], Some(2));
        for len in 0..request.len() {
            assert!(respond(&request[..len], &mut [0; 256]).is_err());
        }
    }
}
