//! Fuzzes changes of any message in flight. A body that decodes changes as its tree does: names get a prefix and lose it again,
//! values are replaced by themselves, elements are left out. Any other body is an error, unless the
//! part at fault is passed on unread. A body that arrives in chunks gives the same results as a whole one. A rule on topic
//! names refuses exactly the bodies with a topic that only an ID identifies.
#![no_main]

use kafka_view::rewrite::Rewriter;
use kafka_view::schema::{self, Entity};
use kafka_view_fuzz::{choose_message, with_buffers};
use libfuzzer_sys::{Corpus, fuzz_target};
use test_support::rng::Rng;
use test_support::{changes, streaming, topic_ids};

fuzz_target!(|data: &[u8]| -> Corpus {
    let Some((message, version, body)) = choose_message(data) else { return Corpus::Reject };
    let mut rng = Rng::new(data.iter().copied().map(u64::from).sum());
    streaming::check_select(message, version, body, &mut rng);
    streaming::check_rewrite(message, version, body, &mut rng);
    if schema::skip(message.schema(), body, version).is_ok() {
        changes::check(message, version, body);
        topic_ids::check(message, version, body, &mut rng);
        return Corpus::Keep;
    }
    let mut names = 0;
    let mut rewriter = Rewriter::new(&[Entity::TopicName, Entity::GroupId], |field| {
        names += 1;
        if names % 3 == 0 { field.remove_element() } else { field.replace_pieces(&[b"prefix"]) }
    });
    let result = with_buffers([300], |[out]| rewriter.message(message.schema(), version, body, out));
    // Tagged fields without names are passed on unread, even if they are invalid.
    assert!(result.is_err() || names == 0 || message.schema().is_flexible(version), "{result:?}");
    Corpus::Keep
});
