//! Chooses the codec that a topic is forwarded with, from those that its producers use.

use kafka_view::compression::Codec;
use kafka_view_client::producer::Compression;
use std::time::Duration;
use tokio::time::Instant;

/// How long a codec stays after its latest batch. A change costs new connections, so producers that differ must not take turns.
const PATIENCE: Duration = Duration::from_secs(3600);

#[derive(Default)]
pub struct CodecChoice {
    /// When the latest batch with the chosen codec was taken, if that was after the start.
    used_at: Option<Instant>,
}

impl CodecChoice {
    /// The codec that follows the `chosen` one if a batch with the codec `sent` is taken.
    pub fn next(&self, chosen: Codec, sent: Codec, has_backlog: bool) -> Codec {
        let is_in_use = chosen != Codec::None && self.used_at.is_some_and(|at| at.elapsed() < PATIENCE);
        // A waiting record may be within the topic's limit only with the codec that it was admitted with.
        let is_needed = chosen != Codec::None && has_backlog;
        if is_in_use || is_needed { chosen } else { sent }
    }

    /// Notes that a batch with the chosen codec has been taken.
    pub fn mark_used(&mut self) {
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
        let mut choice = CodecChoice::default();
        choice.mark_used();
        assert_eq!(choice.next(Codec::None, Codec::Gzip, true), Codec::Gzip);
        advance(PATIENCE - Duration::from_secs(1)).await;
        assert_eq!([Codec::None, Codec::Lz4].map(|sent| choice.next(Codec::Gzip, sent, false)), [Codec::Gzip; 2]);
        advance(Duration::from_secs(1)).await;
        for sent in [Codec::None, Codec::Lz4] {
            assert_eq!(choice.next(Codec::Gzip, sent, true), Codec::Gzip);
            assert_eq!(choice.next(Codec::Gzip, sent, false), sent);
        }
    }
}
