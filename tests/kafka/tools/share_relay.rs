//! A proxy with every kind of tap, for `tests/kafka/relay`. It prints each share report with its group, the counts of jobs, and the
//! records of Produce and ShareFetch.
//!
//! It has the arguments of `examples/async_relay.rs`. The relay's buffers are those of a small device, and the observer of requests has
//! 512 bytes.

use embedded_io_adapters::tokio_1::FromTokio;
use kafka_view::compression::{Codec, Decompressor};
use kafka_view::events::{ChunkedEvents, Next};
use kafka_view::messages::produce::ProduceRequestView;
use kafka_view::messages::share_fetch::ShareFetchResponseView;
use kafka_view::records::BatchEvent;
use kafka_view::relay::{
    JobCounts, JobMemory, Memory, MessageHead, Observer, Relay, Report, RequestObserver, ResponseObserver, Tap,
};
use kafka_view::rewrite::Address;
use kafka_view::{DecodeErrorKind, ReadError, Str, Window, WithLifetime};
use tokio::net::tcp::{OwnedReadHalf, OwnedWriteHalf};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinSet;

type Outcome = Result<(), Box<dyn std::error::Error + Send + Sync>>;

const HOST: &str = "127.0.0.1";
const USAGE: &str = "usage: share_relay PORT ID=HOST:PORT...";

#[tokio::main(flavor = "current_thread")]
async fn main() -> Outcome {
    let mut args = std::env::args().skip(1);
    let base_port: u16 = args.next().ok_or(USAGE)?.parse()?;
    let mut listeners = JoinSet::new();
    for arg in args {
        let (id, broker) = arg.split_once('=').ok_or(USAGE)?;
        let listener = TcpListener::bind((HOST, base_port + id.parse::<u16>()?)).await?;
        listeners.spawn(listen(listener, broker.to_owned(), base_port));
    }
    listeners.join_next().await.ok_or(USAGE)??
}

async fn listen(listener: TcpListener, broker: String, base_port: u16) -> Outcome {
    loop {
        let (client, _) = listener.accept().await?;
        let connection = serve(client, broker.clone(), base_port);
        tokio::spawn(async { connection.await.inspect_err(|error| eprintln!("{error}")) });
    }
}

async fn serve(client: TcpStream, broker: String, base_port: u16) -> Outcome {
    let broker = TcpStream::connect(broker).await?;
    let advertise = |broker: Address<'_>| Some((HOST, base_port + u16::try_from(broker.broker_id?).ok()?));
    let mut memory = Memory::<256, 2048, 0, 16>::with_sizes();
    let mut job_memory = JobMemory::new();
    let mut request_buffer = [0; 512];
    let mut response_buffer = [0; 256];
    let mut produce_memory = vec![0; 4 << 20];
    let mut fetch_memory = vec![0; 4 << 20];
    let produced = Records::<ProduceRequestView<'_>>::new("produced", &mut produce_memory);
    let fetched = Records::<ShareFetchResponseView<'_>>::new("fetched", &mut fetch_memory);
    let request_taps = (RequestObserver::new(&mut request_buffer, Print), produced);
    let response_taps = (ResponseObserver::new(&mut response_buffer, Print), fetched);
    let relay = Relay::with_taps(&mut memory, advertise, request_taps, response_taps)
        .count_jobs(&mut job_memory, &print_counts);
    Ok(relay.run(halves(client)?, halves(broker)?).await?)
}

fn halves(socket: TcpStream) -> std::io::Result<(FromTokio<OwnedReadHalf>, FromTokio<OwnedWriteHalf>)> {
    socket.set_nodelay(true)?;
    let (reader, writer) = socket.into_split();
    Ok((FromTokio::new(reader), FromTokio::new(writer)))
}

fn print_counts(group_id: Option<Str<'_>>, counts: JobCounts) {
    let JobCounts { acknowledged, accepted, rejected, missed_messages, .. } = counts;
    println!("counts {} {acknowledged} {accepted} {rejected} {missed_messages}", group_id.unwrap_or_default());
}

/// Prints the records of one kind of message, as the witness in `Relayed.java` does.
struct Records<'m, M> {
    verb: &'static str,
    window: Window<'m>,
    decompressor: Decompressor<'m>,
    events: Option<ChunkedEvents<M>>,
    codec: Codec,
}

impl<'m, M> Records<'m, M> {
    fn new(verb: &'static str, memory: &'m mut [u8]) -> Self {
        let (window, memory) = memory.split_at_mut(1 << 20);
        let decompressor = Decompressor::new(memory, 64 << 20);
        Records { verb, window: Window::new(window), decompressor, events: None, codec: Codec::None }
    }
}

impl<M: WithLifetime> Tap for Records<'_, M> {
    fn begin(&mut self, head: &MessageHead<'_>) {
        self.events = head.events(&mut self.window);
    }

    fn read(&mut self, piece: &[u8]) {
        let Some(events) = &mut self.events else { return };
        let result = events.feed_with(piece, &mut self.window, &mut self.decompressor, |_, next| match next {
            Next::Records(Ok(BatchEvent::Begin(header))) => self.codec = header.codec(),
            Next::Records(Ok(BatchEvent::Record(record))) => {
                let [key, value] =
                    [record.key, record.value].map(|part| String::from_utf8_lossy(part.unwrap_or_default()));
                println!("record {} {} {} {key} {value}", self.verb, self.codec, record.offset);
            }
            Next::Records(Err(ReadError::Decode(error))) if error.kind == DecodeErrorKind::CrcMismatch => {
                println!("record {} damaged", self.verb);
            }
            Next::Records(Err(error)) => eprintln!("{error}"),
            _ => {}
        });
        if let Err(error) = result {
            eprintln!("{error}");
        }
    }
}

/// Prints the same lines as the witness in `Relayed.java`.
struct Print;

impl Observer for Print {
    fn observe(&mut self, group_id: Option<Str<'_>>, report: Report<'_>) {
        let line = match report {
            Report::Acquired { topic_id, partition_index, range } => format!(
                "acquired {topic_id}-{partition_index}: offsets {} to {}, delivery {}",
                range.first_offset, range.last_offset, range.delivery_count
            ),
            Report::Acknowledged { topic_id, partition_index, range } => format!(
                "acknowledged {topic_id}-{partition_index}: offsets {} to {}, type {}",
                range.first_offset, range.last_offset, range.acknowledge_type.0
            ),
            Report::AcknowledgementFailed { topic_id, partition_index, code } => {
                format!("refused {topic_id}-{partition_index}: error {}", code.0)
            }
            other => return println!("{other:?}"),
        };
        println!("share {} {line}", group_id.unwrap_or_default());
    }
}
