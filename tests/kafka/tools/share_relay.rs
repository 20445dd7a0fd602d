//! A gateway with both observers, for `tests/kafka/relay`. It prints each share report with its group.
//!
//! It has the arguments of `examples/async_relay.rs`. Its buffers are those of a small device, and the observer of requests has 512 bytes.

use embedded_io_adapters::tokio_1::FromTokio;
use kafka_view::Str;
use kafka_view::relay::{Memory, Observer, Relay, Report};
use kafka_view::rewrite::Address;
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
    let mut memory = Memory::<256, 1024, 256, 16>::with_sizes();
    let mut buffer = [0; 512];
    let relay = Relay::with_observer(&mut memory, advertise, Print).observe_requests(&mut buffer, Print);
    Ok(relay.run(halves(client)?, halves(broker)?).await?)
}

fn halves(socket: TcpStream) -> std::io::Result<(FromTokio<OwnedReadHalf>, FromTokio<OwnedWriteHalf>)> {
    socket.set_nodelay(true)?;
    let (reader, writer) = socket.into_split();
    Ok((FromTokio::new(reader), FromTokio::new(writer)))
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
