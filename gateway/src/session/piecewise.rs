//! Sends messages whose changes reach beyond `limits.buffer`. The rules are those for buffered ones, applied to one value at a time.

use super::broker::Broker;
use super::state::{Context, Matched, Session};
use crate::config::Address;
use crate::failure::{Failure, Violation};
use crate::fields::edit::{Edit, Seen};
use crate::fields::field;
use crate::listener::Listener;
use crate::policy::Values;
use crate::policy::check::Check;
use crate::policy::guard::{Allowed, Denied, Guard, Verdict};
use crate::tenant::{Exchange, ResponseEditor, StreamingEditor};
use crate::transform::addresses::{self, HiddenListeners};
use crate::transform::piecewise::{Editor, Piecewise};
use crate::transport::frame::Frame;
use crate::transport::writer::Writer;
use kafka_view::ApiKey;
use kafka_view::in_flight::gets_response;
use kafka_view::messages::Message;
use kafka_view::messages::header::{RequestHeaderView, RequestPreamble};
use kafka_view::messages::metadata::MetadataRequest;
use kafka_view::schema::{Entity, MessageKind, Value};
use std::sync::Arc;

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
        let (listener, api, len) = (&**self.listener, request.api_key, frame.len());
        let check = Check::new(frame.content(), len, Values::new(&listener.config, api));
        let check = check.map_err(|denied| denied.failure(request))?;
        let message = Message::of(api, MessageKind::Request).ok_or(Violation::Header)?;
        let tenant = self.tenant.as_ref().map(|tenant| StreamingEditor::new(tenant, api, exchange));
        let rules = RequestRules { listener, request, tenant };
        let mut piecewise = Piecewise::new(check, rules, message, request.api_version, len, listener.limits());
        let end = frame.rewrite_piecewise(&mut piecewise, to).await?;
        Ok((piecewise.editor.tenant.map(StreamingEditor::finish).unwrap_or_default(), end))
    }

    pub(super) async fn send_response_piecewise(
        &self,
        mut frame: Frame<'_>,
        response: &Matched,
        to: &mut Writer<'_>,
    ) -> Result<(), Failure> {
        let (&Matched { api, version, ref context }, len) = (response, frame.len());
        let check = Check::response(api, version, frame.content(), len, AnyValue).ok_or(Violation::Header)?;
        let message = Message::of(api, MessageKind::Response).ok_or(Violation::Header)?;
        let rules = ResponseRules {
            listener: self.listener,
            api,
            tenant: self.tenant_editor(&frame, response)?,
            hidden: context.has_broker_config.then(HiddenListeners::default),
        };
        let mut piecewise = Piecewise::new(check, rules, message, version, len, self.listener.limits());
        let end = frame.rewrite_piecewise(&mut piecewise, to).await?;
        to.write(&end).await
    }
}

struct RequestRules<'s> {
    listener: &'s Listener,
    request: RequestPreamble,
    tenant: Option<StreamingEditor<'s>>,
}

impl Editor for RequestRules<'_> {
    fn name_growth(&self) -> isize {
        prefix_len(self.listener)
    }

    fn edit<'e>(&'e mut self, seen: Seen<'e>) -> Result<Edit<'e>, Denied> {
        if self.listener.config.read_only && seen.is(field!(MetadataRequest.allow_auto_topic_creation)) {
            return Ok(Edit::Flag(false));
        }
        self.tenant.as_mut().map_or(Ok(Edit::Keep), |tenant| tenant.edit(seen))
    }

    fn failure(&self, denied: Denied) -> Failure {
        denied.failure(self.request)
    }
}

struct ResponseRules<'s> {
    listener: &'s Arc<Listener>,
    api: ApiKey,
    tenant: Option<ResponseEditor<'s>>,
    hidden: Option<HiddenListeners>,
}

impl Editor for ResponseRules<'_> {
    fn name_growth(&self) -> isize {
        -prefix_len(self.listener)
    }

    fn max_host_len(&self) -> Option<usize> {
        [None, Some(i32::MAX)].map(|node| self.listener.host(node).len()).into_iter().max()
    }

    fn edit<'e>(&'e mut self, seen: Seen<'e>) -> Result<Edit<'e>, Denied> {
        if let (Some(Entity::ErrorCode), Value::Int(code)) = (seen.entity, seen.value) {
            self.listener.shared.process.changes.inspect_late(self.api, code);
        }
        Ok(match (&mut self.tenant, &mut self.hidden, seen.entity) {
            (Some(tenant), _, Some(entity)) if tenant.entities(true).contains(&entity) => {
                tenant.change(entity, seen.value)
            }
            (_, Some(hidden), _) => hidden.edit(seen),
            _ => Edit::Keep,
        })
    }

    fn address(&mut self, node: Option<i32>, address: Address) -> Address {
        addresses::advertised(self.listener, node, address)
    }

    fn failure(&self, denied: Denied) -> Failure {
        match denied {
            Denied::Unreadable(error) => error.into(),
            Denied::Refused(code) => Violation::CutOff(self.api, code).into(),
        }
    }
}

/// Enough of a request to match its response. Only a very long client ID or transactional ID needs more than the usual bytes.
fn start_of(request: &[u8]) -> &[u8] {
    const USUAL_LEN: usize = 1 << 10;
    let is_enough = |start: &&[u8]| RequestHeaderView::split(start).is_ok() && gets_response(start).is_some();
    request.get(..USUAL_LEN).filter(is_enough).unwrap_or(request)
}

fn prefix_len(listener: &Listener) -> isize {
    listener.config.prefix.as_ref().map_or(0, |prefix| prefix.len() as isize)
}

/// Responses are only read.
struct AnyValue;

impl Guard for AnyValue {
    fn value(&self, _: Option<Entity>, _: Value<'_>) -> Verdict {
        Ok(Allowed)
    }
}
