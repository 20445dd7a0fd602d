//! The errors with which a `Client`'s share consumer protects its jobs.

use super::deadline::{HOUR_MS, until, wait_until};
use super::tcp_broker::TcpBroker;
use crate::adapters::TOPIC;
use client_simulation::model::Fault;
use kafka_view::{ApiKey, ErrorCode};
use kafka_view_client::owned::ErrorKind;
use kafka_view_client::{Client, ClientError, Error, Invalid, Properties};
use std::cell::RefCell;
use std::future::pending;
use std::time::Duration;

#[test]
fn a_group_without_a_start_offset_is_refused_with_the_command() {
    let broker = TcpBroker::start();
    broker.cluster().group.start_offset = None;
    let client = broker.client().grace_period(Duration::ZERO);
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    let errors = [
        client.share_consumer("workers", &[TOPIC]).unwrap_err(),
        client.clone().lazy().share_consumer("workers", &[TOPIC]).unwrap().recv().unwrap_err(),
        runtime.block_on(client.clone().tokio().share_consumer("workers", &[TOPIC])).unwrap_err(),
    ];
    let expected = format!(
        "the share group has not chosen a start offset; run `kafka-configs.sh --bootstrap-server \"{}\" --alter \
         --group \"workers\" --add-config share.auto.offset.reset=earliest`; `earliest` misses nothing, but replays the \
         partitions without a stored start, and `latest` can skip jobs",
        broker.address
    );
    for error in errors {
        assert_eq!(error.reason(), Some(Error::Invalid(Invalid::StartOffset)));
        assert_eq!(error.to_string(), expected);
    }
    assert_eq!(broker.cluster().group.joins, 0);
}

#[test]
fn a_worker_without_the_acl_joins_only_if_it_skips_the_check() {
    let broker = TcpBroker::start();
    broker
        .cluster()
        .faults
        .script(ApiKey::DESCRIBE_CONFIGS, [Fault::Error(ErrorCode::GROUP_AUTHORIZATION_FAILED); 1000]);
    let message = broker.client().share_consumer("workers", &[TOPIC]).unwrap_err().to_string();
    for part in ["GROUP_AUTHORIZATION_FAILED", "ACL DescribeConfigs", "skip.start.offset.check=true"] {
        assert!(message.contains(part), "{message}");
    }
    assert_eq!(broker.cluster().group.joins, 0);

    let properties =
        Properties::new().with("bootstrap.servers", &broker.address).with("skip.start.offset.check", "true");
    Client::from_properties(properties).unwrap().share_consumer("workers", &[TOPIC]).unwrap().close().unwrap();
    assert_eq!(broker.cluster().group.joins, 1);
}

#[test]
fn an_unanswered_check_names_the_setting_that_skips_it() {
    let broker = TcpBroker::start();
    broker.cluster().faults.script(ApiKey::DESCRIBE_CONFIGS, vec![Fault::LoseRequest; 10_000]);
    let client =
        broker.client().lazy().grace_period(Duration::ZERO).configure(|config| config.request_timeout_ms = 500);
    let worker = RefCell::new(client.share_consumer("workers", &[TOPIC]).unwrap());
    // On a slow machine, other requests time out too.
    let names_setting = |error: ClientError| error.to_string().contains("skip_start_offset_check");
    wait_until(|| {
        let mut worker = worker.borrow_mut();
        names_setting(worker.ready().unwrap_err()) && worker.last_failure().is_some_and(names_setting)
    });
    assert_eq!(broker.cluster().group.joins, 0);
}

#[tokio::test]
async fn a_worker_waits_the_grace_period_for_the_start_offset() {
    let broker = TcpBroker::start();
    broker.cluster().group.start_offset = None;
    let client = broker.client().grace_period(Duration::from_millis(HOUR_MS.into())).tokio();
    let choose = async {
        let asked = || broker.cluster().requests.iter().filter(|request| request.0 == ApiKey::DESCRIBE_CONFIGS).count();
        until(|| asked() >= 2).await;
        broker.cluster().group.start_offset = Some("latest");
    };
    let (worker, ()) = tokio::join!(client.share_consumer("workers", &[TOPIC]), choose);
    assert!(worker.unwrap().last_failure().is_none());
}

#[tokio::test]
async fn serve_names_a_job_that_has_panicked() {
    let broker = TcpBroker::start();
    let mut producer = broker.client().producer().unwrap();
    producer.send(TOPIC, None, b"job").unwrap();
    producer.flush().unwrap();
    let mut worker = broker.client().tokio().share_consumer("workers", &[TOPIC]).await.unwrap();
    let mut partitions = Vec::new();
    let serve = worker.serve(8, pending::<()>(), |job| {
        partitions.push(job.partition);
        async { panic!("out of ink") }
    });
    let error = serve.await.unwrap_err();
    let ErrorKind::Job { partition, offset, .. } = error.kind() else { panic!("{error:#?}") };
    assert_eq!((error.topic(), &[partition][..], offset), (Some(TOPIC), &partitions[..], 0));
    assert!(format!("{error:?}").contains("out of ink"), "{error:?}");
    assert_eq!(worker.recv().await.unwrap().delivery_count, 2);
}

#[test]
fn last_failure_explains_the_pause_after_releases_until_a_reject() {
    let broker = TcpBroker::start();
    let mut producer = broker.client().producer().unwrap();
    producer.send(TOPIC, None, b"job").unwrap();
    producer.flush().unwrap();
    let properties = Properties::new().with("bootstrap.servers", &broker.address).with("release.pause.ms", "3600000");
    let mut worker = Client::from_properties(properties).unwrap().share_consumer("workers", &[TOPIC]).unwrap();
    let mut receipts = Vec::new();
    for _ in 0..16 {
        assert!(worker.last_failure().is_none());
        let receipt = worker.recv().unwrap().receipt;
        worker.release(receipt).unwrap();
        receipts.push(receipt);
    }
    assert!(worker.recv_timeout(Duration::from_millis(1500)).unwrap().is_none());
    let message = worker.last_failure().unwrap().to_string();
    assert!(message.contains("released") && message.contains("release_pause_ms"), "{message}");
    worker.reject(receipts[0]).unwrap();
    assert!(worker.last_failure().is_none());
}
