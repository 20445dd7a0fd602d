//! Runs the guards on a request, and forwards only what they have admitted.

use super::{Reply, Session, content};
use crate::failure::Failure;
use crate::fields::field;
use crate::policy::guard::{Allowed, Denied, Verdict};
use crate::policy::request::Request;
use crate::policy::{self, check::Check};
use crate::tenant::Tenant;
use crate::transport::buffer::{Buffer, Writer};
use crate::transport::connection::Input;
use kafka_view::frame::{self, PREFIX};
use kafka_view::messages::fetch::FetchRequest;
use kafka_view::messages::header::RequestPreamble;
use kafka_view::messages::metadata::{MetadataRequest, MetadataRequestTopic};
use kafka_view::rewrite::{ChunkedRewrite, Rewriter};
use kafka_view::schema::{Entity, Value};
use kafka_view::{ApiKey, DecodeError, ErrorCode, Uuid};
use std::sync::atomic::Ordering;
use tokio::sync::oneshot;

/// A version of Metadata that finds topics by their IDs.
const OWNERS_VERSION: i16 = 12;

/// Maximum number of topic IDs to look up at once, so that memory does not grow with their number in a request.
const MAX_LOOKUP: usize = 512;

/// Permission to send a request upstream. Only `admit` gives it, and `forward` needs it.
pub struct Admitted {
    request: RequestPreamble,
    /// Whether its end must be validated as it streams.
    is_partial: bool,
}

/// Why `admit` gave no permission.
pub enum NotAdmitted {
    Denied(Denied),
    Failed(Failure),
}

impl Session<'_> {
    /// Receives as much of a request of `len` bytes as the guards need, and runs them.
    pub async fn admit(
        &self,
        buffer: &mut Buffer,
        len: usize,
        request: RequestPreamble,
        from: &mut Input,
        to: &mut Writer<'_>,
    ) -> Result<Admitted, NotAdmitted> {
        let (config, api) = (&self.listener.config, request.api_key);
        policy::guard_api(config, api)?;
        if api == ApiKey::SASL_HANDSHAKE && self.listener.shared.upstream.has_login() {
            // The gateway has logged in already.
            return Err(Denied::Refused(ErrorCode::UNSUPPORTED_SASL_MECHANISM).into());
        }
        if !policy::is_restricted(config) {
            return Ok(Admitted { request, is_partial: false });
        }
        if policy::needs_whole(config, api, len <= self.listener.shared.limits.buffer) {
            buffer.fill(from, len).await?;
        }
        let mut check = Check::new(content(buffer, len), len, policy::guard_values(config, api))?;
        while check.clear(buffer.bytes(), len)? < len && self.listener.tenant.is_some() && check.expects_names() {
            buffer.more(from).await?;
        }
        let is_partial = buffer.bytes().len() < len;
        if let Some(tenant) = &self.listener.tenant {
            let content = content(buffer, len);
            let fields = if is_partial { Request::start(content, &check) } else { Request::whole(content) }?;
            self.guard_fetch_session(&fields)?;
            tenant.guard(&fields)?;
            self.guard_topic_ids(tenant, &fields, request.correlation_id, buffer, to).await?;
        }
        Ok(Admitted { request, is_partial })
    }

    /// Sends a request of `len` bytes upstream, with the cluster's names in place of a tenant's.
    pub async fn forward(
        &self,
        Admitted { request, is_partial }: Admitted,
        buffer: &mut Buffer,
        len: usize,
        from: &mut Input,
        to: &mut Writer<'_>,
    ) -> Result<(), Failure> {
        let tenant = self.listener.tenant.as_ref();
        if tenant.is_none() && !is_partial {
            return buffer.copy(len, from, to).await;
        }
        let message = ChunkedRewrite::request(buffer.bytes(), self.listener.shared.limits.message)?;
        let entities = if tenant.is_some() { Tenant::in_requests(request.api_key) } else { &[] };
        let mut rewriter = Rewriter::new(entities, |field| {
            if let Some(tenant) = tenant {
                tenant.edit_request(field);
            }
        });
        let failure = |denied: Denied| denied.failure(request);
        let guard = policy::guard_values(&self.listener.config, request.api_key);
        let mut check =
            is_partial.then(|| Check::new(content(buffer, len), len, guard)).transpose().map_err(failure)?;
        let clear = |received: &[u8], left| match &mut check {
            Some(check) => check.clear(received, left).map_err(failure),
            None => Ok(left),
        };
        buffer.rewrite(message, &mut rewriter, clear, from, to).await
    }

    /// Refuses the fetch session of another connection. A session remembers its topics, which may be another tenant's.
    fn guard_fetch_session(&self, request: &Request<'_>) -> Verdict {
        match request.number(field!(FetchRequest.session_id))? {
            Some(id) if id != 0 && id != i64::from(self.fetch_session.load(Ordering::Relaxed)) => {
                Err(Denied::Refused(ErrorCode::FETCH_SESSION_ID_NOT_FOUND))
            }
            _ => Ok(Allowed),
        }
    }

    /// Refuses topic IDs that are not the tenant's. Asks the cluster about those that the gateway has not seen.
    async fn guard_topic_ids(
        &self,
        tenant: &Tenant,
        request: &Request<'_>,
        correlation_id: i32,
        buffer: &Buffer,
        to: &mut Writer<'_>,
    ) -> Result<Allowed, NotAdmitted> {
        let mut fields = request.select(&[Entity::TopicId])?;
        loop {
            let mut unknown = Vec::new();
            while unknown.len() < MAX_LOOKUP
                && let Some(field) = fields.next()
            {
                // A zero ID means that the topic is given by name.
                if let Value::Uuid(id) = field?.value
                    && id != Uuid::ZERO
                {
                    match tenant.owns_id(id) {
                        Some(is_own) => _ = Tenant::guard_ownership(request.api, is_own)?,
                        None => unknown.push(id),
                    }
                }
            }
            if unknown.is_empty() {
                return Ok(Allowed);
            }
            let are_own = buffer.wait(self.are_own(unknown, correlation_id, to)).await?;
            Tenant::guard_ownership(request.api, are_own)?;
        }
    }

    /// Asks the cluster whether all of these topics are the tenant's.
    async fn are_own(&self, ids: Vec<Uuid>, correlation_id: i32, to: &mut Writer<'_>) -> Result<bool, Failure> {
        let frame = lookup(&ids, correlation_id)?;
        let (answer, answered) = oneshot::channel();
        self.register(frame.get(PREFIX..).unwrap_or_default(), frame.len(), Reply::Owners(ids, answer))?;
        to.write(&frame).await?;
        answered.await.map_err(|_| Failure::Cut)
    }
}

/// A request for the names of these topics, as a frame.
fn lookup(ids: &[Uuid], correlation_id: i32) -> Result<Vec<u8>, Failure> {
    let topic = |&topic_id| MetadataRequestTopic { topic_id, name: None, ..Default::default() };
    let topics: Vec<_> = ids.iter().map(topic).collect();
    let topics = Some(topics.as_slice().into());
    let request = MetadataRequest { topics, allow_auto_topic_creation: false, ..Default::default() };
    let mut frame = Vec::new();
    frame::append_request(&request, OWNERS_VERSION, correlation_id, None, &mut frame)?;
    Ok(frame)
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
