//! Sends bytes to a peer, from memory or straight from the other peer's socket.

use super::block::Block;
use super::connection::{Input, Output};
use super::memory::{Share, transfer};
use super::pipe::{self, Pipe};
use crate::failure::{Failure, Side};
use crate::telemetry::metrics::Traffic;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use tokio::io::{AsyncReadExt, AsyncWriteExt};

/// Sends bytes to a peer, and gives up if it takes none for too long.
pub struct Writer<'c> {
    to: Output,
    peer: Side,
    /// How long the peer may take no bytes.
    pub patience: Duration,
    traffic: &'c Traffic,
    departure: Option<Arc<Departure>>,
}

/// What happens when the peer has closed the connection.
pub struct Departure {
    /// Whether bytes for the peer are then dropped without an error.
    pub is_tolerated: AtomicBool,
    /// Whether a write has found the peer gone.
    pub is_noticed: AtomicBool,
}

impl<'c> Writer<'c> {
    pub fn new(to: Output, peer: Side, patience: Duration, traffic: &'c Traffic) -> Self {
        Writer { to, peer, patience, traffic, departure: None }
    }

    /// Lets the writer go on without its peer.
    pub fn outliving_peer(self, departure: Arc<Departure>) -> Self {
        Writer { departure: Some(departure), ..self }
    }

    pub fn into_inner(self) -> Output {
        self.to
    }

    /// Ends this direction, with TLS's `close_notify`. The peer may be gone already.
    pub async fn close(&mut self) {
        let _ = transfer(self.peer, self.patience, None, self.to.shutdown()).await;
    }

    pub async fn write(&mut self, bytes: &[u8]) -> Result<(), Failure> {
        self.write_with(bytes, None).await.or_else(|failure| self.tolerate(failure))
    }

    /// The same, for bytes that take a share of the memory for large messages.
    async fn write_with(&mut self, mut bytes: &[u8], share: Option<&Share>) -> Result<(), Failure> {
        while !bytes.is_empty() {
            let n = transfer(self.peer, self.patience, share, self.to.write(bytes)).await?;
            if n == 0 {
                return Err(Failure::Cut(self.peer));
            }
            bytes = bytes.get(n..).unwrap_or_default();
            self.traffic.add(n);
        }
        // TLS keeps what the socket did not take.
        transfer(self.peer, self.patience, share, self.to.flush()).await
    }

    /// Sends `bytes`, and then the next `rest` bytes from `sender` if a pipe or a block is free. Returns how many of those it took.
    pub(super) async fn write_with_rest(
        &mut self,
        bytes: &[u8],
        rest: usize,
        (sender, from): (Side, &mut Input),
        share: Option<&Share>,
    ) -> Result<usize, Failure> {
        if let (Input::Left(from), Output::Left(to), None, pipe::MIN_LEN..) = (&*from, &self.to, share, rest)
            && let Ok(pipe) = Pipe::with(bytes)
        {
            let (mut held, mut left) = (bytes.len(), rest);
            while left > 0 {
                let received = transfer(sender, self.patience, None, pipe.receive(from.as_ref(), left)).await?;
                if received == 0 {
                    return Err(Failure::Cut(sender));
                }
                (held, left) = (held + received, left - received);
                while held > 0 {
                    let sent = match transfer(self.peer, self.patience, None, pipe.send(to.as_ref(), held)).await {
                        Ok(sent) => sent,
                        Err(failure) => return self.tolerate(failure).map(|()| rest - left),
                    };
                    self.traffic.add(sent);
                    held -= sent;
                }
            }
            pipe.put_back();
            return Ok(rest);
        }
        if let (None, pipe::MIN_LEN..) = (share, rest)
            && let Some(mut block) = Block::with(bytes)
        {
            let (mut held, mut left) = (bytes.len(), rest);
            while left > 0 {
                let received = transfer(sender, self.patience, None, from.read(block.space(held, left))).await?;
                if received == 0 {
                    return Err(Failure::Cut(sender));
                }
                self.write(block.space(0, held + received)).await?;
                (held, left) = (0, left - received);
            }
            return Ok(rest);
        }
        self.write_with(bytes, share).await.or_else(|failure| self.tolerate(failure))?;
        Ok(0)
    }

    fn tolerate(&self, failure: Failure) -> Result<(), Failure> {
        match (failure, &self.departure) {
            (Failure::Cut(_), Some(departure)) if departure.is_tolerated.load(Ordering::Relaxed) => {
                departure.is_noticed.store(true, Ordering::Relaxed);
                Ok(())
            }
            (failure, _) => Err(failure),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::transport::connection::{split, wrapped};
    use tokio::io::duplex;

    /// Relays a message that depends on `seed`. Returns whether it took a block.
    async fn relay(seed: u8) -> bool {
        const NEXT_MESSAGE: usize = 9;
        let bytes: Vec<u8> = (seed..=250).cycle().take(600_000).collect();
        let (start, unread) = bytes.split_at(100);
        let ((mut sender, from), (to, mut receiver)) = (duplex(1 << 20), duplex(50_000));
        sender.write_all(unread).await.unwrap();
        drop(sender);
        let (mut from, traffic, rest) = (split(wrapped(from)).0, Traffic::default(), unread.len() - NEXT_MESSAGE);
        let send = async {
            let mut writer = Writer::new(split(wrapped(to)).1, Side::Cluster, Duration::from_secs(1), &traffic);
            writer.write_with_rest(start, rest, (Side::Client, &mut from), None).await.unwrap()
        };
        let mut received = Vec::new();
        let (taken, len) = tokio::join!(send, receiver.read_to_end(&mut received));
        assert!([0, rest].contains(&taken));
        assert_eq!(len.unwrap(), start.len() + taken);
        from.read_to_end(&mut received).await.unwrap();
        assert!(received == bytes);
        taken > 0
    }

    #[tokio::test(start_paused = true)]
    async fn messages_share_the_blocks_but_no_bytes() {
        // Other tests may hold blocks too, so this repeats until some have been reused.
        let mut with_block = 0;
        for _ in 0..1000 {
            let results: Vec<bool> = (0..8).map(relay).collect::<tokio::task::JoinSet<_>>().join_all().await;
            assert!(results.contains(&false), "there are fewer blocks than messages");
            with_block += results.iter().filter(|took| **took).count();
            if with_block > 8 {
                return;
            }
        }
        unreachable!("blocks are not returned");
    }
}
