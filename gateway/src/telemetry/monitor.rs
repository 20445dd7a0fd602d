//! Serves the metrics and the health of the gateway over HTTP.

use crate::sync::spawn_vital;
use crate::telemetry::escape::OneLine;
use crate::telemetry::metrics::AllMetrics;
use http_body_util::Full;
use hyper::body::{Bytes, Incoming};
use hyper::service::service_fn;
use hyper::{Request, Response, StatusCode, header};
use hyper_util::rt::TokioIo;
use std::collections::VecDeque;
use std::convert::Infallible;
use std::fmt::Display;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::time::Duration;
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{Semaphore, SemaphorePermit};
use tokio::task::{JoinHandle, yield_now};
use tracing::warn;

/// A further connection displaces an old one. If it had to wait instead, idle ones would block the health check.
const MAX_CONNECTIONS: usize = 64;

/// The largest request, with its headers.
const MAX_REQUEST_LEN: usize = 32 << 10;

/// The time for a request and its response.
const TIMEOUT: Duration = Duration::from_secs(5);

/// Limits the texts of `/metrics` that are in memory at once.
static SCRAPES: Semaphore = Semaphore::const_new(16);

/// What a health check asks.
#[derive(Clone, Copy, PartialEq)]
pub enum Check {
    /// Whether the gateway serves clients.
    Gateway,
    /// Whether the cluster is reachable. Without a spool, that is the same.
    Upstream,
}

/// Opens the port for `/metrics` and `/health`.
pub async fn serve<E: Display, F: Future<Output = Result<(), E>> + Send>(
    address: SocketAddr,
    metrics: Arc<AllMetrics>,
    health: impl Fn(Check) -> F + Clone + Send + Sync + 'static,
) -> io::Result<()> {
    let socket = TcpListener::bind(address).await?;
    spawn_vital(async move {
        let mut open = VecDeque::new();
        loop {
            match socket.accept().await {
                Ok((stream, _)) => {
                    make_room(&mut open);
                    open.push_back(Connection::spawn(stream, metrics.clone(), health.clone()));
                    // In a flood, this lets each connection read its request before it is displaced.
                    yield_now().await;
                }
                Err(error) => {
                    warn!("metrics {address}: {error}");
                    tokio::time::sleep(Duration::from_millis(100)).await;
                }
            }
        }
    });
    Ok(())
}

/// Closes the oldest connection if there are too many. Those that wait for a health check go last.
fn make_room(open: &mut VecDeque<Connection>) {
    open.retain(|connection| !connection.task.is_finished());
    if open.len() >= MAX_CONNECTIONS {
        let oldest = open.iter().position(|connection| !connection.checks_health.load(Relaxed));
        open.remove(oldest.unwrap_or_default()).inspect(|connection| connection.task.abort());
    }
}

struct Connection {
    task: JoinHandle<()>,
    checks_health: Arc<AtomicBool>,
}

impl Connection {
    /// Answers one request.
    fn spawn<E: Display, F: Future<Output = Result<(), E>> + Send>(
        stream: TcpStream,
        metrics: Arc<AllMetrics>,
        health: impl Fn(Check) -> F + Send + Sync + 'static,
    ) -> Self {
        let checks_health = Arc::new(AtomicBool::new(false));
        let flag = checks_health.clone();
        let task = tokio::spawn(async move {
            let check = |check| {
                flag.store(true, Relaxed);
                health(check)
            };
            let answer = service_fn(|request| async { Ok::<_, Infallible>(answer(request, &metrics, &check).await) });
            let connection = hyper::server::conn::http1::Builder::new()
                .keep_alive(false)
                .max_buf_size(MAX_REQUEST_LEN)
                .serve_connection(TokioIo::new(stream), answer);
            let _ = tokio::time::timeout(TIMEOUT, connection).await;
        });
        Connection { task, checks_health }
    }
}

/// A response body, which keeps its permit until it is sent.
struct Body {
    text: String,
    _scrape: Option<SemaphorePermit<'static>>,
}

impl AsRef<[u8]> for Body {
    fn as_ref(&self) -> &[u8] {
        self.text.as_bytes()
    }
}

async fn answer<F: Future<Output = Result<(), impl Display>>>(
    request: Request<Incoming>,
    metrics: &AllMetrics,
    health: impl Fn(Check) -> F,
) -> Response<Full<Bytes>> {
    let mut scrape = None;
    let (status, content_type, text) = match request.uri().path() {
        "/metrics" => {
            scrape = SCRAPES.acquire().await.ok();
            let (status, body) = match metrics.text() {
                Ok(text) => (StatusCode::OK, text),
                Err(error) => (StatusCode::INTERNAL_SERVER_ERROR, error.to_string()),
            };
            (status, "application/openmetrics-text; version=1.0.0; charset=utf-8", body)
        }
        "/health" => verdict(health(Check::Gateway).await),
        "/health/upstream" => verdict(health(Check::Upstream).await),
        _ => (StatusCode::NOT_FOUND, "text/plain", "There are /metrics, /health and /health/upstream.\n".into()),
    };
    let mut response = Response::new(Full::new(Bytes::from_owner(Body { text, _scrape: scrape })));
    *response.status_mut() = status;
    response.headers_mut().insert(header::CONTENT_TYPE, header::HeaderValue::from_static(content_type));
    response
}

fn verdict(result: Result<(), impl Display>) -> (StatusCode, &'static str, String) {
    match result {
        Ok(()) => (StatusCode::OK, "text/plain", "ok\n".into()),
        Err(reason) => (StatusCode::SERVICE_UNAVAILABLE, "text/plain", format!("{}\n", OneLine(reason))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::io::{ErrorKind, Read, Write};
    use std::net::TcpStream;
    use test_support::ports::PortBlock;

    fn send(address: SocketAddr, text: &str) -> TcpStream {
        let mut stream = TcpStream::connect(address).unwrap();
        stream.set_read_timeout(Some(Duration::from_secs(240))).unwrap();
        stream.write_all(text.as_bytes()).unwrap();
        stream
    }

    fn is_open(mut stream: &TcpStream) -> bool {
        stream.read(&mut [0]).is_err_and(|error| error.kind() == ErrorKind::WouldBlock)
    }

    #[tokio::test(start_paused = true)]
    async fn idle_connections_do_not_block_the_health_check() {
        let ports = PortBlock::reserve();
        let address = SocketAddr::from(([127, 0, 0, 1], ports.first));
        serve(address, Arc::default(), |_| async { Ok::<_, Infallible>(()) }).await.unwrap();
        // The simulated clock does not advance during a blocking task, so no connection times out.
        let clients = tokio::task::spawn_blocking(move || {
            for start in ["", "GET /health HTTP/1.1\r\n"] {
                let idle = [(); 100].map(|()| send(address, start));
                for path in ["/health", "/metrics"] {
                    let stream = send(address, &format!("GET {path} HTTP/1.1\r\nhost: x\r\n\r\n"));
                    assert!(io::read_to_string(stream).unwrap().starts_with("HTTP/1.1 200"));
                }
                // Only the oldest have made room.
                assert!(!idle.iter().take(30).any(is_open));
                for stream in idle.iter().skip(50) {
                    stream.set_nonblocking(true).unwrap();
                    assert!(is_open(stream));
                }
            }
        });
        clients.await.unwrap();
    }
}
