//! This package has no code: see its `Cargo.toml`.
