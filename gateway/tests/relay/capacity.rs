//! With its default limits, the gateway fits into 64 MB: a large cluster, every connection in use and the worst requests, at once.

mod cluster;
mod load;

use crate::relay::all_topics;
use crate::support::pki::{DAY, install_ca, root_ca, subject};
use crate::support::{self, Client, Gateway, Scratch, Wire};
use kafka_view::frame;
use kafka_view::messages::fetch::FetchRequest;
use kafka_view::messages::heartbeat::HeartbeatRequest;
use kafka_view::messages::produce::ProduceRequest;
use load::{Load, Manner, Ports};
use std::io::{self, ErrorKind, Read, Write};
use std::process::Command;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::{Duration, Instant};
use tokio_rustls::rustls::{ClientConfig, version::TLS13};

/// The default of `limits.connections`.
const CONNECTIONS: usize = 200;

/// The shortest wave. It is longer than a stalled client may keep memory that others wait for.
const WAVE: Duration = Duration::from_secs(25);

const PATIENCE: Duration = Duration::from_secs(180);

#[test]
#[ignore = "needs the setup of gateway/tests/clients/capacity"]
fn the_worst_load_fits_into_64_mb() {
    run(&cluster::start(None), Default::default(), None);
}

#[test]
#[ignore = "needs the setup of gateway/tests/clients/capacity"]
fn the_worst_load_fits_into_64_mb_with_tls() {
    let (ca, files) = (root_ca("ca"), Scratch::new());
    run(
        &cluster::start(Some(ca.issue(subject("broker", DAY)).server())),
        install_ca(&ca, &files),
        Some(&ca.client(&TLS13, None)),
    );
}

fn run(cluster: &str, [listener_tls, upstream_tls]: [String; 2], tls: Option<&Arc<ClientConfig>>) {
    let [large_tenant, read_only, compressing] = [(); 3].map(|()| support::free_ports());
    let listener = |port, settings: &str| format!("[[listener]]\nlisten = '127.0.0.1:{port}'\nports = 8\n{settings}\n");
    let settings = [
        "prefix = 'a.'\ncache_seconds = 1\ncompress = 'zstd'\n".to_owned(),
        listener(large_tenant, &format!("prefix = '{}'", cluster::LARGE_TENANT)),
        listener(read_only, "read_only = true\ncache_seconds = 60"),
        listener(compressing, "compress = 'zstd'"),
    ];
    let settings = settings.map(|listener| listener + &listener_tls).concat() + &upstream_tls;
    // This restores the default, which `Gateway::start` would raise.
    let settings = settings + "[limits]\nconnect_seconds = 10";
    let gateway = Gateway::start(cluster, &settings);
    let loads = load::all(&Ports { small_tenant: gateway.port, large_tenant, read_only, compressing });

    // Clients that stall keep the pool from others, so the first wave has none.
    for manners in [&[Manner::Eager][..], &[Manner::Deaf], &[Manner::Eager, Manner::Deaf, Manner::Stalled]] {
        let (sockets, [list, produce, fetch]) = thread::scope(|scope| {
            let wave = scope.spawn(|| wave(&gateway, tls, &loads, manners));
            let mut sockets = 0;
            while !wave.is_finished() {
                sockets = sockets.max(socket_memory(&gateway));
                thread::sleep(Duration::from_millis(500));
            }
            (sockets, wave.join().unwrap())
        });
        let peak = gateway.peak_memory();
        println!("{manners:?}: peaks of {peak} KB resident and {sockets} KB in sockets");
        println!("  at worst {list:.1?} to list, {produce:.1?} to produce, {fetch:.1?} to fetch");
        assert!(sockets > 0, "ss found none of the gateway's sockets");
        assert!(peak + sockets < 64_000_000 / 1024);
        wait_for_connections(&gateway, 0);
    }
    assert_eq!(gateway.count("panicked"), 0);
}

/// The kilobytes that the kernel has charged to the gateway's sockets: received, queued for sending, and reserved.
fn socket_memory(gateway: &Gateway) -> u32 {
    let output =
        Command::new("ss").args(["--tcp", "--numeric", "--memory", "--processes", "--oneline"]).output().unwrap();
    let (table, owner) = (String::from_utf8_lossy(&output.stdout), format!("pid={},", gateway.process.id()));
    let sockets = table.lines().filter(|line| line.contains(&owner));
    let fields = sockets.flat_map(|line| line.split_once("skmem:(").unwrap().1.split(','));
    fields.filter_map(|field| field.strip_prefix(['r', 'w', 'f'])?.parse::<u32>().ok()).sum::<u32>() / 1024
}

/// Fills all connections, and keeps up the load until the good producer and consumer are done.
/// Returns the slowest round of each good client.
fn wave(gateway: &Gateway, tls: Option<&Arc<ClientConfig>>, loads: &[Load], manners: &[Manner]) -> [Duration; 3] {
    let open = |port| {
        let socket = Client::connect(port).stream;
        socket.set_read_timeout(Some(PATIENCE))?;
        socket.set_write_timeout(Some(PATIENCE))?;
        Wire::client(socket, tls)
    };
    let connect = |port| {
        let mut client = Client::new(open(port).unwrap());
        client.call(&HeartbeatRequest::default(), 4, |_| ());
        client
    };
    let good = [list_topics, produce, fetch].map(|work| (work, connect(gateway.port)));
    let kinds = manners.iter().flat_map(|&manner| loads.iter().map(move |load| (load, manner)));
    let bad: Vec<_> = kinds.cycle().take(CONNECTIONS - good.len()).map(|kind| (kind, connect(kind.0.port))).collect();
    wait_for_connections(gateway, CONNECTIONS);

    let is_over = &AtomicBool::new(false);
    thread::scope(|scope| {
        for ((load, manner), client) in bad {
            scope.spawn(move || {
                let mut stream = Ok(client.stream);
                while stream.and_then(|stream| misbehave(stream, &load.frames, manner, is_over)).is_err()
                    && !is_over.load(Ordering::Relaxed)
                {
                    thread::sleep(Duration::from_secs(1));
                    stream = open(load.port);
                }
            });
        }
        let [lister, producer, consumer] = good.map(|(work, client)| scope.spawn(move || behave(work, client)));
        let (produced, fetched) = (producer.join(), consumer.join());
        // Filtering 35,000 topics takes many turns on a saturated thread, so the last list may arrive after the load.
        is_over.store(true, Ordering::Relaxed);
        [lister.join(), produced, fetched].map(|result| result.expect("a good client was not served"))
    })
}

/// Repeats some work on one connection, and returns the time of the slowest round.
fn behave(work: fn(&mut Client<Wire>), mut client: Client<Wire>) -> Duration {
    let (end, mut slowest) = (Instant::now() + WAVE, Duration::ZERO);
    while Instant::now() < end {
        thread::sleep(Duration::from_secs(1));
        let start = Instant::now();
        work(&mut client);
        slowest = slowest.max(start.elapsed());
    }
    slowest
}

fn list_topics(client: &mut Client<Wire>) {
    client.call(&all_topics(), 12, |response| {
        assert!(response.topics.iter().map(|topic| topic.name.unwrap()).eq(["0", "1", "2"]));
    });
}

fn produce(client: &mut Client<Wire>) {
    client.stream.write_all(&load::produce(1, 1, &load::batch(100_000), 13)).unwrap();
    let answer = client.receive();
    let (_, response) = frame::decode_response::<ProduceRequest>(&answer, 13).unwrap();
    assert_eq!(response.throttle_time_ms, cluster::SIGNATURE);
}

fn fetch(client: &mut Client<Wire>) {
    client.stream.write_all(&load::fetch(0..1, 17)).unwrap();
    let answer = client.receive();
    let (_, response) = frame::decode_response::<FetchRequest>(&answer, 17).unwrap();
    let partition = response.responses.iter().next().unwrap().partitions.iter().next().unwrap();
    assert!(partition.records.unwrap().as_bytes() == cluster::RECORDS);
}

/// Sends the frames again and again until the wave is over. Fails if the gateway closes the connection.
fn misbehave(mut stream: Wire, frames: &[u8], manner: Manner, is_over: &AtomicBool) -> io::Result<()> {
    let moved = |result: io::Result<usize>| match result {
        Ok(0) => Err(ErrorKind::UnexpectedEof.into()),
        Err(error) if error.kind() == ErrorKind::WouldBlock => Ok(0),
        other => other,
    };
    stream.socket.set_nonblocking(true)?;
    let (mut unsent, mut received) =
        (&frames[..frames.len() - usize::from(manner == Manner::Stalled)], vec![0; 1 << 20]);
    while !is_over.load(Ordering::Relaxed) {
        if !unsent.is_empty() {
            unsent = &unsent[moved(stream.write(unsent))?..];
        } else if manner != Manner::Stalled {
            unsent = frames;
        }
        moved(stream.flush().map(|()| 1))?;
        // With TLS, a read returns one record.
        for _ in 0..if manner == Manner::Deaf { 0 } else { 1 + usize::from(stream.tls.is_some()) } {
            moved(stream.read(&mut received))?;
        }
        thread::sleep(Duration::from_millis(100));
    }
    // A reset discards the requests that are still in the socket.
    socket2::SockRef::from(&stream.socket).set_linger(Some(Duration::ZERO))
}

fn wait_for_connections(gateway: &Gateway, expected: usize) {
    let start = Instant::now();
    loop {
        let metrics = gateway.page("/metrics").1;
        let gauges = metrics.lines().filter(|line| line.starts_with("kafka_gateway_connections{"));
        let open: usize = gauges.map(|line| line.rsplit(' ').next().unwrap().parse::<usize>().unwrap()).sum();
        if open == expected {
            return;
        }
        assert!(start.elapsed() < PATIENCE, "{open} connections instead of {expected}");
        thread::sleep(Duration::from_millis(200));
    }
}
