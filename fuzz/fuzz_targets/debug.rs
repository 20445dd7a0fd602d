//! Fuzzes the `Debug` output of view, value, events and steps: it is bounded and has no control characters.
#![no_main]

use kafka_view::schema::Walk;
use kafka_view_fuzz::{assert_bounded, choose_message};
use libfuzzer_sys::{Corpus, fuzz_target};
use test_support::any_message::AnyMessage;

/// The number of values and steps to check. Later ones are like the first.
const MOST: usize = 20;

fuzz_target!(|data: &[u8]| -> Corpus {
    let Some((message, version, body)) = choose_message(data) else { return Corpus::Reject };
    let mut values = 0;
    // Bytes that do not decode still have steps, and events before the error.
    let _ = AnyMessage::from(message).debug(body, version, &mut |value| {
        values += 1;
        if values <= MOST {
            assert_bounded(value);
        }
    });
    let walk = Walk::new(message.schema(), body, version).expect("the message has this version");
    walk.take(MOST).for_each(assert_bounded);
    Corpus::Keep
});
