//! SASL and TLS. Sessions last four seconds.

use super::setup::{Listener::*, *};
use base64::prelude::{BASE64_URL_SAFE_NO_PAD, Engine};
use client_simulation::model::{PASSWORD, USER};
use kafka_view::messages::metadata::{MetadataRequest, MetadataRequestTopic};
use kafka_view_client::adapters::{StdNetwork, Tls};
use kafka_view_client::{AuthError, Config, Error, NetworkError, ProtocolError, Sasl};
use std::time::{Duration, UNIX_EPOCH};

/// Every mechanism. The token is an unsecured JWT, which has expired unless the password is right.
fn mechanisms(password: &'static str) -> [Sasl<'static>; 4] {
    let issued = UNIX_EPOCH.elapsed().unwrap().as_secs() - if password == PASSWORD { 60 } else { 7200 };
    let claims = format!(r#"{{"sub":"{USER}","iat":{issued},"exp":{}}}"#, issued + 3600);
    let token: &str =
        [r#"{"alg":"none"}"#, &claims, ""].map(|part| BASE64_URL_SAFE_NO_PAD.encode(part)).join(".").leak();
    [
        Sasl::plain(USER, password),
        Sasl::scram_sha_256(USER, password),
        Sasl::scram_sha_512(USER, password),
        Sasl::oauth_bearer(leak(token)),
    ]
}

fn login(listener: Listener, sasl: Sasl<'static>) -> Config<'static> {
    let mut config = config(listener);
    config.sasl = Some(sasl);
    config
}

fn tls(trusts_broker: bool) -> StdNetwork {
    let tls = if trusts_broker { Tls::from_ca_file(certificate()) } else { Tls::from_system_roots() };
    tcp().with_tls(tls.unwrap())
}

#[test]
#[ignore = "needs Kafka: tests/kafka/run client"]
fn every_mechanism_logs_in() {
    for sasl in mechanisms(PASSWORD) {
        round_trip(sasl.mechanism(), tcp, login(Listener::Sasl, sasl));
    }
}

#[test]
#[ignore = "needs Kafka: tests/kafka/run client"]
fn every_mechanism_reports_wrong_credentials() {
    for sasl in mechanisms("wrong") {
        let result = connection(tcp(), login(Listener::Sasl, sasl)).ready();
        assert_eq!(result, Err(Error::Authentication(AuthError::Rejected)), "{sasl:?}");
    }
}

#[test]
#[ignore = "needs Kafka: tests/kafka/run client"]
fn every_mechanism_renews_its_session() {
    let outlive_two_sessions = |sasl| {
        let mut connections = 0;
        let network = StdNetwork::with_streams(move |_, tcp| {
            connections += 1;
            assert_eq!(connections, 1, "{sasl:?} lost its connection");
            Ok(tcp)
        });
        let mut connection = connection(network.unwrap(), login(Listener::Sasl, sasl));
        // The long pause lets a session expire while the connection is idle.
        for pause_ms in [500; 10].into_iter().chain([4500, 0]) {
            connection.call(&MetadataRequest::new(&[MetadataRequestTopic::by_name("none")])).unwrap();
            std::thread::sleep(Duration::from_millis(pause_ms));
        }
    };
    for thread in mechanisms(PASSWORD).map(|sasl| std::thread::spawn(move || outlive_two_sessions(sasl))) {
        thread.join().unwrap();
    }
}

#[test]
#[ignore = "needs Kafka: tests/kafka/run client"]
fn tls_with_rustls() {
    round_trip("tls", || tls(true), login(SaslOverTls, Sasl::plain(USER, PASSWORD)));
}

#[test]
#[ignore = "needs Kafka: tests/kafka/run client"]
fn a_mismatch_with_the_listener_names_its_cause() {
    let [plain, scram, ..] = mechanisms(PASSWORD);
    assert_eq!(connection(tcp(), login(Plain, plain)).ready(), Err(Error::Authentication(AuthError::NotEnabled)));
    assert_eq!(
        connection(tls(true), login(SaslOverTls, scram)).ready(),
        Err(Error::Authentication(AuthError::Mechanism))
    );
    assert_eq!(connection(tls(false), login(SaslOverTls, plain)).ready(), Err(Error::Network(NetworkError::Tls)));
    assert_eq!(connection(tcp(), login(SaslOverTls, plain)).ready(), Err(Error::Protocol(ProtocolError::Tls)));
}
