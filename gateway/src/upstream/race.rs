//! Staggered attempts, as in Happy Eyeballs (RFC 8305).

use futures_util::stream::{FuturesUnordered, StreamExt};
use std::time::Duration;
use tokio::time::sleep;

/// The head start of an attempt on a fast link.
pub const MIN_STAGGER: Duration = Duration::from_millis(250);

/// Returns the first success. The next attempt starts when one fails, or after `stagger`, while the earlier ones go on.
///
/// If all fail, it returns the last error, or `error` if there was no attempt.
pub async fn race<T, E>(
    attempts: Vec<impl Future<Output = Result<T, E>>>,
    stagger: Duration,
    mut error: E,
) -> Result<T, E> {
    let (mut waiting, mut running) = (attempts.into_iter(), FuturesUnordered::new());
    loop {
        running.extend(waiting.next());
        tokio::select! {
            biased;
            result = running.next() => match result {
                Some(Ok(value)) => return Ok(value),
                Some(Err(latest)) => error = latest,
                None => return Err(error),
            },
            () = sleep(stagger), if waiting.len() > 0 => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tokio::time::Instant;

    /// Each attempt ends after some milliseconds. Returns the result, and when it came.
    async fn run(attempts: &[(u64, Result<u8, u8>)]) -> (Result<u8, u8>, u128) {
        let start = Instant::now();
        let attempts = attempts.iter().map(|&(ms, result)| async move {
            sleep(Duration::from_millis(ms)).await;
            result
        });
        (race(attempts.collect(), MIN_STAGGER, 0).await, start.elapsed().as_millis())
    }

    #[tokio::test(start_paused = true)]
    async fn the_first_success_wins() {
        assert_eq!(run(&[(100, Ok(1)), (1, Ok(2))]).await, (Ok(1), 100));
        assert_eq!(run(&[(10_000, Err(1)), (10, Ok(2))]).await, (Ok(2), 260));
        assert_eq!(run(&[(5, Err(1)), (10, Ok(2))]).await, (Ok(2), 15));
        assert_eq!(run(&[(3000, Ok(1)), (10, Err(2))]).await, (Ok(1), 3000));
        assert_eq!(run(&[(3000, Err(1)), (10, Err(2))]).await, (Err(1), 3000));
        assert_eq!(run(&[]).await, (Err(0), 0));
    }
}
