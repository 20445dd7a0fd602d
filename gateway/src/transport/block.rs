//! A few large blocks for bytes that pass unchanged but cannot be spliced, as with TLS. They save system calls.

use crate::sync::lock;
use std::sync::Mutex;

const BLOCK_LEN: usize = 256 << 10;
const BLOCKS: usize = 4;

/// The blocks that are not in use. Each is allocated when it is first taken.
static FREE: Mutex<[Option<Vec<u8>>; BLOCKS]> = Mutex::new([const { Some(Vec::new()) }; BLOCKS]);

/// A block that is lent until it is dropped. It may still contain another connection's bytes.
pub struct Block {
    slot: usize,
    memory: Vec<u8>,
}

impl Block {
    /// Takes a block that starts with `bytes` and has room for more. It never waits, so a stalled peer holds up no other.
    pub fn with(bytes: &[u8]) -> Option<Self> {
        if bytes.len() >= BLOCK_LEN {
            return None;
        }
        let free = |(slot, memory): (usize, &mut Option<Vec<u8>>)| Some(Block { slot, memory: memory.take()? });
        let mut block = lock(&FREE).iter_mut().enumerate().find_map(free)?;
        block.memory.resize(BLOCK_LEN, 0);
        block.space(0, bytes.len()).copy_from_slice(bytes);
        Some(block)
    }

    /// Up to `len` bytes from `start` on.
    pub fn space(&mut self, start: usize, len: usize) -> &mut [u8] {
        self.memory.get_mut(start..BLOCK_LEN.min(start.saturating_add(len))).unwrap_or_default()
    }
}

impl Drop for Block {
    fn drop(&mut self) {
        if let Some(slot) = lock(&FREE).get_mut(self.slot) {
            *slot = Some(std::mem::take(&mut self.memory));
        }
    }
}
