use kafka_view::frame::{self, FrameKind};
use kafka_view::share::ShareError;

/// Returns the size of the frame that starts with `prefix`, including those four bytes.
fn frame_size(prefix: [u8; 4], buffer_size: usize) -> Result<usize, ShareError> {
    Ok(frame::PREFIX + frame::length(&prefix, FrameKind::Response, buffer_size - frame::PREFIX)?)
}
