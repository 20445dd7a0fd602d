//! Memory for short messages that the connections of a thread pass around, so that a message needs no allocation.

use std::cell::RefCell;

/// Memory for a short message.
pub const SHORT: usize = 4 << 10;

/// A connection keeps its memory only while it waits within a message, so a few blocks serve all.
const MAX_BLOCKS: usize = 8;

thread_local! {
    static BLOCKS: RefCell<Vec<Vec<u8>>> = const { RefCell::new(Vec::new()) };
}

/// A block of [`SHORT`] bytes. It may hold bytes of another connection.
pub fn take() -> Vec<u8> {
    BLOCKS.with_borrow_mut(Vec::pop).unwrap_or_else(|| vec![0; SHORT])
}

/// Leaves `memory` empty. Frees it if it has grown.
pub fn put_back(memory: &mut Vec<u8>) {
    let memory = std::mem::take(memory);
    BLOCKS.with_borrow_mut(|blocks| {
        if memory.len() == SHORT && blocks.len() < MAX_BLOCKS {
            blocks.push(memory);
        }
    });
}
