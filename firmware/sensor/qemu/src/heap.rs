//! The heap that RSA needs. It records its peak use.

use core::alloc::{GlobalAlloc, Layout};
use core::sync::atomic::{AtomicUsize, Ordering};
use embedded_alloc::LlffHeap;

#[global_allocator]
static ALLOCATOR: MeasuredHeap = MeasuredHeap;
static HEAP: LlffHeap = LlffHeap::empty();
static PEAK: AtomicUsize = AtomicUsize::new(0);

struct MeasuredHeap;

// SAFETY: it passes each call on to another allocator.
unsafe impl GlobalAlloc for MeasuredHeap {
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        // SAFETY: the caller has the same duties.
        let block = unsafe { HEAP.alloc(layout) };
        PEAK.store(HEAP.used().max(PEAK.load(Ordering::Relaxed)), Ordering::Relaxed);
        block
    }

    unsafe fn dealloc(&self, block: *mut u8, layout: Layout) {
        // SAFETY: the caller has the same duties.
        unsafe { HEAP.dealloc(block, layout) }
    }
}

/// # Safety
/// Call it only once, before the first allocation.
pub unsafe fn init() {
    // SAFETY: the caller has promised it.
    unsafe {
        embedded_alloc::init!(HEAP, sensor::RSA_HEAP_LEN);
    }
}

pub fn report() {
    emulator::say!("heap: {} of {} bytes", PEAK.load(Ordering::Relaxed), sensor::RSA_HEAP_LEN);
}
