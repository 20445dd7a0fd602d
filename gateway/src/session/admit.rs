//! Admit: decides whether a request may pass, and accounts for its response.

use super::broker::Broker;
use super::state::{Context, Matched, Pending, Session};
use crate::config::PLAINTEXT_REMEDY;
use crate::config::limits::DEFAULT_BUFFER_LEN;
use crate::failure::{Failure, Side, Violation};
use crate::policy;
use crate::policy::guard::Denied;
use crate::policy::request::Request;
use crate::policy::start_offset;
use crate::policy::values::{RequestValidator, ValueGuard};
use crate::sync::lock;
use crate::tenant::{Exchange, Listing, Lookup, Step, TopicIdCheck};
use crate::transport::frame::Frame;
use crate::upstream::Exposure;
use crate::upstream::principal::Principal;
use kafka_view::frame::{self, PREFIX};
use kafka_view::in_flight::gets_response;
use kafka_view::messages::header::{RequestHeaderView, RequestPreamble};
use kafka_view::messages::sasl_authenticate::SaslAuthenticateRequest;
use kafka_view::schema::Entity;
use kafka_view::{ApiKey, DecodeError, ErrorCode, Uuid};
use tokio::sync::oneshot;
use tracing::{debug, warn};

pub enum Admission {
    Admitted(Admitted),
    /// The client gets this error.
    Refused(RequestPreamble, ErrorCode),
}

/// Permission to send a request upstream. Only the guards give it, and sending needs it.
pub struct Admitted {
    /// The request as the client sent it.
    pub request: RequestPreamble,
    rest: Rest,
}

/// What the guards have yet to do while a request is sent.
enum Rest {
    Nothing,
    /// Its names have been checked. This checks the other values, until it has cleared the last byte.
    Check(Box<RequestValidator>),
    /// Only its start has been checked. No byte is cleared as it is.
    Piecewise,
}

impl Admitted {
    /// Whether all of the request may be sent.
    pub fn is_cleared(&self) -> bool {
        matches!(self.rest, Rest::Nothing)
    }

    /// Whether the request may only be sent by [`Session::send_request_piecewise`], which guards each value.
    pub fn is_piecewise(&self) -> bool {
        matches!(self.rest, Rest::Piecewise)
    }

    /// Continues where the guards stopped. See [`RequestValidator::clear`].
    pub fn clear(&mut self, received: &[u8], left: usize) -> Result<usize, Failure> {
        let check = match &mut self.rest {
            Rest::Nothing => return Ok(left),
            Rest::Check(check) => check,
            Rest::Piecewise => return Ok(0),
        };
        let cleared = check.clear(received, left).map_err(|denied| denied.failure(self.request))?;
        if check.is_done() {
            self.rest = Rest::Nothing;
        }
        Ok(cleared)
    }
}

/// Why the guards gave no permission.
enum NotAdmitted {
    Denied(Denied),
    Failed(Failure),
}

impl Session<'_> {
    /// Decides about a request. Fails where a broker would close the connection.
    pub(super) async fn admit(
        &self,
        frame: &mut Frame<'_>,
        context: &mut Context,
        broker: &mut Broker<'_>,
    ) -> Result<Admission, Failure> {
        let request = RequestHeaderView::preamble(frame.content())?;
        if !policy::is_offered(&self.listener.config, request.api_key, request.api_version) {
            return match request.api_key {
                // The client asks again in a version that the gateway knows.
                ApiKey::API_VERSIONS => Ok(Admission::Refused(request, ErrorCode::UNSUPPORTED_VERSION)),
                _ => Err(Violation::Version(request).into()),
            };
        }
        gets_response(frame.content()).ok_or(Violation::ProduceStart)?;
        match self.guard(frame, request, context, broker).await {
            Ok(admitted) => {
                context.login = lock(&self.principal).request(request, frame.content())?.map(Box::new);
                Ok(Admission::Admitted(admitted))
            }
            Err(NotAdmitted::Denied(Denied::Refused(code))) => Ok(Admission::Refused(request, code)),
            Err(NotAdmitted::Denied(denied)) => Err(denied.failure(request)),
            Err(NotAdmitted::Failed(failure)) => Err(failure),
        }
    }

    /// Receives as much of a request as the guards need, and runs them.
    async fn guard(
        &self,
        frame: &mut Frame<'_>,
        request: RequestPreamble,
        context: &mut Context,
        broker: &mut Broker<'_>,
    ) -> Result<Admitted, NotAdmitted> {
        let (config, api, len) = (&self.listener.config, request.api_key, frame.len());
        if start_offset::is_only_use(config, api) {
            frame.receive_all().await?;
            start_offset::guard(frame.content())?;
        } else {
            policy::guard_api(config, api)?;
        }
        policy::guard_login(self.listener.shared.upstream.has_login(), api)?;
        // A client without TLS has chosen to send its secret unencrypted.
        if config.tls.is_some() && matches!(api, ApiKey::SASL_HANDSHAKE | ApiKey::SASL_AUTHENTICATE) {
            Box::pin(self.guard_secret(frame, request, broker)).await?;
        }
        if !policy::is_restricted(config) {
            return Ok(Admitted { request, rest: Rest::Nothing });
        }
        let fits = len <= self.listener.limits().buffer;
        if policy::needs_whole(config, api, request.api_version, fits) {
            frame.receive_all().await?;
        }
        let mut check = Box::new(RequestValidator::new(frame.content(), len, ValueGuard::new(config, api))?);
        let lacks_names = |check: &RequestValidator| self.tenant.is_some() && check.expects_names();
        while check.clear(frame.bytes(), len)? < len
            && lacks_names(&check)
            && (fits || frame.bytes().len() < frame.buffer().own_len())
        {
            frame.receive_more().await?;
        }
        if !fits && (lacks_names(&check) || policy::needs_every_value(config, api)) {
            if let Some(tenant) = &self.tenant {
                let has_ids = check.expects(&[Entity::TopicId]);
                if let Some(lookup) = has_ids.then(|| tenant.lookup_of_all()).flatten() {
                    frame
                        .wait(Side::Cluster, Box::pin(self.ask_owners(lookup, request.correlation_id, broker)))
                        .await??;
                }
                let head = Request::head(frame.content())?;
                context.exchange = Box::pin(self.check_ids(tenant.admit(&head)?, frame, request, broker)).await?;
            }
            return Ok(Admitted { request, rest: Rest::Piecewise });
        }
        if let Some(tenant) = &self.tenant {
            let fields = Request::start(frame.content(), &check)?;
            context.exchange = self.check_ids(tenant.admit(&fields)?, frame, request, broker).await?;
        }
        Ok(Admitted { request, rest: if check.is_done() { Rest::Nothing } else { Rest::Check(check) } })
    }

    /// Refuses a step of a login that would expose the client's password or token.
    async fn guard_secret(
        &self,
        frame: &Frame<'_>,
        request: RequestPreamble,
        broker: &mut Broker<'_>,
    ) -> Result<(), NotAdmitted> {
        if frame.wait(Side::Cluster, broker.exposure()).await?? == Exposure::Protected {
            return Ok(());
        }
        let verdict = broker.tokens.guard(request, frame.content());
        if let Err(Denied::Refused(_)) = verdict {
            warn!(
                listener = %self.listener.config.listen,
                "refused a client's login, whose secret would travel on to the cluster unencrypted: {PLAINTEXT_REMEDY}"
            );
        }
        verdict?;
        Ok(())
    }

    /// Sorts out the topic IDs of a tenant's request.
    async fn check_ids(
        &self,
        mut check: TopicIdCheck<'_, impl Iterator<Item = Result<Uuid, DecodeError>>>,
        frame: &Frame<'_>,
        request: RequestPreamble,
        broker: &mut Broker<'_>,
    ) -> Result<Exchange, NotAdmitted> {
        loop {
            let owners = match check.step()? {
                Step::Done(exchange) => return Ok(exchange),
                Step::LookUp(lookup) => Box::pin(self.ask_owners(lookup, request.correlation_id, broker)),
            };
            check.record(&frame.wait(Side::Cluster, owners).await??)?;
        }
    }

    /// Asks the broker which of some topics are the tenant's.
    async fn ask_owners(
        &self,
        lookup: Lookup,
        correlation_id: i32,
        broker: &mut Broker<'_>,
    ) -> Result<Lookup, Failure> {
        let frame = lookup.request(correlation_id)?;
        let (answer, answered) = oneshot::channel();
        let to = broker.ready().await?;
        self.register(frame.get(PREFIX..).unwrap_or_default(), Pending::Owners(lookup, answer))?;
        to.write(&frame).await?;
        answered.await.map_err(|_| Failure::Cut(Side::Cluster))
    }

    /// Drops the foreign entries of a long list. Counts the response, and learns what it says about the client and the cluster.
    pub(super) async fn admit_response(&self, frame: &mut Frame<'_>, response: &mut Matched) -> Result<(), Failure> {
        let Matched { api, version, ref mut context } = *response;
        let len = frame.len();
        // With TLS, what the cache takes may exceed the connection's own memory.
        if api == ApiKey::METADATA && self.listener.cache.is_some() && len <= DEFAULT_BUFFER_LEN {
            frame.try_receive_all().await?;
        }
        if let Some(tenant) = self.tenant.as_ref().filter(|_| !frame.is_whole() && context.exchange.may_list_others())
            && let Some(mut listing) = Listing::new(tenant, api, version, frame.bytes())?
        {
            frame.filter(|received| listing.filter(received)).await?;
        }
        let error = self.listener.shared.process.changes.inspect(api, version, frame.content());
        context.miss.take_if(|_| error.is_some());
        self.count(api, version, context, len, error, Side::Cluster);
        if let (ApiKey::METADATA, Some(cache)) = (api, &self.listener.cache) {
            cache.compare_leaders(frame.content(), version);
        }
        if let Some(credentials) = &context.login
            && let Ok((_, login)) = frame::decode_response::<SaslAuthenticateRequest>(frame.content(), version)
            && login.error_code == ErrorCode::NONE
        {
            *lock(&self.principal) = Principal::User(**credentials);
        }
        Ok(())
    }

    /// The same for a frame that the gateway has made, from which there is nothing to learn.
    pub(super) fn admit_answer(
        &self,
        answer: &mut [u8],
        request: RequestPreamble,
        context: &Context,
        error: Option<ErrorCode>,
    ) {
        let RequestPreamble { api_key: api, api_version: version, .. } = request;
        self.count(api, version, context, answer.len(), error, Side::Gateway);
        self.pause.announce(answer.get_mut(PREFIX..).unwrap_or_default(), api, version);
    }

    /// Adds a request and its response of `len` bytes to the metrics and the log.
    fn count(&self, api: ApiKey, version: i16, context: &Context, len: usize, error: Option<ErrorCode>, by: Side) {
        let time = context.since.elapsed();
        self.listener.metrics.answered(api, time, (context.len, len), error);
        let (milliseconds, error) = (time.as_millis(), error.map(tracing::field::display));
        debug!(%api, version, request = context.len, response = len, milliseconds, error, "answered by the {by}");
    }
}

impl From<Denied> for NotAdmitted {
    fn from(denied: Denied) -> Self {
        NotAdmitted::Denied(denied)
    }
}

impl From<DecodeError> for NotAdmitted {
    fn from(error: DecodeError) -> Self {
        NotAdmitted::Denied(error.into())
    }
}

impl From<Failure> for NotAdmitted {
    fn from(failure: Failure) -> Self {
        NotAdmitted::Failed(failure)
    }
}
