//! The back end without a heap: `miniz_oxide`.

use super::inflater::{Inflater, Stop};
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
