//! Share groups, which Kafka 3.9 lacks.

use super::setup::{Listener::*, *};
use client_simulation::model::Topic;
use kafka_view::messages::api_versions::ApiVersionsRequest;
use kafka_view::messages::incremental_alter_configs::{
    AlterConfigsResource, AlterableConfig, IncrementalAlterConfigsRequest,
};
use kafka_view::messages::share_group_describe::ShareGroupDescribeRequest;
use kafka_view::{ApiKey, ErrorCode};
use kafka_view_client::adapters::StdNetwork;
use kafka_view_client::blocking::{Cluster, ShareConsumer};
use kafka_view_client::cluster::{self, Target};
use kafka_view_client::producer::Record;
use kafka_view_client::share::{ConsumeError, Memory, RecordPart, ShareConfig, Unreadable};
use kafka_view_client::{Client, Error, Invalid};
use std::time::{Duration, Instant};

/// Creates a topic, and a group of the same name that reads its committed records from the start.
fn create_with_group(name: &'static str) -> &'static str {
    const GROUP_RESOURCE: i8 = 32;
    let topic = create(Topic::new(name, 3));
    let configs = [("share.auto.offset.reset", "earliest"), ("share.isolation.level", "read_committed")];
    let configs = configs.map(|(name, value)| AlterableConfig {
        name: name.into(),
        value: Some(value.into()),
        ..Default::default()
    });
    let groups = [AlterConfigsResource {
        resource_type: GROUP_RESOURCE,
        resource_name: topic.into(),
        configs: (&configs).into(),
        ..Default::default()
    }];
    let request = IncrementalAlterConfigsRequest { resources: (&groups).into(), ..Default::default() };
    let mut connection = connection(tcp(), config(Plain));
    assert_eq!(connection.call(&request).unwrap().responses.iter().next().unwrap().error_code, ErrorCode::NONE);
    topic
}

fn join<const SOCKETS: usize>(
    listener: Listener,
    topic: &'static str,
    buffer_len: usize,
) -> ShareConsumer<'static, StdNetwork> {
    let config = leak(ShareConfig::new(config(listener).bootstrap, topic, leak([topic])));
    (config.client.request_buffer_len, config.window_len, config.max_records) = (512, 512, 50);
    let memory = Memory::<_, SOCKETS, 3, 1, 3>::new(vec![0; SOCKETS * 2000 + buffer_len]);
    ShareConsumer::new(tcp(), config, leak(memory)).unwrap()
}

/// Accepts the next record, and returns its number.
fn accept(member: &mut ShareConsumer<'_, StdNetwork>, timeout_ms: u64) -> Option<u32> {
    let record = member.recv_timeout(Duration::from_millis(timeout_ms)).unwrap()?;
    let (number, receipt) = (number(record.value), record.receipt);
    member.accept(receipt).unwrap();
    Some(number)
}

fn members(group: &str) -> usize {
    let mut cluster = Cluster::new(tcp(), leak(config(Plain)), Box::leak(cluster::Memory::on_heap(1 << 20))).unwrap();
    let groups = [group.into()];
    let request = ShareGroupDescribeRequest { group_ids: (&groups).into(), ..Default::default() };
    let group = cluster.call(Target::Coordinator(group), &request).unwrap().groups.iter().next().unwrap();
    assert_eq!(group.error_code, ErrorCode::NONE);
    group.members.len()
}

#[test]
#[ignore = "needs Kafka 4: tests/kafka/run client"]
fn a_group_is_shared_with_a_java_member() {
    let topic = create_with_group("shared");
    let (mut producer, mut member) = (producer(tcp(), config(Plain), |_| ()), join::<4>(Plain, topic, 1 << 16));
    let java = std::thread::spawn(move || java_peer(&[format!("share {topic} 200")]));
    let (mut accepted, mut sent, mut has_met_java) = (Vec::new(), 0, false);
    while !java.is_finished() {
        send(&mut producer, topic, sent..sent + 20);
        producer.flush().unwrap();
        sent += 20;
        let before = accepted.len();
        accepted.extend(std::iter::from_fn(|| accept(&mut member, 300)));
        has_met_java = has_met_java || accepted.len() > before && members(topic) == 2;
    }
    accepted.extend(java.join().unwrap().iter().map(|line| line.parse::<u32>().unwrap()));
    while accepted.len() < sent as usize {
        accepted.push(accept(&mut member, PATIENCE_MS).unwrap());
    }
    member.close().unwrap();
    accepted.sort_unstable();
    assert_eq!((accepted, has_met_java, members(topic)), (Vec::from_iter(0..sent), true, 0));
}

/// The protocol does not promise that a negative `max_records` waits for records and acquires none.
#[test]
#[ignore = "needs Kafka 4: tests/kafka/run client"]
fn the_idle_polls_of_closed_members_use_up_no_delivery() {
    let mut broker = connection(tcp(), config(Plain));
    broker.call(&ApiVersionsRequest::new("test", "1")).unwrap();
    assert!(*broker.machine().versions(ApiKey::SHARE_FETCH).end() >= 2, "idle polls need Kafka 4.2");
    client_simulation::trace::enable();
    let topic = create_with_group("idle");
    let mut producer = producer(tcp(), config(Plain), |_| ());
    let mut members = Vec::from_iter((0..6).map(|_| join::<4>(Plain, topic, 1 << 16)));
    let mut assigned_at = Instant::now();
    while assigned_at.elapsed() < Duration::from_secs(12) {
        for member in &mut members {
            assert_eq!(accept(member, 20), None);
            if member.machine().assignment().count() == 0 {
                assigned_at = Instant::now();
            }
        }
    }
    let mut survivor = members.remove(0);
    members.iter_mut().for_each(|member| member.close().unwrap());
    let log = client_simulation::trace::take_client_log(log::Level::Debug);
    assert!(log.iter().any(|line| line.contains("to end its idle poll")), "no member had an idle poll");
    send(&mut producer, topic, 0..30);
    producer.flush().unwrap();
    for _ in 0..30 {
        let receipt = survivor.recv_timeout(Duration::from_secs(10)).unwrap().unwrap().receipt;
        assert_eq!(receipt.delivery_count(), 1);
        survivor.accept(receipt).unwrap();
    }
    survivor.close().unwrap();
}

/// Two sockets serve three leaders, and the batches are larger than the record buffer.
#[test]
#[ignore = "needs Kafka 4: tests/kafka/run client"]
fn only_released_records_return_through_the_gateway() {
    let topic = create_with_group("verdicts");
    let mut producer = producer(tcp(), config(Plain), |config| config.linger_ms = 60_000);
    send(&mut producer, topic, 0..300);
    producer.flush().unwrap();
    let mut broker = connection(tcp(), config(Plain));
    let offered = broker.call(&ApiVersionsRequest::new("test", "1")).unwrap().api_keys;
    let can_renew = offered.iter().any(|api| api.api_key == ApiKey::SHARE_FETCH && api.max_version >= 2);
    let renewal = if can_renew { Ok(()) } else { Err(Error::Unsupported(ApiKey::SHARE_FETCH)) };
    let (mut member, mut deliveries) = (join::<2>(Gateway, topic, 300), Vec::new());
    let mut expected =
        Vec::from_iter((0..300).map(|number| (number, 1)).chain((0..300).step_by(10).map(|number| (number, 2))));
    while let Some(record) = member
        .recv_timeout(Duration::from_millis(if deliveries.len() < expected.len() { PATIENCE_MS } else { 3000 }))
        .unwrap()
    {
        let (number, count, receipt) = (number(record.value), record.delivery_count, record.receipt);
        deliveries.push((number, count));
        let result = match (number % 10, count) {
            (0, 1) => member.release(receipt),
            (1, _) => member.reject(receipt),
            (2, _) => {
                assert_eq!(member.renew(receipt), renewal);
                member.accept(receipt)
            }
            _ => member.accept(receipt),
        };
        result.unwrap();
    }
    member.close().unwrap();
    deliveries.sort_unstable();
    expected.sort_unstable();
    assert_eq!(deliveries, expected);
}

#[test]
#[ignore = "needs Kafka 4: tests/kafka/run client"]
fn a_successor_gets_the_rest_of_a_transactional_topic() {
    let topic = create_with_group("successor");
    java_peer(&[format!("transact {topic} 100")]);
    let mut accepted = Vec::new();
    for count in [33, 67] {
        let mut member = join::<4>(Plain, topic, 1 << 16);
        accepted.extend((0..count).map(|_| accept(&mut member, PATIENCE_MS).unwrap()));
        member.close().unwrap();
    }
    accepted.sort_unstable();
    assert_eq!(accepted, Vec::from_iter(0..100));
}

#[test]
#[ignore = "needs Kafka 4: tests/kafka/run client"]
fn large_records_from_three_leaders_are_read_in_pieces() {
    let topic = create_with_group("pieces");
    let sent = Vec::from_iter((0..12).map(|id| vec![id; [10, 2000, 100_000][usize::from(id % 3)]]));
    let mut producer = producer(tcp(), config(Plain), |config| config.linger_ms = 60_000);
    for (id, value) in (0..).zip(&sent) {
        producer.send_record(&Record::new(topic, value).partition(id / 4)).unwrap();
    }
    producer.flush().unwrap();
    let (mut member, mut received) = (join::<2>(Plain, topic, 300), vec![Vec::new(); sent.len()]);
    for value in &mut received {
        let receipt = match member.recv_timeout(Duration::from_millis(PATIENCE_MS)) {
            Ok(Some(record)) => {
                value.extend_from_slice(record.value.unwrap());
                record.receipt
            }
            Err(ConsumeError::Unreadable { cause: Unreadable::TooLarge { .. }, .. }) => {
                let receipt = member.unreadable().unwrap();
                let result = member.read_in_pieces(receipt, |piece| {
                    assert_eq!(piece.part, RecordPart::Value);
                    value.extend_from_slice(piece.bytes);
                });
                result.unwrap();
                receipt
            }
            other => panic!("{other:?}"),
        };
        assert_eq!(receipt.delivery_count(), 1);
        member.accept(receipt).unwrap();
    }
    member.close().unwrap();
    received.sort_unstable();
    assert!(received == sent);
}

#[test]
#[ignore = "needs Kafka 4: tests/kafka/run client"]
fn a_member_joins_only_a_group_that_has_chosen_its_start_offset() {
    let topic = create_with_group("started");
    let client = Client::new(config(Plain).bootstrap).grace_period(Duration::from_millis(PATIENCE_MS));
    client.share_consumer(topic, &[topic]).unwrap().close().unwrap();
    let error = client.grace_period(Duration::from_secs(3)).share_consumer("undecided", &[topic]).unwrap_err();
    assert_eq!(error.reason(), Some(Error::Invalid(Invalid::StartOffset)), "{error}");
}

#[test]
#[ignore = "needs Kafka 4: tests/kafka/run client"]
fn an_outage_costs_only_a_few_of_the_prefetched_jobs() {
    // A fetch acquires 50 jobs, so one of these outages begins while the member holds at least 25.
    for (name, good_jobs) in [("outage-early", 175), ("outage-late", 200)] {
        let jobs_by_delivery = fail_until_a_fifth_delivery(create_with_group(name), good_jobs);
        // Kafka may alternate between two groups of eight.
        assert!(jobs_by_delivery[4] <= 16, "{jobs_by_delivery:?}");
    }
}

/// Accepts the first jobs and releases the rest, until one has its fifth delivery. Counts the jobs by their delivery counts.
fn fail_until_a_fifth_delivery(topic: &'static str, good_jobs: u32) -> [u32; 6] {
    let mut producer = producer(tcp(), config(Plain), |_| ());
    for _ in 0..400 {
        producer.send_record(&Record::new(topic, b"job").partition(0)).unwrap();
        producer.flush().unwrap();
    }
    let mut member = join::<4>(Plain, topic, 1 << 16);
    let mut jobs_by_delivery = [0; 6];
    while jobs_by_delivery[5] == 0 {
        let receipt = member.recv_timeout(Duration::from_secs(120)).unwrap().unwrap().receipt;
        jobs_by_delivery[receipt.delivery_count() as usize] += 1;
        if jobs_by_delivery[1] <= good_jobs { member.accept(receipt) } else { member.release(receipt) }.unwrap();
    }
    jobs_by_delivery
}

#[test]
#[ignore = "needs Kafka 4: tests/kafka/run client"]
fn workers_that_close_after_one_job_lose_none_if_max_records_is_1() {
    run_short_lived_workers("one-job", 1, |client| client.configure_share(|config| config.max_records = 1));
}

#[test]
#[ignore = "needs Kafka 4: tests/kafka/run client"]
fn default_workers_that_close_after_one_job_lose_none() {
    run_short_lived_workers("default-one-job", 1, |client| client);
}

#[test]
#[ignore = "needs Kafka 4: tests/kafka/run client"]
fn default_workers_that_close_after_two_jobs_lose_none() {
    run_short_lived_workers("default-two-jobs", 2, |client| client);
}

/// Runs one worker after another, and expects every job to run once. A worker that asked all three leaders at once would use up a
/// delivery of jobs that it never runs.
fn run_short_lived_workers(name: &'static str, jobs_per_worker: u32, configure: fn(Client) -> Client) {
    const JOBS: u32 = 30;
    let topic = create_with_group(name);
    let mut producer = producer(tcp(), config(Plain), |_| ());
    // Each job has a batch of its own, because Kafka 4.1 acquires whole batches.
    for job in 0..JOBS {
        let value = job.to_string();
        producer.send_record(&Record::new(topic, value.as_bytes()).partition(job as i32 % 3)).unwrap();
        producer.flush().unwrap();
    }
    let patience = Duration::from_millis(PATIENCE_MS);
    let client = configure(Client::new(config(Plain).bootstrap).grace_period(patience));
    let mut done = Vec::new();
    for _ in 0..JOBS / jobs_per_worker {
        let mut worker = client.share_consumer(topic, &[topic]).unwrap();
        for _ in 0..jobs_per_worker {
            let job = worker.recv_timeout(patience).unwrap();
            let job = job.unwrap_or_else(|| panic!("Kafka has archived jobs that no worker saw; these ran: {done:?}"));
            let receipt = job.receipt;
            done.push(number(job.value));
            worker.accept(receipt).unwrap();
        }
        worker.close().unwrap();
    }
    done.sort_unstable();
    assert_eq!(done, Vec::from_iter(0..JOBS));
}

/// A worker whose polls acquired records would use up a delivery of the jobs that arrive while it runs its own.
#[test]
#[ignore = "needs Kafka 4: tests/kafka/run client"]
fn a_waiting_worker_acquires_only_the_job_that_it_runs_if_max_records_is_1() {
    let topic = create_with_group("waiting");
    let mut producer = producer(tcp(), config(Plain), |_| ());
    let mut send_to_each_partition = || {
        for partition in 0..3 {
            producer.send_record(&Record::new(topic, b"job").partition(partition)).unwrap();
        }
        producer.flush().unwrap();
    };
    let patience = Duration::from_millis(PATIENCE_MS);
    let client = Client::new(config(Plain).bootstrap).grace_period(patience);
    let client = client.configure_share(|config| config.max_records = 1);
    let mut delivery_counts = Vec::new();
    for job_count in [4, 1, 1] {
        let mut worker = client.share_consumer(topic, &[topic]).unwrap();
        for job in 0..job_count {
            // The first three jobs open the first worker's sessions. It then finds all brokers idle.
            if job == 3 {
                assert!(worker.recv_timeout(Duration::from_millis(1200)).unwrap().is_none());
            }
            if job == 3 || delivery_counts.is_empty() {
                send_to_each_partition();
            }
            let job = worker.recv_timeout(patience).unwrap().expect("a job is missing");
            let receipt = job.receipt;
            delivery_counts.push(job.delivery_count);
            worker.accept(receipt).unwrap();
        }
        worker.close().unwrap();
    }
    assert_eq!(delivery_counts, [1; 6]);
}
