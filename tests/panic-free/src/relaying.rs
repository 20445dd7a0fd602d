//! Both halves of a relay, with one observer and with both.

use crate::{Text, input, number, output, show};
use core::fmt::Write as _;
use core::hint::black_box;
use kafka_view::Str;
use kafka_view::relay::{self, Memory, Observer, ObservesRequests, Relay, RelayError, Report};
use kafka_view::rewrite::Address;

struct Log;

impl Observer for Log {
    fn observe(&mut self, group_id: Option<Str<'_>>, report: Report<'_>) {
        show(group_id);
        show(report);
        if let Report::Acknowledged { range, .. } = report {
            output(range.offset_count());
        }
    }
}

pub fn run() {
    output((Memory::default(), Memory::<64, 64, 64>::with_sizes()));
    with_a_closure();
    with_both_observers();
}

fn with_a_closure() {
    let mut memory = Memory::new();
    show(&memory);
    let mut observe = |report: Report<'_>| show(report);
    observe.observe(None, black_box(Report::Throttled { throttle_time_ms: 1 }));
    drive(Relay::new(black_box(&mut memory), advertise, observe));
}

fn with_both_observers() {
    let mut memory = Memory::<256, 1024, 256, 16>::with_sizes();
    let mut buffer = [0; 512];
    let relay = Relay::with_observer(black_box(&mut memory), advertise, Log);
    drive(relay.observe_requests(black_box(&mut buffer[..]), Log));
}

fn drive<A, O, R, const IN_FLIGHT: usize>(relay: Relay<'_, A, O, R, IN_FLIGHT>)
where
    A: FnMut(Address<'_>) -> Option<(&'static str, u16)>,
    O: Observer,
    R: ObservesRequests,
{
    show(&relay);
    let (mut requests, mut responses, mut in_flight) = relay.split();
    // The optimizer must assume that the halves are in any state.
    let (requests, responses, in_flight) = black_box((&mut requests, &mut responses, &mut in_flight));
    output((requests.space(), responses.space()));
    requests.filled(input().len());
    responses.filled(number() as usize);
    requests.unsent(number() as usize);
    responses.unsent(number() as usize);
    output(requests.next(|| &mut *in_flight).map(show).map_err(show_error));
    output(responses.next(|| &mut *in_flight).map(show).map_err(show_error));
    show(&*in_flight);
    relay::reset(requests, responses, in_flight);
}

fn advertise(address: Address<'_>) -> Option<(&'static str, u16)> {
    output(address);
    black_box(Some(("host", 1)))
}

fn show_error(error: RelayError) {
    output(write!(Text, "{error} {error:?}"));
}
