use kafka_view::messages::share_fetch::{FetchTopic, ShareAcquireMode, ShareFetchRequest};

fn fetch_ten<'a>(member_id: &'a str, session_epoch: i32, topics: &'a [FetchTopic<'a>]) -> ShareFetchRequest<'a> {
    ShareFetchRequest {
        max_records: 10,
        share_acquire_mode: ShareAcquireMode::RECORD_LIMIT.0,
        ..ShareFetchRequest::new("workers", member_id, session_epoch, topics)
    }
}
