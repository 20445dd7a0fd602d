//! Code that the command's tests, its fuzz targets and the oracle share.

pub mod by_view;
pub mod inputs;
