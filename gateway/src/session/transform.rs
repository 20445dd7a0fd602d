//! Transform: changes a request for the cluster, and a response for the client.
//!
//! Names and addresses change while the frame is sent, so that it can stream. Everything else changes in the buffer.

use super::admit::Admitted;
use super::broker::Broker;
use super::state::{Context, Matched, Session};
use crate::config::limits::DEFAULT_BUFFER_LEN;
use crate::failure::{Failure, Side};
use crate::fields::{self, field};
use crate::policy;
use crate::tenant::{Exchange, RequestEditor, ResponseEditor};
use crate::transform::addresses::{self, HiddenListeners, ResponseRules};
use crate::transform::{auto_create, compress};
use crate::transport::buffer::Rewritten;
use crate::transport::frame::Frame;
use crate::transport::writer::Writer;
use crate::upstream::cache::LateErrors;
use kafka_view::ApiKey;
use kafka_view::compression::Codec;
use kafka_view::frame::PREFIX;
use kafka_view::messages::fetch::FetchRequest;
use kafka_view::messages::header::{RequestHeaderView, RequestPreamble, ResponseHeaderView};
use kafka_view::rewrite::{ChunkedRewrite, Rewriter, narrow_api_versions};

/// The last version of Fetch that has names of topics.
const MAX_FETCH_WITH_NAMES: i16 = 12;

/// Messages up to this length are compressed at once. For others, another thread is worth it.
const MAX_INLINE_COMPRESSION: usize = 16 << 10;

impl Session<'_> {
    /// Changes a request in the buffer, and notes what has to change in its response.
    pub(super) async fn transform(
        &self,
        frame: &mut Frame<'_>,
        admitted: &mut Admitted,
        context: &mut Context,
    ) -> Result<(), Failure> {
        let (config, request) = (&self.listener.config, admitted.request);
        match request.api_key {
            ApiKey::PRODUCE => {
                // A spool compresses when it forwards.
                let codec = config.compress.map_or(Codec::None, |compress| compress.codec());
                if codec != Codec::None && config.spool.is_none() {
                    self.compress(frame, admitted, codec).await?;
                }
            }
            ApiKey::FETCH | ApiKey::SHARE_FETCH => {
                if let Some(limit) = self.fetch_limit(request, &context.exchange) {
                    limit_fetch(frame, limit).await?;
                }
            }
            ApiKey::METADATA if config.read_only && !admitted.is_piecewise() => {
                if let Some(upgraded) = auto_create::forbid(frame.content_mut())? {
                    frame.replace(&upgraded);
                    context.client_version = Some(request.api_version);
                }
            }
            ApiKey::DESCRIBE_CONFIGS if self.listener.tenant.is_none() => {
                let (_, body) = RequestHeaderView::split(frame.content())?;
                context.has_broker_config = addresses::asks_for_broker(request.api_version, body);
            }
            _ => {}
        }
        Ok(())
    }

    /// The most bytes that a Fetch or ShareFetch request may ask for.
    fn fetch_limit(&self, request: RequestPreamble, exchange: &Exchange) -> Option<i64> {
        // Without this limit, one response could hold up others for long.
        let burst = self.listener.quotas().as_deref().map(|[_, received]| received.burst());
        // A response with names or masked IDs between its records is buffered whole if it fits, and needs padding otherwise.
        let has_names = request.api_key == ApiKey::FETCH && request.api_version <= MAX_FETCH_WITH_NAMES;
        let buffer = i64::try_from(self.listener.limits().buffer / 2).ok();
        burst.into_iter().chain(buffer.filter(|_| (has_names && self.tenant.is_some()) || exchange.has_masks())).min()
    }

    /// Compresses the batches of a Produce request, unless memory is short.
    async fn compress(&self, frame: &mut Frame<'_>, admitted: &mut Admitted, codec: Codec) -> Result<(), Failure> {
        if !frame.try_receive_all().await? {
            return Ok(());
        }
        let len = frame.len();
        admitted.clear(frame.bytes(), len)?;
        // If the pool has nothing to spare, only a request that shrinks enough is compressed.
        let memory = frame.buffer().scratch(2 * len);
        let limit = if memory.is_ok() { len } else { frame.buffer().room() / 2 };
        let work = move |frame: &[u8]| compress::request(frame.get(PREFIX..)?, codec, limit);
        let shorter =
            if len <= MAX_INLINE_COMPRESSION { work(frame.bytes()) } else { frame.buffer().work(work).await? };
        if let Some(shorter) = shorter {
            self.listener.metrics.saved_bytes.inc_by((len - shorter.len()) as u64);
            frame.replace(&shorter);
        }
        Ok(())
    }

    /// Sends a request as far as the guards clear it, with the cluster's names in place of a tenant's.
    pub(super) async fn send_request(
        &self,
        mut frame: Frame<'_>,
        mut admitted: Admitted,
        context: Context,
        broker: &mut Broker<'_>,
    ) -> Result<(), Failure> {
        if admitted.is_piecewise() {
            return Box::pin(self.send_request_piecewise(frame, context, broker)).await;
        }
        let (request, exchange) = (admitted.request, context.exchange.clone());
        broker.is_within_request = self.expect_response(frame.content(), context)?;
        let tenant = self.tenant.as_ref().map(|tenant| RequestEditor::new(tenant, request.api_key, &exchange));
        let to = broker.writer()?;
        if tenant.is_none() && admitted.is_cleared() {
            frame.copy(to).await?;
        } else {
            let message = ChunkedRewrite::request(frame.bytes(), frame.len())?;
            let entities = tenant.as_ref().map_or(&[][..], RequestEditor::entities);
            let mut rewriter = Rewriter::new(entities, |field| {
                if let Some(tenant) = &tenant {
                    tenant.edit(field);
                }
            });
            let clear = |received: &[u8], left| admitted.clear(received, left);
            if frame.rewrite(message, &mut rewriter, clear, to).await? == Rewritten::TooLarge {
                // The prefixes have made it so. It has been admitted with all its topic IDs, so the exchange stays the same.
                let (_, end) = Box::pin(self.stream_request(&mut frame, exchange.clone(), to)).await?;
                to.write(&end).await?;
            }
        }
        broker.is_within_request = false;
        Ok(())
    }

    /// Changes a response, and sends it to the client.
    pub(super) async fn transform_response(
        &self,
        mut frame: Frame<'_>,
        mut response: Matched,
        to: &mut Writer<'_>,
    ) -> Result<(), Failure> {
        if let Some(version) = response.context.client_version {
            frame.receive_all().await?;
            frame.replace(&auto_create::downgrade(frame.content(), version)?);
            response.version = version;
        }
        let Some(answer) = self.rebuild(&mut frame, &response).await? else {
            return self.send_response(frame, &response, to).await;
        };
        frame.skip().await?;
        if let (Some(cache), Some(miss)) = (&self.listener.cache, response.context.miss) {
            cache.keep(*miss, &answer);
        }
        frame.wait(Side::Client, to.write(&answer)).await?
    }

    /// The changed response as a new frame. `None` if it streams.
    async fn rebuild(&self, frame: &mut Frame<'_>, response: &Matched) -> Result<Option<Vec<u8>>, Failure> {
        let Matched { api, version, ref context } = *response;
        if api == ApiKey::API_VERSIONS {
            frame.receive_all().await?;
            let (mut out, offered) = (vec![0; frame.len()], |api| policy::offered(&self.listener.config, api));
            let len = narrow_api_versions(frame.content(), version, offered, &mut out)?;
            out.truncate(len);
            return Ok(Some(out));
        }
        // The cache takes only short responses.
        if context.miss.is_none() || !frame.is_whole() || frame.len() > DEFAULT_BUFFER_LEN {
            return Ok(None);
        }
        let mut rewriter = self.response_rules(frame, response)?.into_rewriter(self.listener, true);
        let mut out = vec![0; frame.buffer().room()];
        match rewriter.response(api, version, frame.content(), &mut out) {
            Ok(Some(len)) => Ok(out.get(..len).map(<[u8]>::to_vec)),
            Ok(None) => Ok(Some(frame.bytes().to_vec())),
            Err(error) if error.needed().is_some() => Ok(None),
            Err(error) => Err(error.into()),
        }
    }

    pub(super) fn response_rules(&self, frame: &Frame<'_>, response: &Matched) -> Result<ResponseRules<'_>, Failure> {
        let Matched { api, version, ref context } = *response;
        Ok(match &self.tenant {
            Some(tenant) => {
                let (_, body) = ResponseHeaderView::split(frame.content(), api, version)?;
                ResponseRules::Tenant(ResponseEditor::new(tenant, api, version, context.exchange.clone(), body)?)
            }
            None if context.has_broker_config => ResponseRules::BrokerConfig(HiddenListeners::default()),
            None => ResponseRules::OnlyAddresses,
        })
    }

    /// Sends a response while it arrives, with the gateway's addresses and a tenant's names.
    async fn send_response(
        &self,
        mut frame: Frame<'_>,
        response: &Matched,
        to: &mut Writer<'_>,
    ) -> Result<(), Failure> {
        let Matched { api, version, .. } = *response;
        let message = ChunkedRewrite::response(api, version, frame.bytes(), frame.len())?;
        let mut rewriter = self.response_rules(&frame, response)?.into_rewriter(self.listener, frame.is_whole());
        let cache = self.listener.cache.as_ref().filter(|_| !frame.is_whole());
        let mut errors = cache.and_then(|_| LateErrors::new(api, version, frame.bytes()));
        let changes = &self.listener.shared.process.changes;
        let clear =
            |received: &[u8], left| Ok(errors.as_mut().map_or(left, |errors| errors.scan(received, left, changes)));
        match frame.rewrite(message, &mut rewriter, clear, to).await? {
            Rewritten::Sent => Ok(()),
            Rewritten::TooLarge => Box::pin(self.send_response_piecewise(frame, response, to)).await,
        }
    }
}

/// Lowers the size limit in a Fetch or ShareFetch request, once the field has arrived.
async fn limit_fetch(frame: &mut Frame<'_>, limit: i64) -> Result<(), Failure> {
    loop {
        match fields::change(frame.content_mut(), field!(FetchRequest.max_bytes), |bytes| bytes.min(limit)) {
            Err(error) if error.is_incomplete() && !frame.is_whole() => frame.receive_more().await?,
            result => return Ok(result?),
        }
    }
}
