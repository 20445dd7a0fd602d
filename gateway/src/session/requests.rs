//! The direction from a client to the cluster.

use super::admit::Admission;
use super::broker::Broker;
use super::state::{Context, IN_FLIGHT, Session};
use crate::config::limits::DEFAULT_BUFFER_LEN;
use crate::failure::{Failure, Side};
use crate::sync::lock;
use crate::transport::connection::Input;
use crate::transport::frame::{Frame, Frames};
use crate::transport::memory::progress;
use kafka_view::ApiKey;
use kafka_view::frame::FrameKind;
use kafka_view::in_flight::gets_response;
use kafka_view::messages::header::RequestHeaderView;
use std::pin::pin;
use std::sync::atomic::Ordering;
use std::time::Duration;
use tokio::time::timeout;

/// Enough bytes of a request with records to know what it is, unless an ID at its start is very long.
const START: usize = 4 << 10;

/// How long to wait for more requests from a client that has not reacted to the end of the connection.
const LINGER: Duration = Duration::from_secs(1);

impl Session<'_> {
    /// Takes one request through the phases.
    async fn request(&self, mut frame: Frame<'_>, broker: &mut Broker<'_>) -> Result<(), Failure> {
        self.requests.fetch_add(1, Ordering::Relaxed);
        if self.is_in_vain(RequestHeaderView::preamble(frame.content())?.api_key) {
            return frame.skip().await;
        }
        let mut context = Context::new(frame.len());
        let mut admission = self.admit(&mut frame, &mut context, broker).await?;
        if let Admission::Admitted(admitted) = &mut admission {
            self.transform(&mut frame, admitted, &mut context).await?;
        }
        self.route(frame, admission, context, broker).await
    }

    /// Relays requests until the client closes the connection, its node moves, or the listener stops serving it.
    pub(super) async fn requests(&self, from: Input, broker: &mut Broker<'_>) -> Result<(), Failure> {
        let mut client = self.frames(Side::Client, from);
        let mut stopped = pin!(self.listener.stopped());
        let mut has_joined = [false; 2];
        loop {
            tokio::select! {
                biased;
                () = &mut stopped => break,
                has_more = self.wait_for_request(&mut client, broker.is_connected()) => if !has_more? {
                    return Ok(());
                }
            }
            if broker.is_misrouted() {
                break;
            }
            match self.receive(&mut client).await? {
                Incoming::Request(frame) => {
                    if let Some(debt) = self.debt_on_joining(frame.content(), &mut has_joined) {
                        let _ = timeout(debt, Box::pin(self.listener.stopped())).await;
                    }
                    self.request(frame, broker).await?;
                }
                Incoming::Token(frame) => self.route_token(frame, broker).await?,
            }
        }
        Box::pin(self.dismiss(&mut client, broker)).await
    }

    /// Waits until the next request may be read. `false` if none will come.
    async fn wait_for_request(&self, client: &mut Frames, has_broker: bool) -> Result<bool, Failure> {
        if self.requests.load(Ordering::Relaxed) == 0 {
            let first = async {
                match client.wait().await? {
                    true => client.next(FrameKind::Request, START).await.map(|_| true),
                    false => Err(Failure::Silent),
                }
            };
            return timeout(self.listener.limits().connect(), first).await.unwrap_or(Err(Failure::Silent));
        }
        let has_more = match has_broker {
            true => client.wait().await?,
            // There is no broker that would close an idle connection.
            false => timeout(self.listener.limits().stall(), client.wait()).await.unwrap_or(Ok(false))?,
        };
        if has_more {
            // If the gateway asks something itself first, its response frees the same slot again.
            self.wait_for_responses(IN_FLIGHT - 1, self.listener.limits().stall()).await?;
            self.pause.end().await;
        }
        Ok(has_more)
    }

    /// How long the first request that counts for each quota has to wait. Otherwise, a new connection would escape its pause.
    ///
    /// It has no memory of the pool yet, so nothing limits the wait.
    fn debt_on_joining(&self, request: &[u8], has_joined: &mut [bool; 2]) -> Option<Duration> {
        let direction = match RequestHeaderView::preamble(request).ok()?.api_key {
            ApiKey::PRODUCE => 0,
            ApiKey::FETCH | ApiKey::SHARE_FETCH => 1,
            _ => return None,
        };
        if std::mem::replace(has_joined.get_mut(direction)?, true) {
            return None;
        }
        Some(self.listener.quotas()?.get(direction)?.pause_after(0)).filter(|debt| !debt.is_zero())
    }

    /// Waits until at most `most` requests are in flight. Fails when the client has received nothing for `patience`.
    async fn wait_for_responses(&self, most: usize, patience: Duration) -> Result<(), Failure> {
        loop {
            let received = self.received.bytes();
            let result = progress(Side::Cluster, patience, None, self.in_flight_at_most(most)).await;
            if result.is_ok() || self.received.bytes() == received {
                return result;
            }
        }
    }

    /// Receives enough of the next frame to tell what it is, and whether it gets a response.
    async fn receive<'f>(&self, client: &'f mut Frames) -> Result<Incoming<'f>, Failure> {
        self.refresh_limits(client);
        let kind = lock(&self.in_flight).request_kind();
        let mut frame = client.next(kind, START).await?;
        if kind == FrameKind::Raw && lock(&self.in_flight).is_token(frame.content()) {
            return Ok(Incoming::Token(frame));
        }
        if !frame.is_whole() && !is_clear(frame.content()) {
            frame.receive(DEFAULT_BUFFER_LEN).await?;
        }
        Ok(Incoming::Request(frame))
    }

    /// Ends the connection from the gateway's side.
    ///
    /// The client retries requests that get no response. It takes those with acks=0 for delivered, so they are still relayed.
    async fn dismiss(&self, client: &mut Frames, broker: &mut Broker<'_>) -> Result<(), Failure> {
        self.wait_for_responses(0, self.listener.limits().stall()).await?;
        self.hang_up().await;
        let drain = async {
            while timeout(LINGER, client.wait()).await.unwrap_or(Ok(false))? {
                match self.receive(client).await? {
                    Incoming::Request(frame) if gets_response(frame.content()) == Some(false) => {
                        broker.follow_node().await;
                        self.request(frame, broker).await?;
                    }
                    Incoming::Request(mut frame) | Incoming::Token(mut frame) => frame.skip().await?,
                }
            }
            Ok(())
        };
        timeout(self.listener.limits().shutdown(), drain).await.unwrap_or(Ok(()))
    }
}

enum Incoming<'f> {
    Request(Frame<'f>),
    /// A SASL token without a header, after SaslHandshake version 0.
    Token(Frame<'f>),
}

/// Whether enough of a request is there to decide about it. The client, or its transaction, may have a long ID.
fn is_clear(content: &[u8]) -> bool {
    /// The fields that decide come within these bytes of the body.
    const MIN_BODY: usize = 1 << 10;
    RequestHeaderView::split(content).is_ok_and(|(_, body)| body.len() >= MIN_BODY) && gets_response(content).is_some()
}
