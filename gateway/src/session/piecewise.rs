//! Sends messages whose changes reach beyond `limits.buffer`. The rules are those for buffered ones, applied to one value at a time.

use super::broker::Broker;
use super::state::{Context, Matched, Session};
use crate::failure::Failure;
use crate::fields::field;
use crate::policy::guard::Denied;
use crate::policy::values::{GUARDED, ValueGuard};
use crate::tenant::{Exchange, StreamingEditor};
use crate::transform::growth;
use crate::transport::frame::Frame;
use crate::transport::writer::Writer;
use kafka_view::in_flight::gets_response;
use kafka_view::messages::Message;
use kafka_view::messages::header::RequestHeaderView;
use kafka_view::messages::metadata::{MetadataRequest, MetadataRequestView};
use kafka_view::rewrite::{Field, PaddedRewrite, RewriteError};
use kafka_view::schema::{ChunkedSelect, Entity, MessageKind};
use kafka_view::{ApiKey, Decode, DecodeErrorKind, EncodeErrorKind};

impl Session<'_> {
    /// Guards, changes and sends a request. It counts as in flight only before its last bytes, when its masked topic IDs are known.
    pub(super) async fn send_request_piecewise(
        &self,
        mut frame: Frame<'_>,
        mut context: Context,
        broker: &mut Broker<'_>,
    ) -> Result<(), Failure> {
        let (start, exchange) = (start_of(frame.content()).to_vec(), std::mem::take(&mut context.exchange));
        let (exchange, end) = self.stream_request(&mut frame, exchange, broker.writer()?).await?;
        self.expect_response(&start, Context { exchange, ..context })?;
        broker.writer()?.write(&end).await
    }

    /// Sends a request up to its last bytes. Returns what its response needs, and those bytes.
    pub(super) async fn stream_request(
        &self,
        frame: &mut Frame<'_>,
        exchange: Exchange,
        to: &mut Writer<'_>,
    ) -> Result<(Exchange, Vec<u8>), Failure> {
        let request = RequestHeaderView::preamble(frame.content())?;
        let api = request.api_key;
        let limits = self.listener.limits();
        let entities = [&GUARDED[..], &[Entity::Bool]].concat();
        let message = PaddedRewrite::request(frame.bytes(), limits.message, &entities)?;
        let max_growth = |rest: &ChunkedSelect| {
            growth::of_request(rest, self.prefix_len(), is_flexible(api, request.api_version), limits.buffer)
        };

        let values = ValueGuard::new(&self.listener.config, api);
        let forbids_creation = self.listener.config.read_only && api == ApiKey::METADATA;
        let creation_flag = field!(MetadataRequest.allow_auto_topic_creation);
        let mut tenant = self.tenant.as_ref().map(|tenant| StreamingEditor::new(tenant, api, exchange));
        let edit = |field: &mut Field<'_, '_>| {
            values.guard(field.entity(), field.value()).map_err(|denied| denied.failure(request))?;
            if forbids_creation && creation_flag.is_at(MetadataRequestView::NAMES, field.id()) {
                field.replace(false);
            } else if let Some(tenant) = &mut tenant {
                tenant.edit(field).map_err(|denied| denied.failure(request))?;
            }
            Ok(())
        };
        match frame.rewrite_piecewise(message, max_growth, edit, to).await.map_err(|failure| self.classify(failure)) {
            Ok(end) => Ok((tenant.map(StreamingEditor::finish).unwrap_or_default(), end)),
            Err(Failure::Decode(error)) => Err(Denied::Unreadable(error).failure(request)),
            Err(failure) => Err(failure),
        }
    }

    pub(super) async fn send_response_piecewise(
        &self,
        mut frame: Frame<'_>,
        response: &Matched,
        to: &mut Writer<'_>,
    ) -> Result<(), Failure> {
        let Matched { api, version, .. } = *response;
        let listener = self.listener;
        let mut rules = self.response_rules(&frame, response)?;
        let entities = [&rules.entities(true)[..], &[Entity::ErrorCode]].concat();
        let max_host_len = listener.host(None).len().max(listener.host(Some(i32::MAX)).len());
        let limit = listener.limits().message;
        let message = PaddedRewrite::response(api, version, frame.bytes(), limit, &entities)?;
        let max_growth = |rest: &ChunkedSelect| {
            growth::of_response(rest, self.prefix_len(), is_flexible(api, version), max_host_len)
        };

        let edit = |field: &mut Field<'_, '_>| {
            match field.entity() {
                Entity::ErrorCode => listener.shared.process.changes.inspect_late(api, field.value()),
                _ => rules.edit(listener, field),
            }
            Ok(())
        };
        let end =
            frame.rewrite_piecewise(message, max_growth, edit, to).await.map_err(|failure| self.classify(failure))?;
        to.write(&end).await
    }

    fn prefix_len(&self) -> usize {
        self.listener.config.prefix.as_ref().map_or(0, String::len)
    }

    /// Tells an invalid message from one that exceeds a limit.
    fn classify(&self, failure: Failure) -> Failure {
        let limits = self.listener.limits();
        match failure {
            Failure::Rewrite(RewriteError::Decode(error)) => match error.kind {
                DecodeErrorKind::FrameTooLarge => Failure::Message(limits.message),
                _ => Failure::Decode(error),
            },
            Failure::Rewrite(RewriteError::Encode(error)) => match error.kind {
                // A buffered message could have grown, or lost an element.
                EncodeErrorKind::GrowthExceeded | EncodeErrorKind::NotRemovable => Failure::Buffer(limits.buffer),
                _ => failure,
            },
            _ => failure,
        }
    }
}

fn is_flexible(api: ApiKey, version: i16) -> bool {
    Message::of(api, MessageKind::Request).is_some_and(|message| message.schema().is_flexible(version))
}

/// Enough of a request to match its response. Only a very long client ID or transactional ID needs more than the usual bytes.
fn start_of(request: &[u8]) -> &[u8] {
    const USUAL_LEN: usize = 1 << 10;
    let is_enough = |start: &&[u8]| RequestHeaderView::split(start).is_ok() && gets_response(start).is_some();
    request.get(..USUAL_LEN).filter(is_enough).unwrap_or(request)
}
