//! Rules for the repository itself: its layout, its proofs and its docs.

mod docs;
mod fuzz_seeds;
mod layers;
mod proofs;
mod silent_tests;
mod toolchain;
