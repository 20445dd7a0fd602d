//! Chooses the codec that a topic is forwarded with, from those that its producers use.

use kafka_view::compression::Codec;
use kafka_view_client::producer::Compression;
use std::time::Duration;
use tokio::time::Instant;

/// How long a codec stays after its latest batch. A change costs new connections, so the codec must not alternate
/// between producers that use different ones.
const CODEC_RETENTION: Duration = Duration::from_secs(3600);

/// Decides when a topic switches to the codec of an incoming batch.
#[derive(Default)]
pub struct CodecSelector {
    /// When the latest batch with the chosen codec was accepted, if any has been since the gateway started.
    used_at: Option<Instant>,
}

impl CodecSelector {
    /// The topic's codec after it accepts a batch with the codec `sent`. Its present codec is `chosen`.
    pub fn next(&self, chosen: Codec, sent: Codec, has_backlog: bool) -> Codec {
        let is_in_use = chosen != Codec::None && self.used_at.is_some_and(|at| at.elapsed() < CODEC_RETENTION);
        // A waiting record may be within the topic's limit only with the codec that it was admitted with.
        let is_needed = chosen != Codec::None && has_backlog;
        if is_in_use || is_needed { chosen } else { sent }
    }

    /// Records that a batch with the chosen codec has been accepted.
    pub fn on_codec_used(&mut self) {
        self.used_at = Some(Instant::now());
    }
}

pub fn compression(codec: Codec) -> Option<Compression> {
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
        assert_eq!(selector.next(Codec::None, Codec::Gzip, true), Codec::Gzip);
        advance(CODEC_RETENTION - Duration::from_secs(1)).await;
        assert_eq!([Codec::None, Codec::Lz4].map(|sent| selector.next(Codec::Gzip, sent, false)), [Codec::Gzip; 2]);
        advance(Duration::from_secs(1)).await;
        for sent in [Codec::None, Codec::Lz4] {
            assert_eq!(selector.next(Codec::Gzip, sent, true), Codec::Gzip);
            assert_eq!(selector.next(Codec::Gzip, sent, false), sent);
        }
    }
}
