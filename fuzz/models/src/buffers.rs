//! Memory that outlives an execution.

use std::cell::Cell;

/// Lends buffers that are kept between executions, because allocating them takes longer than most targets.
///
/// They hold bytes of earlier inputs.
pub fn with_buffers<const N: usize, T>(sizes: [usize; N], run: impl FnOnce([&mut [u8]; N]) -> T) -> T {
    thread_local! { static MEMORY: Cell<Vec<u8>> = const { Cell::new(Vec::new()) } }
    let mut memory = MEMORY.take();
    let all = sizes.iter().sum();
    if memory.len() < all {
        memory.resize(all, 0);
    }
    let mut rest = &mut memory[..];
    let buffers = sizes.map(|size| rest.split_off_mut(..size).expect("the memory has the size of all buffers"));
    let result = run(buffers);
    MEMORY.set(memory);
    result
}
