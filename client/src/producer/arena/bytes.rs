//! The bytes of an arena, which can move to a larger allocation while one large region needs it.

use crate::platform::StdOnly;
use crate::slot::BatchSlot;
use core::ops::{Deref, DerefMut};

#[cfg(feature = "std")]
type ExtensionBytes = crate::heap_bytes::HeapBytes;
#[cfg(not(feature = "std"))]
type ExtensionBytes = [u8; 0];

pub(super) struct ArenaBytes<'m> {
    pub base: &'m mut [u8],
    pub extension: StdOnly<Extension>,
}

/// Replaces the base bytes, with additional room for the region in `slot`.
pub(super) struct Extension {
    pub bytes: ExtensionBytes,
    pub slot: BatchSlot,
}

impl<'m> ArenaBytes<'m> {
    pub fn new(base: &'m mut [u8]) -> Self {
        ArenaBytes { base, extension: StdOnly::NONE }
    }
}

impl Deref for ArenaBytes<'_> {
    type Target = [u8];

    #[inline]
    fn deref(&self) -> &[u8] {
        if let Some(extension) = self.extension.get() {
            return &extension.bytes;
        }
        self.base
    }
}

impl DerefMut for ArenaBytes<'_> {
    #[inline]
    fn deref_mut(&mut self) -> &mut [u8] {
        if let Some(extension) = self.extension.get_mut() {
            return &mut extension.bytes;
        }
        self.base
    }
}
