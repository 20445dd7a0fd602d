//! Bytes to compress: of every kind, and records as they occur in practice.

use super::rng::Rng;
use kafka_view::compression::Codec;
use kafka_view::records::{BatchSettings, HEADER_LEN, NewRecord, RecordBatchBuilder};
use serde_json::json;
use std::io::Write as _;

pub const CODECS: [Codec; 5] = [Codec::None, Codec::Gzip, Codec::Snappy, Codec::Lz4, Codec::Zstd];

pub const KINDS: [&str; 4] = ["zeros", "text", "noise", "mixed"];

/// Batches that real producers have compressed with zstd: see `tests/data/README.md`.
pub static ZSTD_BATCHES: [(&str, &[u8]); 9] = [
    ("java-one", include_bytes!("../../data/zstd/java-one.batch")),
    ("java-16k", include_bytes!("../../data/zstd/java-16k.batch")),
    ("java-busy", include_bytes!("../../data/zstd/java-busy.batch")),
    ("java-level19", include_bytes!("../../data/zstd/java-level19.batch")),
    ("librdkafka-one", include_bytes!("../../data/zstd/librdkafka-one.batch")),
    ("librdkafka-16k", include_bytes!("../../data/zstd/librdkafka-16k.batch")),
    ("librdkafka-busy", include_bytes!("../../data/zstd/librdkafka-busy.batch")),
    ("franz-16k", include_bytes!("../../data/zstd/franz-16k.batch")),
    ("franz-busy", include_bytes!("../../data/zstd/franz-busy.batch")),
];

/// One of [`ZSTD_BATCHES`].
pub fn zstd_batch(name: &str) -> &'static [u8] {
    ZSTD_BATCHES.iter().find(|(known, _)| *known == name).expect("a batch of this name").1
}

/// Content that compresses very well, well, not at all, or only in parts.
pub fn content(kind: &str, len: usize) -> Vec<u8> {
    let mut rng = Rng::new(len as u64);
    let mut bytes = Vec::new();
    while bytes.len() < len {
        match kind {
            "zeros" => bytes.resize(len, 0),
            "noise" => bytes.push(rng.byte()),
            "text" => write!(bytes, "record {} of user {};", rng.below(1000), rng.below(50)).unwrap(),
            _ if rng.below(3) == 0 => {
                let len = rng.below(300);
                bytes.extend(rng.bytes(len));
            }
            // Repeat earlier bytes, from near and far, in all lengths.
            _ => {
                let far = if rng.below(2) == 0 { 70_000 } else { 20 };
                let back = 1 + rng.below(far).min(bytes.len());
                let from = bytes.len().saturating_sub(back);
                (0..rng.below(400)).for_each(|i| bytes.push(bytes.get(from + i).copied().unwrap_or(1)));
            }
        }
    }
    bytes.truncate(len);
    bytes
}

/// A batch of events of a web shop, as JSON with about 250 bytes each.
pub fn events(count: usize) -> Vec<u8> {
    let mut rng = Rng::new(1);
    let mut buf = vec![0; HEADER_LEN + 400 * count];
    let mut builder = RecordBatchBuilder::new(&mut buf, BatchSettings::default()).unwrap();
    for i in 0..count {
        let timestamp = 1_700_000_000_000 + 37 * i as i64;
        let (id, session) = (hex::encode(rng.bytes(8)), hex::encode(rng.bytes(8)));
        let (user, product, cents) = (rng.below(100_000), rng.below(5000), rng.below(20_000));
        let kind = ["page_view", "click", "add_to_cart", "purchase", "search", "login"][rng.below(6)];
        let country = ["DE", "US", "FR", "JP", "BR", "IN", "GB", "NL"][rng.below(8)];
        let campaign = rng.below(50);
        let value = json!({
            "event_id": id, "type": kind, "user_id": user, "session": session,
            "timestamp": timestamp, "country": country, "path": format!("/products/{product}"), "price_in_cents": cents,
            "referrer": format!("https://example.com/c/{campaign}"),
        });
        let value = value.to_string();
        let key = user.to_string();
        let record =
            NewRecord { timestamp, key: Some(key.as_bytes()), value: Some(value.as_bytes()), ..Default::default() };
        builder.push(&record).unwrap();
    }
    let size = builder.finish().unwrap().size();
    buf.truncate(size);
    buf
}
