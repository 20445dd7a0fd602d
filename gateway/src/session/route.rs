//! Route: answers a request locally or sends it upstream, and finds the request that a response belongs to.

use super::admit::{Admission, Admitted};
use super::broker::Broker;
use super::state::{Context, Matched, Pending, Session};
use crate::failure::{Failure, Side, Violation};
use crate::policy::{self, refuse};
use crate::sync::lock;
use crate::transport::frame::Frame;
use crate::transport::writer::Writer;
use crate::upstream::cache::{Cached, Key};
use kafka_view::frame::{self, PREFIX};
use kafka_view::in_flight::{CorrelationError, Received, Sent, gets_response};
use kafka_view::messages::header::{RequestHeaderView, RequestPreamble};
use kafka_view::rewrite::refuse_api_versions;
use kafka_view::{ApiKey, ErrorCode};
use tracing::{debug, warn};

/// The most requests in flight whose responses are cached. Each keeps a copy of its body, so a full pipeline would take too much memory.
pub(super) const MAX_MISSES_IN_FLIGHT: usize = 8;

impl Session<'_> {
    pub(super) async fn route(
        &self,
        mut frame: Frame<'_>,
        admission: Admission,
        mut context: Context,
        broker: &mut Broker<'_>,
    ) -> Result<(), Failure> {
        let (request, mut answer, error) = match admission {
            Admission::Refused(request, code) => {
                (request, Box::pin(self.refusal(&mut frame, request, code)).await?, Some(code))
            }
            Admission::Admitted(admitted) => match self.look_up_in_order(&frame, admitted.request).await? {
                Cached::Hit(answer) => {
                    self.listener.metrics.saved_bytes.inc_by((frame.len() + answer.len()) as u64);
                    frame.skip().await?;
                    (admitted.request, answer, None)
                }
                Cached::Miss(miss) => {
                    context.miss = miss.filter(|_| self.misses_in_flight() < MAX_MISSES_IN_FLIGHT);
                    return self.forward(frame, admitted, context, broker).await;
                }
            },
        };
        // A local answer has the client's names and addresses already. It follows the responses to earlier requests.
        frame.buffer().keep_for_answer(answer.len());
        frame.wait(Side::Cluster, self.in_flight_at_most(0)).await?;
        self.admit_answer(&mut answer, request, &context, error);
        frame.wait(Side::Client, async { self.client_writer().await.write(&answer).await }).await?
    }

    /// Looks for the response in the cache. A hit counts only after all earlier responses, because they may clear the cache.
    async fn look_up_in_order(&self, frame: &Frame<'_>, request: RequestPreamble) -> Result<Cached, Failure> {
        if let miss @ Cached::Miss(_) = self.look_up(frame, request) {
            return Ok(miss);
        }
        frame.wait(Side::Cluster, self.in_flight_at_most(0)).await?;
        // The last one may still be streaming.
        drop(self.client_writer().await);
        Ok(self.look_up(frame, request))
    }

    fn look_up(&self, frame: &Frame<'_>, request: RequestPreamble) -> Cached {
        let Some(cache) = self.listener.cache.as_ref().filter(|_| frame.is_whole()) else { return Cached::Miss(None) };
        let key = Key::new(self.node, &lock(&self.principal), request, frame.content());
        // An answer would make a dead node look alive.
        let key = key.filter(|_| !self.listener.shared.upstream.is_down(self.node));
        key.map_or(Cached::Miss(None), |key| cache.look_up(key, request.correlation_id))
    }

    async fn forward(
        &self,
        frame: Frame<'_>,
        admitted: Admitted,
        mut context: Context,
        broker: &mut Broker<'_>,
    ) -> Result<(), Failure> {
        let RequestPreamble { api_key: api, api_version: version, .. } = admitted.request;
        // Quotas and metrics count what the link to the cluster carries.
        context.len = frame.len();
        frame.wait(Side::Cluster, broker.ready()).await??;
        if broker.is_stand_in() && self.needs_node(api) {
            frame.wait(Side::Cluster, Box::pin(broker.find_node())).await??;
        }
        let login = (api == ApiKey::SASL_AUTHENTICATE).then(|| self.watch_login(broker)).flatten();
        let quotas = self.listener.quotas().filter(|_| api == ApiKey::PRODUCE);
        let _meter = quotas.as_deref().map(|[quota, _]| quota.meter(frame.len(), self.sent, &self.pause));
        let is_one_way = gets_response(frame.content()) == Some(false);
        if is_one_way {
            self.listener.metrics.sent_one_way(api, frame.len());
            debug!(%api, version, request = frame.len(), "sent without a response");
        }
        let result = self.send_request(frame, admitted, context, broker).await;
        broker.has_unconfirmed_records |= is_one_way;
        result?;
        match login {
            Some(login) => Box::pin(self.confirm_login(login, broker)).await,
            None => Ok(()),
        }
    }

    /// Remembers a client's request until its response comes. Returns whether one will.
    pub(super) fn expect_response(&self, request: &[u8], context: Context) -> Result<bool, Failure> {
        match self.register(request, Pending::Client(context))? {
            Sent::Request(_) => Ok(true),
            Sent::OneWay(_) => Ok(false),
            // `receive` has sorted out the tokens.
            Sent::Token => Err(Violation::Header.into()),
        }
    }

    /// Sends a SASL token upstream. Only a listener without guards gets this far.
    pub(super) async fn route_token(&self, mut frame: Frame<'_>, broker: &mut Broker<'_>) -> Result<(), Failure> {
        if self.register(frame.content(), Pending::Client(Context::new(frame.len())))? != Sent::Token {
            broker.is_within_request = gets_response(frame.content()) != Some(false);
            return Err(Violation::Token.into());
        }
        let login = self.watch_login(broker);
        frame.copy(broker.ready().await?).await?;
        match login {
            Some(login) => Box::pin(self.confirm_login(login, broker)).await,
            None => Ok(()),
        }
    }

    /// Consumes a request, and returns the response that refuses it.
    async fn refusal(
        &self,
        frame: &mut Frame<'_>,
        request: RequestPreamble,
        code: ErrorCode,
    ) -> Result<Vec<u8>, Failure> {
        if let Some(answer) = refuse_api_versions(request) {
            return frame.skip().await.map(|()| answer.into());
        }
        let reason = policy::reason(&self.listener.config, request.api_key, code);
        if self.listener.config.spool.is_some() {
            // Most of these responses have no room for the reason.
            warn!(listener = %self.listener.config.listen, "{reason}");
        }
        if request.api_key != ApiKey::PRODUCE {
            frame.receive_all().await?;
            let answer = build_answer(frame, |content, out| refuse::write(content, code, &reason, out)).await?;
            return frame.skip().await.map(|()| answer);
        }
        if gets_response(frame.content()) == Some(false) {
            self.listener.metrics.sent_one_way(request.api_key, frame.len());
            frame.skip().await?;
            return Err(Violation::RefusedOneWay(code).into());
        }
        // The request may be larger than memory, but its names are not.
        let room = frame.buffer().reserve().await?;
        let (_, body) = RequestHeaderView::split(frame.content())?;
        let header_end = PREFIX + frame.content().len() - body.len();
        let mut refusal = refuse::ProduceRefusal::new(request.api_version, frame.len() - header_end, room)?;
        frame.read(header_end, |window| Ok(refusal.next(window)?)).await?;
        build_answer(frame, |_, out| refusal.write(request, code, &reason, out)).await
    }

    /// Matches a frame to the client's request. Consumes it instead if it is a SASL token, answers the gateway, or is unwanted.
    pub(super) async fn route_response(
        &self,
        frame: &mut Frame<'_>,
        to: &mut Writer<'_>,
    ) -> Result<Option<Matched>, Failure> {
        let received = lock(&self.in_flight).response(frame.content());
        let response = match received {
            Ok(Received::Response(response)) => response,
            Ok(Received::Token) if self.withholds_login(frame, None) => return frame.skip().await.map(|()| None),
            Ok(Received::Token) => return frame.copy(to).await.map(|()| None),
            Err(CorrelationError::UnwantedResponse(_)) => return frame.skip().await.map(|()| None),
            Err(error) => return Err(error.into()),
        };
        let version = response.version;
        match *response.context {
            Pending::Client(context) => Ok(Some(Matched { api: response.request.api_key, version, context })),
            Pending::Owners(mut lookup, answer) => {
                let start = frame::response_preamble(frame.bytes(), ApiKey::METADATA, version, frame.len())?;
                if let Some(tenant) = &self.tenant {
                    let mut read = lookup.reader(tenant, start.body_len)?;
                    frame.read(start.size, |window| Ok(read(window)?)).await?;
                }
                let _ = answer.send(lookup);
                Ok(None)
            }
        }
    }
}

/// Builds an answer in reserved memory. `write` gets the content of the request, and works like [`refuse::write`].
async fn build_answer(
    frame: &mut Frame<'_>,
    write: impl Fn(&[u8], &mut [u8]) -> Result<usize, refuse::Error>,
) -> Result<Vec<u8>, Failure> {
    let needed = write(frame.content(), &mut [])?;
    frame.buffer().reserve_answer(needed).await?;
    let mut answer = vec![0; needed];
    write(frame.content(), &mut answer)?;
    Ok(answer)
}
