//! A quota for fetched bytes, as in `ClientQuotaManager`.

/// Kafka's window varies between 10 and 11 seconds.
const WINDOW_MS: u64 = 10_500;

pub struct FetchQuota {
    bytes_per_second: u64,
    /// The time and the length of each admitted response in the window.
    responses: Vec<(u64, u64)>,
}

impl FetchQuota {
    pub fn new(bytes_per_second: u64) -> Self {
        FetchQuota { bytes_per_second, responses: Vec::new() }
    }

    /// Counts a response, or returns the throttle time if the response exceeds the quota.
    pub(super) fn admit(&mut self, len: usize, now: u64) -> Result<(), i32> {
        self.responses.retain(|(time, _)| time + WINDOW_MS > now);
        let total = len as u64 + self.responses.iter().map(|(_, len)| len).sum::<u64>();
        let throttle_ms = (total * 1000 / self.bytes_per_second).saturating_sub(WINDOW_MS);
        if throttle_ms > 0 {
            event!("over quota", "{len} bytes, for {throttle_ms} ms");
            return Err(throttle_ms as i32);
        }
        self.responses.push((now, len as u64));
        Ok(())
    }
}
