//! The main loop: new connections and signals.

use super::accept::accept;
use super::error::Error;
use super::gateway::Gateway;
use super::prepared::Prepared;
use crate::config::Config;
use crate::listener::ProcessState;
use crate::spool::{Spools, Unready};
use crate::telemetry::monitor::{self, Check};
use crate::upstream::{self, Upstream};
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;
use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::watch;
use tokio::time::{sleep, timeout};
use tracing::{error, info, warn};

/// The pause after accepting has failed, most likely because too many files are open.
const ACCEPT_PAUSE: Duration = Duration::from_millis(100);

/// Serves until a signal ends it. SIGHUP reads the configuration at `path` again, with the files that it names.
pub async fn run(prepared: Prepared, path: Option<&Path>) -> Result<(), Error> {
    let signal = |kind| signal(kind).map_err(Error::Signals);
    let (mut terminate, mut interrupt) = (signal(SignalKind::terminate())?, signal(SignalKind::interrupt())?);
    let mut hangup = signal(SignalKind::hangup())?;
    let (process, metrics) = (Arc::new(ProcessState::new(&prepared.config.limits)), prepared.config.metrics);
    let mut gateway = Gateway::open(prepared, process.clone(), None)?;
    let (upstream, current) = watch::channel(Some(gateway.shared.upstream.clone()));
    if let Some(address) = metrics {
        let spools = process.spools.clone();
        let health = move |check| health(check, current.borrow().clone(), spools.clone());
        let served = monitor::serve(address, process.metrics.clone(), health);
        served.await.map_err(|error| Error::Metrics(address, error))?;
    }
    gateway.announce();
    loop {
        tokio::select! {
            (socket, accepted) = process.sockets.accept() => match (accepted, gateway.route(socket)) {
                (Ok((stream, peer)), Some((listener, node))) => accept(listener, stream, peer, node),
                (Ok(_), None) => {}
                (Err(error), _) => {
                    warn!(listener = %socket, "a connection failed: {error}");
                    sleep(ACCEPT_PAUSE).await;
                }
            },
            _ = hangup.recv() => if let Some(path) = path {
                reload(&mut gateway, path);
                upstream.send_replace(Some(gateway.shared.upstream.clone()));
            },
            _ = terminate.recv() => break,
            _ = interrupt.recv() => break,
        }
    }
    upstream.send_replace(None);
    tokio::select! {
        () = drain(gateway, &process) => {}
        // A second signal skips the grace period.
        _ = terminate.recv() => {}
        _ = interrupt.recv() => {}
    }
    Ok(())
}

fn reload(gateway: &mut Gateway, path: &Path) {
    match Config::read(path).map_err(Error::Config).and_then(|config| gateway.reload(config)) {
        Ok(()) => gateway.announce(),
        Err(error) => error!("the old configuration stays: {error}"),
    }
}

async fn drain(gateway: Gateway, process: &ProcessState) {
    let patience = gateway.config.limits.shutdown();
    gateway.close();
    info!("ending: requests in flight may finish");
    process.stop.send_replace(true);
    let _ = timeout(patience, process.connections.subscribe().wait_for(|open| *open == 0)).await;
    // A backlog stays on disk.
    let _ = timeout(patience, process.spools.stop()).await;
}

#[derive(Debug, thiserror::Error)]
enum Unhealthy {
    #[error("the cluster cannot be reached: {0}")]
    Cluster(#[from] upstream::Error),
    #[error(transparent)]
    Spool(#[from] Unready),
    #[error("{0}")]
    Forwarding(String),
    #[error("the gateway is shutting down")]
    Draining,
}

/// A gateway with a spool serves its clients without the cluster.
async fn health(check: Check, upstream: Option<Upstream>, spools: Arc<Spools>) -> Result<(), Unhealthy> {
    let upstream = upstream.ok_or(Unhealthy::Draining)?;
    if let Some(result) = spools.health().filter(|_| check == Check::Gateway) {
        return Ok(result?);
    }
    upstream.health().await?;
    // A topic's leader may be unreachable although another broker answers.
    spools
        .forwarding_outage()
        .filter(|_| check == Check::Upstream)
        .map_or(Ok(()), |outage| Err(Unhealthy::Forwarding(outage)))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::listener::Listener;
    use std::io::{self, Write};
    use std::net::{SocketAddr, TcpStream};
    use test_support::ports::PortBlock;
    use tokio::sync::mpsc;
    use tokio::task::JoinError;

    /// Less than the five seconds after which the gateway closes an HTTP connection.
    const MAX_CHECK_TIME: Duration = Duration::from_secs(4);
    const STEP: Duration = Duration::from_millis(100);

    fn page(address: SocketAddr, path: &str) -> String {
        let mut stream = TcpStream::connect(address).unwrap();
        stream.set_read_timeout(Some(Duration::from_secs(240))).unwrap();
        stream.write_all(format!("GET {path} HTTP/1.1\r\nhost: x\r\n\r\n").as_bytes()).unwrap();
        io::read_to_string(stream).unwrap()
    }

    /// Discovery does not run, so no probe ever ends. The checks find no evidence, recent evidence and old evidence.
    #[tokio::test(start_paused = true)]
    async fn every_health_check_is_answered_while_the_cluster_is_silent() -> Result<(), JoinError> {
        let config = "[upstream]\nbootstrap = ['127.0.0.1:1']\n[[listener]]\nlisten = '127.0.0.1:9'";
        let shared = Listener::detached(&Config::parse(config).unwrap()).shared.clone();
        let (started, mut checks) = mpsc::unbounded_channel();
        let observed_health = move |check| {
            let task = tokio::spawn(health(check, Some(shared.upstream.clone()), shared.process.spools.clone()));
            started.send(task.abort_handle()).unwrap();
            async { task.await.unwrap() }
        };
        let ports = PortBlock::reserve();
        let address = SocketAddr::from(([127, 0, 0, 1], ports.first));
        monitor::serve(address, Arc::default(), observed_health).await.unwrap();
        // The requests run in a task. A panic outside one would drop the server's `Vital` guard, which aborts the process.
        let requests = tokio::spawn(async move {
            for pause in [0, 1, 2, 3, 60].repeat(10) {
                for path in ["/health", "/health/upstream"] {
                    // During a blocking task, only `advance` moves the simulated clock.
                    let client = tokio::task::spawn_blocking(move || page(address, path));
                    let check = timeout(MAX_CHECK_TIME, checks.recv()).await.unwrap().unwrap();
                    let start = tokio::time::Instant::now();
                    while !check.is_finished() {
                        assert!(start.elapsed() < MAX_CHECK_TIME, "{path} hangs");
                        tokio::time::advance(STEP).await;
                    }
                    let response = client.await.unwrap();
                    assert!(
                        response.starts_with("HTTP/1.1 503") && response.contains("cannot be reached"),
                        "{response}"
                    );
                    sleep(Duration::from_secs(pause)).await;
                }
            }
        });
        requests.await
    }
}
