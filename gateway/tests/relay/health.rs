//! The health check, through outages.

use crate::support::{BEFORE_ROUTINE_PROBE, Broker, Fault, Gateway, eventually, poll};
use kafka_view::ApiKey;
use kafka_view::messages::heartbeat::HeartbeatRequest;

/// No client helps, and no attempt times out during the test.
#[test]
fn health_follows_an_outage() {
    let outage = |fault, secret| {
        let node = Broker::minimal();
        node.state().secret = secret;
        let gateway = Gateway::start(&node.address, "");
        if secret.is_some() {
            // A health check can replace a slow probe, whose refused request would then be repeated.
            gateway.wait_for("the cluster answers only clients that log in");
        }
        // On a busy machine, a single probe could make the link look slow.
        eventually(|| gateway.page("/health").0 == 200 && node.state().connections > 1);
        for (fault, status) in [(Some(fault), 503), (None, 200)] {
            node.state().fault = fault;
            poll(BEFORE_ROUTINE_PROBE, || {
                (gateway.page("/health").0 == status).then_some(()).ok_or("the status stays")
            });
        }
        assert_eq!(gateway.count("[upstream.tls]"), 0);
        assert!(node.state().violations <= secret.map_or(0, |_| 3));
    };
    std::thread::scope(|scope| {
        for fault in [Fault::HangsUp, Fault::Silent] {
            scope.spawn(move || outage(fault, None));
            scope.spawn(move || outage(fault, Some("only clients know it")));
        }
    });
}

#[test]
fn a_draining_gateway_is_unhealthy() {
    let broker = Broker::start();
    let gateway = Gateway::start(&broker.address, "");
    broker.withhold(ApiKey::HEARTBEAT);
    let mut client = gateway.client();
    client.send(&HeartbeatRequest::default(), 4);
    eventually(|| !broker.requests_to(ApiKey::HEARTBEAT).is_empty());
    gateway.signal("TERM");
    gateway.wait_for("requests in flight may finish");
    assert_eq!(gateway.page("/health"), (503, "the gateway is shutting down\n".into()));
}
