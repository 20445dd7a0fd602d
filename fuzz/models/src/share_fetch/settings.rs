//! The first choices of an input: the message, and the member's resources and behavior.

use crate::Input;
use test_support::chunks::Chunks;

/// A limit for a decompressor that no generated batch reaches.
const AMPLE_LIMIT: u64 = 1 << 17;
/// Enough memory for any output within that limit.
pub const AMPLE_MEMORY: usize = 1 << 18;

pub struct Settings {
    pub is_request: bool,
    /// Chooses the number of ranges that each reader has room for, and the events that a member asks for.
    pub capacity_choice: u8,
    pub chunks: Chunks,
    /// `None` is a window that holds the whole body.
    pub window_len: Option<usize>,
    /// The decompressor's memory. Without any, chunks are read without a decompressor.
    pub memory_len: usize,
    pub output_limit: u64,
    /// The number of steps after which the member calls `ShareDelivery::stop`.
    pub stop_after: Option<usize>,
    pub skip: Option<Skip>,
    /// Choose what the member does with each record, in turn.
    pub actions: [u8; 8],
    pub version: i16,
}

/// What a member skips while it reads chunks, and after how many events of records fields.
#[derive(Clone, Copy, PartialEq)]
pub enum Skip {
    Batch { after: usize },
    Field { after: usize },
}

impl Settings {
    pub fn new(input: &mut Input<'_>) -> Self {
        Settings {
            is_request: input.byte() >= 224,
            capacity_choice: input.byte(),
            chunks: Chunks::of_byte(input.byte() ^ 1),
            window_len: input.byte().checked_sub(128).map(|len| 64 + usize::from(len)),
            memory_len: match usize::from(input.byte()) {
                0..112 => AMPLE_MEMORY,
                112..128 => 0,
                byte @ 128..224 => byte - 128,
                byte => (byte - 218) * 16,
            },
            output_limit: input.byte().checked_sub(192).map_or(AMPLE_LIMIT, |limit| 3 * u64::from(limit)),
            stop_after: input.byte().checked_sub(128).map(|steps| usize::from(steps % 16)),
            skip: match usize::from(input.byte()) {
                0..128 => None,
                byte @ 128..224 => Some(Skip::Batch { after: byte % 16 }),
                byte => Some(Skip::Field { after: byte % 16 }),
            },
            actions: input.chunk(),
            version: i16::from(input.byte() % 3),
        }
    }

    pub fn allows_large_records(&self) -> bool {
        self.capacity_choice & 0x10 == 0
    }

    pub fn allows_whole_batches(&self) -> bool {
        self.capacity_choice & 0x20 != 0
    }
}
