//! Serves the metrics and the health of the gateway over HTTP.

use crate::sync::spawn_vital;
use crate::telemetry::escape::OneLine;
use crate::telemetry::metrics::AllMetrics;
use http_body_util::Full;
use hyper::body::{Bytes, Incoming};
use hyper::service::service_fn;
use hyper::{Request, Response, StatusCode, header};
use hyper_util::rt::TokioIo;
use std::convert::Infallible;
use std::fmt::Display;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;
use tokio::net::TcpListener;
use tokio::sync::Semaphore;
use tracing::warn;

/// Opens the port for `/metrics` and `/health`.
pub async fn serve<E: Display, F: Future<Output = Result<(), E>> + Send>(
    address: SocketAddr,
    metrics: Arc<AllMetrics>,
    health: impl Fn() -> F + Clone + Send + Sync + 'static,
) -> io::Result<()> {
    /// Scrapers that are served at once.
    const MAX: usize = 16;
    let socket = TcpListener::bind(address).await?;
    let free = Arc::new(Semaphore::new(MAX));
    spawn_vital(async move {
        loop {
            // The semaphore is never closed.
            let permit = free.clone().acquire_owned().await;
            let stream = match socket.accept().await {
                Ok((stream, _)) => stream,
                Err(error) => {
                    warn!("metrics {address}: {error}");
                    tokio::time::sleep(Duration::from_millis(100)).await;
                    continue;
                }
            };
            let (metrics, health) = (metrics.clone(), health.clone());
            tokio::spawn(async move {
                let answer = service_fn(|request| {
                    let response = answer(request, &metrics, health());
                    async { Ok::<_, Infallible>(response.await) }
                });
                let connection = hyper::server::conn::http1::Builder::new()
                    .keep_alive(false)
                    .serve_connection(TokioIo::new(stream), answer);
                let _ = tokio::time::timeout(Duration::from_secs(5), connection).await;
                drop(permit);
            });
        }
    });
    Ok(())
}

async fn answer(
    request: Request<Incoming>,
    metrics: &AllMetrics,
    health: impl Future<Output = Result<(), impl Display>>,
) -> Response<Full<Bytes>> {
    let (status, content_type, body) = match request.uri().path() {
        "/metrics" => {
            let (status, body) = match metrics.text() {
                Ok(text) => (StatusCode::OK, text),
                Err(error) => (StatusCode::INTERNAL_SERVER_ERROR, error.to_string()),
            };
            (status, "application/openmetrics-text; version=1.0.0; charset=utf-8", body)
        }
        "/health" => match health.await {
            Ok(()) => (StatusCode::OK, "text/plain", "ok\n".into()),
            Err(reason) => (StatusCode::SERVICE_UNAVAILABLE, "text/plain", format!("{}\n", OneLine(reason))),
        },
        _ => (StatusCode::NOT_FOUND, "text/plain", "There are /metrics and /health.\n".into()),
    };
    let mut response = Response::new(Full::new(Bytes::from(body)));
    *response.status_mut() = status;
    response.headers_mut().insert(header::CONTENT_TYPE, header::HeaderValue::from_static(content_type));
    response
}
