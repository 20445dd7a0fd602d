use kafka_view::frame::{self, FrameKind};
use kafka_view::{ReadError, share::ShareError};

/// Returns the size of the frame that starts with `prefix`, including those four bytes.
fn frame_size(prefix: [u8; 4], buffer_size: usize) -> Result<usize, ShareError> {
    let needed = frame::PREFIX + frame::length(&prefix, FrameKind::Response, 100 << 20)?;
    if needed > buffer_size {
        return Err(ReadError::WindowTooSmall { needed }.into());
    }
    Ok(needed)
}
