use super::*;
use kafka_view::messages::metadata::{MetadataResponsePartition, MetadataResponseTopic};
use tokio::time::advance;

const TIME: Duration = Duration::from_secs(5);
const ANSWER: &[u8] = b"\0\0\0\x05\0\0\0\x01x";

fn ask(cache: &Cache, body: u8) -> Result<Vec<u8>, Miss> {
    match cache.look_up(Key { node: None, user: None, api: ApiKey::METADATA, version: 1, body: vec![body] }, 7) {
        Cached::Hit(answer) => Ok(answer),
        Cached::Miss(miss) => Err(*miss.unwrap()),
    }
}

#[tokio::test(start_paused = true)]
async fn answers_are_for_a_short_time_and_a_little_memory() {
    let cache = Cache::new(TIME, Changes::default());
    cache.keep(ask(&cache, 1).unwrap_err(), ANSWER);
    assert_eq!(ask(&cache, 1).ok().unwrap(), b"\0\0\0\x05\0\0\0\x07x");
    assert!(ask(&cache, 2).is_err());
    for count in [100, 7] {
        advance(TIME).await;
        (0..count).for_each(|n| cache.keep(ask(&cache, n).unwrap_err(), &[0; MAX_BYTES / 8]));
        assert!(cache.contents().size() <= MAX_BYTES);
    }
    // What is too old goes first.
    assert!((0..7).all(|n| ask(&cache, n).is_ok()));
}

#[tokio::test(start_paused = true)]
async fn a_change_ends_the_answers_of_all_listeners_and_those_in_flight() {
    let changes = Changes::default();
    let [first, second] = [(); 2].map(|()| Cache::new(TIME, changes.clone()));
    first.keep(ask(&first, 1).unwrap_err(), ANSWER);
    let in_flight = ask(&second, 1).unwrap_err();
    changes.note();
    second.keep(in_flight, ANSWER);
    assert!(ask(&first, 1).is_err() && ask(&second, 1).is_err());
}

#[tokio::test(start_paused = true)]
async fn another_leader_in_any_answer_is_a_change() {
    let cache = Cache::new(TIME, Changes::default());
    cache.keep(ask(&cache, 1).unwrap_err(), ANSWER);
    for (leaders, stays) in [([(0, 1), (1, 2)], true), ([(1, 2), (0, 1)], true), ([(0, 2), (1, 1)], false)] {
        let partition = |(partition_index, leader_id)| MetadataResponsePartition {
            partition_index,
            leader_id,
            ..Default::default()
        };
        let (partitions, mut frame) = (leaders.map(partition), Vec::new());
        let topics = [MetadataResponseTopic { partitions: (&partitions).into(), ..Default::default() }];
        let response = MetadataResponse { topics: (&topics).into(), ..Default::default() };
        frame::append_response(&response, 12, 1, &mut frame).unwrap();
        cache.compare_leaders(&frame[PREFIX..], 12);
        assert_eq!(ask(&cache, 1).is_ok(), stays);
    }
}
