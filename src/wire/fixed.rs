//! Types of fixed size, and their form on the wire.

use zerocopy::{FromBytes, Immutable, IntoBytes, KnownLayout, Unaligned};

/// A type of fixed size. On the wire, an array of it is a slice of its wire form.
pub trait Fixed: Copy + Default {
    /// The form on the wire, which may be at any address.
    type Wire: FromBytes + IntoBytes + Immutable + KnownLayout + Unaligned + Copy;

    fn from_wire(wire: Self::Wire) -> Self;
    fn to_wire(self) -> Self::Wire;
}
