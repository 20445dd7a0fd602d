//! A gateway with 32 KB per connection that prints the acquired records and committed offsets that pass.
//!
//! It takes a port, and the ID and the address of each broker. Clients reach broker N at that port plus N:
//!
//! ```console
//! $ cargo run -p kafka-view --example async_relay -- 19090 1=localhost:9092 2=localhost:9094 3=localhost:9096
//! $ kcat -b localhost:19091 -L
//! ```

use embedded_io_adapters::tokio_1::FromTokio;
use kafka_view::messages::offset_fetch::CommittedOffset;
use kafka_view::messages::share_fetch::AcquiredRecordsView;
use kafka_view::relay::{Memory, Relay, Report};
use kafka_view::rewrite::Address;
use tokio::net::tcp::{ReadHalf, WriteHalf};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinSet;
use tokio::time::{Duration, sleep};

type Outcome = Result<(), Box<dyn std::error::Error + Send + Sync>>;

const HOST: &str = "127.0.0.1";
const USAGE: &str = "usage: async_relay PORT ID=HOST:PORT...";

#[tokio::main(flavor = "current_thread")]
async fn main() -> Outcome {
    let mut args = std::env::args().skip(1);
    let base_port = args.next().ok_or(USAGE)?.parse()?;
    let mut listeners = JoinSet::new();
    for arg in args {
        let (id, broker) = arg.split_once('=').ok_or(USAGE)?;
        let port = port_of(id.parse()?, base_port).ok_or("a broker's ID is too large for a port")?;
        listeners.spawn(listen(TcpListener::bind((HOST, port)).await?, broker.to_owned(), base_port));
    }
    Ok(listeners.join_next().await.ok_or(USAGE)??)
}

fn port_of(broker_id: i32, base_port: u16) -> Option<u16> {
    base_port.checked_add(broker_id.try_into().ok()?)
}

async fn listen(listener: TcpListener, broker: String, base_port: u16) {
    loop {
        match listener.accept().await {
            Ok((client, _)) => {
                let connection = serve(client, broker.clone(), base_port);
                tokio::spawn(async { connection.await.inspect_err(|error| eprintln!("{error}")) });
            }
            // The process may be out of file descriptors. Ending it would drop the responses of all open connections.
            Err(error) => {
                eprintln!("{error}");
                sleep(Duration::from_millis(100)).await;
            }
        }
    }
}

async fn serve(mut client: TcpStream, broker: String, base_port: u16) -> Outcome {
    let mut broker = TcpStream::connect(broker).await?;
    let advertise = |broker: Address<'_>| Some((HOST, port_of(broker.broker_id?, base_port)?));
    let mut memory = Memory::new();
    Ok(Relay::new(&mut memory, advertise, print).run(halves(&mut client)?, halves(&mut broker)?).await?)
}

fn halves(socket: &mut TcpStream) -> std::io::Result<(FromTokio<ReadHalf<'_>>, FromTokio<WriteHalf<'_>>)> {
    socket.set_nodelay(true)?;
    let (reader, writer) = socket.split();
    Ok((FromTokio::new(reader), FromTokio::new(writer)))
}

fn print(report: Report<'_>) {
    match report {
        Report::Acquired { topic_id, partition_index, range } => {
            let AcquiredRecordsView { first_offset: first, last_offset: last, delivery_count: delivery, .. } = range;
            println!("acquired {topic_id}-{partition_index}: offsets {first} to {last}, delivery {delivery}");
        }
        Report::Committed(CommittedOffset { group_id, topic_name, topic_id, partition_index, offset, .. }) => {
            let topic = topic_name.map_or_else(|| topic_id.unwrap_or_default().to_string(), |name| name.to_string());
            println!("committed {topic}-{partition_index}: group {}, offset {offset:?}", group_id.unwrap_or_default());
        }
        other => println!("{other:?}"),
    }
}
