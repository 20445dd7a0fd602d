//! A proxy with 36 KiB of RAM per connection. It prints the acquired records, and the committed offsets that clients fetch. Every ten
//! seconds, it also prints how the jobs of each share group have ended.
//!
//! It takes a port, and the ID and the address of each broker. Clients reach broker N at that port plus N:
//!
//! ```console
//! $ cargo run -p kafka-view --example async_relay -- 19090 1=localhost:9092 2=localhost:9094 3=localhost:9096
//! $ kcat -b localhost:19091 -L
//! ```

use embedded_io_adapters::tokio_1::FromTokio;
use kafka_view::Str;
use kafka_view::messages::offset_fetch::CommittedOffset;
use kafka_view::messages::share_fetch::AcquiredRecordsView;
use kafka_view::relay::{JobCounts, JobMemory, Memory, Relay, Report};
use kafka_view::rewrite::Address;
use socket2::{SockRef, TcpKeepalive};
use std::collections::{BTreeMap, BTreeSet};
use std::io::{Write, stderr, stdout};
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use std::sync::mpsc::{SyncSender, sync_channel};
use std::sync::{LazyLock, Mutex};
use tokio::net::tcp::{OwnedReadHalf, OwnedWriteHalf};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinSet;
use tokio::time::{Duration, sleep};

type Outcome = Result<(), Box<dyn std::error::Error + Send + Sync>>;

const HOST: &str = "127.0.0.1";
const USAGE: &str = "usage: async_relay PORT ID=HOST:PORT...";
/// Clients choose the group IDs, so further groups share one sum.
const MAX_GROUPS: usize = 1000;

static JOBS: Mutex<BTreeMap<Option<String>, JobCounts>> = Mutex::new(BTreeMap::new());
static REPORTS: LazyLock<Log> = LazyLock::new(|| Log::new(stdout()));
static ERRORS: LazyLock<Log> = LazyLock::new(|| Log::new(stderr()));

#[tokio::main(flavor = "current_thread")]
async fn main() -> Outcome {
    let mut args = std::env::args().skip(1);
    let base_port = args.next().ok_or(USAGE)?.parse()?;
    let mut brokers = Vec::new();
    for arg in args {
        let (id, address) = arg.split_once('=').ok_or(USAGE)?;
        let id = id.parse()?;
        let port = port_of(id, base_port).ok_or("a broker's ID is too large for a port")?;
        brokers.push(Broker { id, address: address.to_owned(), port });
    }
    let brokers: &'static [Broker] = brokers.leak();
    let mut listeners = JoinSet::new();
    for broker in brokers {
        listeners.spawn(listen(TcpListener::bind((HOST, broker.port)).await?, &broker.address, brokers));
    }
    tokio::spawn(print_jobs());
    Ok(listeners.join_next().await.ok_or(USAGE)??)
}

struct Broker {
    id: i32,
    address: String,
    /// The proxy's port for this broker.
    port: u16,
}

fn port_of(broker_id: i32, base_port: u16) -> Option<u16> {
    base_port.checked_add(broker_id.try_into().ok()?)
}

async fn listen(listener: TcpListener, address: &'static str, brokers: &'static [Broker]) {
    loop {
        match listener.accept().await {
            Ok((client, _)) => {
                let connection = serve(client, address, brokers);
                tokio::spawn(async { connection.await.inspect_err(|error| ERRORS.print(error.to_string())) });
            }
            // The process may be out of file descriptors. Ending it would drop the responses of all open connections.
            Err(error) => {
                ERRORS.print(error.to_string());
                sleep(Duration::from_millis(100)).await;
            }
        }
    }
}

async fn serve(client: TcpStream, address: &str, brokers: &[Broker]) -> Outcome {
    let broker = TcpStream::connect(address).await.map_err(|error| format!("cannot connect to {address}: {error}"))?;
    let mut memory = Memory::new();
    let mut job_memory = JobMemory::new();
    let relay =
        Relay::new(&mut memory, |address| advertise(address, brokers), |report| REPORTS.print(describe(report)));
    Ok(relay.count_jobs(&mut job_memory, &count).run(halves(client)?, halves(broker)?).await?)
}

/// Dropping an owned half tells the peer that no more bytes follow. Keepalive ends the connection if the peer has vanished.
fn halves(socket: TcpStream) -> std::io::Result<(FromTokio<OwnedReadHalf>, FromTokio<OwnedWriteHalf>)> {
    socket.set_nodelay(true)?;
    SockRef::from(&socket).set_tcp_keepalive(&TcpKeepalive::new().with_time(Duration::from_secs(60)))?;
    let (reader, writer) = socket.into_split();
    Ok((FromTokio::new(reader), FromTokio::new(writer)))
}

fn advertise(address: Address<'_>, brokers: &[Broker]) -> Option<(&'static str, u16)> {
    static UNSERVED: Mutex<BTreeSet<i32>> = Mutex::new(BTreeSet::new());
    let id = address.broker_id?;
    let broker = brokers.iter().find(|broker| broker.id == id);
    if broker.is_none() && UNSERVED.lock().unwrap().insert(id) {
        let Address { host, port, .. } = address;
        ERRORS.print(format!("clients cannot reach broker {id}: add the argument {id}={host}:{port}"));
    }
    Some((HOST, broker?.port))
}

fn count(group_id: Option<Str<'_>>, counts: JobCounts) {
    let mut jobs = JOBS.lock().unwrap();
    let group = group_id.map(|id| id.to_string());
    let has_room = jobs.len() < MAX_GROUPS || jobs.contains_key(&group);
    *jobs.entry(group.filter(|_| has_room)).or_default() += counts;
}

async fn print_jobs() {
    loop {
        sleep(Duration::from_secs(10)).await;
        for (group, counts) in JOBS.lock().unwrap().iter() {
            REPORTS.print(format!("jobs of {}: {counts:?}", group.as_deref().unwrap_or("unknown or further groups")));
        }
    }
}

fn describe(report: Report<'_>) -> String {
    match report {
        Report::Acquired { topic_id, partition_index, range } => {
            let AcquiredRecordsView { first_offset: first, last_offset: last, delivery_count: delivery, .. } = range;
            format!("acquired {topic_id}-{partition_index}: offsets {first} to {last}, delivery {delivery}")
        }
        Report::Committed(CommittedOffset { group_id, topic_name, topic_id, partition_index, offset, .. }) => {
            let topic = topic_name.map_or_else(|| topic_id.unwrap_or_default().to_string(), |name| name.to_string());
            format!("committed {topic}-{partition_index}: group {}, offset {offset:?}", group_id.unwrap_or_default())
        }
        other => format!("{other:?}"),
    }
}

/// Prints from another thread, so that an output that is closed or not read cannot stop the traffic.
struct Log {
    lines: SyncSender<String>,
    dropped: AtomicUsize,
}

impl Log {
    fn new(mut output: impl Write + Send + 'static) -> Self {
        let (lines, queue) = sync_channel(100_000);
        std::thread::spawn(move || queue.iter().try_for_each(|line| writeln!(output, "{line}")));
        Log { lines, dropped: AtomicUsize::new(0) }
    }

    fn print(&self, mut line: String) {
        let dropped = self.dropped.swap(0, Relaxed);
        if dropped > 0 {
            line = format!("({dropped} lines were dropped)\n{line}");
        }
        if self.lines.try_send(line).is_err() {
            self.dropped.fetch_add(dropped + 1, Relaxed);
        }
    }
}
