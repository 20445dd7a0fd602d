//! Both halves of a relay.

use crate::{Text, input, number, output, show};
use core::fmt::Write as _;
use core::hint::black_box;
use kafka_view::relay::{Memory, Relay, RelayError, Report};
use kafka_view::rewrite::Address;

pub fn run() {
    output((Memory::default(), Memory::<64, 64, 64>::with_sizes()));
    let mut memory = Memory::new();
    show(&memory);
    let advertise = |address: Address<'_>| {
        output(address);
        black_box(Some(("host", 1)))
    };
    let relay = Relay::new(black_box(&mut memory), advertise, |report: Report<'_>| show(report));
    show(&relay);
    let (mut requests, mut responses, mut in_flight) = relay.split();
    // The optimizer must assume that the halves are in any state.
    let (requests, responses, in_flight) = black_box((&mut requests, &mut responses, &mut in_flight));
    output((requests.space(), responses.space()));
    requests.filled(input().len());
    responses.filled(number() as usize);
    let text = |error: RelayError| write!(Text, "{error} {error:?}");
    output(requests.next(|| &mut *in_flight).map(show).map_err(text));
    output(responses.next(|| &mut *in_flight).map(show).map_err(text));
    show(in_flight);
}
