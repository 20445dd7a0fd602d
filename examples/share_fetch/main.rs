//! Runs the README's loop, in `work.rs`, on a response that a real broker has sent.
//!
//! ```console
//! $ cargo run --example share_fetch
//! ```
#![no_std]

extern crate std; // only for `main`

mod work;

use kafka_view::share::{AcknowledgeType, AcquiredRecord, ShareError};
use kafka_view::{compression::Decompressor, frame};
use work::work;

fn main() -> Result<(), ShareError> {
    let received = include_bytes!("../data/share-fetch-response.bin");
    let (response, _next_frames) = frame::split(received, frame::FrameKind::Response, 64 << 20)?;
    static MEMORY: std::sync::Mutex<[u8; 2 << 20]> = std::sync::Mutex::new([0; 2 << 20]); // only for compressed batches
    let mut memory = MEMORY.lock().expect("no other thread uses it");
    let mut decompressor = Decompressor::new(&mut *memory, 16 << 20);
    let process = |record: &AcquiredRecord<'_>| {
        let value = record.value.unwrap_or(b"(null)").escape_ascii();
        std::println!("offset {}, delivery {}: {value}", record.offset, record.delivery_count);
        AcknowledgeType::ACCEPT
    };
    let report = |topic_id, partition, error| std::eprintln!("{topic_id}-{partition}: {error}");
    work(response, 1, &mut decompressor, process, report, |topic| std::println!("send {topic:?}"))
}
