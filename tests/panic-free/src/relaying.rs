//! Both halves of a relay, with observers, with taps that read records, and with a job counter.

use crate::{Text, input, number, output, show};
use core::fmt::Write as _;
use core::hint::black_box;
use kafka_view::compression::Decompressor;
use kafka_view::events::{ChunkedEvents, Next};
use kafka_view::messages::produce::ProduceRequestView;
use kafka_view::relay::{
    self, HiddenBody, JobCounter, JobCounts, JobMemory, Memory, MessageHead, Observer, Relay, RelayError, Report,
    RequestObserver, ResponseObserver, Tap,
};
use kafka_view::rewrite::Address;
use kafka_view::{ApiKey, Str, Window};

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

impl JobCounter for Log {
    fn add(&self, group_id: Option<Str<'_>>, counts: JobCounts) {
        let mut sum = black_box(JobCounts::default());
        sum += counts;
        show(sum);
        output((group_id, sum.in_doubt()));
    }
}

struct Records<'m> {
    window: Window<'m>,
    events: Option<ChunkedEvents<ProduceRequestView<'static>>>,
    decompressor: Option<&'m mut Decompressor<'m>>,
}

impl Tap for Records<'_> {
    fn begin(&mut self, head: &MessageHead<'_>) {
        show(head);
        self.events = head.events(&mut self.window);
    }

    fn read(&mut self, piece: &[u8]) {
        let Some(events) = &mut self.events else { return };
        let result = match &mut self.decompressor {
            Some(decompressor) => events.feed_with(piece, &mut self.window, decompressor, |_, next| output(next)),
            None => events.feed(piece, &mut self.window, |_, next| output(matches!(next, Next::End))),
        };
        output(result);
    }
}

pub fn run() {
    output((Memory::default(), Memory::<64, 64, 64>::with_sizes()));
    with_a_closure();
    with_both_observers();
    with_taps();
    without_a_relay();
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

fn with_taps() {
    let mut memory = Memory::<256, 1024, 0, 16>::with_sizes();
    let mut job_memory = JobMemory::new();
    show(&job_memory);
    output((JobMemory::default(), JobMemory::<64, 1>::with_sizes()));
    let mut buffer = [0; 512];
    let mut records =
        Records { window: Window::new(black_box(&mut buffer[..])), events: None, decompressor: black_box(None) };
    let relay = Relay::with_taps(black_box(&mut memory), advertise, &mut records, ());
    drive(relay.count_jobs(black_box(&mut job_memory), &Log));
}

fn without_a_relay() {
    let mut taps = (RequestObserver::new(black_box(&mut []), Log), ResponseObserver::new(black_box(&mut []), Log));
    show(&taps.0);
    show(&taps.1);
    taps.begin(&MessageHead::request(ApiKey(number()), number(), input().len()));
    taps.begin(&MessageHead::response(ApiKey(number()), number(), input().len()));
    taps.read(input());
    taps.reset();
    output(Log::wants(ApiKey(number())));
    output(write!(Text, "{}", black_box(HiddenBody::Secret)));
    (|_: Option<Str<'_>>, counts: JobCounts| output(counts)).add(None, black_box(JobCounts::ZERO));
}

fn drive<A, O, R, const IN_FLIGHT: usize>(relay: Relay<'_, A, O, R, IN_FLIGHT>)
where
    A: FnMut(Address<'_>) -> Option<(&'static str, u16)>,
    O: Tap,
    R: Tap,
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
