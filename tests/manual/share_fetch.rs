//! The programs for ShareFetch, except `work`, whose tests are in `tests/records/delivery.rs`.

use super::read;
use crate::records::delivery::partition;
use crate::records::share::{three_batches, with_partitions};
use kafka_view::compression::Codec;
use kafka_view::messages::share_fetch::PartitionData;
use kafka_view::{ErrorCode, Uuid};

/// A partition that has failed, and one with refused acknowledgements, whose second batch of three is corrupt. A truncated
/// batch follows them, which is no failure.
fn body() -> Vec<u8> {
    let failed = PartitionData { error_code: ErrorCode::NOT_LEADER_OR_FOLLOWER, ..Default::default() };
    let mut batches = three_batches(Codec::None);
    batches[1][17] ^= 1; // in the checksum
    let records = [&batches.concat()[..], &batches[2][..30]].concat();
    let mut corrupt = partition(1, &records, &[(0, 8)]);
    corrupt.acknowledge_error_code = ErrorCode::INVALID_RECORD_STATE;
    with_partitions(&[failed, corrupt])
}

#[test]
fn the_member_id_is_a_uuid() {
    let page = read("docs/writing.md");
    let (_, rest) = page.split_once("let member_id = \"").unwrap();
    let (member_id, _) = rest.split_once('"').unwrap();
    member_id.parse::<Uuid>().unwrap();
}

mod print_ranges {
    use crate::manual::{printed, read};

    /// A reader copies the recording into the program's folder, which a doctest cannot do.
    macro_rules! include_bytes {
        ($name:literal) => {
            core::include_bytes!(concat!(env!("CARGO_MANIFEST_DIR"), "/examples/share_fetch/src/", $name))
        };
    }

    program!("print_ranges.rs" in "README.md" as "ignore");

    #[test]
    fn prints_what_the_readme_says() {
        main().unwrap();
        assert_eq!(printed(), ["partition 0: offsets 0 to 7"]);
        assert!(read("README.md").contains("It prints `partition 0: offsets 0 to 7`."));
    }

    /// The example is a package of its own, so the library's package needs another copy for its doctests.
    #[test]
    fn the_example_has_the_recording_of_the_manual() {
        let recording = std::fs::read(test_support::project("examples/data/share-fetch-response.bin")).unwrap();
        assert_eq!(recording, include_bytes!("share-fetch-response.bin"));
    }
}

mod read {
    use crate::manual::printed;
    use crate::records::share::{batch, encode, response};
    use kafka_view::ErrorCode;
    use kafka_view::compression::Codec;
    use kafka_view::messages::share_fetch::ShareFetchResponse;
    use kafka_view::records::{BatchSettings, NewRecord, RecordBatchBuilder};

    program!("read.rs" in "README.md", "src/lib.rs");

    /// Runs the program on these responses, each of which is cut at the end of the program's buffer.
    fn run(frames: impl IntoIterator<Item = Vec<u8>>) -> Result<(), ShareError> {
        let mut frames = frames.into_iter();
        consume(|buffer| Some(std::io::Read::read(&mut &frames.next()?[..], buffer).unwrap()), 1)
    }

    fn framed(body: &[u8]) -> Vec<u8> {
        [&u32::try_from(body.len() + 5).unwrap().to_be_bytes()[..], &[0, 0, 0, 7, 0], body].concat()
    }

    /// A response with one small job.
    fn job() -> Vec<u8> {
        framed(&response(&batch(&[0], Codec::None), &[(0, 0)]))
    }

    /// A response with one compressed job of `len` bytes. They are in its key, which the program does not print.
    fn compressed(codec: Codec, len: usize) -> Vec<u8> {
        let mut plain = vec![0; len + 200];
        let settings = BatchSettings { base_offset: Some(0), ..Default::default() };
        let mut builder = RecordBatchBuilder::new(&mut plain, settings).unwrap();
        builder.push(&NewRecord { key: Some(&vec![7; len]), ..Default::default() }).unwrap();
        let mut out = vec![0; 2 * len];
        let batch = builder.finish().unwrap().compress(codec, &mut out).unwrap();
        framed(&response(batch.as_bytes(), &[(0, 0)]))
    }

    fn printed_jobs() -> usize {
        printed().iter().filter(|line| line.starts_with("offset ")).count()
    }

    /// A response of `size` bytes with one job. The rest of its records field is a truncated batch.
    fn padded(size: usize) -> Vec<u8> {
        let with_padding = |len| {
            let log = [&batch(&[0], Codec::None)[..], &1_i64.to_be_bytes(), &i32::MAX.to_be_bytes(), &vec![0; len]];
            framed(&response(&log.concat(), &[(0, 0)]))
        };
        let overhead = with_padding(size).len() - size;
        let frame = with_padding(size - overhead);
        assert_eq!(frame.len(), size);
        frame
    }

    /// docs/embedded.md estimates 58 KB for several partitions with Java's default batches.
    #[test]
    fn takes_every_response_that_fits_into_its_buffer() {
        run([padded(58_000), padded(BUFFER_SIZE)]).unwrap();
        assert_eq!(printed_jobs(), 2);
    }

    /// docs/embedded.md estimates that such a batch decompresses to at most 275 KB.
    #[test]
    fn decompresses_a_default_batch_of_java() {
        run([Codec::Gzip, Codec::Snappy, Codec::Lz4, Codec::Zstd].map(|codec| compressed(codec, 275_000))).unwrap();
        assert_eq!(printed_jobs(), 4);
    }

    /// The README gives these sizes for a server. Kafka's default limit for a batch is 1 MiB.
    #[test]
    fn four_mebibytes_decompress_the_largest_default_record() {
        let mut memory = vec![0; 4 << 20];
        let mut decompressor = Decompressor::new(&mut memory, 64 << 20);
        for codec in [Codec::Gzip, Codec::Snappy, Codec::Lz4, Codec::Zstd] {
            read(&compressed(codec, 1 << 20), 1, &mut decompressor).unwrap();
        }
        assert_eq!(printed_jobs(), 4);
    }

    #[test]
    fn fetches_nothing_after_a_configuration_error() {
        let too_long = i32::MAX.to_be_bytes().to_vec();
        let throttled = framed(&encode(&ShareFetchResponse { throttle_time_ms: 900, ..Default::default() }, 1));
        for failing in [padded(BUFFER_SIZE + 1), too_long, throttled, compressed(Codec::Lz4, 1 << 20)] {
            let mut frames = [job(), failing, job()].into_iter();
            assert!(run(&mut frames).unwrap_err().is_configuration());
            assert_eq!((printed_jobs(), frames.len()), (1, 1));
        }
    }

    #[test]
    fn accepts_the_job_that_it_prints() {
        run([job()]).unwrap();
        let lines = printed();
        let acks = lines.iter().find(|line| line.starts_with("put ")).unwrap();
        let accepted =
            format!("first_offset: 0, last_offset: 0, acknowledge_types: 1 of [{}]", AcknowledgeType::ACCEPT.0);
        assert!(acks.contains(&accepted), "{acks}");
    }

    #[test]
    fn continues_after_a_failed_request() {
        let failed = ShareFetchResponse { error_code: ErrorCode::SHARE_SESSION_NOT_FOUND, ..Default::default() };
        run([framed(&encode(&failed, 1)), job()]).unwrap();
        assert_eq!(printed_jobs(), 1);
    }

    #[test]
    fn continues_after_a_failed_partition_and_a_corrupt_batch() {
        run([framed(&super::body())]).unwrap();
        let lines = printed();
        let with_prefix = |prefix| Vec::from_iter(lines.iter().filter_map(|line| line.strip_prefix(prefix)));
        assert!(with_prefix("offset ").iter().map(|line| &line[..2]).eq(["0:", "1:", "2:", "6:", "7:", "8:"]));
        let errors = with_prefix("error: ");
        assert_eq!(errors.len(), 3, "{errors:?}");
        for (error, cause) in errors.iter().zip(["NOT_LEADER_OR_FOLLOWER", "INVALID_RECORD_STATE", "checksum"]) {
            assert!(error.contains(cause), "{errors:?}");
        }
        assert_eq!(with_prefix("put ").len(), 1);
    }
}

mod inspect_chunks {
    use crate::manual::printed;
    use test_support::signals::Interrupting;

    program!("inspect_chunks.rs" in "docs/reading.md");

    #[test]
    fn reports_each_failure_and_continues() {
        let body = super::body();
        inspect_chunks(&body[..], body.len(), 1).unwrap();
        let lines = printed();
        let errors = Vec::from_iter(lines.iter().filter_map(|line| line.strip_prefix("error: ")));
        assert_eq!(errors[0], "fetching failed with NOT_LEADER_OR_FOLLOWER");
        assert_eq!(errors[1], "acknowledging failed with INVALID_RECORD_STATE");
        assert!(errors[2].starts_with("checksum mismatch"), "{errors:?}");
        assert_eq!(errors.len(), 3, "{errors:?}");
        assert_eq!(lines.iter().filter(|line| *line == "End").count(), 2, "intact batches");
    }

    #[test]
    fn continues_after_signals() {
        let body = super::body();
        inspect_chunks(&body[..], body.len(), 1).unwrap();
        let undisturbed = printed();
        inspect_chunks(Interrupting::new(&body[..]), body.len(), 1).unwrap();
        assert_eq!(printed(), undisturbed);
    }

    #[test]
    fn stops_if_the_connection_ends() {
        let body = super::body();
        assert_eq!(inspect_chunks(&body[..100], body.len(), 1).unwrap_err().to_string(), "truncated");
    }
}

mod fetch_ten {
    use crate::records::share::encode;
    use kafka_view::messages::share_fetch::ShareFetchRequestView;
    use kafka_view::{Decode, Encode, EncodeErrorKind};

    program!("fetch_ten.rs" in "src/share.rs");

    #[test]
    fn the_limit_is_strict_from_version_2() {
        let fetch = fetch_ten("S2Fma2EtVmlldy1EZXZpYw", 0, &[]);
        assert_eq!(fetch.encoded_len(1).unwrap_err().kind, EncodeErrorKind::FieldNotInVersion);
        let body = encode(&fetch, 2);
        let request = ShareFetchRequestView::decode(&body, 2).unwrap();
        assert_eq!((request.max_records, request.share_acquire_mode), (10, ShareAcquireMode::RECORD_LIMIT.0));
    }
}

mod receive {
    use embedded_io_adapters::std::FromStd;
    use std::io::Read as _;
    use test_support::signals::Interrupting;

    program!("receive.rs" in "src/share.rs");

    fn receive_len(mut socket: &[u8], buffer_size: usize) -> Result<usize, Failure<std::convert::Infallible>> {
        receive(&mut socket, &mut Window::new(&mut vec![0; buffer_size])).map(<[u8]>::len)
    }

    #[test]
    fn stops_with_a_size_that_is_enough() {
        let frame = [&860_000_i32.to_be_bytes()[..], &vec![0; 860_000]].concat();
        for buffer_size in [16 << 10, 860_003] {
            let result = receive_len(&frame, buffer_size);
            assert!(
                matches!(result, Err(Failure::Stop(ReadError::Decode(error))) if error.frame_len() == Some(860_000)),
                "{result:?}"
            );
        }
        assert_eq!(receive_len(&frame, 860_004).unwrap(), 860_000);
    }

    #[test]
    fn continues_after_a_signal_at_any_byte() {
        let frame = b"\0\0\0\x05hello";
        for cut in 1..frame.len() {
            let mut socket = FromStd::new(Interrupting::new(frame[..cut].chain(&frame[cut..])));
            let mut memory = [0; 100];
            let mut window = Window::new(&mut memory);
            // Each of the two reads is interrupted twice.
            for _ in 0..4 {
                assert!(matches!(receive(&mut socket, &mut window), Err(Failure::Interrupted)));
            }
            assert_eq!(receive(&mut socket, &mut window).unwrap(), b"hello");
        }
    }

    #[test]
    fn reconnects_after_a_broken_connection_or_frame() {
        assert!(matches!(receive_len(&[0, 0, 0, 9, 0], 100), Err(Failure::Reconnect(IoError::Closed))));
        assert!(matches!(receive_len(&[0xff; 4], 100), Err(Failure::Reconnect(IoError::Read(_)))));
    }
}

mod frame_size {
    program!("frame_size.rs" in "src/share.rs");

    #[test]
    fn a_large_response_is_a_configuration_error_with_its_size() {
        let prefix = 860_000_i32.to_be_bytes();
        for buffer_size in [16 << 10, 860_003] {
            let error = frame_size(prefix, buffer_size).unwrap_err();
            assert!(error.is_configuration());
            assert_eq!(error.to_string(), "frame above the limit at byte 0: its length is 860000 bytes");
        }
        assert_eq!(frame_size(prefix, 860_004), Ok(860_004));
        assert!(frame_size(i32::MAX.to_be_bytes(), 100).unwrap_err().is_configuration());
        assert!(!frame_size([0xff; 4], 100).unwrap_err().is_configuration());
    }
}

mod heartbeat {
    use crate::records::share::encode;

    program!("heartbeat.rs" in "src/share.rs");

    #[test]
    fn joins_with_its_topics() {
        assert_eq!(encode(&heartbeat("id", 0, &["jobs".into()]), 1), b"\x08workers\x03id\0\0\0\0\0\x02\x05jobs\0");
    }
}
