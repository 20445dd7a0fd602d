//! What a back end of gzip does.

/// Decodes the deflate stream (RFC 1951) of one member at a time.
pub(crate) trait Inflater {
    fn new() -> Self;

    /// Starts a stream, and discards the previous one.
    fn start(&mut self);

    /// Decodes as much of `input` as fits into `output[at..]`. The history is in `output[..at]`. `has_more` says whether the
    /// payload continues after `input`.
    ///
    /// Returns why it stopped, and how many bytes it read and wrote. Invalid data stays invalid in later calls.
    fn inflate(&mut self, input: &[u8], has_more: bool, output: &mut [u8], at: usize) -> (Stop, usize, usize);
}

/// Why an [`Inflater`] stopped. If it wrote something, only `End` is reliable: the next call gives any other reason.
pub(crate) enum Stop {
    End,
    NeedsRoom,
    NeedsInput,
    Invalid,
}
