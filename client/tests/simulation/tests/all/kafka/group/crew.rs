//! A topic that gets numbers all the time, and a group of the same name whose members come from several clients.

use super::super::setup::{Listener::*, *};
use client_simulation::model::Topic;
use kafka_view::ErrorCode;
use kafka_view::messages::find_coordinator::FindCoordinatorRequest;
use kafka_view::messages::incremental_alter_configs::{
    AlterConfigsResource, AlterableConfig, IncrementalAlterConfigsRequest,
};
use kafka_view_client::Config;
use kafka_view_client::adapters::{self, StdNetwork, TokioNetwork};
use kafka_view_client::blocking::{Cluster, GroupConsumer, Producer};
use kafka_view_client::cluster::{self, Target};
use kafka_view_client::group::{Fetched, GroupConfig, Memory};
use std::collections::{BTreeMap, BTreeSet};
use std::convert::Infallible;
use std::io::{BufRead, BufReader};
use std::process::{Child, Command, Stdio};
use std::sync::{Arc, Mutex};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};
use test_support::{java, project};

pub const PARTITIONS: i32 = 6;
const SESSION_TIMEOUT_MS: u32 = 20_000;
const STEP: Duration = Duration::from_millis(100);
const SHORT_JOB: Duration = Duration::from_millis(2);
/// It lasts for three sessions.
const LONG_JOB: Duration = Duration::from_secs(60);

pub struct Crew {
    pub topic: &'static str,
    /// All nodes, because one may be down.
    bootstrap: &'static str,
    producer: Producer<'static, StdNetwork>,
    sent: u32,
    members: Vec<Member>,
}

#[derive(Clone, Copy, Debug)]
pub enum Kind {
    Host,
    /// Our client with one socket and small buffers.
    Device,
    /// Our client on tokio, which runs concurrent jobs with `serve`.
    Jobs,
    Java,
    FranzGo,
    Librdkafka,
}

/// What one of our members does.
#[derive(Clone, Copy, Default, PartialEq)]
pub enum Order {
    #[default]
    Work,
    /// It stays in the group, and takes no records.
    Rest,
    Leave,
    Crash,
}

struct Member {
    kind: Kind,
    shared: Arc<Mutex<Shared>>,
    /// Runs our client, or reads another's output. It is `None` once the member has ended.
    thread: Option<JoinHandle<()>>,
    process: Option<Child>,
}

#[derive(Default)]
struct Shared {
    numbers: Vec<u32>,
    order: Order,
    /// The order that our member has last acted on.
    obeyed: Order,
    /// The partitions of our member, each with its ID.
    owned: Vec<(i32, String)>,
    /// Whether a `Jobs` member is to run one long job in each partition.
    wants_long_jobs: bool,
    /// The partitions that have had their long job, each with the job's number.
    long_jobs: BTreeMap<i32, u32>,
}

/// A row of `kafka-consumer-groups --describe`.
pub struct Row {
    pub partition: i32,
    pub lag: i64,
    pub member: String,
}

impl Crew {
    pub fn new(name: &'static str) -> Self {
        let topic = create(Topic::new(name, PARTITIONS));
        shorten_sessions(topic);
        let mut client = config(Plain);
        client.bootstrap = [0, 2, 4].map(|distance| format!("127.0.0.1:{}", port() + distance)).join(",").leak();
        Crew {
            topic,
            bootstrap: client.bootstrap,
            producer: producer(tcp(), client, |_| ()),
            sent: 0,
            members: Vec::new(),
        }
    }

    /// Starts a member, and waits until it has had records.
    pub fn join(&mut self, kind: Kind) -> usize {
        println!("{kind:?} joins after {} records", self.sent);
        let (shared, bootstrap, topic) = (Arc::new(Mutex::new(Shared::default())), self.bootstrap, self.topic);
        let mut process = self.command(kind).map(|mut command| command.stdout(Stdio::piped()).spawn().unwrap());
        let (output, ours) = (process.as_mut().and_then(|process| process.stdout.take()), shared.clone());
        let thread = thread::spawn(move || match output {
            None => run_ours(kind, GroupConfig::new(bootstrap, topic, &[topic]), &ours),
            Some(output) => {
                let numbers = BufReader::new(output).lines().filter_map(|line| line.unwrap().parse().ok());
                numbers.for_each(|number| ours.lock().unwrap().numbers.push(number));
            }
        });
        self.members.push(Member { kind, shared: shared.clone(), thread: Some(thread), process });
        self.produce_until("the new member has records", |_| shared.lock().unwrap().numbers.len() >= 20);
        self.members.len() - 1
    }

    pub fn leave(&mut self, member: usize) {
        self.end(member, Order::Leave, "-TERM");
    }

    pub fn crash(&mut self, member: usize) {
        self.end(member, Order::Crash, "-KILL");
    }

    /// Makes a `Jobs` member start a long job in each of its partitions. Waits until `count` of them run, and returns their numbers.
    pub fn start_long_jobs(&mut self, member: usize, count: usize) -> Vec<u32> {
        let shared = self.members[member].shared.clone();
        shared.lock().unwrap().wants_long_jobs = true;
        self.produce_until("the long jobs run", |_| shared.lock().unwrap().long_jobs.len() >= count);
        let mut shared = shared.lock().unwrap();
        shared.wants_long_jobs = false;
        std::mem::take(&mut shared.long_jobs).into_values().collect()
    }

    /// How often the members have processed a number.
    pub fn count_of(&self, number: u32) -> usize {
        self.numbers().into_iter().filter(|processed| *processed == number).count()
    }

    /// Goes on producing while `work` runs.
    pub fn meanwhile<T: Send>(&mut self, work: impl FnOnce() -> T + Send) {
        thread::scope(|scope| {
            let thread = scope.spawn(work);
            self.produce_until("the work is done", |_| thread.is_finished());
        });
    }

    /// Stops producing, and waits until Kafka's tool shows our members without lag. Every number must have arrived by then.
    pub fn drain(&mut self) {
        self.produce_until("our members have all partitions", |crew| crew.owners().len() == PARTITIONS as usize);
        self.audit();
    }

    /// Stops producing, and waits until Kafka's tool shows no lag. Every number must have arrived by then.
    pub fn audit(&mut self) {
        self.producer.flush().unwrap();
        let all = BTreeSet::from_iter(0..self.sent);
        self.wait_until("the group has no lag", Self::has_no_lag);
        let missed = Vec::from_iter(all.difference(&self.numbers().into_iter().collect()).copied());
        assert!(missed.is_empty(), "missed {missed:?}");
        println!("all {} records have arrived", self.sent);
    }

    pub fn repeats(&self) -> usize {
        self.numbers().len() - self.sent as usize
    }

    /// Gives an order to our members, and waits until they act on it.
    pub fn order_all(&mut self, order: Order) {
        self.living().for_each(|member| member.shared.lock().unwrap().order = order);
        self.wait_until("all obey", |crew| crew.living().all(|member| member.shared.lock().unwrap().obeyed == order));
    }

    /// The partitions that our members say they own, each with the member's ID.
    pub fn owners(&self) -> BTreeMap<i32, String> {
        self.living().flat_map(|member| member.shared.lock().unwrap().owned.clone()).collect()
    }

    pub fn describe(&self) -> Vec<Row> {
        let row = |cells: Vec<String>| Row {
            partition: cells[2].parse().unwrap(),
            lag: cells[5].parse().unwrap_or(i64::MAX),
            member: cells[6].clone(),
        };
        let rows = Vec::from_iter(self.tool("--offsets").into_iter().map(row));
        assert_eq!(rows.len(), PARTITIONS as usize);
        rows
    }

    pub fn member_count(&self) -> usize {
        self.tool("--members").len()
    }

    pub fn coordinator(&self) -> i32 {
        let request = FindCoordinatorRequest { key: self.topic.into(), ..Default::default() };
        let (config, mut memory) = (Config::new(self.bootstrap), cluster::Memory::on_heap(1 << 20));
        let mut cluster = Cluster::new(tcp(), &config, &mut memory).unwrap();
        let response = cluster.call(Target::Any, &request).unwrap();
        assert_eq!(response.error_code, ErrorCode::NONE);
        response.node_id
    }

    /// The cells of each row that `kafka-consumer-groups` prints for the group.
    fn tool(&self, table: &str) -> Vec<Vec<String>> {
        let server = ["tool", "consumer-groups", "--timeout", "60000", "--bootstrap-server", self.bootstrap];
        let output = java::cluster(&[&server[..], &["--describe", "--group", self.topic, table]].concat());
        println!("{output}");
        let rows = output.lines().filter(|line| line.starts_with(self.topic));
        rows.map(|row| row.split_whitespace().map(String::from).collect()).collect()
    }

    /// The program of another client. It prints each value in a line.
    fn command(&self, kind: Kind) -> Option<Command> {
        let (bootstrap, topic) = (self.bootstrap, self.topic);
        let (program, arguments) = match kind {
            Kind::Host | Kind::Device | Kind::Jobs => return None,
            Kind::Java => (
                project("tests/kafka/cluster"),
                format!(
                    "tool console-consumer --bootstrap-server {bootstrap} --group {topic} --topic {topic} --from-beginning \
                     --consumer-property group.protocol=consumer"
                ),
            ),
            Kind::FranzGo => {
                let program = concat!(env!("CARGO_TARGET_TMPDIR"), "/franz-go-member");
                let mut go = Command::new("go");
                go.current_dir(project("tests/kafka/franz-go")).args(["build", "-buildvcs=false", "-o", program]);
                assert!(go.status().expect("Go should be installed").success());
                (program.into(), format!("{bootstrap} {topic} {topic}"))
            }
            Kind::Librdkafka => {
                ("kcat".into(), format!("-b {bootstrap} -q -u -X auto.offset.reset=earliest -G {topic} {topic}"))
            }
        };
        let mut command = Command::new(program);
        if let Kind::Librdkafka = kind {
            match std::env::var("LIBRDKAFKA") {
                Ok(prefix) => command.env("LD_LIBRARY_PATH", prefix + "/lib").args(["-X", "group.protocol=consumer"]),
                Err(_) => command.args(["-X", &format!("session.timeout.ms={SESSION_TIMEOUT_MS}")]),
            };
        }
        command.args(arguments.split(' '));
        Some(command)
    }

    fn end(&mut self, number: usize, order: Order, signal: &str) {
        println!("member {number} ends with {signal} after {} records", self.sent);
        // After SIGTERM, kcat commits one more record without printing it. So none may be on its way.
        let needs_silence = matches!((self.members[number].kind, order), (Kind::Librdkafka, Order::Leave));
        if needs_silence {
            self.producer.flush().unwrap();
            self.wait_until("no record is on its way", Self::has_no_lag);
        }
        let member = &mut self.members[number];
        member.shared.lock().unwrap().order = order;
        if let Some(process) = &member.process {
            assert!(Command::new("kill").args([signal, &process.id().to_string()]).status().unwrap().success());
        }
        let thread = member.thread.take().unwrap();
        if !needs_silence {
            self.produce_until("the member has ended", |_| thread.is_finished());
        }
        thread.join().unwrap();
    }

    fn has_no_lag(&mut self) -> bool {
        self.describe().iter().all(|row| row.lag == 0)
    }

    fn living(&self) -> impl Iterator<Item = &Member> {
        self.members.iter().filter(|member| member.thread.is_some())
    }

    fn numbers(&self) -> Vec<u32> {
        self.members.iter().flat_map(|member| member.shared.lock().unwrap().numbers.clone()).collect()
    }

    #[track_caller]
    fn produce_until(&mut self, goal: &str, mut is_done: impl FnMut(&Self) -> bool) {
        self.wait_until(goal, |crew| {
            send(&mut crew.producer, crew.topic, crew.sent..crew.sent + 20);
            crew.sent += 20;
            crew.producer.run_for(STEP).unwrap();
            is_done(crew)
        });
    }

    #[track_caller]
    fn wait_until(&mut self, goal: &str, mut is_done: impl FnMut(&mut Self) -> bool) {
        let deadline = Instant::now() + Duration::from_millis(2 * PATIENCE_MS);
        while !is_done(self) {
            assert!(Instant::now() < deadline, "stuck while waiting until {goal}");
            assert!(!self.living().flat_map(|member| &member.thread).any(JoinHandle::is_finished), "a member has died");
            thread::sleep(STEP / 10);
        }
    }
}

impl Drop for Member {
    fn drop(&mut self) {
        self.shared.lock().unwrap().order = Order::Crash;
        if let Some(process) = &mut self.process {
            let _ = process.kill().and_then(|()| process.wait());
        }
    }
}

fn run_ours(kind: Kind, mut config: GroupConfig<'_>, shared: &Arc<Mutex<Shared>>) {
    (config.session_timeout_ms, config.auto_commit_ms) = (SESSION_TIMEOUT_MS, Some(2000));
    if let Kind::Jobs = kind {
        let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(2).enable_all().build().unwrap();
        return runtime.block_on(serve(&config, shared));
    }
    if let Kind::Host = kind {
        return work(GroupConsumer::new(tcp(), &config, &mut Memory::on_heap(4 << 20)).unwrap(), shared);
    }
    (config.consumer.client.request_buffer_len, config.consumer.window_len) = (512, 512);
    let mut memory = Memory::<_, 1, { PARTITIONS as usize }, 1, 3>::new(vec![0; config.memory_len(1, 4096)]);
    work(GroupConsumer::new(tcp(), &config, &mut memory).unwrap(), shared);
}

fn work(mut consumer: GroupConsumer<'_, StdNetwork>, shared: &Mutex<Shared>) {
    loop {
        let order = shared.lock().unwrap().order;
        let received = match order {
            Order::Work => consumer.recv_timeout(STEP).unwrap().map(|record| number(record.value)),
            Order::Rest => consumer.run_for(STEP).map(|()| None).unwrap(),
            Order::Leave => return consumer.commit().and_then(|()| consumer.close()).unwrap(),
            Order::Crash => return,
        };
        let (shared, machine) = (&mut *shared.lock().unwrap(), consumer.machine());
        shared.numbers.extend(received);
        shared.owned = machine.partitions().map(|status| (status.partition, machine.member_id().into())).collect();
        shared.obeyed = order;
    }
}

/// Runs jobs until the member is to leave or to crash. A crash drops the consumer and its jobs, and sends nothing more.
async fn serve(config: &GroupConfig<'_>, shared: &Arc<Mutex<Shared>>) {
    let mut memory = Memory::on_heap(4 << 20);
    let mut consumer = adapters::GroupConsumer::new(TokioNetwork::new().unwrap(), config, &mut memory).unwrap();
    let wait_for = async |order| {
        while shared.lock().unwrap().order != order {
            tokio::time::sleep(STEP).await;
        }
    };
    let busy_partitions = Arc::new(Mutex::new(BTreeSet::new()));
    let start = |record: Fetched<'_>| {
        let claim = PartitionClaim::new(&busy_partitions, record.partition);
        run_job(claim, number(record.value), shared.clone())
    };
    tokio::select! {
        result = consumer.serve(8, wait_for(Order::Leave), start) => result.unwrap(),
        () = wait_for(Order::Crash) => return,
    }
    consumer.close().await.unwrap();
}

/// A number counts as processed only at the end of its job.
async fn run_job(claim: PartitionClaim, number: u32, shared: Arc<Mutex<Shared>>) -> Result<(), Infallible> {
    let is_long = {
        let mut shared = shared.lock().unwrap();
        shared.wants_long_jobs && *shared.long_jobs.entry(claim.partition).or_insert(number) == number
    };
    tokio::time::sleep(if is_long { LONG_JOB } else { SHORT_JOB }).await;
    shared.lock().unwrap().numbers.push(number);
    Ok(())
}

/// Checks that a member runs only one job of a partition at a time.
struct PartitionClaim {
    busy_partitions: Arc<Mutex<BTreeSet<i32>>>,
    partition: i32,
}

impl PartitionClaim {
    fn new(busy_partitions: &Arc<Mutex<BTreeSet<i32>>>, partition: i32) -> Self {
        assert!(busy_partitions.lock().unwrap().insert(partition), "partition {partition} has two jobs");
        PartitionClaim { busy_partitions: busy_partitions.clone(), partition }
    }
}

impl Drop for PartitionClaim {
    fn drop(&mut self) {
        self.busy_partitions.lock().unwrap().remove(&self.partition);
    }
}

/// Makes a group notice changes and crashes sooner than by default.
fn shorten_sessions(group: &str) {
    const GROUP_RESOURCE: i8 = 32;
    let session = SESSION_TIMEOUT_MS.to_string();
    let configs = [("consumer.session.timeout.ms", &*session), ("consumer.heartbeat.interval.ms", "1000")];
    let configs = configs.map(|(name, value)| AlterableConfig {
        name: name.into(),
        value: Some(value.into()),
        ..Default::default()
    });
    let groups = [AlterConfigsResource {
        resource_type: GROUP_RESOURCE,
        resource_name: group.into(),
        configs: (&configs).into(),
        ..Default::default()
    }];
    let request = IncrementalAlterConfigsRequest { resources: (&groups).into(), ..Default::default() };
    let mut connection = connection(tcp(), config(Plain));
    assert_eq!(connection.call(&request).unwrap().responses.iter().next().unwrap().error_code, ErrorCode::NONE);
}
