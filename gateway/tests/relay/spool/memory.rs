//! A spool whose process runs out of memory.

use super::records::{batch, records, words};
use super::site::{READINGS, Site};
use crate::support::NONE;
use kafka_view::ErrorCode;
use kafka_view::compression::Codec;
use kafka_view::records::Batches;
use test_support::small_heap::declare_large_window;

#[test]
fn a_producer_can_retry_a_batch_whose_zstd_window_could_not_be_allocated() {
    // A change of codec would reopen the outbox, which needs memory too.
    let site = Site::offline(&format!("{READINGS}\ncompress = 'lz4'"));
    // The spool keeps the buffer into which it decompresses this batch, so only the window is still to be allocated.
    let compressible = "a".repeat(200);
    assert_eq!(site.produce("readings", 0, &batch(&records(&compressible), (1, 0, 0), Codec::Lz4)), NONE);
    let plain = batch(&records("b"), (1, 0, 1), Codec::None);
    let compressed = declare_large_window(Batches::new(&plain).next().unwrap().unwrap());

    // The spool's limit on decompressed bytes reduces the window to 8 MiB.
    site.gateway.limit_new_memory(Some(6 << 20));
    assert_eq!(site.produce("readings", 0, &compressed), ErrorCode::NOT_ENOUGH_REPLICAS);
    site.gateway.wait_for("The gateway is out of memory.");

    site.gateway.limit_new_memory(None);
    assert_eq!(site.produce("readings", 0, &compressed), NONE);
    assert_eq!(words(&site.forward("readings", 2)), format!("{compressible} b"));
}
