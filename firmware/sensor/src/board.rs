//! What differs between the boards.

/// A thermometer and a link.
#[allow(async_fn_in_trait, reason = "embedded futures are not Send")]
pub trait Board {
    /// Measures the temperature, in thousandths of a degree Celsius.
    fn millicelsius(&mut self) -> i32;

    /// Switches the link on, runs `work` while it joins the network, and switches the link off again.
    async fn with_link(&mut self, work: impl AsyncFnOnce());
}
