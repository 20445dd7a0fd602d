//! A heap that cannot hold zstd's window. libzstd bypasses Rust's allocator, so the limit is on a whole process.

use kafka_view::compression::Codec;
use kafka_view::records::{BatchSettings, BuildError, HEADER_LEN, NewRecord, RecordBatch, RecordBatchBuilder};
use std::process::Command;

/// The number of records in [`large_window_batch`].
pub const RECORD_COUNT: i64 = 1024;

/// The length of each value, and of a zstd block.
const VALUE_LEN: usize = 128 << 10;

/// The magic number, no content size, no checksum, and a window of 128 MiB.
const FRAME_HEADER: [u8; 6] = [0x28, 0xb5, 0x2f, 0xfd, 0, 17 << 3];
const RAW_BLOCK: usize = 0;
const RLE_BLOCK: usize = 1 << 1;
const LAST_BLOCK: usize = 1;

/// Runs the whole body of a test in a child process that cannot allocate more than 100 MiB. Only Linux enforces that limit.
pub fn with_small_heap(test: impl FnOnce()) {
    const IS_CHILD: &str = "KAFKA_VIEW_TEST_HAS_SMALL_HEAP";
    if std::env::var_os(IS_CHILD).is_some() {
        return test();
    }
    let mut child = Command::new("sh");
    child.args(["-c", r#"ulimit -d 102400 && exec "$0" "$@""#]).arg(std::env::current_exe().unwrap());
    // The harness names each thread after its test.
    child.args(["--exact", std::thread::current().name().unwrap()]);
    let output = child.env(IS_CHILD, "1").env("RUST_BACKTRACE", "0").output().unwrap();
    let report = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
    assert!(report.contains(" 1 passed"), "{}\n{report}", output.status);
}

/// An intact zstd batch of 20 KB, whose records fill a window of 128 MiB.
pub fn large_window_batch() -> Vec<u8> {
    let mut plain = Vec::new();
    let mut builder = RecordBatchBuilder::appending(&mut plain, BatchSettings::default(), usize::MAX).unwrap();
    let mut frame = FRAME_HEADER.to_vec();
    for offset_delta in 0..RECORD_COUNT as usize {
        builder.push(&NewRecord::default()).unwrap();
        // The attributes, the timestamp delta, the offset delta, a null key and the length of the value.
        let fields = [&[0, 0][..], &varint(offset_delta), &[1], &varint(VALUE_LEN)].concat();
        let prefix = [&varint(fields.len() + VALUE_LEN + 1)[..], &fields].concat();
        frame.extend(block(RAW_BLOCK, prefix.len(), &prefix));
        frame.extend(block(RLE_BLOCK, VALUE_LEN, &[0]));
        frame.extend(block(RAW_BLOCK, 1, &[0])); // no headers
    }
    frame.extend(block(RAW_BLOCK | LAST_BLOCK, 0, &[]));
    with_zstd_frame(builder.finish().unwrap(), &frame)
}

/// Turns a small uncompressed batch into a zstd batch that declares a window of 128 MiB.
pub fn declare_large_window(batch: RecordBatch<'_>) -> Vec<u8> {
    let records = block(RAW_BLOCK | LAST_BLOCK, batch.payload().len(), batch.payload());
    with_zstd_frame(batch, &[&FRAME_HEADER, &records[..]].concat())
}

fn with_zstd_frame(batch: RecordBatch<'_>, frame: &[u8]) -> Vec<u8> {
    let mut out = vec![0; HEADER_LEN + frame.len()];
    let copy_frame = |_, room: &mut [u8]| {
        room.copy_from_slice(frame);
        Ok::<_, BuildError>(frame.len())
    };
    batch.with_payload(Codec::Zstd, &mut out, copy_frame).unwrap();
    out
}

fn block(kind: usize, len: usize, body: &[u8]) -> Vec<u8> {
    [&(len << 3 | kind).to_le_bytes()[..3], body].concat()
}

/// A zigzag varint that is padded to three bytes.
fn varint(value: usize) -> [u8; 3] {
    let zigzag = value * 2;
    [zigzag as u8 | 0x80, (zigzag >> 7) as u8 | 0x80, (zigzag >> 14) as u8]
}
