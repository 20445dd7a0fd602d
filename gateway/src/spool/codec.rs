//! Chooses the codec for forwarding a topic's records from the codecs that its producers use.

use kafka_view::compression::Codec;
use kafka_view::records::{BatchSettings, NewRecord, Record, RecordBatchBuilder};
use kafka_view_client::outbox::Status;
use kafka_view_client::producer::Compression;
use std::time::Duration;
use tokio::time::Instant;

/// How long a topic keeps its codec after the latest batch that used it. Each change reopens the outbox and its connections, so
/// the topic must not flip between codecs when its producers use different ones.
///
/// A topic also keeps its codec while it has a backlog, unless a record fits only with another one. Batches from before a restart do not
/// count as a use.
const CODEC_RETENTION: Duration = Duration::from_secs(3600);

/// Decides when a topic switches to the codec of an incoming batch.
#[derive(Default)]
pub struct CodecSelector {
    /// When the latest batch with the chosen codec was accepted, or `None` if there has been none since the gateway started.
    used_at: Option<Instant>,
    /// Records with a lower number than this may meet the topic's size limit only with the chosen codec. Records are numbered as
    /// `Status::accepted` counts them.
    dependent_records_end: u64,
}

impl CodecSelector {
    /// Returns the codec that the topic should use after accepting a batch. `chosen` is the topic's current codec, and `sent` is
    /// the batch's codec.
    pub fn codec_after_batch(&self, chosen: Codec, sent: Codec, has_backlog: bool) -> Codec {
        let is_in_use = chosen != Codec::None && self.used_at.is_some_and(|at| at.elapsed() < CODEC_RETENTION);
        // A record in the backlog may meet the topic's size limit only when compressed with the codec that it was accepted with.
        let is_needed = chosen != Codec::None && has_backlog;
        if is_in_use || is_needed { chosen } else { sent }
    }

    /// Records that the records before the number `end` may need the chosen codec.
    pub fn on_codec_needed(&mut self, end: u64) {
        self.dependent_records_end = end;
    }

    /// Whether the backlog may have a record that needs the chosen codec.
    pub fn is_codec_needed(&self, status: &Status) -> bool {
        status.accepted - status.records < self.dependent_records_end
    }

    /// Records that a batch with the chosen codec has been accepted.
    pub fn on_codec_used(&mut self) {
        self.used_at = Some(Instant::now());
    }
}

/// Whether a batch with only this record has at most `limit` bytes when it is compressed with `codec`.
pub fn fits_with_codec(record: Record<'_>, codec: Codec, limit: usize) -> bool {
    let mut plain = Vec::new();
    let mut compressed = vec![0; limit];
    let result =
        RecordBatchBuilder::appending(&mut plain, BatchSettings::default(), usize::MAX).and_then(|mut builder| {
            builder.push(&NewRecord { offset: None, timestamp: 0, ..record.into() })?;
            builder.finish()?.compress(codec, &mut compressed).map(drop)
        });
    result.is_ok()
}

pub fn to_producer_compression(codec: Codec) -> Option<Compression> {
    match codec {
        Codec::Gzip => Some(Compression::GZIP),
        Codec::Snappy => Some(Compression::SNAPPY),
        Codec::Lz4 => Some(Compression::LZ4),
        Codec::Zstd => Some(Compression::ZSTD),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tokio::time::advance;

    #[tokio::test(start_paused = true)]
    async fn a_codec_stays_until_it_has_been_unused_for_an_hour() {
        let mut selector = CodecSelector::default();
        selector.on_codec_used();
        assert_eq!(selector.codec_after_batch(Codec::None, Codec::Gzip, true), Codec::Gzip);
        advance(CODEC_RETENTION - Duration::from_secs(1)).await;
        assert_eq!(
            [Codec::None, Codec::Lz4].map(|sent| selector.codec_after_batch(Codec::Gzip, sent, false)),
            [Codec::Gzip; 2]
        );
        advance(Duration::from_secs(1)).await;
        for sent in [Codec::None, Codec::Lz4] {
            assert_eq!(selector.codec_after_batch(Codec::Gzip, sent, true), Codec::Gzip);
            assert_eq!(selector.codec_after_batch(Codec::Gzip, sent, false), sent);
        }
    }
}
