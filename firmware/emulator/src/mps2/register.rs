//! Memory-mapped registers.

/// A register of the mps2-an386.
#[derive(Clone, Copy)]
pub(super) struct Register(usize);

impl Register {
    /// # Safety
    /// The board must have a register at this address that cannot change any memory.
    pub(super) const unsafe fn at(address: usize) -> Self {
        Register(address)
    }

    pub(super) fn read(self) -> u32 {
        // SAFETY: the caller of `at` has promised it.
        unsafe { (self.0 as *const u32).read_volatile() }
    }

    pub(super) fn write(self, value: u32) {
        // SAFETY: the caller of `at` has promised it.
        unsafe { (self.0 as *mut u32).write_volatile(value) }
    }
}
