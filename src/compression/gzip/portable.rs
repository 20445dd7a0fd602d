//! The portable back end: `miniz_oxide`. It inflates without a heap.

use super::inflater::{Inflater, Stop};
#[cfg(feature = "alloc")]
use crate::compression::sink::Sink;
use miniz_oxide::inflate::TINFLStatus as Status;
use miniz_oxide::inflate::core::inflate_flags::{TINFL_FLAG_HAS_MORE_INPUT, TINFL_FLAG_USING_NON_WRAPPING_OUTPUT_BUF};
use miniz_oxide::inflate::core::{DecompressorOxide, decompress};

pub(crate) type Decoder = DecompressorOxide;

impl Inflater for Decoder {
    #[inline(always)]
    fn new() -> Self {
        // `default` would be inlined and build the state on the stack twice.
        DecompressorOxide::new()
    }

    #[inline]
    fn start(&mut self) {
        self.init();
    }

    #[inline]
    fn inflate(&mut self, input: &[u8], has_more: bool, output: &mut [u8], at: usize) -> (Stop, usize, usize) {
        let more = if has_more { TINFL_FLAG_HAS_MORE_INPUT } else { 0 };
        let (status, used, written) =
            decompress(self, input, output, at, TINFL_FLAG_USING_NON_WRAPPING_OUTPUT_BUF | more);
        let stop = match status {
            Status::Done => Stop::End,
            Status::HasMoreOutput => Stop::NeedsRoom,
            Status::FailedCannotMakeProgress | Status::NeedsMoreInput => Stop::NeedsInput,
            _ => Stop::Invalid,
        };
        (stop, used, written)
    }
}

/// Writes one deflate stream.
#[cfg(feature = "alloc")]
pub(super) fn deflate(input: &[u8], out: &mut Sink<'_>) {
    use miniz_oxide::DataFormat;
    use miniz_oxide::deflate::CompressionLevel;
    use miniz_oxide::deflate::core::{CompressorOxide, TDEFLFlush, compress_to_output};

    let mut deflate = CompressorOxide::with_format_and_level(DataFormat::Raw, CompressionLevel::DefaultLevel);
    // This always finishes, because the output accepts everything.
    compress_to_output(&mut deflate, input, TDEFLFlush::Finish, |bytes| {
        out.write(bytes);
        true
    });
}
