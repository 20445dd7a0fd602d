use kafka_view::Str;
use kafka_view::messages::share_group_heartbeat::ShareGroupHeartbeatRequest;

/// Pass epoch 0 to join, and topics such as `&["jobs".into()]`.
fn heartbeat<'a>(member_id: &'a str, member_epoch: i32, topics: &'a [Str<'a>]) -> ShareGroupHeartbeatRequest<'a> {
    ShareGroupHeartbeatRequest {
        group_id: "workers".into(),
        member_id: member_id.into(),
        member_epoch,
        subscribed_topic_names: Some(topics.into()),
        ..Default::default()
    }
}
