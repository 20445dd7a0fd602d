//! A relay without a tap, with a job counter, or with observers that use every report.

use super::output;
use core::hint::black_box;
use kafka_view::relay::{Memory, Relay, Tap};
use kafka_view::rewrite::Address;

fn advertise(_: Address<'_>) -> Option<(&'static str, u16)> {
    black_box(Some(("gateway", 1)))
}

#[cfg(feature = "relay-bare")]
fn relay(memory: &mut Memory) -> Relay<'_, impl FnMut(Address<'_>) -> Option<(&'static str, u16)>, impl Tap, impl Tap> {
    let relay = Relay::with_taps(memory, advertise, (), ());
    #[cfg(feature = "relay-jobs")]
    let relay = relay.count_jobs(jobs::memory(), &jobs::count);
    relay
}

#[cfg(not(feature = "relay-bare"))]
fn relay(memory: &mut Memory) -> Relay<'_, impl FnMut(Address<'_>) -> Option<(&'static str, u16)>, impl Tap, impl Tap> {
    use kafka_view::Str;
    use kafka_view::relay::{Observer, Report};

    struct Output;

    impl Observer for Output {
        fn observe(&mut self, group_id: Option<Str<'_>>, report: Report<'_>) {
            output((group_id, report));
        }
    }

    let relay = Relay::with_observer(memory, advertise, Output);
    #[cfg(feature = "relay-both")]
    let relay = relay.observe_requests(black_box(&mut []), Output);
    relay
}

#[cfg(feature = "relay-jobs")]
mod jobs {
    use crate::output;
    use core::hint::black_box;
    use kafka_view::Str;
    use kafka_view::relay::{JobCounts, JobMemory};

    pub fn memory() -> &'static mut JobMemory {
        loop {
            if let Some(memory) = black_box(None) {
                return memory;
            }
        }
    }

    pub fn count(group_id: Option<Str<'_>>, counts: JobCounts) {
        let mut sum = black_box(JobCounts::ZERO);
        sum += counts;
        output((group_id, sum));
    }
}

/// Serves one connection after another with the halves.
#[cfg(not(feature = "relay-run"))]
pub fn run() {
    use kafka_view::relay::{RequestStep, ResponseStep, reset};

    let Some(memory) = black_box(None::<&mut Memory>) else { return };
    let (mut requests, mut responses, mut in_flight) = relay(memory).split();
    let transfer = |bytes: &[u8]| black_box((bytes, 0)).1;
    while black_box(true) {
        match requests.next(|| &mut in_flight) {
            Ok(RequestStep::Receive) => {
                let len = transfer(requests.space());
                requests.filled(len);
            }
            Ok(RequestStep::Send(bytes)) => {
                let unsent = transfer(bytes);
                requests.unsent(unsent);
            }
            other => output(other),
        }
        match responses.next(|| &mut in_flight) {
            Ok(ResponseStep::Receive) => {
                let len = transfer(responses.space());
                responses.filled(len);
            }
            Ok(ResponseStep::Send(bytes)) => {
                let unsent = transfer(bytes);
                responses.unsent(unsent);
            }
            other => output(other),
        }
        if black_box(false) {
            reset(&mut requests, &mut responses, &mut in_flight);
        }
    }
}

/// Relays a connection with the future on the stack.
#[cfg(feature = "relay-run")]
pub fn run() {
    use core::task::{Context, Waker};
    use socket::Socket;

    let Some(memory) = black_box(None::<&mut Memory>) else { return };
    let mut run = core::pin::pin!(relay(memory).run((Socket, Socket), (Socket, Socket)));
    while run.as_mut().poll(&mut Context::from_waker(Waker::noop())).map(output).is_pending() {}
}

#[cfg(feature = "relay-run")]
mod socket {
    use crate::output;
    use core::convert::Infallible;
    use core::future::poll_fn;
    use core::hint::black_box;
    use core::task::Poll;
    use embedded_io_async::{ErrorType, Read, Write};

    /// A socket whose results are unknown to the compiler.
    pub struct Socket;

    async fn transfer(buf: &[u8]) -> Result<usize, Infallible> {
        output(buf);
        poll_fn(|_| black_box(Poll::Ready(Ok(0)))).await
    }

    impl ErrorType for Socket {
        type Error = Infallible;
    }

    impl Read for Socket {
        async fn read(&mut self, buf: &mut [u8]) -> Result<usize, Infallible> {
            transfer(buf).await
        }
    }

    impl Write for Socket {
        async fn write(&mut self, buf: &[u8]) -> Result<usize, Infallible> {
            transfer(buf).await
        }

        async fn flush(&mut self) -> Result<(), Infallible> {
            transfer(&[]).await.map(drop)
        }
    }
}
