//! A proxy that gives one tenant its own part of a Kafka cluster.
//!
//! Names of topics, groups and transactions get a prefix on their way to the cluster, and lose it on the way back. Lists show only
//! what has the prefix. Clients reach every broker through the proxy: broker N at PORT + N.
//!
//! ```console
//! $ cargo run --example tenant_proxy -- acme. 9000 1=localhost:9092 2=localhost:9093
//! $ kafka-console-producer.sh --bootstrap-server localhost:9001 --topic orders    # the topic acme.orders
//! ```
//!
//! The proxy separates names, not rights: a client that knows the ID of another tenant's topic can read it. For that, give the
//! proxy its own user with ACLs for the prefix.

use kafka_view::frame::{self, FrameKind};
use kafka_view::in_flight::{CorrelationError, InFlight, Received, Sent};
use kafka_view::rewrite::{Editor, Rewriter, mask_api_versions, narrow_api_versions};
use kafka_view::schema::{Entity, Value};
use kafka_view::{ApiKey, Str};
use std::io::{BufRead, BufReader, ErrorKind, Read, Write};
use std::net::{Shutdown, TcpListener, TcpStream};
use std::ops::RangeInclusive;
use std::process::ExitCode;
use std::sync::{Condvar, Mutex};
use std::thread;

type Result<T> = std::result::Result<T, Box<dyn std::error::Error>>;

/// Where clients reach the proxy.
const HOST: &str = "127.0.0.1";

/// Larger frames end the connection. This is Kafka's default for requests.
const MAX_FRAME: usize = 100 << 20;

/// The requests of a connection that can wait for a response. The next one waits until there is room.
const MAX_IN_FLIGHT: usize = 256;

struct Tenant {
    prefix: String,
    /// The port for broker 0.
    port: u16,
}

fn main() -> ExitCode {
    let args: Vec<_> = std::env::args().skip(1).collect();
    match run(&args) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("{error}\nusage: tenant_proxy PREFIX PORT BROKER_ID=HOST:PORT..");
            ExitCode::FAILURE
        }
    }
}

/// Listens for each broker.
fn run(args: &[String]) -> Result<()> {
    let [prefix, port, brokers @ ..] = args else { return Err("arguments are missing".into()) };
    let tenant = Tenant { prefix: prefix.clone(), port: port.parse()? };
    let mut listeners = Vec::new();
    for broker in brokers {
        let (id, address) = broker.split_once('=').ok_or("a broker needs an ID")?;
        let port = tenant.port.checked_add(id.parse()?).ok_or("the ID of a broker is too large")?;
        listeners.push((TcpListener::bind((HOST, port))?, address));
    }
    thread::scope(|scope| {
        for (listener, address) in listeners {
            let tenant = &tenant;
            scope.spawn(move || {
                for client in listener.incoming() {
                    scope.spawn(move || report(connect(tenant, client, address)));
                }
            });
        }
    });
    Ok(())
}

fn report(result: Result<()>) {
    let Err(error) = result else { return };
    // Either side may close the connection while the other one still sends.
    let kind = error.downcast_ref::<std::io::Error>().map(std::io::Error::kind);
    if !matches!(kind, Some(ErrorKind::BrokenPipe | ErrorKind::ConnectionReset)) {
        eprintln!("a connection ended: {error}");
    }
}

/// A connection of a client through the proxy.
struct Connection<'t> {
    tenant: &'t Tenant,
    client: TcpStream,
    broker: TcpStream,
    in_flight: Mutex<InFlight<MAX_IN_FLIGHT>>,
    /// Wakes the requests when there is room in `in_flight`.
    answered: Condvar,
}

/// Forwards what a client and a broker send, until either of them closes the connection.
fn connect(tenant: &Tenant, client: std::io::Result<TcpStream>, address: &str) -> Result<()> {
    let client = client?;
    let broker = TcpStream::connect(address)?;
    client.set_nodelay(true)?;
    broker.set_nodelay(true)?;
    let connection = Connection { tenant, client, broker, in_flight: Mutex::default(), answered: Condvar::new() };
    thread::scope(|scope| {
        scope.spawn(|| {
            report(connection.forward_requests());
            // The broker still answers what it has received, and then closes the connection.
            let _ = connection.broker.shutdown(Shutdown::Write);
        });
        let result = connection.forward_responses();
        let _ = connection.client.shutdown(Shutdown::Both);
        let _ = connection.broker.shutdown(Shutdown::Both);
        // A request that waits for room gets it, and finds the connection closed.
        *connection.in_flight.lock().unwrap() = InFlight::new();
        connection.answered.notify_one();
        result
    })
}

impl Connection<'_> {
    fn forward_requests(&self) -> Result<()> {
        let mut rewriter = self.tenant.request_rewriter();
        let mut client = BufReader::new(&self.client);
        let (mut frame, mut changed) = (Vec::new(), Vec::new());
        while read_frame(&mut client, &mut frame)? {
            if let Some(start) = mask_api_versions(&frame) {
                frame[..start.len()].copy_from_slice(&start);
            }
            let request = &frame[frame::PREFIX..];
            let in_flight = self.in_flight.lock().unwrap();
            let has_room = self.answered.wait_while(in_flight, |in_flight| in_flight.len() == MAX_IN_FLIGHT);
            let sent = has_room.unwrap().request(request)?;
            changed.clear();
            if sent != Sent::Token {
                rewriter.append_request(request, &mut changed)?;
            }
            (&self.broker).write_all(if changed.is_empty() { &frame } else { &changed })?;
        }
        Ok(())
    }

    fn forward_responses(&self) -> Result<()> {
        let mut rewriter = self.tenant.response_rewriter();
        let mut broker = BufReader::new(&self.broker);
        let (mut frame, mut changed) = (Vec::new(), Vec::new());
        while read_frame(&mut broker, &mut frame)? {
            let response = &frame[frame::PREFIX..];
            let received = match self.in_flight.lock().unwrap().response(response) {
                // Some brokers answer a Produce request with acks=0.
                Err(CorrelationError::UnwantedResponse(_)) => continue,
                received => received?,
            };
            self.answered.notify_one();
            changed.clear();
            if let Received::Response(answer) = received {
                if answer.request.api_key == ApiKey::API_VERSIONS {
                    changed.resize(frame.len(), 0);
                    let len = narrow_api_versions(response, answer.version, allowed_versions, &mut changed)?;
                    changed.truncate(len);
                } else {
                    rewriter.append_response(answer.request.api_key, answer.version, response, &mut changed)?;
                }
            }
            (&self.client).write_all(if changed.is_empty() { &frame } else { &changed })?;
        }
        Ok(())
    }
}

/// Reads the next frame with its length. Returns `false` at the end of the connection.
fn read_frame(from: &mut impl BufRead, frame: &mut Vec<u8>) -> Result<bool> {
    frame.clear();
    if from.fill_buf()?.is_empty() {
        return Ok(false);
    }
    from.take(frame::PREFIX as u64).read_to_end(frame)?;
    let length = frame::length(frame, FrameKind::Raw, MAX_FRAME)?;
    from.take(length as u64).read_to_end(frame)?;
    frame::split(frame, FrameKind::Raw, MAX_FRAME)?; // an error if the connection ended inside
    Ok(true)
}

impl Tenant {
    /// Adds the prefix.
    fn request_rewriter(&self) -> Rewriter<impl Editor> {
        let patterns = [Entity::TopicPattern, Entity::TransactionalIdPattern];
        let prefix = self.prefix.as_bytes();
        Rewriter::new(&[Entity::RENAMING, &patterns].concat(), move |field| {
            let Value::String(name) = field.value() else { return };
            if name.is_empty() && field.entity() != Entity::GroupId {
                // It identifies nothing.
            } else if patterns.contains(&field.entity()) {
                field.replace_pieces(&[br"\Q", prefix, br"\E(?:", name.as_bytes(), b")"]);
            } else {
                field.replace_pieces(&[prefix, name.as_bytes()]);
            }
        })
    }

    /// Removes the prefix, and everything without it. Replaces the addresses of brokers by those of the proxy.
    fn response_rewriter(&self) -> Rewriter<impl Editor> {
        let others = [Entity::ErrorMessage, Entity::Host, Entity::Port, Entity::TopicPattern];
        let prefix = self.prefix.as_str();
        let pattern_start = format!(r"\Q{prefix}\E(?:");
        Rewriter::new(&[Entity::RENAMING, &others].concat(), move |field| match (field.entity(), field.value()) {
            (Entity::Host | Entity::Port, _) => {
                let Some(address) = field.address() else { return };
                let port = address.broker_id.and_then(|id| self.port.checked_add(id.try_into().ok()?));
                // Clients cannot connect to port 0, so they do not reach the wrong node.
                field.replace_address(HOST, port.unwrap_or(0));
            }
            (Entity::ErrorMessage, Value::String(text)) => {
                field.replace(text.to_string().replace(prefix, "").as_str());
            }
            (Entity::TopicPattern, Value::String(pattern)) => {
                let pattern = pattern.to_string();
                let own = pattern.strip_prefix(&pattern_start).and_then(|rest| rest.strip_suffix(')'));
                own.into_iter().for_each(|own| field.replace(own));
            }
            (entity, Value::String(name)) if Entity::NAMES.contains(&entity) && !name.is_empty() => {
                match name.as_bytes().strip_prefix(prefix.as_bytes()) {
                    Some(name) => field.replace(Str::from(name)),
                    None => field.remove_element(),
                }
            }
            _ => {}
        })
    }
}

/// The versions that the proxy can read. A page of DescribeTopicPartitions may end at another tenant's topic, so clients have to
/// use Metadata instead.
fn allowed_versions(api_key: ApiKey) -> Option<RangeInclusive<i16>> {
    api_key.versions().filter(|_| api_key != ApiKey::DESCRIBE_TOPIC_PARTITIONS)
}

#[cfg(test)]
mod tests {
    use super::*;
    use kafka_view::messages::produce::{ProduceRequest, ProduceResponse};

    /// Sends a Produce request with each of these `acks` through the proxy, to a broker that then answers these correlation IDs.
    /// Returns the IDs that reach the client, and whether the connection ends without an error.
    fn converse(acks: &[i16], answers: &[i32]) -> (Vec<i32>, bool) {
        let [proxy, cluster] = [(); 2].map(|()| TcpListener::bind((HOST, 0)).unwrap());
        let client = TcpStream::connect(proxy.local_addr().unwrap()).unwrap();
        let address = cluster.local_addr().unwrap().to_string();
        let tenant = Tenant { prefix: "a.".into(), port: 9000 };
        let proxy = thread::spawn(move || connect(&tenant, Ok(proxy.accept().unwrap().0), &address).is_ok());
        let mut broker = BufReader::new(cluster.accept().unwrap().0);
        broker.get_ref().set_read_timeout(Some(std::time::Duration::from_secs(60))).unwrap();

        let mut frame = Vec::new();
        for (id, &acks) in (0..).zip(acks) {
            frame.clear();
            frame::append_request(&ProduceRequest { acks, ..Default::default() }, 9, id, None, &mut frame).unwrap();
            (&client).write_all(&frame).unwrap();
            assert!(read_frame(&mut broker, &mut frame).unwrap());
        }
        frame.clear();
        for &id in answers {
            frame::append_response(&ProduceResponse::default(), 9, id, &mut frame).unwrap();
        }
        broker.into_inner().write_all(&frame).unwrap();

        let mut client = BufReader::new(client);
        let mut ids = Vec::new();
        while read_frame(&mut client, &mut frame).unwrap() {
            ids.push(frame::decode_response::<ProduceRequest>(&frame[frame::PREFIX..], 9).unwrap().0);
        }
        (ids, proxy.join().unwrap())
    }

    #[test]
    fn drops_the_answer_to_acks_0() {
        assert_eq!(converse(&[0, 1], &[0, 1]), (vec![1], true));
    }

    #[test]
    fn closes_the_connection_at_any_other_unknown_correlation_id() {
        assert_eq!(converse(&[1], &[5]), (vec![], false));
    }
}
