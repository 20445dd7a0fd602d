//! The direction from the cluster to a client.

use crate::failure::Failure;
use crate::fields::{self, field};
use crate::policy;
use crate::policy::quota::Quota;
use crate::session::principal::Principal;
use crate::session::{Pending, Reply, Session, content, content_mut, is_about_leader};
use crate::sync::lock;
use crate::transform::addresses::{self, Editor};
use crate::transport::buffer::{Buffer, Writer};
use crate::transport::connection::Input;
use crate::transport::memory::DEFAULT_BUFFER_LEN;
use kafka_view::frame;
use kafka_view::in_flight::Received;
use kafka_view::messages::api_versions::{ApiVersionsResponse, ApiVersionsResponseView};
use kafka_view::messages::fetch::FetchResponse;
use kafka_view::messages::header::ResponseHeaderView;
use kafka_view::messages::metadata::MetadataRequest;
use kafka_view::messages::sasl_authenticate::SaslAuthenticateRequest;
use kafka_view::rewrite::{ChunkedRewrite, Rewriter};
use kafka_view::schema::MessageKind;
use kafka_view::{ApiKey, ErrorCode};
use std::sync::atomic::Ordering;
use std::time::Instant;
use tokio::io::AsyncWriteExt;

/// Enough bytes of a response with records to see what errors it has.
const START: usize = 16 << 10;

impl Session<'_> {
    /// Relays responses until the broker closes the connection.
    pub async fn responses(&self, mut from: Input) -> Result<(), Failure> {
        let limits = &self.listener.shared.limits;
        let [_, memory] = &self.listener.memory;
        let mut buffer = Buffer::new(limits.buffer, memory.clone(), limits.stall());
        while buffer.next(&mut from).await? {
            let kind = || lock(&self.in_flight).response_kind();
            let len = self.begin(&mut buffer, &mut from, kind, START).await?;
            self.response(&mut buffer, len, &mut from).await?;
            self.answered.notify_one();
        }
        // TLS clients would take the end for an attack otherwise.
        Ok(self.to_client.lock().await.to.shutdown().await?)
    }

    async fn response(&self, buffer: &mut Buffer, len: usize, from: &mut Input) -> Result<(), Failure> {
        let mut to = self.to_client.lock().await;
        let received = lock(&self.in_flight).response(content(buffer, len))?;
        let Received::Response(response) = received else { return buffer.copy(len, from, &mut to).await };
        let (api, version) = (response.request.api_key, response.version);
        let Pending { reply, since, len: request_len } = response.context;
        if let Reply::Owners(ids, answer) = reply {
            buffer.fill(from, len).await?;
            let (_, metadata) = frame::decode_response::<MetadataRequest>(content(buffer, len), version)?;
            let _ = answer.send(self.listener.tenant.as_ref().is_some_and(|tenant| tenant.learn(&metadata, ids)));
            buffer.consume(len);
            return Ok(());
        }

        let errors = || fields::errors(api, version, content(buffer, len));
        let error = errors().next();
        self.note(api, version, since, (request_len, len), error, "cluster");
        if let Reply::Login(credentials) = reply
            && let Ok((_, login)) = frame::decode_response::<SaslAuthenticateRequest>(content(buffer, len), version)
            && login.error_code == ErrorCode::NONE
        {
            *lock(&self.principal) = Principal::User(credentials);
        }
        // Clients ask for the metadata of missing topics often.
        let has_moved = api != ApiKey::METADATA && error.is_some() && errors().any(is_about_leader);
        if has_moved || policy::changes_metadata(api) {
            self.listener.forget_answers();
        }
        if let Some(link) = self.link.get() {
            link.answered();
        }
        if let (ApiKey::FETCH | ApiKey::SHARE_FETCH, Some([_, received])) = (api, self.listener.quotas().as_deref()) {
            self.count(received, len).await?;
        }
        let pause = lock(&self.paused_until).saturating_duration_since(Instant::now());
        // Others do not pause for this client.
        if !pause.is_zero() && !matches!(reply, Reply::Keep(_)) {
            let pause = i64::try_from(pause.as_millis()).unwrap_or(i64::MAX);
            fields::change_response(
                content_mut(buffer, len),
                api,
                version,
                field!(FetchResponse.throttle_time_ms),
                |time| time.max(pause),
            );
        }

        let answer = match (api, &reply) {
            (ApiKey::API_VERSIONS, _) => {
                buffer.fill(from, len).await?;
                self.narrowed(content(buffer, len), version, response.request.correlation_id)?
            }
            (_, Reply::HideAddresses) => {
                buffer.fill(from, len).await?;
                addresses::without_listeners(content(buffer, len), version)?
            }
            // An answer to keep has to be seen whole. This one needs no share of the memory for large messages.
            (ApiKey::METADATA, Reply::Keep(_)) if len <= DEFAULT_BUFFER_LEN => {
                buffer.fill(from, len).await?;
                match self.edited(buffer, len, api, version)? {
                    Some(answer) => answer,
                    None => return self.relay(buffer, len, api, version, from, &mut to).await,
                }
            }
            _ => return self.relay(buffer, len, api, version, from, &mut to).await,
        };
        buffer.consume(len);
        if let (Some(cache), Reply::Keep(key), None) = (&self.listener.cache, reply, error) {
            cache.keep(key, &answer);
        }
        buffer.wait(to.write(&answer)).await
    }

    /// Sends a response to the client while it arrives, with the gateway's addresses and a tenant's names.
    async fn relay(
        &self,
        buffer: &mut Buffer,
        len: usize,
        api: ApiKey,
        version: i16,
        from: &mut Input,
        to: &mut Writer<'_>,
    ) -> Result<(), Failure> {
        if api == ApiKey::FETCH && self.listener.tenant.is_some() {
            let (_, body) = ResponseHeaderView::split(content(buffer, len), api, version)?;
            let session = fields::find(api, MessageKind::Response, version, body, field!(FetchResponse.session_id))?;
            let id = session.and_then(|(id, _)| i32::try_from(id).ok()).unwrap_or_default();
            self.fetch_session.store(id, Ordering::Relaxed);
        }
        let message = ChunkedRewrite::response(api, version, buffer.bytes(), self.listener.shared.limits.message)?;
        let mut editor = Editor::new(self.listener, api);
        let mut rewriter = Rewriter::new(&editor.entities(), |field| editor.edit(field));
        buffer.rewrite(message, &mut rewriter, |_, left| Ok(left), from, to).await
    }

    /// A whole response with the same changes, as a frame. `None` if it outgrows the connection's own memory.
    fn edited(&self, buffer: &Buffer, len: usize, api: ApiKey, version: i16) -> Result<Option<Vec<u8>>, Failure> {
        let mut editor = Editor::new(self.listener, api);
        let mut rewriter = Rewriter::new(&editor.entities(), |field| editor.edit(field));
        let mut out = vec![0; buffer.room()];
        let frame = match rewriter.response(api, version, content(buffer, len), &mut out) {
            Ok(Some(len)) => out.get(..len),
            Ok(None) => buffer.bytes().get(..len),
            Err(error) if error.needed().is_some() => None,
            Err(error) => return Err(error.into()),
        };
        Ok(frame.map(<[u8]>::to_vec))
    }

    /// Waits until a message with records may pass, and pauses the client after it if there are too many bytes.
    pub async fn count(&self, quota: &Quota, bytes: usize) -> Result<(), Failure> {
        let pause = quota.pass(bytes).await?;
        let mut until = lock(&self.paused_until);
        *until = (*until).max(Instant::now() + pause);
        Ok(())
    }

    /// An ApiVersions response with what the gateway can relay.
    fn narrowed(&self, content: &[u8], version: i16, correlation_id: i32) -> Result<Vec<u8>, Failure> {
        let (_, body) = ResponseHeaderView::split(content, ApiKey::API_VERSIONS, version)?;
        let (view, version, _) = ApiVersionsResponseView::decode_or_fallback(body, version)?;
        let offered = view.api_keys.iter().filter_map(|api| policy::offered(&self.listener.config, &api));
        // A longer list repeats APIs.
        let offered: Vec<_> = offered.take(ApiKey::ALL.len()).collect();
        let response = ApiVersionsResponse { api_keys: offered.as_slice().into(), ..view.into() };
        let mut out = Vec::new();
        frame::append_response(&response, version, correlation_id, &mut out)?;
        Ok(out)
    }
}
